using Akka.Actor;
using Akka.Event;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Watching;

/// <summary>Watches through <see cref="IDynamoClient"/>.</summary>
public sealed class WatchTests : IDisposable
{
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(60));

    private CancellationToken Token => _timeout.Token;

    [Fact]
    public async Task A_watch_filters_by_prefix_resumes_from_a_cursor_and_survives_the_loss_of_its_node()
    {
        await using var cluster = await WatchedCluster.Start();
        await using var client = cluster.Connect();
        var started = await client.WatchAsync("b", "a", null, Token).FirstAsync(Token);
        Assert.Equal(WatchEventKind.Started, started.Kind);
        await client.WriteAsync("b", "bob", 1);
        await client.WriteAsync("b", "ann", 1);

        await using var events = client.WatchAsync("b", "a", started.Cursor, Token).GetAsyncEnumerator();
        Assert.Equal("ann", (await events.Next()).Key);
        var next = events.Next(static e => e.Key != "ann");
        cluster.Kill("node1");
        await client.WriteAsync("b", "amy", 1);
        Assert.Equal("amy", (await next).Key);
    }

    [Fact]
    public async Task A_watch_ends_on_a_rejection_on_cancellation_and_when_the_client_stops()
    {
        await using var cluster = await WatchedCluster.Start();
        var client = cluster.Connect();
        await Assert.ThrowsAsync<DynamoException>(async () => await client.WatchAsync("other").FirstAsync(Token));
        await Assert.ThrowsAsync<DynamoException>(async () => await client.WatchAsync("b", "", "x").FirstAsync(Token));

        using var cancel = new CancellationTokenSource();
        await using var cancelled = client.WatchAsync("b").GetAsyncEnumerator(cancel.Token);
        await using var stopped = client.WatchAsync("b").GetAsyncEnumerator(Token);
        await Task.WhenAll(cancelled.Next(), stopped.Next());
        var (first, second) = (cancelled.Next(), stopped.Next());
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await client.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => second);
    }

    [Fact]
    public async Task Values_follow_writes_and_deletes()
    {
        await using var cluster = await WatchedCluster.Start();
        await using var client = cluster.Connect();
        await using var events = client.WatchValuesAsync<int>("b").GetAsyncEnumerator(Token);
        Assert.True(await events.Next() is { Kind: WatchEventKind.Started, Exists: false });
        await client.WriteAsync("b", "k", 7);
        Assert.True(await events.Next() is { Key: "k", Value: 7, Exists: true });
        await client.DeleteAsync("b", "k");
        Assert.True(await events.Next() is { Key: "k", Exists: false });
    }

    [Fact]
    public async Task A_read_needs_a_majority_of_the_owners_and_is_retried_until_it_has_one()
    {
        await using var cluster = await WatchedCluster.Start();
        await using var client = cluster.Connect();
        var reads = 0;
        await using var events = client.WatchWithAsync("b", Read).GetAsyncEnumerator(Token);
        await events.Next();
        await client.DataTypes.Counter("b", "k").IncrementAsync(5);
        Assert.Equal(5, (await events.Next()).Value);
        Assert.True(reads > 1);

        async Task<long> Read(string key, ReadOptions options, CancellationToken token)
        {
            if (++reads == 1) cluster.Partition(["node1"], ["node2", "node3"]);
            else cluster.Heal();
            var brief = options with { Timeout = TimeSpan.FromMilliseconds(200) };
            return await client.DataTypes.Counter("b", key).GetAsync(brief, token);
        }
    }

    [Fact]
    public async Task A_switch_to_the_fallback_cluster_resets_the_watch_and_so_does_a_foreign_cursor()
    {
        await using LoopbackCluster primary = LoopbackCluster.Of(1, "here"), fallback = LoopbackCluster.Of(1, "there");
        await Task.WhenAll(primary.StartAll(), fallback.StartAll());
        Assert.Equal("", await primary[1].SetProperties("b", WatchedCluster.Watched));
        Assert.Equal("", await fallback[1].SetProperties("b", WatchedCluster.Watched));
        using var system = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        await using var client = DynamoClient.Start(
            system, new() { Contacts = [primary[1].Address], FallbackContacts = [fallback[1].Address] });
        await client.WriteAsync("b", "connected", 1);
        await using var events = client.WatchAsync("b").GetAsyncEnumerator(Token);
        var started = await events.Next();
        await client.WriteAsync("b", "here", 1);
        Assert.Equal("here", (await events.Next()).Key);

        var next = events.Next();
        await primary.Kill(1);
        Assert.Equal(WatchEventKind.Reset, (await next).Kind);
        await client.WriteAsync("b", "there", 1);
        Assert.Equal("there", (await events.Next()).Key);
        Assert.Equal(WatchEventKind.Reset, (await client.WatchAsync("b", null, started.Cursor).FirstAsync(Token)).Kind);
    }

    [Fact]
    public async Task A_switch_away_and_back_between_two_polls_resets_the_watch_once()
    {
        var status = new ClientStatus();
        var poller = new WatchPoller(
            static _ => Task.FromResult<Outcome>(new WatchPage([], "c", IsReset: false)), new SharedPolls(), status,
            NoLogger.Instance);
        var request = new WatchRequest("b", default, "c", TimeSpan.Zero);
        Assert.True(await poller.Poll(request, Token) is WatchPage { IsReset: false });
        status.IsUsingFallback = true;
        status.IsUsingFallback = false;
        Assert.True(await poller.Poll(request, Token) is WatchPage { IsReset: true });
        Assert.True(await poller.Poll(request, Token) is WatchPage { IsReset: false });
    }

    [Fact]
    public void A_poll_waits_for_a_responsive_node_and_moves_on_from_a_failed_one()
    {
        var driver = new RouterDriver();
        driver.Request(new WatchRequest("b", default, "c", WatchRequest.DefaultWait));
        driver.Advance(WatchRequest.DefaultWait, [.. driver.Preference]);
        driver.Disconnect(Assert.Single(driver.Sent).To);
        driver.Respond(1, new Unavailable(QuorumKind.PR, 2, 1));
        driver.Respond(2, new WatchPage([], "d", IsReset: false));
        Assert.Equal(3, driver.Sent.DistinctBy(static sent => sent.To).Count());
        Assert.IsType<WatchPage>(driver.Completed["it"]);
    }

    public void Dispose() => _timeout.Dispose();
}
