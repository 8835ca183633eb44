using System.Net;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Five node processes, killed with SIGKILL under load. Sections 4.5 and 4.6.</summary>
public sealed class KillTests(ITestOutputHelper output) : IAsyncLifetime
{
    // Quorums are sloppy, so reads are fresh only while no fallback stands in for an owner that is merely slow.
    private readonly NodeProcesses _nodes = new(
        output, nodes: 5, more: 0, "dynamo.requests.replica-timeout=4s", "dynamo.requests.timeout=25s");

    public async Task InitializeAsync()
    {
        for (var i = 0; i < 5; i++) _nodes.Start(i);
        await _nodes.WhenSettled();
    }

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task Killing_one_node_at_N3_R2_W2_causes_no_lost_writes_or_stale_reads()
    {
        int[] alive = [0, 1, 3, 4];
        await using var load = new HttpLoad("one", 300, _nodes.Urls(alive)) { BacksOff = true };
        load.Start(workers: 8);
        await AwaitKeysWritten(load, 200);
        AssertClean(load.Switch("detecting"));

        await _nodes.Kill(2);
        await _nodes.WhenSettled();
        var detecting = load.Switch("one dead");
        output.WriteLine(detecting.ToString());
        Assert.Empty(detecting.Stale);

        await AwaitKeysWritten(load, 250);
        await AwaitRequests(load);
        AssertClean(load.Switch("returning"));

        _nodes.Start(2);
        await _nodes.WhenSettled();
        await _nodes.WhenHintsAreDrained();
        var returning = load.Switch("back", _nodes.Urls(Enumerable.Range(0, 5)));
        output.WriteLine(returning.ToString());
        Assert.Empty(returning.Failures);

        await AwaitRequests(load);
        AssertClean(await load.Stop());
        await _nodes.WhenHintsAreDrained();
        output.WriteLine($"node3 owns and holds {await CountOwnedAndStored(load, 2)} of {load.KeysWritten} keys");
    }

    [Fact]
    public async Task Two_killed_with_w1_r1_one_restarted_and_the_other_still_dead()
    {
        await using var load = new HttpLoad("two", 200, _nodes.Urls([0, 1, 4]), "w=1&r=1") { BacksOff = true };
        load.Start(workers: 8);
        await AwaitKeysWritten(load, 150);
        load.Switch("detecting");
        await _nodes.Kill(2);
        await _nodes.Kill(3);
        await _nodes.WhenSettled();
        output.WriteLine(load.Switch("two dead").ToString());
        await AwaitRequests(load);
        var dead = load.Switch("one back");
        output.WriteLine(dead.ToString());
        Assert.Empty(dead.Failures);

        // One node restarts while the other stays down. It must serve regardless of its Akka.Cluster status.
        _nodes.Start(2);
        await _nodes.WhenSettled();
        await _nodes.WhenHintsAreDrained();
        load.Switch("served by it", _nodes.Urls([2]));
        await AwaitRequests(load);
        var served = await load.Stop();
        output.WriteLine(served.ToString());
        Assert.Empty(served.Failures);
        Assert.True(served.Puts > 50, served.ToString());
        output.WriteLine($"node3 owns and holds {await CountOwnedAndStored(load, 2)} of {load.KeysWritten} keys");

        _nodes.Start(3);
        await _nodes.WhenSettled();
        await _nodes.WhenHintsAreDrained();
        await AssertAllReadable(load, "?r=3");
    }

    [Fact]
    public async Task A_write_held_only_by_a_killed_node_reappears_when_the_node_restarts()
    {
        // Written with w=1 at one node while it is the only one left.
        await using var load = new HttpLoad("alone", 50, _nodes.Urls([0]), "w=1&r=1");
        for (var i = 1; i < 5; i++) await _nodes.Kill(i);
        await _nodes.WhenSettled();
        load.Start(workers: 4);
        await AwaitKeysWritten(load, 50);
        await load.Stop();
        await _nodes.Kill(0);

        for (var i = 1; i < 5; i++) _nodes.Start(i);
        await _nodes.WhenSettled();
        var (status, _, _) = await load.Read(_nodes.Url(1), load.Keys.First());
        Assert.Equal(HttpStatusCode.NotFound, status);

        _nodes.Start(0);
        await _nodes.WhenSettled();
        await _nodes.WhenHintsAreDrained();
        // With w=1 a single owner may hold the last write, so read from all of them.
        await AssertAllReadable(load, "?r=3");
    }

    [Fact]
    public async Task All_five_killed_and_restarted_in_another_order_first_member_last()
    {
        await using var load = new HttpLoad("all", 200, _nodes.Urls(Enumerable.Range(0, 5)));
        load.Start(workers: 8);
        await AwaitKeysWritten(load, 200);
        await load.Stop();
        for (var i = 0; i < 5; i++) await _nodes.Kill(i);
        foreach (var i in new[] { 3, 1, 4, 2 }) _nodes.Start(i);
        await _nodes.WhenSettled();
        await AssertAllReadable(load, "?r=2");
        _nodes.Start(0);
        await _nodes.WhenSettled();
        await _nodes.WhenHintsAreDrained();
        await AssertAllReadable(load, "?r=3");
    }

    private async Task AssertAllReadable(HttpLoad load, string query)
    {
        foreach (var key in load.Keys.Where(k => load.Acknowledged(k) > 0))
        {
            var url = _nodes.Url(_nodes.Alive.First());
            var (status, numbers, _) = await load.Read(url, key, query);
            Assert.True(
                numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key),
                $"{key}: {load.Acknowledged(key)} was acknowledged, {status} [{string.Join(",", numbers)}] was read");
        }
    }

    // Reads only the node's local store. It polls, because an owner outside the write quorum may still be writing.
    private async Task<int> CountOwnedAndStored(HttpLoad load, int node)
    {
        var owned = 0;
        foreach (var key in load.Keys.Where(k => load.Acknowledged(k) > 0))
        {
            if (!(await _nodes.Owners(load.Bucket, key)).Contains(NodeProcesses.Name(node))) continue;
            owned++;
            await Eventually(async () =>
                (await load.ReadLocal(_nodes.Url(node), key)).DefaultIfEmpty().Max() >= load.Acknowledged(key));
        }

        Assert.True(owned > load.KeysWritten / 4, $"node{node + 1} owns only {owned} keys");
        return owned;
    }

    private static Task AwaitKeysWritten(HttpLoad load, int keysWritten) =>
        load.AtFullRate(Eventually(() => load.KeysWritten >= keysWritten));

    // Lets the load run for a number of requests rather than for a duration.
    private async Task AwaitRequests(HttpLoad load)
    {
        async Task<double> Done()
        {
            var done = 0.0;
            using var http = new HttpClient();
            foreach (var node in _nodes.Alive)
            {
                using var stats = System.Text.Json.JsonDocument.Parse(await http.GetStringAsync(new Uri(_nodes.Url(node) + "/stats")));
                done += stats.RootElement.GetProperty("node_gets_total").GetDouble()
                    + stats.RootElement.GetProperty("node_puts_total").GetDouble();
            }

            return done;
        }

        var before = await Done();
        await load.AtFullRate(Eventually(async () => await Done() >= before + 600));
    }

    private void AssertClean(LoadPhase phase)
    {
        output.WriteLine(phase.ToString());
        Assert.True(phase.IsClean, $"{phase}\nNode logs:\n{_nodes.Log}");
    }
}
