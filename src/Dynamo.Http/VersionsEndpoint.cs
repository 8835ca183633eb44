using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>
/// <c>POST /admin/versions/read</c> and <c>/merge</c>: what <c>dynamo copy</c> reads of one cluster and gives to another, dots and clocks included.
/// </summary>
internal static class VersionsEndpoint
{
    // Of one body; whoever wants more of the node sends several at a time.
    private const int AtATime = 16;

    // An answer ends behind the record that makes it this long.
    private const int FullBytes = 8 << 20;

    // A copy must not mistake an empty or stale replica for the key's state, whatever the bucket's quorums are.
    private static readonly GetOptions FromAll = new() { ShowsRecord = true, R = QuorumSize.All, NotFoundOk = true };
    private static readonly GetOptions Degraded = new() { ShowsRecord = true, NotFoundOk = false, BasicQuorum = false };

    public static async Task Read(Exchange x)
    {
        if (await Body(x).ConfigureAwait(false) is not { } body) return;
        if (VersionsForm.ReadRead(body, out var questions) is { Length: > 0 } wrong)
        {
            await Answer.Text(x, 400, wrong).ConfigureAwait(false);
            return;
        }

        var news = new List<(int Index, KeyNews News)>();
        var (about, bytes) = (0, 0L);
        var withTombstones = x.Target.Query("tombstones") == "true";
        while (about < questions.Count && bytes < FullBytes)
        {
            var asked = questions.Skip(about).Take(AtATime).ToList();
            var told = await Task.WhenAll(asked.Select(question => NewsOf(x.Node, question.Key, withTombstones)))
                .ConfigureAwait(false);
            for (var i = 0; i < told.Length; i++)
            {
                if (told[i] is { Record.IsEmpty: false, IsDeleted: false } found && found.Digest == asked[i].Known)
                    continue;
                news.Add((about + i, told[i]));
                bytes += told[i].Record.Weight;
            }

            about += asked.Count;
        }

        var to = VersionsForm.BeginAnswer(about);
        foreach (var (index, of) in news) VersionsForm.AddNews(to, index, of);
        await Answer.Bytes(x.Http, 200, VersionsForm.ContentType, to.ToArray()).ConfigureAwait(false);
    }

    public static async Task Merge(Exchange x)
    {
        if (await Body(x).ConfigureAwait(false) is not { } body) return;
        if (VersionsForm.ReadMerge(body, out var versions) is { Length: > 0 } wrong)
        {
            await Answer.Text(x, 400, wrong).ConfigureAwait(false);
            return;
        }

        var refused = new List<(int Index, Outcome Outcome)>();
        for (var at = 0; at < versions.Count; at += AtATime)
        {
            var part = versions.Skip(at).Take(AtATime);
            var outcomes = await Task.WhenAll(part.Select(item => x.Node.Execute(new MergeRequest(item.Key, item.Record)))).ConfigureAwait(false);
            for (var i = 0; i < outcomes.Length; i++)
                if (!outcomes[i].IsSuccess) refused.Add((at + i, outcomes[i]));
        }

        await Answer.Json(x, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("refused");
            foreach (var (index, outcome) in refused)
            {
                json.WriteStartObject();
                json.WriteNumber("index", index);
                json.WriteString("why", outcome.Sentence);
                // The same again may be taken: to merge twice does no harm.
                json.WriteBoolean("again", outcome is not (BadRequest or TooLarge));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }

    private static async Task<KeyNews> NewsOf(INodePort node, Key key, bool withTombstones)
    {
        var outcome = await node.Execute(new GetRequest(key, FromAll)).ConfigureAwait(false);
        if (outcome is Unavailable or TimedOut)
            outcome = await node.Execute(new GetRequest(key, Degraded)).ConfigureAwait(false);
        return outcome switch
        {
            Found { IsWithoutOwners: true } or NotFound { IsWithoutOwners: true } => new KeyNews(Record.Empty, Why: $"None of the owners of {key} can be asked."),
            Found { Record: { } record } => new KeyNews(record, RecordCodec.DigestOf(record)),
            NotFound { Record: { IsEmpty: false } record } when withTombstones => new KeyNews(record, IsDeleted: true),
            NotFound => new KeyNews(Record.Empty),
            _ => new KeyNews(Record.Empty, Why: outcome.Sentence),
        };
    }

    // A page that a browser shows cannot send this type without being asked first.
    private static async Task<byte[]?> Body(Exchange x)
    {
        if (x.Request.ContentType != VersionsForm.ContentType)
        {
            await Answer.Text(x, 415, $"Versions are taken as {VersionsForm.ContentType}; 'dynamo copy' sends them.").ConfigureAwait(false);
            return null;
        }

        if (await BodyReader.Read(x.Request, VersionsForm.MaxBytes, x.Aborted).ConfigureAwait(false) is { } body) return body;
        await Answer.Text(x, 413, $"The body has more than {VersionsForm.MaxBytes} bytes.").ConfigureAwait(false);
        return null;
    }
}

/// <summary>The bodies of <c>/admin/versions</c>: many keys with all that is known of them, as <c>dynamo copy</c> reads and brings them.</summary>
/// <remarks>
/// <code>
///   key:       1 = of a data type | 0, type, bucket (texts), name (bytes)
///   read:      1, count, (key, digest of what is known)*
///   answer:    1, how many keys it is about, then of those with news:  index, 0 = nothing lives there
///                                                                            1 = found, digest, record
///                                                                            2 = cannot be told now, sentence
///                                                                            3 = deleted, 0, record (?tombstones=true)
///   merge:     1, count, (key, record)*
/// </code>
/// Numbers, texts and records as in <see cref="RecordCodec"/>.
/// </remarks>
internal static class VersionsForm
{
    /// <summary>What the bodies are sent as.</summary>
    public const string ContentType = "application/vnd.dynamo.versions";

    /// <summary>The longest body, in bytes, and the most keys in one.</summary>
    public const int MaxBytes = 64 << 20, MaxKeys = 1024;

    private const byte Format = 1;

    public static byte[] WriteRead(IReadOnlyList<(Key Key, ulong Known)> questions)
    {
        var to = Begin(questions.Count);
        foreach (var (key, known) in questions)
        {
            Write(to, key);
            to.Fixed64(known);
        }

        return to.ToArray();
    }

    public static byte[] WriteMerge(IReadOnlyList<(Key Key, Record Record)> versions)
    {
        var to = Begin(versions.Count);
        foreach (var (key, record) in versions)
        {
            Write(to, key);
            to.Bytes(RecordCodec.ToBytes(record));
        }

        return to.ToArray();
    }

    /// <summary>Reads the questions; "" or one sentence.</summary>
    public static string ReadRead(ReadOnlySpan<byte> body, out List<(Key Key, ulong Known)> questions)
    {
        questions = [];
        var from = new WireReader(body);
        for (var count = ReadCount(ref from); count > 0 && !from.Failed; count--) questions.Add((ReadKey(ref from), from.Fixed64()));
        from.End();
        return from.Error ?? "";
    }

    /// <summary>Reads what is to be merged; "" or one sentence.</summary>
    public static string ReadMerge(ReadOnlySpan<byte> body, out List<(Key Key, Record Record)> versions)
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

    public static WireWriter BeginAnswer(int about) => Begin(about);

    public static void AddNews(WireWriter to, int index, KeyNews news)
    {
        to.Count(index);
        to.Byte(news.Why.Length > 0 ? (byte)2 : news.Record.IsEmpty ? (byte)0 : news.IsDeleted ? (byte)3 : (byte)1);
        if (news.Why.Length > 0) to.Text(news.Why);
        if (news.Why.Length > 0 || news.Record.IsEmpty) return;
        to.Fixed64(news.Digest);
        to.Bytes(RecordCodec.ToBytes(news.Record));
    }

    /// <summary>Reads an answer: of how many keys it speaks, and what is new of which; null when it is none.</summary>
    public static Dictionary<int, KeyNews>? ReadAnswer(ReadOnlySpan<byte> body, out int about)
    {
        var news = new Dictionary<int, KeyNews>();
        var from = new WireReader(body);
        about = ReadCount(ref from);
        while (from.Remaining > 0 && !from.Failed)
        {
            var index = from.Count(MaxKeys);
            switch (from.Byte())
            {
                case 0:
                    news[index] = new KeyNews(Record.Empty);
                    break;
                case (1 or 3) and var kind:
                    var digest = from.Fixed64();
                    if (!RecordCodec.TryRead(from.Bytes(MaxBytes).ToArray(), out var record)) from.Fail("A record cannot be read.");
                    news[index] = new KeyNews(record, digest, IsDeleted: kind == 3);
                    break;
                case 2:
                    news[index] = new KeyNews(Record.Empty, Why: from.Text(MaxBytes));
                    break;
                default:
                    from.Fail("News of no kind that is known.");
                    break;
            }
        }

        return from.Failed ? null : news;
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
        var bucket = key.IsData ? DataBucket.Bare(key.Bucket) : key.Bucket;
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

/// <summary>What is told of a key.</summary>
/// <param name="Record">All that is known of it; empty when nothing lives there.</param>
/// <param name="Digest">Names these versions, and is given back with the next question.</param>
/// <param name="Why">Why it cannot be told now; else "".</param>
/// <param name="IsDeleted">Whether readers see nothing of the record, because it was deleted or has expired.</param>
internal sealed record KeyNews(Record Record, ulong Digest = 0, string Why = "", bool IsDeleted = false);
