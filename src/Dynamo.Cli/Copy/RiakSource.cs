using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Cli.Copy;

/// <summary>A Riak, over HTTP.</summary>
/// <remarks>
/// Values come with their tags, by which an unchanged one is not sent again. Of a data type the key's own answer has no body that anybody
/// else can read, but a tag and a time; what it holds is asked for under <c>/datatypes</c>.
/// </remarks>
internal sealed class RiakSource : ICopySource
{
    private readonly NodeClient _riak;
    private readonly Persistence _persistence;
    private readonly SemaphoreSlim _places;

    private RiakSource(NodeClient riak, string id, int parallel, Persistence persistence)
    {
        _riak = riak;
        _persistence = persistence;
        _places = new SemaphoreSlim(parallel);
        Id = id;
    }

    public string Name => $"Riak at {_riak.Url.GetLeftPart(UriPartial.Authority)}";

    public string Id { get; }

    public string Remark => "Riak does not list its bucket types over HTTP: name those to bring with --type ('riak admin bucket-type list' shows them).";

    /// <summary>Finds out which Riak it is.</summary>
    /// <param name="riak">One of its nodes, with texts in headers as bytes.</param>
    /// <param name="url">That node's address.</param>
    /// <param name="parallel">The most questions at a time.</param>
    /// <param name="persistence">How long it is waited for.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public static async Task<RiakSource> Open(NodeClient riak, Uri url, int parallel, Persistence persistence, CancellationToken cancel)
    {
        using var stats = await riak.Ask(HttpMethod.Get, "/stats", "", cancel);
        if (stats.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
            throw new CommandFailure(ExitCode.Failure, $"{url.Host} lets nobody in without a user and password: https://USER@{url.Authority}, and --from-token-file with the password.");
        var members = stats.IsSuccessStatusCode && JsonNode.Parse(await stats.Content.ReadAsStringAsync(cancel))?["ring_members"] is JsonArray ring
            ? ring.Select(static member => (string?)member).Order(StringComparer.Ordinal).FirstOrDefault() : null;
        return new RiakSource(riak, $"riak {members ?? url.Authority}", parallel, persistence);
    }

    public async Task<IReadOnlyList<CopyType>> Types(IReadOnlyList<string> named, CancellationToken cancel)
    {
        var types = new List<CopyType>();
        foreach (var type in named.Count == 0 ? [TypedBucket.Default] : named)
        {
            var path = $"/types/{Uri.EscapeDataString(type)}/props";
            var found = type == TypedBucket.Default ? new JsonObject() : await JsonAt(path, cancel)
                ?? throw new CommandFailure(ExitCode.Failure, $"Riak has no active bucket type {type}.");
            types.Add(new CopyType(type, found["props"] as JsonObject ?? []));
        }

        return types;
    }

    public async IAsyncEnumerable<string> Buckets(string type, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var page in _riak.Stream($"{PathOf(type)}/buckets?buckets=stream", cancel))
            foreach (var bucket in page.Buckets ?? []) yield return bucket;
    }

    public async Task<JsonObject> Properties(string type, string bucket, CancellationToken cancel) =>
        (await _riak.Json($"{PathOf(type, bucket)}/props", cancel))["props"] as JsonObject ?? [];

    public async IAsyncEnumerable<IReadOnlyList<byte[]>> Keys(string type, string bucket, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var page in _riak.Stream($"{PathOf(type, bucket)}/keys?keys=stream", cancel))
            if (page.Keys is { Count: > 0 } keys) yield return [.. keys.Select(Encoding.UTF8.GetBytes)];
    }

    public string PartsOf(CopyBucket bucket, byte[] name, ICollection<Key> parts)
    {
        var isGood = bucket.DataType is null or DataKind.Counter
            ? Key.TryCreate(bucket.Type, bucket.Name, name, out var key, out var error) : Key.TryCreateData(bucket.Type, bucket.Name, name, out key, out error);
        if (isGood) parts.Add(key);
        return error;
    }

    public async Task<IReadOnlyList<CopyAnswer>> Read(IReadOnlyList<CopyQuestion> questions, ulong stamp, CancellationToken cancel) =>
        await Task.WhenAll(questions.Select(async question =>
        {
            await _places.WaitAsync(cancel);
            try
            {
                return await _persistence.Try(token => Read(question, stamp, token), cancel);
            }
            finally
            {
                _places.Release();
            }
        }));

    public void Dispose()
    {
        _riak.Dispose();
        _places.Dispose();
    }

    private async Task<CopyAnswer> Read(CopyQuestion question, ulong stamp, CancellationToken cancel)
    {
        var key = question.Key;
        var bucket = key.IsData ? DataBucket.Bare(key.Bucket) : key.Bucket;
        var (path, name) = (PathOf(TypedBucket.TypeOf(bucket), TypedBucket.BucketOf(bucket)), Percent.Encode(key.UserName));
        // What was there must not seem gone because a node has lost its disk.
        var query = question.Before.IsEmpty ? "" : "?notfound_ok=false";
        using var answer = await _riak.Ask(key.IsData ? HttpMethod.Head : HttpMethod.Get, $"{path}/keys/{name}{query}", question.Tag, cancel);
        var head = RiakHead.Of(answer);
        switch (answer.StatusCode)
        {
            case HttpStatusCode.NotModified:
                return CopyAnswer.Same;
            case HttpStatusCode.NotFound:
                return CopyAnswer.Gone;
            case HttpStatusCode.ServiceUnavailable:
                return CopyAnswer.NotNow("Riak cannot read it now: too few of its owners answer.");
            case HttpStatusCode.OK or HttpStatusCode.MultipleChoices:
                break;
            default:
                return CopyAnswer.Refused($"Riak answers {(int)answer.StatusCode} {answer.ReasonPhrase}.");
        }

        if (answer.Content.Headers.ContentLength > RecordCodec.MaxBodyBytes)
            return CopyAnswer.Refused($"It has {answer.Content.Headers.ContentLength} bytes; a value can have {RecordCodec.MaxBodyBytes}.");
        var versions = new ForeignVersions(Id, stamp);
        if (key.IsData) return await ReadData(question, path + "/datatypes/" + name, head, versions, cancel);
        var values = answer.StatusCode == HttpStatusCode.OK
            ? [(head, await answer.Content.ReadAsByteArrayAsync(cancel))]
            : await head.Siblings(await answer.Content.ReadAsStreamAsync(cancel), cancel);
        if (values.Exists(static value => value.Head.IsCounter)) return await ReadCounter(question, path, name, head, versions, cancel);
        var read = new List<(string, long, Value)>();
        foreach (var (of, body) in values.Where(static value => !value.Head.IsDeleted))
        {
            if (of.Read(body, out var value) is { Length: > 0 } wrong) return CopyAnswer.Refused(wrong);
            read.Add((of.Tag, of.Timestamp, value));
        }

        return read.Count == 0 ? CopyAnswer.Gone : CopyAnswer.Found(ForeignVersions.Of(read), head.Tag);
    }

    // Those of a type are data types, and older ones have a path of their own.
    private async Task<CopyAnswer> ReadCounter(
        CopyQuestion question, string path, string name, RiakHead head, ForeignVersions versions, CancellationToken cancel)
    {
        var isTyped = TypedBucket.IsTyped(question.Key.Bucket);
        if (await JsonAt($"{path}/{(isTyped ? "datatypes" : "counters")}/{name}", cancel) is not { } found) return CopyAnswer.Gone;
        return RiakData.TryEntry(isTyped ? found["value"] : found, out var entry)
            ? CopyAnswer.Found(versions.Of(entry, question.Before, head.Timestamp), head.Tag)
            : CopyAnswer.Refused(RiakData.TooFar);
    }

    private async Task<CopyAnswer> ReadData(CopyQuestion question, string path, RiakHead head, ForeignVersions versions, CancellationToken cancel)
    {
        if (await JsonAt(path, cancel) is not { } found) return CopyAnswer.Gone;
        return RiakData.Read(found, out var whole) is { Length: > 0 } wrong ? CopyAnswer.Refused(wrong)
            : CopyAnswer.Found(versions.Of(whole, question.Before, head.Timestamp), head.Tag);
    }

    private async Task<JsonNode?> JsonAt(string path, CancellationToken cancel)
    {
        using var answer = await _riak.Ask(HttpMethod.Get, path, "", cancel);
        if (answer.StatusCode == HttpStatusCode.NotFound) return null;
        if (answer.IsSuccessStatusCode) return JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancel));
        var code = answer.StatusCode == HttpStatusCode.ServiceUnavailable ? ExitCode.Unavailable : ExitCode.Failure;
        throw new CommandFailure(code, $"Riak answers {(int)answer.StatusCode} {answer.ReasonPhrase} to {path}.");
    }

    private static string PathOf(string type) => type == TypedBucket.Default ? "" : $"/types/{Uri.EscapeDataString(type)}";

    private static string PathOf(string type, string bucket) => $"{PathOf(type)}/buckets/{Uri.EscapeDataString(bucket)}";
}

/// <summary>Data types out of the JSON in which Riak shows them.</summary>
internal static class RiakData
{
    /// <summary>Why a counter cannot be taken.</summary>
    public const string TooFar = "A counter stands at more than 64 bits can say.";

    /// <summary>The changes that make a set or a map like this one out of nothing; "" or why there are none.</summary>
    public static string Read(JsonNode found, out DataUpdate whole)
    {
        whole = null!;
        var type = (string?)found["type"];
        if (!DataKinds.TryParse(type, out var kind)) return $"It is of the data type {type}, which is not known here.";
        if (kind == DataKind.HyperLogLog) return $"Riak tells how many distinct things were counted, {found["value"]}, and not which: count them anew.";
        whole = new DataUpdate(kind);
        return Fill(whole, whole.Root, found["value"]);
    }

    /// <summary>A counter's value; false when it is beyond what one can hold.</summary>
    public static bool TryEntry(JsonNode? value, out CounterEntry entry)
    {
        entry = default;
        if (!Int128.TryParse(value?.ToJsonString(), CultureInfo.InvariantCulture, out var number) || Int128.Abs(number) > ulong.MaxValue) return false;
        entry = number < 0 ? new CounterEntry(0, (ulong)-number) : new CounterEntry((ulong)number, 0);
        return true;
    }

    private static string Fill(DataUpdate to, DataPath path, JsonNode? value)
    {
        switch (value)
        {
            case JsonObject { Count: 0 } or JsonArray { Count: 0 }:
                to.Create(path);
                return "";
            case JsonObject fields when path.Kind == DataKind.Map:
                foreach (var (name, field) in fields)
                {
                    if (!DataForm.TryField(path, name, out var below)) return $"{name} can be no field here.";
                    if (Fill(to, below, field) is { Length: > 0 } wrong) return wrong;
                }

                return "";
            case JsonArray elements when path.Kind is DataKind.Set or DataKind.GrowOnlySet:
                foreach (var element in elements) to.Add(path, Bytes(element));
                return "";
            case JsonValue number when path.Kind == DataKind.Counter:
                if (!number.TryGetValue(out long count)) return TooFar;
                to.Increment(path, count);
                return "";
            case JsonValue text when path.Kind == DataKind.Register && text.GetValueKind() == JsonValueKind.String:
                to.Assign(path, Bytes(text));
                return "";
            case JsonValue flag when path.Kind == DataKind.Flag && flag.TryGetValue(out bool isOn):
                to.Switch(path, isOn);
                return "";
            default:
                return $"Riak shows {path} as {value?.ToJsonString()}, which it is not.";
        }
    }

    private static byte[] Bytes(JsonNode? text) => Encoding.UTF8.GetBytes(text?.GetValue<string>() ?? "");
}

/// <summary>What Riak says of a value beside its bytes, one of several siblings or the only one.</summary>
/// <param name="Headers">Its headers, the bytes of their texts as a character each.</param>
internal sealed record RiakHead(IHeaderDictionary Headers)
{
    /// <summary>Names the version.</summary>
    public string Tag => Headers.ETag.ToString().Trim('"');

    /// <summary>When it was written, to the second, in microseconds since the epoch; 0 where it is not said.</summary>
    public long Timestamp => DateTimeOffset.TryParse(Headers.LastModified, CultureInfo.InvariantCulture, out var time) ? time.ToUnixTimeSeconds() * 1_000_000 : 0;

    /// <summary>Whether it is a counter, whose bytes are Riak's own.</summary>
    public bool IsCounter => Headers.ContentType == "application/riak_counter";

    /// <summary>Whether it is a tombstone.</summary>
    public bool IsDeleted => Headers.ContainsKey("X-Riak-Deleted");

    public static RiakHead Of(HttpResponseMessage answer)
    {
        var headers = new HeaderDictionary();
        foreach (var (name, texts) in answer.Headers.NonValidated.Concat(answer.Content.Headers.NonValidated)) headers[name] = texts.ToString();
        return new RiakHead(headers);
    }

    /// <summary>The value that it belongs to; "" or why it cannot be kept here.</summary>
    public string Read(byte[] body, out Value value)
    {
        var wrong = ValueHeaders.Read(Headers, out var head);
        value = new Value { ContentType = head.ContentType, ContentEncoding = head.ContentEncoding, Metadata = head.Metadata, Body = body };
        return wrong;
    }

    /// <summary>The siblings in an answer's body.</summary>
    public async Task<List<(RiakHead Head, byte[] Body)>> Siblings(Stream body, CancellationToken cancel)
    {
        var siblings = new List<(RiakHead, byte[])>();
        foreach (var (headers, bytes) in await Http.Siblings.Parts(Headers.ContentType.ToString(), body, cancel))
        {
            var head = new HeaderDictionary();
            foreach (var (name, text) in headers) head[name] = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));
            siblings.Add((new RiakHead(head), bytes));
        }

        return siblings;
    }
}
