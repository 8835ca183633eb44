using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Riak.Messages;
using Google.Protobuf;
using Xunit.Abstractions;

namespace Dynamo.Riak.Tests;

/// <summary>Replays the frames sent to a real Riak and compares our responses with the recorded ones.</summary>
public sealed class ReplayTests(ITestOutputHelper output) : IAsyncLifetime
{
    // Accepted differences from Riak: a fragment that our response must contain, and the reason.
    private static readonly (string File, string Title, string Ours, string Why)[] Differences =
    [
        ("put-get", "put without a content type", "application/octet-stream", "as over HTTP, a value has a type"),
        ("put-get", "put with an empty value", "application/octet-stream", "as over HTTP, a value has a type"),
        ("put-get", "put with everything a content can carry", "empty", "metadata without a value is empty, not the word undefined"),
        ("put-get", "get it", "empty", "metadata without a value is empty, not the word undefined"),
        ("delete", "get 5 s later, deletedvclock (tombstones are reaped after 3 s)", "vclock", "tombstones are reaped when it is safe"),
        ("counter", "in a bucket without allow_mult: an error", "last_write_wins", "our message names both properties"),
        ("counter", "the same key as an object (its value is an opaque binary)", "application/vnd.dynamo.counter", "a counter's entries use our own format"),
        ("siblings", "put with the first, old vclock: replaces only what it had seen", "bread text/plain     True True + eggs", "as below"),
        ("siblings", "get", "eggs", "what a context covers is replaced, also where Riak's clocks cannot tell; a live sibling hides a tombstone"),
        ("siblings-typed", "get", "eggs", "a live sibling hides a tombstone"),
        ("bucket-props", "get", "\"allowMult\": true", "allow_mult is on by default here"),
        ("bucket-props", "set a precommit hook (Erlang)", "Commit hooks are not supported", "the hook would silently not run"),
        ("bucket-props", "properties of the type default", "\"allowMult\": true", "allow_mult is on by default here"),
        ("bucket-props", "n_val 0", "n_val is 0", "our message names the range"),
        ("bucket-props", "datatype of an active type changed: refused", "datatype cannot be changed", "a readable error message"),
        ("bucket-props", "allow_mult off in a data type bucket", "allow_mult=true", "a readable error message"),
        ("index", "put with a bad integer index", "Could not parse field 'age_int'", "the same message as over HTTP"),
        ("index", "put with an index without a suffix", "Unknown field type for field: 'age'", "the same message as over HTTP"),
        ("index", "$key range, return_body", "bob, done", "the recording ends before the stream does"),
        ("index", "an unknown suffix", "Unknown field type for field: 'age'", "Riak finds nothing, as if the field had no terms"),
        ("index", "equality without a key", "The message has no key", "the standard error for a missing field"),
        ("index", "range without an end", "The message has no range_max", "the standard error for a missing field"),
        ("index", "a bad term_regex", "The regular expression '(' is invalid", "a readable error message"),
        ("index-bitcask", "equality query", "ann", "every storage engine has indexes"),
        ("index-bitcask", "range query on $key", "ann", "every storage engine has indexes"),
        ("index-bitcask", "streamed", "ann, done", "every storage engine has indexes"),
        ("errors", "data type fetch from a plain type", "81 ", "a type without a datatype takes any"),
        ("errors", "data type update in a plain type", "83 ", "a type without a datatype takes any"),
        ("dt-set", "a context that is none", "context", "Riak does not respond for a minute"),
        ("dt-set", "the set as an object", "application/json", "it is returned as JSON"),
        ("dt-hll-gset", "add one, return_body: Riak writes it, then fails to build the answer", "gsetValue", "we return the requested body"),
        ("errors", "a response code sent as a request (10, RpbGetResp)", "Unknown message code: 10", "it is not a request code"),
        ("errors", "a ping with trailing bytes", "2 ", "the body of a ping is ignored"),
        ("ping", "server info", "2.0.9", "the Riak version whose features we implement"),
    ];

    private readonly Dictionary<string, ByteString> _ours = [];
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync() =>
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0, RiakPort = 0 });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("ping", 5)]
    [InlineData("put-get", 16)]
    [InlineData("conditional", 7)]
    [InlineData("delete", 10)]
    [InlineData("siblings", 11)]
    [InlineData("siblings-typed", 5)]
    [InlineData("counter", 9)]
    [InlineData("list", 5)]
    [InlineData("bucket-props", 9)]
    [InlineData("errors", 20)]
    [InlineData("index", 35)]
    [InlineData("index-bitcask", 4)]
    [InlineData("mapred", 5)]
    [InlineData("preflist-coverage", 2)]
    [InlineData("dt-counter", 6)]
    [InlineData("dt-set", 14)]
    [InlineData("dt-map", 8)]
    [InlineData("dt-hll-gset", 8)]
    public async Task Responses_match_those_recorded_from_Riak(string file, int atLeast)
    {
        foreach (var bucket in (string[])["fruit", "cnt0", "plain"])
            Assert.Equal("", await _cluster["node1"].Port.SetProperties(bucket, BucketProperties.Standard with { AllowMult = false }));
        await _cluster.CreateBucketType("multi");
        await _cluster.CreateBucketType("once");
        foreach (var kind in (DataKind[])[DataKind.Counter, DataKind.Set, DataKind.Map, DataKind.HyperLogLog, DataKind.GrowOnlySet])
            await _cluster.CreateBucketType(DataKinds.NameOf(kind) + "s", new BucketProperties { DataType = kind });
        if (file == "list") await Fill();
        if (file == "errors") await _cluster["node1"].Put("fruit", "apple", "x");
        var mismatches = new StringBuilder();
        var (compared, wire) = (0, new Wire(_cluster["node1"].RiakPort));
        foreach (var capture in Capture.Read(file))
        {
            if (capture.Request.Length < 5) continue;
            compared++;
            await wire.Send(Ask(capture.Request));
            var theirs = capture.Responses.Select(static response => (response[4], response[5..])).ToList();
            var ours = await Read(wire, capture, Math.Max(1, theirs.Count));
            if (ours.Count == 0) (wire, _) = (new Wire(_cluster["node1"].RiakPort), wire);
            var (their, our) = (Format(theirs, isOurs: false), Format(ours, isOurs: true));
            // An internal error in Riak, whose stack trace was truncated in the recording.
            if (theirs.Count == 0 && our.StartsWith("0 ", StringComparison.Ordinal)) continue;
            var known = Differences.FirstOrDefault(d => d.File == file && d.Title == capture.Title);
            if (Unsupported(capture.Request[4]) is { } missing) known = (file, capture.Title, "0 ", missing);
            if (their != our && known.Title is not null) output.WriteLine($"{file}: {capture.Title}: Riak {their}, here {our}: {known.Why}.");
            if (their != our && (known.Title is null || !our.Contains(known.Ours, StringComparison.Ordinal)))
                mismatches.AppendLine($"## {capture.Title}\n  Riak: {their}\n  here: {our}");
        }

        wire.Dispose();
        Assert.True(mismatches.Length == 0, mismatches.ToString());
        Assert.True(compared >= atLeast, $"{compared} exchanges of {file} were compared.");
    }

    // Returns the reason if the request type is not supported.
    private static string? Unsupported(byte code) => code switch
    {
        MessageCodes.MapReduce => "there is no MapReduce",
        _ => null,
    };

    private async Task Fill()
    {
        for (var i = 0; i < 12; i++) await _cluster["node1"].Put("few", $"k{i:00}", "v");
        await _cluster["node1"].Put("fruit", "apple", "v");
        await _cluster["node1"].Put("sib", "cart", "v");
        await _cluster["node1"].Put(Key.Of("multi", "sib", "cart"), "v");
    }

    // Replaces Riak's contexts with those from our responses to the same requests.
    private byte[] Ask(byte[] frame)
    {
        switch (frame[4])
        {
            case MessageCodes.Put when Parse(RpbPutReq.Parser) is { HasVclock: true } put:
                put.Vclock = Ours(put.Vclock);
                return Wire.Frame(MessageCodes.Put, put);
            case MessageCodes.Get when Parse(RpbGetReq.Parser) is { HasIfModified: true } get:
                get.IfModified = Ours(get.IfModified);
                return Wire.Frame(MessageCodes.Get, get);
            case MessageCodes.Delete when Parse(RpbDelReq.Parser) is { HasVclock: true } delete:
                delete.Vclock = Ours(delete.Vclock);
                return Wire.Frame(MessageCodes.Delete, delete);
            case MessageCodes.UpdateData when Parse(DtUpdateReq.Parser) is { HasContext: true } update:
                update.Context = Ours(update.Context);
                return Wire.Frame(MessageCodes.UpdateData, update);
            default:
                return frame;
        }

        ByteString Ours(ByteString theirs) => _ours.GetValueOrDefault(theirs.ToBase64(), theirs);

        T? Parse<T>(MessageParser<T> parser)
            where T : class, IMessage<T>
        {
            try
            {
                return parser.ParseFrom(frame.AsSpan(5));
            }
            catch (InvalidProtocolBufferException)
            {
                return null;
            }
        }
    }

    private async Task<List<(byte Code, byte[] Message)>> Read(Wire wire, Capture capture, int count)
    {
        var streams = capture.Request[4] == MessageCodes.ListKeys || (capture.Request[4] == MessageCodes.ListBuckets && capture.Responses.Count > 1)
            || (capture.Request[4] == MessageCodes.Index && RpbIndexReq.Parser.ParseFrom(capture.Request.AsSpan(5)).Stream);
        List<(byte, byte[])> responses = [];
        while (streams || responses.Count < count)
        {
            if (await wire.Read() is not { } response) break;
            responses.Add(response);
            if (response.Code == MessageCodes.Error || (streams && IsLast(response))) break;
        }

        if (responses is [var (code, message)] && capture.Responses is [var theirs])
            foreach (var (their, our) in Vclocks(theirs[4], theirs[5..]).Zip(Vclocks(code, message))) _ours[their.ToBase64()] = our;
        return responses;
    }

    private static bool IsLast((byte Code, byte[] Message) response) => response.Code switch
    {
        MessageCodes.ListKeys + 1 => RpbListKeysResp.Parser.ParseFrom(response.Message).Done,
        MessageCodes.Index + 1 => RpbIndexResp.Parser.ParseFrom(response.Message).Done,
        _ => RpbListBucketsResp.Parser.ParseFrom(response.Message).Done,
    };

    private static IEnumerable<ByteString> Vclocks(byte code, byte[] message) =>
        code == MessageCodes.Get + 1 ? [RpbGetResp.Parser.ParseFrom(message).Vclock]
        : code == MessageCodes.Put + 1 ? [RpbPutResp.Parser.ParseFrom(message).Vclock]
        : code == MessageCodes.FetchData + 1 ? [DtFetchResp.Parser.ParseFrom(message).Context]
        : code == MessageCodes.UpdateData + 1 ? [DtUpdateResp.Parser.ParseFrom(message).Context]
        : [];

    // Formats a response for comparison. For values that vary between runs, only their presence is shown.
    private static string Format(List<(byte Code, byte[] Message)> responses, bool isOurs)
    {
        if (responses.Count == 0) return "the end";
        if (responses[0].Code is MessageCodes.ListKeys + 1 or MessageCodes.ListBuckets + 1) return Names(responses);
        if (responses[0].Code == MessageCodes.Index + 1) return Matches(responses);
        return string.Join(" / ", responses.Select(response => $"{response.Code} " + response.Code switch
        {
            MessageCodes.Error => Error(response.Message),
            MessageCodes.Get + 1 => Format(RpbGetResp.Parser.ParseFrom(response.Message)),
            MessageCodes.Put + 1 => Format(RpbPutResp.Parser.ParseFrom(response.Message)),
            MessageCodes.FetchData + 1 => Format(DtFetchResp.Parser.ParseFrom(response.Message)),
            // Node names and partition numbers differ between clusters.
            MessageCodes.Preflist + 1 => string.Join(
                ',', RpbGetBucketKeyPreflistResp.Parser.ParseFrom(response.Message).Preflist.Select(static item => item.Primary)),
            MessageCodes.UpdateData + 1 => Format(DtUpdateResp.Parser.ParseFrom(response.Message)),
            MessageCodes.GetBucket + 1 => WithoutUnknownFields(RpbGetBucketResp.Parser, response.Message),
            MessageCodes.GetServerInfo + 1 => isOurs ? RpbGetServerInfoResp.Parser.ParseFrom(response.Message).ServerVersion.ToStringUtf8() : "a Riak",
            _ => Convert.ToHexString(response.Message),
        }));
    }

    // After an unreadable message, Riak sends a stack trace and closes the connection.
    private static string Error(byte[] message)
    {
        var text = Encoding.UTF8.GetString(message);
        return text.Contains("Error processing incoming", StringComparison.Ordinal) || text.Contains("The message with code", StringComparison.Ordinal)
            ? "a message that cannot be read"
            : RpbErrorResp.Parser.ParseFrom(message).Errmsg.ToStringUtf8();
    }

    private static string Names(List<(byte Code, byte[] Message)> responses) => string.Join(
        ',', responses.SelectMany(static a => a.Code == MessageCodes.ListKeys + 1
                ? RpbListKeysResp.Parser.ParseFrom(a.Message).Keys : RpbListBucketsResp.Parser.ParseFrom(a.Message).Buckets)
            .Select(static name => name.ToStringUtf8()).Where(static name => name is not ("cnt0" or "plain")).Order(StringComparer.Ordinal));

    // Ignores order and chunking, which vary in Riak.
    private static string Matches(List<(byte Code, byte[] Message)> responses)
    {
        var all = new RpbIndexResp();
        foreach (var (_, message) in responses) all.MergeFrom(message);
        var matches = all.Keys.Select(static key => key.ToStringUtf8())
            .Concat(all.Results.Select(static pair => $"{pair.Key.ToStringUtf8()}={pair.Value.ToStringUtf8()}")).Order(StringComparer.Ordinal);
        return string.Join(',', matches) + (all.HasContinuation ? $", then {all.Continuation.ToStringUtf8()}" : "") + (all.Done ? ", done" : "");
    }

    private static string WithoutUnknownFields<T>(MessageParser<T> parser, byte[] message)
        where T : IMessage<T> =>
        parser.WithDiscardUnknownFields(true).ParseFrom(message).ToString()!;

    private static string Format(RpbGetResp response) => $"{Format(response.Content)} {(response.HasVclock ? "vclock" : "")} {response.Unchanged}";

    private static string Format(RpbPutResp response) => $"{Format(response.Content)} {(response.HasVclock ? "vclock" : "")} {(response.HasKey ? "key" : "")}";

    private static string Format(DtFetchResp response) => $"{response.Type} {(response.HasContext ? "context" : "")} {response.Value}";

    private static string Format(DtUpdateResp response)
    {
        var (context, key) = (response.HasContext ? "context" : "", response.HasKey ? "key" : "");
        response.ClearContext();
        response.ClearKey();
        return $"{context} {key} {response}";
    }

    private static string Format(IEnumerable<RpbContent> contents) => string.Join(" + ", contents.Select(static content =>
    {
        var links = content.Links.Select(static l => $"{l.Bucket.ToStringUtf8()}/{l.Key.ToStringUtf8()}/{l.Tag.ToStringUtf8()}");
        var meta = content.Usermeta.Concat(content.Indexes)
            .Select(static p => $"{p.Key.ToStringUtf8()}={(p.Value.IsEmpty ? "empty" : p.Value.ToStringUtf8())}");
        return $"{content.Value.ToStringUtf8()} {content.ContentType.ToStringUtf8()} {content.Charset.ToStringUtf8()} "
            + $"{content.ContentEncoding.ToStringUtf8()} {string.Join(',', links)} {string.Join(',', meta)} {content.HasVtag} {content.HasLastMod}";
    }));
}
