using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Google.Protobuf;

namespace Dynamo.Http.Tests;

/// <summary>An embedded cluster with the consistent bucket type "accounts".</summary>
public sealed class ConsistentCluster : IAsyncLifetime
{
    public EmbeddedCluster Cluster { get; private set; } = null!;

    public HttpClient Http { get; } = new();

    public async Task InitializeAsync()
    {
        Cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0, RiakPort = 0 });
        await Cluster.WhenConnected();
        await Cluster.CreateBucketType("accounts", new BucketProperties { Consistent = true });
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await Cluster.DisposeAsync();
    }
}

/// <summary>Conditions in consistent buckets, over HTTP and protocol buffers.</summary>
public sealed class ConsistentBucketTests(ConsistentCluster fixture) : IClassFixture<ConsistentCluster>
{
    private const string Vclock = "X-Riak-Vclock";
    private readonly string _key = Guid.NewGuid().ToString("N");
    private int _requests;

    [Fact]
    public async Task A_put_without_a_context_only_creates()
    {
        Assert.Equal(204, (await Put("first")).Status);
        Assert.Equal(412, (await Put("second")).Status);
        Assert.Equal(412, (await Put("second", ("If-None-Match", "*"))).Status);
        Assert.Equal("first", (await Get()).Body);
    }

    [Fact]
    public async Task Exactly_one_of_many_concurrent_creators_wins()
    {
        var results = await Task.WhenAll(Enumerable.Range(0, 12).Select(i => Put($"{i}", ("If-None-Match", "*"))));
        Assert.Equal([204, .. Enumerable.Repeat(412, 11)], results.Select(static r => r.Status).Order());
        Assert.Equal($"{Array.FindIndex(results, static r => r.Status == 204)}", (await Get()).Body);
    }

    [Theory]
    [InlineData(Vclock, Vclock, 412)]
    [InlineData("If-Match", "ETag", 412)]
    [InlineData("X-Riak-If-Not-Modified", Vclock, 409)]
    public async Task Exactly_one_writer_replaces_the_value_that_all_have_read(string header, string from, int failure)
    {
        await Put("old");
        var condition = (header, (await Get())[from]);
        var results = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => Put($"{i}", condition)));
        Assert.Equal([204, .. Enumerable.Repeat(failure, 5)], results.Select(static r => r.Status).Order());
        Assert.Equal(failure, (await Delete(condition)).Status);
        Assert.Equal(204, (await Delete((header, (await Get())[from]))).Status);
        Assert.Equal(404, (await Get()).Status);
    }

    [Fact]
    public async Task A_wildcard_needs_a_value_and_the_overwrite_header_does_not()
    {
        Assert.Equal(412, (await Put("a", ("If-Match", "*"))).Status);
        Assert.Equal(204, (await Put("b", ("X-Dynamo-Overwrite", "true"))).Status);
        Assert.Equal(204, (await Put("c", ("X-Dynamo-Overwrite", "true"))).Status);
        Assert.Equal(204, (await Put("d", ("If-Match", "*"))).Status);
        Assert.Equal(412, (await Put("e", ("X-Dynamo-Overwrite", "true"), ("If-None-Match", "*"))).Status);
        Assert.Equal(400, (await Put("f", ("X-Dynamo-Overwrite", "perhaps"))).Status);
        Assert.Equal("d", (await Get()).Body);
    }

    [Fact]
    public async Task A_context_and_a_condition_must_both_hold()
    {
        var stale = (await Put("a"))[Vclock];
        var current = (await Put("b", (Vclock, stale)))[Vclock];
        Assert.Equal(412, (await Put("c", (Vclock, stale), ("If-Match", "*"))).Status);
        Assert.Equal(412, (await Put("c", (Vclock, current), ("If-None-Match", "*"))).Status);
        Assert.Equal(204, (await Put("c", (Vclock, current), ("If-Match", "*"))).Status);
    }

    [Fact]
    public async Task The_context_of_a_404_means_absent_and_versions_grow_across_deletes()
    {
        var absent = (Vclock, (await Get())[Vclock]);
        var first = await Put("a", absent);
        Assert.Equal(first.Version, (await Get()).Version);
        Assert.Equal(412, (await Put("b", absent)).Status);
        Assert.Equal(204, (await Delete()).Status);
        Assert.Equal(412, (await Put("b", (Vclock, first[Vclock]))).Status);
        Assert.True((await Put("b", absent)).Version > first.Version);
    }

    [Fact]
    public async Task A_put_returns_its_body_and_applies_its_ttl_on_request()
    {
        var stored = await Send(HttpMethod.Put, "?returnbody=true", "a", [("X-Dynamo-Ttl", "1h")]);
        Assert.Equal((200, "a"), (stored.Status, stored.Body));
        var read = await Get();
        Assert.Equal(stored["ETag"], read["ETag"]);
        Assert.InRange(double.Parse(read["X-Dynamo-Ttl"], CultureInfo.InvariantCulture), 1, 3600);
        Assert.Equal(400, (await Put("b", (Vclock, "AAAA"))).Status);
    }

    [Fact]
    public async Task Properties_show_consistent_and_reject_changes_to_it()
    {
        var url = fixture.Cluster["node2"].Url;
        var shown = await fixture.Http.GetFromJsonAsync<JsonNode>($"{url}/types/accounts/buckets/b/props");
        Assert.True((bool)shown!["props"]!["consistent"]!);
        Assert.Equal(204, await SetProperties("/types/accounts/buckets/b/props", shown.ToJsonString()));
        Assert.Equal(409, await SetProperties("/types/accounts/props", """{"props":{"consistent":false}}"""));
        Assert.Equal(409, await SetProperties("/types/accounts/buckets/b/props", """{"props":{"n_val":2}}"""));
        Assert.Equal(400, await SetProperties("/types/accounts/props", """{"props":{"replicate":true}}"""));
        Assert.Equal(409, await SetProperties("/buckets/b/props", """{"props":{"consistent":true}}"""));

        async Task<int> SetProperties(string path, string json)
        {
            using var response = await fixture.Http.PutAsJsonAsync(url + path, JsonNode.Parse(json));
            return (int)response.StatusCode;
        }
    }

    [Fact]
    public async Task Protocol_buffers_compare_and_set_with_the_vclock()
    {
        using var wire = new Wire(fixture.Cluster["node3"].RiakPort);
        var (type, bucket, key) = (Utf8("accounts"), Utf8("users"), Utf8(_key));
        var content = new RpbContent { Value = Utf8("a") };
        var put = new RpbPutReq { Type = type, Bucket = bucket, Key = key, Content = content, ReturnBody = true };
        var stale = (await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser)).Vclock;
        Assert.Equal("failed", await wire.ExpectError(MessageCodes.Put, put));
        var create = new RpbPutReq(put) { IfNoneMatch = true };
        Assert.Equal("match_found", await wire.ExpectError(MessageCodes.Put, create));

        put.Vclock = stale;
        var current = (await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser)).Vclock;
        Assert.Equal("failed", await wire.ExpectError(MessageCodes.Put, put));
        put.IfNotModified = true;
        Assert.Equal("modified", await wire.ExpectError(MessageCodes.Put, put));

        var delete = new RpbDelReq { Type = type, Bucket = bucket, Key = key, Vclock = stale };
        Assert.Equal("failed", await wire.ExpectError(MessageCodes.Delete, delete));
        await wire.Request(MessageCodes.Delete, new RpbDelReq(delete) { Vclock = current }, RpbPutResp.Parser);
        Assert.Equal("notfound", await wire.ExpectError(MessageCodes.Put, put));

        var query = new RpbGetBucketReq { Type = type, Bucket = bucket };
        Assert.True((await wire.Request(MessageCodes.GetBucket, query, RpbGetBucketResp.Parser)).Props.Consistent);
    }

    [Theory]
    [InlineData(true, "timeout")]
    [InlineData(false, "{w_val_unsatisfied,2,1}")]
    public void Protocol_buffers_report_exactly_the_unknown_outcomes_as_timeouts(bool mayTakeEffect, string message)
    {
        Outcome[] failures =
            [new Unavailable(QuorumKind.W, 2, 1, mayTakeEffect), new TimedOut(QuorumKind.W, 2, 1, mayTakeEffect)];
        Assert.All(failures, failure => Assert.Equal(
            message, ((RpbErrorResp)Dynamo.Riak.ConsistentWrites.Failure(failure).Message!).Errmsg.ToStringUtf8()));
    }

    private static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);

    private Task<Response> Get() => Send(HttpMethod.Get, "", null, []);

    private Task<Response> Put(string body, params (string, string)[] headers) =>
        Send(HttpMethod.Put, "", body, headers);

    private Task<Response> Delete(params (string, string)[] headers) => Send(HttpMethod.Delete, "", null, headers);

    // Each request goes to the next node.
    private async Task<Response> Send(HttpMethod method, string query, string? body, (string, string)[] headers)
    {
        var node = fixture.Cluster.Nodes[Interlocked.Increment(ref _requests) % 3];
        var url = $"{node.Url}/types/accounts/buckets/users/keys/{_key}{query}";
        using var request = new HttpRequestMessage(method, url);
        if (body is not null) request.Content = new StringContent(body);
        foreach (var (name, value) in headers) request.Headers.TryAddWithoutValidation(name, value);
        using var response = await fixture.Http.SendAsync(request);
        return new Response(
            (int)response.StatusCode, await response.Content.ReadAsStringAsync(),
            response.Headers.ToDictionary(static header => header.Key, static header => header.Value.First()));
    }

    private sealed record Response(int Status, string Body, Dictionary<string, string> Headers)
    {
        public long Version => long.Parse(this["X-Dynamo-Version"], CultureInfo.InvariantCulture);

        public string this[string header] => Headers[header];
    }
}
