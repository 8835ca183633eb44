using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo copy</c> from a server that replays responses recorded from a real Riak node.</summary>
public sealed class CopyFromRiakTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly RecordedRiak _riak = new();
    private EmbeddedCluster _target = null!;

    private EmbeddedMember Node => _target["node1"];

    public async Task InitializeAsync() => _target = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, HttpPort = 0 });

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _riak.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Values_are_copied_with_their_metadata_and_again_only_when_changed()
    {
        _riak.Replay("/buckets?buckets=stream", "stream buckets")
            .Replay("/buckets/demo/keys?keys=stream", "stream keys").Replay("/buckets/demo/props", "get props")
            .Replay("/buckets/demo/keys/a", "GET").Replay("/buckets/demo/keys/meta", "GET with meta").Replay("/buckets/demo/keys/empty", "GET empty body")
            .Replay("/buckets/demo/keys/a%2Fb%20c", "GET url-encoded key").Replay("/buckets/demo/keys/oldkey", "PUT old style /riak/bucket/key returnbody")
            .List("/buckets/demomult/keys?keys=stream", "keys", "s", "c").Replay("/buckets/demomult/props", "get after")
            .Replay("/buckets/demomult/keys/s", "GET allow_mult default type multipart")
            .Replay("/buckets/demomult/keys/c", "plain GET of a counter").Replay("/buckets/demomult/counters/c", "1.4 counter get");
        foreach (var bucket in (string[])["fx", "fxmult", "exch", "exchmult"])
            _riak.Replay($"/buckets/{bucket}/keys?keys=stream", "stream keys of an empty bucket").Replay($"/buckets/{bucket}/props", "get props");

        // The recorded listing has five more keys, which were not recorded themselves and so return 404.
        var run = await Copy();
        Assert.Equal((1, 5), (run.ExitCode, run.Error.Split("Riak lists it, but no replica returns it.").Length - 1));
        Assert.Contains("Riak does not list its bucket types over HTTP", run.Text);
        Assert.Contains("default/demo: 10 keys, 5 copied, 0 unchanged; 5 not copied; properties: allow_mult=false", run.Text);
        Assert.Contains("default/demomult: 2 keys, 2 copied, 0 unchanged; properties: n_val=2, r=all", run.Text);
        Assert.EndsWith("12 keys in 2 buckets: 7 copied, 5 not copied.\n", run.Text);

        Assert.Equal("v1", await Text("demo", "a"));
        Assert.Equal(("", "enc", "old"), (await Text("demo", "empty"), await Text("demo", "a/b c"), await Text("demo", "oldkey")));
        Assert.Equal(["one", "two"], (await Found("demomult", "s")).Select(TextOf).Order());
        Assert.Equal(3, Counter.ValueOf(await Found("demomult", "c")));
        using var http = new HttpClient();
        using var meta = await http.GetAsync(new Uri($"{Node.Url}/buckets/demo/keys/meta"));
        Assert.Equal("""{"a":1}""", await meta.Content.ReadAsStringAsync());
        Assert.Equal("application/json; charset=utf-8", meta.Content.Headers.ContentType!.ToString());
        Assert.Equal(["me"], meta.Headers.GetValues("X-Riak-Meta-Owner"));
        Assert.Equal(["42"], meta.Headers.GetValues("x-riak-index-age_int"));
        Assert.Equal("""{"keys":["meta"]}""", await http.GetStringAsync(new Uri($"{Node.Url}/buckets/demo/index/age_int/42")));
        Assert.Contains("""</buckets/demo/keys/a>; riaktag="friend" """.Trim(), string.Join(", ", meta.Headers.GetValues("Link")));
        Assert.Equal(new DateTimeOffset(2026, 11, 20, 7, 40, 10, TimeSpan.Zero), meta.Content.Headers.LastModified);

        // Clients write to the target, and one value changes in the source.
        await Node.Increment("demomult", "c", 10);
        Assert.IsType<Stored>(await Node.Delete("demo", "oldkey"));
        await Node.Put("demo", "empty", "mine", ContextOf(await Node.Get("demo", "empty")));
        _riak.Requests.Clear();
        _riak.List("/buckets/demo/keys?keys=stream", "keys", "a", "meta", "empty", "a/b c", "oldkey");
        _riak.Replay("/buckets/demo/keys/a", "If-None-Match different (200)");
        run = await Copy();
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.EndsWith("7 keys in 2 buckets: 1 copied, 0 not copied.\n", run.Text);
        Assert.Contains("GET /buckets/demo/keys/meta?notfound_ok=false \"2PXfV9z6V3uuoKi21P9sLF\"", _riak.Requests);
        Assert.Equal(("v3", "mine"), (await Text("demo", "a"), await Text("demo", "empty")));
        Assert.IsType<NotFound>(await Node.Get("demo", "oldkey"));
        Assert.Equal(13, Counter.ValueOf(await Found("demomult", "c")));
    }

    [Fact]
    public async Task Bucket_types_siblings_and_CRDTs_are_copied()
    {
        foreach (var (type, kind) in ((string, string)[])[("sets", "set"), ("maps", "map"), ("counters", "counter"), ("hlls", "hll"), ("gsets", "gset")])
            _riak.ServeJson($"/types/{type}/props", $$$"""{"props":{"allow_mult":true,"datatype":"{{{kind}}}","n_val":3,"precommit":[{"mod":"m","fun":"f"}]}}""")
                .List($"/types/{type}/buckets?buckets=stream", "buckets", "demo").ServeJson($"/types/{type}/buckets/demo/props", """{"props":{"allow_mult":true}}""")
                .List($"/types/{type}/buckets/demo/keys?keys=stream", "keys", "k").Replay($"/types/{type}/buckets/demo/keys/k", "plain GET of a counter");
        _riak.Replay("/types/kv/props", "type props").List("/types/kv/buckets?buckets=stream", "buckets", "demo")
            .Replay("/types/kv/buckets/demo/props", "typed bucket props").List("/types/kv/buckets/demo/keys?keys=stream", "keys", "s", "d2")
            .Replay("/types/kv/buckets/demo/keys/s", "GET siblings multipart/mixed")
            .Replay("/types/kv/buckets/demo/keys/d2", "GET siblings with tombstone multipart")
            .Replay("/types/sets/buckets/demo/datatypes/k", "set get").Replay("/types/maps/buckets/demo/datatypes/k", "map get")
            .Replay("/types/counters/buckets/demo/datatypes/k", "crdt counter increment integer, returnbody")
            .Replay("/types/hlls/buckets/demo/datatypes/k", "hll add").Replay("/types/gsets/buckets/demo/datatypes/k", "gset add");

        string[] types = ["--type", "kv", "--type", "sets", "--type", "maps", "--type", "counters", "--type", "hlls", "--type", "gsets"];
        var run = await Copy(types);
        Assert.Equal(1, run.ExitCode);
        Assert.Equal("hlls/demo/k: not copied. Riak exposes only the estimate of a HyperLogLog (3). Add its elements again.\n", run.Error);
        Assert.Contains("sets: the bucket type is created.\nsets: skipped as unsupported: precommit (1)", run.Text);
        Assert.Contains("kv: skipped as unsupported: old_vclock=86401", run.Text);
        Assert.Equal(["one", "three", "two"], (await Found("kv", "demo", "s")).Select(TextOf).Order());
        Assert.Equal(["d3"], (await Found("kv", "demo", "d2")).Select(TextOf));
        Assert.Equal("""["x","y","z"]""", (await Data("sets"))["value"]!.ToJsonString());
        Assert.Equal("""{"c_counter":2,"f_flag":true,"m_map":{"r_register":"in"},"n_register":"v","s_set":["a","b"]}""", (await Data("maps"))["value"]!.ToJsonString());
        Assert.Equal(("10", """["a"]"""), ((await Data("counters"))["value"]!.ToJsonString(), (await Data("gsets"))["value"]!.ToJsonString()));

        // The source resolves the siblings and removes x, the target adds m, and both update the counter.
        await Change("sets", """{"add":"m"}""");
        await Change("counters", "5");
        _riak.Replay("/types/kv/buckets/demo/keys/s", "GET after resolution")
            .Replay("/types/sets/buckets/demo/datatypes/k", "set remove with context").Replay("/types/counters/buckets/demo/datatypes/k", "get", "http-datatypes");
        foreach (var type in (string[])["sets", "counters"]) _riak.Change($"/types/{type}/buckets/demo/keys/k");
        run = await Copy(types);
        Assert.Equal(["resolved"], (await Found("kv", "demo", "s")).Select(TextOf));
        Assert.Equal("""["m","y","z"]""", (await Data("sets"))["value"]!.ToJsonString());
        Assert.Equal("8", (await Data("counters"))["value"]!.ToJsonString());
    }

    [Fact]
    public async Task Deletes_are_propagated_only_on_request()
    {
        _riak.List("/buckets/demo/keys?keys=stream", "keys", "a", "q").Replay("/buckets/demo/props", "get props")
            .Replay("/buckets/demo/keys/a", "GET").Replay("/buckets/demo/keys/q", "GET r=0");
        Assert.Equal(0, (await Copy("--bucket", "demo")).ExitCode);
        _riak.List("/buckets/demo/keys?keys=stream", "keys", "a").Replay("/buckets/demo/keys/q", "GET right after delete");
        var run = await Copy("--bucket", "demo");
        Assert.Contains("default/demo: 1 key, 0 copied, 1 unchanged; 1 missing in the source but kept in the target (--deletes removes them)\n", run.Text);
        Assert.Equal("q", await Text("demo", "q"));
        run = await Copy("--bucket", "demo", "--deletes", "--json");
        Assert.Equal((0, 1), (run.ExitCode, (int)JsonNode.Parse(run.Text)!["deleted"]!));
        Assert.IsType<NotFound>(await Node.Get("demo", "q"));
        Assert.Equal("v1", await Text("demo", "a"));
    }

    [Fact]
    public async Task Keys_that_cannot_be_copied_are_reported_and_the_rest_are_copied()
    {
        _riak.List("/buckets/demo/keys?keys=stream", "keys", "big", "a", "bad").Replay("/buckets/demo/props", "get props").Replay("/buckets/demo/keys/a", "GET")
            .ServeJson("/buckets/demo/keys/big", new string('x', (1 << 20) + 1)).Replay("/buckets/demo/keys/bad", "PUT bad vclock, not base64");
        var run = await Copy("--bucket", "demo");
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("demo/big: not copied. The value has 1048577 bytes; at most 1048576 are allowed.\n", run.Error);
        Assert.Contains("demo/bad: not copied. Riak returned 500 Internal Server Error.\n", run.Error);
        Assert.Contains("default/demo: 3 keys, 1 copied, 0 unchanged; 2 not copied; properties: allow_mult=false\n", run.Text);
        Assert.Equal("v1", await Text("demo", "a"));
    }

    [Fact]
    public async Task A_dry_run_writes_nothing_and_a_checkpoint_is_bound_to_one_copy()
    {
        _riak.List("/buckets/demo/keys?keys=stream", "keys", "a").Replay("/buckets/demo/props", "get props").Replay("/buckets/demo/keys/a", "GET");
        var run = await Copy("--bucket", "demo", "--dry-run");
        Assert.EndsWith("1 key in 1 bucket. Nothing was written.\n", run.Text);
        Assert.IsType<NotFound>(await Node.Get("demo", "a"));
        Assert.Empty(Directory.EnumerateFiles(_folder.Path));
        Assert.Equal(0, (await Copy("--bucket", "demo")).ExitCode);
        _riak.Remove("/stats");
        run = await Copy("--bucket", "demo");
        Assert.Equal(2, run.ExitCode);
        Assert.Contains("is the checkpoint of another copy, riak dev1@127.0.0.1 > dynamo ", run.Error);
        run = await ToolRun.Of("copy", "--from", Node.Url, "--url", Node.Url, "--notes", _folder.File("n"));
        Assert.Equal((2, $"Both addresses belong to the cluster dynamo at {Node.Url}: there is nothing to copy.\n"), (run.ExitCode, run.Error));
    }

    [Fact]
    public async Task A_secured_source_receives_basic_authentication()
    {
        await using var riak = await FakeNode.Start();
        riak.On("GET /stats", 401);
        var password = _folder.File("password");
        await File.WriteAllTextAsync(password, "p:w\n");
        var run = await ToolRun.Of("copy", "--from", riak.Url.Replace("//", "//ann@"), "--from-token-file", password, "--url", Node.Url);
        Assert.Equal("Basic " + Convert.ToBase64String("ann:p:w"u8), riak.Requests[0].Headers.Authorization);
        Assert.Equal(1, run.ExitCode);
        Assert.DoesNotContain("p:w", run.Error);
        await riak.DisposeAsync();
        run = await ToolRun.Of("copy", "--from", riak.Url, "--url", Node.Url);
        Assert.Equal(3, run.ExitCode);
        Assert.EndsWith("--from can name any other node of the source.\n", run.Error);
    }

    // The recordings are those of the HTTP port.
    private Task<ToolRun> Copy(params string[] more) => ToolRun.Of(
    [
        "copy", "--from", _riak.Url, "--from-pb", "none", "--to", Node.Url, "--notes", _folder.File("notes"), .. more,
    ]);

    private async Task<ImmutableArray<Sibling>> Found(string bucket, string key) => Assert.IsType<Found>(await Node.Get(bucket, key)).Siblings;

    private async Task<ImmutableArray<Sibling>> Found(string type, string bucket, string key) =>
        Assert.IsType<Found>(await Node.Get(Key.Of(type, bucket, key))).Siblings;

    private async Task<string> Text(string bucket, string key) => TextOf(Assert.Single(await Found(bucket, key)));

    private static string TextOf(Sibling sibling) => Encoding.UTF8.GetString(sibling.Value!.Body.Span);

    private static ReadOnlyMemory<byte> ContextOf(Outcome found) => Assert.IsType<Found>(found).Context;

    private async Task<JsonNode> Data(string type)
    {
        using var http = new HttpClient();
        return JsonNode.Parse(await http.GetStringAsync(new Uri($"{Node.Url}/types/{type}/buckets/demo/datatypes/k")))!;
    }

    private async Task Change(string type, string operation)
    {
        using var http = new HttpClient();
        using var body = new StringContent(operation, Encoding.UTF8, "application/json");
        using var response = await http.PostAsync(new Uri($"{Node.Url}/types/{type}/buckets/demo/datatypes/k"), body);
        response.EnsureSuccessStatusCode();
    }
}
