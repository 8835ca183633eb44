using System.Text;
using Dynamo.Core;
using Xunit.Abstractions;

namespace Dynamo.Http.Tests;

/// <summary>
/// Replays requests captured from a real Riak 3.2.3. The status, significant headers and body must match Riak's,
/// except as listed in <see cref="RiakDifferences"/>.
/// </summary>
public sealed class RiakReplayTests(ITestOutputHelper output)
{
    private readonly FakeNode _node = new();
    private readonly Dictionary<string, string> _ours = [];

    [Theory]
    [InlineData("01_http_ping", 3)]
    [InlineData("02_http_stats", 4)]
    [InlineData("03_http_resources", 3)]
    [InlineData("04_http_putget", 30)]
    [InlineData("05_http_conditional", 12)]
    [InlineData("06_http_siblings", 24)]
    [InlineData("07_http_delete", 13)]
    [InlineData("08_http_lists", 15)]
    [InlineData("09_http_props", 18)]
    [InlineData("10_http_types", 12)]
    [InlineData("13_http_errors", 18)]
    [InlineData("15_http_misc", 4)]
    public async Task Responses_match_those_recorded_from_Riak(string file, int exchanges)
    {
        await using var server = await DynamoHttp.StartAsync(_node, new HttpOptions());
        var captures = Capture.Read(file);
        Assert.Equal(exchanges, captures.Count);
        Prepare(file);

        var problems = new List<string>();
        foreach (var capture in captures)
        {
            var kept = _node.Stored(Typed("s"));
            Before(capture.Title);
            var response = await Ask(server.Port, capture);
            Learn(capture.Response, response);
            problems.AddRange(Differences(capture, response));
            // Riak rejected this write, so undo it for the requests that follow.
            if (capture.Title == "PUT returnbody adding a sibling, multipart") _node.Restore(Typed("s"), kept!);
        }

        Assert.True(problems.Count == 0, string.Join("\n\n", problems));
        var titles = RiakDifferences.All.Where(d => d.File == file);
        Assert.Empty(titles.Where(d => !captures.Exists(c => RiakDifferences.Of(c) == d)).Select(static d => d.Title));
    }

    private IEnumerable<string> Differences(Capture capture, RawResponse response)
    {
        var difference = RiakDifferences.Of(capture);
        if (difference is not null) output.WriteLine(difference.Describe(capture));
        var expected = difference?.Status ?? capture.Response.Status;
        var found = response.Status == expected ? [] : new List<string> { $"status {response.Status}, not {expected}" };
        if (difference is null) found.AddRange(Comparison.Of(capture, response, Ours));
        if (found.Count > 0) yield return $"{capture.File}: {capture.Title}: {string.Join("; ", found)}\n{response.Wire}";
    }

    // Sets up the state that a file assumes. Riak defaults to allow_mult=false, so "demo" sets it explicitly.
    private void Prepare(string file)
    {
        _node.SetProperties("demo", BucketProperties.Standard with { AllowMult = false });
        _node.Create("kv", BucketProperties.Standard);
        _node.Create("wo", BucketProperties.Standard);
        _node.Create("lww", BucketProperties.Standard with { AllowMult = false, LastWriteWins = true });
        _node.Create("inactive", BucketProperties.Standard, isActive: false);
        switch (file)
        {
            case "05_http_conditional":
                Seed("demo", "a", "v3", "7lrsocDjns88WQrVnozfjR", "a85hYGBgzGDKBVI8R4M2cisx9K0DslkymBKZ81gZokpLnvBlAQA=");
                break;
            case "07_http_delete":
                Seed(Typed("d"), "d", "", "a85hYGBgzGDKBVI8R4M2civ+OTwLyGbOYEpkzGNlSCotecKXBQA=");
                Seed("demo", "q", "q", "", "");
                const string stale = "a85hYGBgzGDKBVI8R4M2cisxHgqHCCUy5rEypJeWPOHLAgA=";
                Seed(Typed("d2"), "d2", "", stale);
                _node.Seed(Typed("d2"), Text("d3"), Convert.FromBase64String(_ours[stale]));
                _ours["R1MPuT6pj1oSdKReQrp2L"] = Vtag.Of(_node.Stored(Typed("d2"))!.Siblings);
                break;
            case "08_http_lists":
                foreach (var key in (string[])["brandnew", "56KSYNBIaJIdtzzeXSHlOo5bV9H", "meta", "oldkey", "q",
                    "Y5IZTOK7vDZUCArdtd72cbnHqxF", "postkey", "a", "empty", "a/b c"]) Seed("demo", key, "v", "", "");
                foreach (var bucket in (string[])["fx", "exch", "fxmult", "exchmult", "demomult"]) Seed(bucket, "k", "v", "", "");
                foreach (var bucket in (string[])["fx", "exch", "bk"]) Seed(Key.Of("kv", bucket, "k"), "v", "", "");
                foreach (var key in (string[])["d2", "s"]) Seed(Typed(key), "v", "", "");
                break;
            case "13_http_errors":
                Seed("demo", "a", "n", "2wsLp6K3eiLCyfcECg9tjI", "");
                break;
        }
    }

    // Reproduces events that happened between two requests but were not captured.
    private void Before(string title)
    {
        _node.Intercept = title == "GET timeout=1"
            ? static _ => Task.FromResult<Outcome>(new TimedOut(QuorumKind.R, 2, 1))
            : null;
        const string resolved = "a85hYGBgzGDKBVI8R4M2cisxfPYCslkzmBJZ81gZEkpLnvBlAQA=";
        if (title == "PUT with a stale vclock (sibling arises)")
            _node.Seed(Typed("s"), Text("newer"), Convert.FromBase64String(_ours[resolved]));
        if (title == "PUT X-Riak-If-Not-Modified with current vclock")
            _ours["a85hYGBgzGDKBVI8R4M2cisx9K0DslkymBJZ8lgZYktLnvBlAQA="] = Convert.ToBase64String(ContextOf("demo", "a"));
    }

    private ReadOnlySpan<byte> ContextOf(string bucket, string key) =>
        ((Found)_node.Execute(new GetRequest(Key.Of(bucket, key), new GetOptions { PlainContext = true })).Result).Context.Span;

    private void Seed(string bucket, string key, string text, string theirTag, string theirContext) =>
        Seed(Key.Of(bucket, key), text, theirTag, theirContext);

    private void Seed(Key key, string text, string theirTag, string theirContext)
    {
        var context = _node.Seed(key, Text(text));
        if (theirTag.Length > 0) _ours[theirTag] = Vtag.Of(_node.Stored(key)!.Siblings);
        if (theirContext.Length > 0) _ours[theirContext] = Convert.ToBase64String(context);
    }

    private static Key Typed(string key) => Key.Of("kv", "demo", key);

    private static Value Text(string text) => new() { ContentType = "text/plain", Body = Encoding.UTF8.GetBytes(text) };

    private Task<RawResponse> Ask(int port, Capture capture)
    {
        var chunked = capture.Headers.Exists(static h => h.Name == "Transfer-Encoding");
        var version = capture.Title.StartsWith("HTTP/1.0", StringComparison.Ordinal) ? "1.0" : "1.1";
        var request = new StringBuilder($"{capture.Method} {Ours(capture.Target)} HTTP/{version}\r\nConnection: close\r\n");
        foreach (var (name, value) in capture.Headers) request.Append($"{name}: {Ours(value)}\r\n");
        request.Append("\r\n");
        request.Append(chunked ? $"{capture.Body.Length:x}\r\n{capture.Body}\r\n0\r\n\r\n" : capture.Body);
        return RawHttp.Send(port, request.ToString());
    }

    // Replaces Riak's contexts and tags with the corresponding ones from our responses.
    private string Ours(string text)
    {
        foreach (var (theirs, ours) in _ours) text = text.Replace(theirs, ours);
        return text;
    }

    private void Learn(RawResponse theirs, RawResponse ours)
    {
        foreach (var header in (string[])["X-Riak-Vclock", "ETag"])
            if (theirs.Header(header) is { } their && ours.Header(header) is { } our)
                _ours.TryAdd(their.Trim('"'), our.Trim('"'));
        var ourParts = Comparison.Parts(ours);
        foreach (var (body, part) in Comparison.Parts(theirs))
            if (ourParts.TryGetValue(body, out var our)) _ours.TryAdd(part.Tag, our.Tag);
    }
}
