using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>
/// <c>POST /admin/versions/read</c> and <c>/merge</c>: bulk transfer of full records, including dots and clocks, for
/// <c>dynamo copy</c>.
/// </summary>
internal static class VersionsEndpoint
{
    // Concurrency within one request. Clients that need more send several requests in parallel.
    private const int BatchSize = 16;

    // A response ends after the batch that brings it to this size.
    private const int TargetResponseBytes = 8 << 20;

    // A copy must not mistake an empty or stale replica for the key's state, whatever the bucket's quorums are.
    private static readonly GetOptions FromAll = new() { IncludeRecord = true, R = QuorumSize.All, NotFoundOk = true };
    private static readonly GetOptions Degraded = new() { IncludeRecord = true, NotFoundOk = false, BasicQuorum = false };

    public static async Task Read(HttpRequestContext ctx)
    {
        if (await Body(ctx).ConfigureAwait(false) is not { } body) return;
        if (VersionsWireFormat.DecodeReadRequest(body, out var queries) is { Length: > 0 } error)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var changes = new List<(int Index, KeyReadResult News)>();
        var (processed, bytes) = (0, 0L);
        var withTombstones = ctx.Target.Query("tombstones") == "true";
        while (processed < queries.Count && bytes < TargetResponseBytes)
        {
            var batch = queries.Skip(processed).Take(BatchSize).ToList();
            var results = await Task.WhenAll(batch.Select(query => ReadKeyRecord(ctx.Node, query.Key, withTombstones)))
                .ConfigureAwait(false);
            for (var i = 0; i < results.Length; i++)
            {
                if (results[i] is { Record.IsEmpty: false, IsDeleted: false } found && found.Digest == batch[i].Known)
                    continue;
                changes.Add((processed + i, results[i]));
                bytes += results[i].Record.EstimatedSize;
            }

            processed += batch.Count;
        }

        var to = VersionsWireFormat.BeginResponse(processed);
        foreach (var (index, result) in changes) VersionsWireFormat.AddResult(to, index, result);
        await HttpResponses.Bytes(ctx.Http, 200, VersionsWireFormat.ContentType, to.ToArray()).ConfigureAwait(false);
    }

    public static async Task Merge(HttpRequestContext ctx)
    {
        if (await Body(ctx).ConfigureAwait(false) is not { } body) return;
        if (VersionsWireFormat.DecodeMergeRequest(body, out var versions) is { Length: > 0 } error)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var rejected = new List<(int Index, Outcome Outcome)>();
        for (var at = 0; at < versions.Count; at += BatchSize)
        {
            var part = versions.Skip(at).Take(BatchSize);
            var outcomes = await Task.WhenAll(part.Select(item => ctx.Node.Execute(new MergeRequest(item.Key, item.Record)))).ConfigureAwait(false);
            for (var i = 0; i < outcomes.Length; i++)
                if (!outcomes[i].IsSuccess) rejected.Add((at + i, outcomes[i]));
        }

        await HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("refused");
            foreach (var (index, outcome) in rejected)
            {
                json.WriteStartObject();
                json.WriteNumber("index", index);
                json.WriteString("why", outcome.Sentence);
                // Merging is idempotent, so a retry is safe.
                json.WriteBoolean("again", outcome is not (BadRequest or TooLarge));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }

    private static async Task<KeyReadResult> ReadKeyRecord(INodePort node, Key key, bool withTombstones)
    {
        var outcome = await node.Execute(new GetRequest(key, FromAll)).ConfigureAwait(false);
        if (outcome is Unavailable or TimedOut)
            outcome = await node.Execute(new GetRequest(key, Degraded)).ConfigureAwait(false);
        return outcome switch
        {
            Found { IsWithoutOwners: true } or NotFound { IsWithoutOwners: true } => new KeyReadResult(Record.Empty, Error: $"None of the owners of {key} is reachable."),
            Found { Record: { } record } => new KeyReadResult(record, RecordCodec.DigestOf(record)),
            NotFound { Record: { IsEmpty: false } record } when withTombstones => new KeyReadResult(record, IsDeleted: true),
            NotFound => new KeyReadResult(Record.Empty),
            _ => new KeyReadResult(Record.Empty, Error: outcome.Sentence),
        };
    }

    // Prevents CSRF: a browser cannot send this content type cross-origin without a preflight.
    private static async Task<byte[]?> Body(HttpRequestContext ctx)
    {
        if (ctx.Request.ContentType != VersionsWireFormat.ContentType)
        {
            await HttpResponses.Text(ctx, 415, $"Content-Type must be {VersionsWireFormat.ContentType}. Use 'dynamo copy'.").ConfigureAwait(false);
            return null;
        }

        if (await BodyReader.Read(ctx.Request, VersionsWireFormat.MaxBytes, ctx.Aborted).ConfigureAwait(false) is { } body) return body;
        await HttpResponses.Text(ctx, 413, $"The body has more than {VersionsWireFormat.MaxBytes} bytes.").ConfigureAwait(false);
        return null;
    }
}

/// <summary>The wire format of <c>/admin/versions</c>.</summary>
/// <remarks>
/// <code>
///   key:       1 = CRDT | 0, type, bucket (strings), name (bytes)
///   read:      1, count, (key, digest of the client's copy)*
///   response:  1, number of keys processed, then for each changed key:  index, 0 = no live value
///                                                                            1 = found, digest, record
///                                                                            2 = read failed, message
///                                                                            3 = deleted, 0, record (?tombstones=true)
///   merge:     1, count, (key, record)*
/// </code>
/// Numbers, strings and records are encoded as in <see cref="RecordCodec"/>.
/// </remarks>
internal static class VersionsWireFormat
{
    public const string ContentType = "application/vnd.dynamo.versions";

    /// <summary>The maximum body size in bytes, and the maximum number of keys per body.</summary>
    public const int MaxBytes = 64 << 20, MaxKeys = 1024;

    private const byte Format = 1;

    public static byte[] EncodeReadRequest(IReadOnlyList<(Key Key, ulong Known)> queries)
    {
        var to = Begin(queries.Count);
        foreach (var (key, known) in queries)
        {
            Write(to, key);
            to.Fixed64(known);
        }

        return to.ToArray();
    }

    public static byte[] EncodeMergeRequest(IReadOnlyList<(Key Key, Record Record)> versions)
    {
        var to = Begin(versions.Count);
        foreach (var (key, record) in versions)
        {
            Write(to, key);
            to.Bytes(RecordCodec.ToBytes(record));
        }

        return to.ToArray();
    }

    /// <summary>Parses a read request. Returns an error message, or "".</summary>
    public static string DecodeReadRequest(ReadOnlySpan<byte> body, out List<(Key Key, ulong Known)> queries)
    {
        queries = [];
        var from = new WireReader(body);
        for (var count = ReadCount(ref from); count > 0 && !from.Failed; count--) queries.Add((ReadKey(ref from), from.Fixed64()));
        from.End();
        return from.Error ?? "";
    }

    /// <summary>Parses a merge request. Returns an error message, or "".</summary>
    public static string DecodeMergeRequest(ReadOnlySpan<byte> body, out List<(Key Key, Record Record)> versions)
    {
        versions = [];
        var from = new WireReader(body);
        for (var count = ReadCount(ref from); count > 0 && !from.Failed; count--)
        {
            var key = ReadKey(ref from);
            var bytes = from.Bytes(MaxBytes).ToArray();
            if (from.Failed) break;
            if (!RecordCodec.TryRead(bytes, out var record)) from.Fail($"The versions of {key} cannot be read.");
            versions.Add((key, record));
        }

        from.End();
        return from.Error ?? "";
    }

    public static WireWriter BeginResponse(int processed) => Begin(processed);

    public static void AddResult(WireWriter to, int index, KeyReadResult result)
    {
        to.Count(index);
        to.Byte(result.Error.Length > 0 ? (byte)2 : result.Record.IsEmpty ? (byte)0 : result.IsDeleted ? (byte)3 : (byte)1);
        if (result.Error.Length > 0) to.Text(result.Error);
        if (result.Error.Length > 0 || result.Record.IsEmpty) return;
        to.Fixed64(result.Digest);
        to.Bytes(RecordCodec.ToBytes(result.Record));
    }

    /// <summary>
    /// Parses a read response into results by key index, and the number of keys processed. Returns null if it is
    /// malformed.
    /// </summary>
    public static Dictionary<int, KeyReadResult>? DecodeResponse(ReadOnlySpan<byte> body, out int processed)
    {
        var changes = new Dictionary<int, KeyReadResult>();
        var from = new WireReader(body);
        processed = ReadCount(ref from);
        while (from.Remaining > 0 && !from.Failed)
        {
            var index = from.Count(MaxKeys);
            switch (from.Byte())
            {
                case 0:
                    changes[index] = new KeyReadResult(Record.Empty);
                    break;
                case (1 or 3) and var kind:
                    var digest = from.Fixed64();
                    if (!RecordCodec.TryRead(from.Bytes(MaxBytes).ToArray(), out var record)) from.Fail("A record cannot be read.");
                    changes[index] = new KeyReadResult(record, digest, IsDeleted: kind == 3);
                    break;
                case 2:
                    changes[index] = new KeyReadResult(Record.Empty, Error: from.Text(MaxBytes));
                    break;
                default:
                    from.Fail("Unknown result kind.");
                    break;
            }
        }

        return from.Failed ? null : changes;
    }

    private static WireWriter Begin(int count)
    {
        var to = new WireWriter();
        to.Byte(Format);
        to.Count(count);
        return to;
    }

    private static int ReadCount(ref WireReader from)
    {
        var format = from.Byte();
        if (format != Format && !from.Failed) from.Fail($"The body has format {format}; this version knows {Format}.");
        return from.Count(MaxKeys);
    }

    private static void Write(WireWriter to, Key key)
    {
        var bucket = key.IsData ? DataBucket.WithoutMarker(key.Bucket) : key.Bucket;
        to.Bool(key.IsData);
        to.Text(TypedBucket.TypeOf(bucket));
        to.Text(TypedBucket.BucketOf(bucket));
        to.Bytes(key.UserName);
    }

    private static Key ReadKey(ref WireReader from)
    {
        var isData = from.Bool();
        var (type, bucket) = (from.Text(Key.MaxBucketBytes), from.Text(Key.MaxBucketBytes));
        var name = from.Bytes(Key.MaxNameBytes);
        Key key = null!;
        var error = "";
        if (!from.Failed && !(isData ? Key.TryCreateData(type, bucket, name, out key, out error) : Key.TryCreate(type, bucket, name, out key, out error)))
            from.Fail(error);
        return key;
    }
}

/// <summary>The result of reading one key for a copy.</summary>
/// <param name="Record">The full record; empty if there is no live value.</param>
/// <param name="Digest">The record's digest, sent with the next read to skip unchanged keys.</param>
/// <param name="Error">The error message if the read failed, otherwise "".</param>
/// <param name="IsDeleted">Whether the record is deleted or expired, and therefore invisible to readers.</param>
internal sealed record KeyReadResult(Record Record, ulong Digest = 0, string Error = "", bool IsDeleted = false);
