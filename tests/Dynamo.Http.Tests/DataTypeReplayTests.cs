using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;
using Xunit.Abstractions;

namespace Dynamo.Http.Tests;

/// <summary>Replays Riak's recorded data type, bucket and index requests against a cluster.</summary>
public sealed class DataTypeReplayTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly Dictionary<string, string> _ours = [];
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });
        foreach (var kind in Enum.GetValues<DataKind>().Where(DataKinds.IsOfBuckets))
            await _cluster.CreateBucketType(DataKinds.NameOf(kind) + "s", new BucketProperties { DataType = kind });
        await _cluster.CreateBucketType("multi");
        foreach (var bucket in (string[])["hc0", "plain2"])
            await _cluster["node1"].Port.SetProperties(bucket, new BucketProperties { AllowMult = false });
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("12_http_datatypes", 11)]
    [InlineData("http-datatypes", 20)]
    [InlineData("http-bucket", 13)]
    [InlineData("http-index", 16)]
    public async Task Responses_match_those_recorded_from_Riak(string file, int exchanges)
    {
        var captures = Capture.Read(file);
        Assert.Equal(exchanges, captures.Count);
        if (file == "http-bucket") await Fill();
        var problems = new List<string>();
        foreach (var capture in captures)
        {
            var request = new StringBuilder($"{capture.Method} {Ours(capture.Target)} HTTP/1.1\r\n");
            request.Append("Host: localhost\r\nConnection: close\r\n");
            var body = Ours(capture.Body);
            foreach (var (name, value) in capture.Headers.Where(static h => h.Name != "Host"))
                request.Append($"{name}: {(name == "Content-Length" ? body.Length.ToString() : Ours(value))}\r\n");
            var response = await RawHttp.Send(new Uri(_cluster["node1"].Url).Port, $"{request}\r\n{body}");
            if (ContextOf(capture.Response) is { } theirs && ContextOf(response) is { } ours) _ours.TryAdd(theirs, ours);
            var known = RiakDifferences.Of(capture);
            if (known is not null) output.WriteLine(known.Describe(capture));
            var expected = known?.Status ?? capture.Response.Status;
            var found = response.Status == expected ? [] : new List<string> { $"status {response.Status}" };
            if (known is null) found.AddRange(Comparison.Of(capture, response, Ours));
            if (found.Count > 0) problems.Add($"{capture.Title}: {string.Join("; ", found)}\n{response.Wire}");
        }

        Assert.True(problems.Count == 0, string.Join("\n\n", problems));
    }

    // Creates the keys and buckets that appear in the captured listings.
    private async Task Fill()
    {
        var node = _cluster["node1"];
        foreach (var key in (string[])["MkUmBYFzdvNXfWWKp3ZuCMAnRmt", "a", "b", "ZexkWXY7uYfArbukMaHdvUBPhcm"])
            await node.Put("web", key, "v");
        foreach (var bucket in (string[])["cnt", "sib", "fruit", "people", "few"]) await node.Put(bucket, "k", "v");
        foreach (var bucket in (string[])["web", "sib"]) await node.Put(Key.Of("multi", bucket, "k"), "v");
    }

    private string Ours(string text)
    {
        foreach (var (theirs, ours) in _ours) text = text.Replace(theirs, ours);
        return text;
    }

    private static string? ContextOf(RawResponse response) =>
        response.Body.Split("\"context\":\"") is [_, var context] ? context.Split('"')[0]
        : response.Header("X-Riak-Vclock");
}
