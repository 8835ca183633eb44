using System.Net;
using System.Net.Http.Headers;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Http.Tests;

/// <summary>Watches on an embedded cluster, as Server-Sent Events and through its members.</summary>
public sealed class WatchTests : IDisposable
{
    private static readonly BucketProperties Watched = new() { Watch = true };
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(60));
    private readonly HttpClient _client = new();

    [Fact]
    public async Task A_stream_reports_changes_and_resumes_on_another_node()
    {
        await using var cluster = await Start();
        string cursor;
        using (var first = await Open(cluster["node1"].Url + "/buckets/carts/watch?prefix=a"))
        {
            Assert.Equal("started", (await Next(first)).Name);
            await cluster["node2"].Put("carts", "bob", "1");
            await cluster["node2"].Put("carts", "a\nb", "1");
            (var name, cursor, var data) = await Next(first);
            Assert.Equal(("changed", """{"keys":["a\nb"]}"""), (name, data));
        }

        await cluster["node1"].Put("carts", "alice", "1");
        using var second = await Open(cluster["node3"].Url + "/buckets/carts/watch?prefix=a&cursor=stale", cursor);
        // Other owners may report the first key again.
        while (await Next(second) is var (name, _, data) && !data.Contains("alice", StringComparison.Ordinal))
            Assert.Equal("changed", name);
    }

    [Fact]
    public async Task A_client_that_has_fallen_behind_is_reset()
    {
        await using var cluster = await Start(new NodeSettings { WatchLogBytes = 1024 });
        string cursor;
        using (var first = await Open(cluster["node1"].Url + "/buckets/carts/watch")) cursor = (await Next(first)).Id;
        for (var i = 0; i < 50; i++)
            await cluster["node1"].Put("carts", $"k{i}", "1", options: new PutOptions { W = QuorumSize.All });
        using var second = await Open(cluster["node2"].Url + $"/buckets/carts/watch?cursor={cursor}");
        Assert.Equal("reset", (await Next(second)).Name);
    }

    [Fact]
    public async Task A_stream_ends_when_the_property_is_turned_off()
    {
        await using var cluster = await Start();
        using var stream = await Open(cluster["node1"].Url + "/buckets/carts/watch");
        await Next(stream);
        await cluster["node1"].Port.SetProperties("carts", null);
        Assert.Equal("rejected", (await Next(stream)).Name);
        Assert.Null(await stream.ReadLineAsync(_timeout.Token));
    }

    [Fact]
    public async Task A_stream_needs_a_token_holds_no_request_slot_and_ends_when_the_server_drains()
    {
        await using var cluster = await Start();
        var reader = new AccessToken("reader", Right.Read) { Token = "t" };
        var options = new HttpOptions { MaxConcurrentRequests = 1, Tokens = [reader] };
        await using var http = await DynamoHttp.StartAsync(cluster["node1"].Port, options);
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusOf(http.Url + "/buckets/carts/watch"));

        _client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", "t");
        using var stream = await Open(http.Url + "/buckets/carts/watch");
        await Next(stream);
        Assert.Equal(HttpStatusCode.OK, await StatusOf(http.Url + "/buckets/carts/props"));
        await http.Drain(_timeout.Token);
        Assert.DoesNotContain("event:", await stream.ReadToEndAsync(_timeout.Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unwatched_bucket_and_an_invalid_cursor_are_rejected()
    {
        await using var cluster = await Start();
        Assert.Equal(HttpStatusCode.BadRequest, await StatusOf(cluster["node1"].Url + "/buckets/other/watch"));
        Assert.Equal(
            HttpStatusCode.BadRequest, await StatusOf(cluster["node1"].Url + "/buckets/carts/watch?cursor=%0Aid"));
        await Assert.ThrowsAsync<DynamoException>(
            async () => await cluster["node1"].WatchAsync("other").FirstAsync(_timeout.Token));
    }

    [Fact]
    public async Task A_member_reports_a_crdt_by_its_name_in_a_bucket_that_inherits_the_property()
    {
        await using var cluster = await Start();
        await cluster.CreateBucketType("sets", Watched with { DataType = DataKind.Set }, _timeout.Token);
        await using var events = cluster["node1"].WatchAsync(TypedBucket.Name("sets", "tags"))
            .GetAsyncEnumerator(_timeout.Token);
        Assert.True(await events.MoveNextAsync());
        Assert.Equal(WatchEventKind.Started, events.Current.Kind);

        using var update = new StringContent(
            """{"add_all":["new","sale"]}""", new MediaTypeHeaderValue("application/json"));
        using var response = await _client.PostAsync(
            new Uri(cluster["node2"].Url + "/types/sets/buckets/tags/datatypes/shoes"), update, _timeout.Token);
        response.EnsureSuccessStatusCode();
        Assert.True(await events.MoveNextAsync());
        Assert.Equal((WatchEventKind.Changed, "shoes"), (events.Current.Kind, events.Current.Key));
    }

    public void Dispose()
    {
        _client.Dispose();
        _timeout.Dispose();
    }

    private async Task<EmbeddedCluster> Start(NodeSettings? settings = null)
    {
        var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { HttpPort = 0, Partitions = 16, Settings = settings ?? NodeSettings.Standard });
        await cluster.WhenConnected(_timeout.Token);
        Assert.Equal("", await cluster["node1"].Port.SetProperties("carts", Watched));
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!cluster.Nodes.All(static node => node.Port.Properties("carts").Watch))
            await poll.WaitForNextTickAsync(_timeout.Token);
        return cluster;
    }

    private async Task<HttpStatusCode> StatusOf(string url)
    {
        using var response = await _client.GetAsync(new Uri(url), _timeout.Token);
        return response.StatusCode;
    }

    private async Task<StreamReader> Open(string url, string? lastEventId = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        if (lastEventId is not null) request.Headers.Add("Last-Event-ID", lastEventId);
        var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, _timeout.Token);
        Assert.Equal(
            (HttpStatusCode.OK, "text/event-stream"), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        return new StreamReader(await response.Content.ReadAsStreamAsync(_timeout.Token));
    }

    // Returns the next event. A block without data, such as a keep-alive, is not one.
    private async Task<(string Name, string Id, string Data)> Next(StreamReader stream)
    {
        var fields = new Dictionary<string, string>();
        while (await stream.ReadLineAsync(_timeout.Token) is { } line)
        {
            if (line.Split(": ", 2) is [var field, var value]) fields[field] = value;
            else if (fields.TryGetValue("data", out var data))
                return (fields["event"], fields.GetValueOrDefault("id", ""), data);
        }

        throw new EndOfStreamException();
    }
}
