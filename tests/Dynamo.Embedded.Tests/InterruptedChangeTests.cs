using System.Diagnostics;
using Dynamo.Core;
using Dynamo.Platform;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Embedded.Tests;

/// <summary>
/// Membership changes complete as planned despite temporary and permanent node failures, and every key ends with N
/// replicas without read repair. Sections 4.8 and 4.9 of the paper.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class InterruptedChangeTests(ITestOutputHelper output) : IDisposable
{
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(4));
    private readonly TempFolder _folder = new();
    private readonly HttpMembership _admin = new();
    private readonly Stopwatch _watch = Stopwatch.StartNew();

    private CancellationToken Deadline => _limit.Token;

    public void Dispose()
    {
        _limit.Dispose();
        _admin.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_joiner_killed_twice_and_a_source_killed_once_in_the_middle_of_the_transfer()
    {
        var slow = NodeSettings.Standard with { SyncKeysPerSecond = 100, SyncWindow = 4, MaxTransferRate = 40 << 10 };
        var points = new Failpoints(_folder.Path);
        await using var cluster = await EmbeddedCluster.StartAsync(
            Options(3) with { Settings = slow with { HoldsAt = points.Holds } });
        points.Arm("node4", SyncWorker.MidTransfer);
        string[] alive = [cluster["node1"].Url, cluster["node3"].Url];
        // Keys that are no longer written move only by transfer. Keys under load are also written under both rings.
        await using var idle = new HttpLoad("still", 400, alive, "r=2&w=2");
        await Fill(idle);
        await using var load = new HttpLoad("load", 100, alive, "r=2&w=2");
        load.Start(workers: 6);
        await Eventually(() => load.KeysWritten >= 90);
        AssertClean(load.Switch("the joiner is killed twice"));

        var join = await _admin.Change(alive[0], ("join", """{"node":"node4"}"""));
        var held = 0L;
        for (var kill = 0; kill < 2; kill++)
        {
            await Eventually(() => points.HasReached("node4", SyncWorker.MidTransfer));
            Assert.InRange(held, 0, held = await _admin.Keys(cluster["node4"].Url));
            cluster.Kill("node4");
            await Requests(load, 200);
            Assert.True((await _admin.Seen(alive[0]))!.IsChanging, "The transfer had ended before the joiner was killed.");
            points.Arm("node4", SyncWorker.MidTransfer);
            cluster.Restart("node4");
            // The transfer resumes with the keys already received.
            Assert.InRange(await _admin.Keys(cluster["node4"].Url), Math.Max(held, 1), 500);
        }

        await Eventually(() => points.HasReached("node4", SyncWorker.MidTransfer));
        AssertClean(load.Switch("a source is killed"));
        cluster.Kill("node2");
        points.Release("node4", SyncWorker.MidTransfer);
        await Requests(load, 300);
        Assert.True((await _admin.Seen(alive[0]))!.IsChanging, "The transfer had ended before its source was killed.");
        cluster.Restart("node2");
        await cluster.WhenSettled(Deadline);
        AssertClean(load.Switch("on four", [.. cluster.Nodes.Select(static n => n.Url)]));
        await Requests(load, 300);
        AssertClean(await load.Stop());
        await AssertStoresMatch(cluster, join, idle, load);
    }

    [Fact]
    public async Task Three_nodes_grow_to_five_and_shrink_to_four_as_planned()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(Options(3));
        await using var load = new HttpLoad("load", 200, [.. cluster.Nodes.Select(static n => n.Url)], "r=2&w=2");
        load.Start(workers: 8);
        await Eventually(() => load.KeysWritten >= 180);

        // The join is staged but not committed, so the membership is unchanged.
        Assert.Equal(System.Net.HttpStatusCode.Accepted, (await _admin.Stage(cluster["node1"].Url, "join", """{"node":"node4"}""")).Status);
        await Requests(load, 200);
        Assert.DoesNotContain("node4", await _admin.Owners(cluster["node2"].Url));
        Assert.Equal(3, cluster.Nodes.Count);

        AssertClean(load.Switch("three become five"));
        var joins = await _admin.Change(cluster["node1"].Url, ("join", """{"node":"node5"}"""));
        await cluster.WhenSettled(Deadline);
        await AssertPlanKept(cluster, joins);
        AssertClean(load.Switch("five become four", [.. cluster.Nodes.Skip(1).Select(static n => n.Url)]));
        var leave = await _admin.Change(cluster["node4"].Url, ("leave", """{"node":"node1"}"""));
        await cluster.WhenSettled(Deadline);
        cluster.Kill("node1");
        AssertClean(load.Switch("on four"));
        await Requests(load, 300);
        AssertClean(await load.Stop());
        await AssertStoresMatch(cluster, leave, load);
    }

    [Fact]
    public async Task A_dead_node_is_replaced_and_another_removed_and_every_key_has_three_copies_again()
    {
        var clock = new TestClock();
        await using var cluster = await EmbeddedCluster.StartAsync(Options(4) with { Time = clock });
        await using var before = new HttpLoad("before", 200, [.. cluster.Nodes.Select(static n => n.Url)], "r=2&w=2");
        await Fill(before);
        cluster.Kill("node4");
        EmbeddedMember[] living = [.. cluster.Nodes.Where(static n => n.IsUp)];
        await clock.AdvanceUntil(cluster.WhenUnreachable("node4"));
        // These writes leave hints for a node that never returns.
        await using var meanwhile = new HttpLoad("meanwhile", 200, [.. living.Select(static n => n.Url)], "r=2&w=2");
        await Fill(meanwhile);

        var owners = await _admin.Owners(living[0].Url);
        var replace = await _admin.Change(living[0].Url, ("replace", """{"old":"node4","new":"node5"}"""));
        await cluster.WhenSettled(Deadline);
        await AssertPlanKept(cluster, replace);
        Assert.Equal(owners.Select(static o => o == "node4" ? "node5" : o), await _admin.Owners(cluster["node5"].Url));

        cluster.Kill("node3");
        await clock.AdvanceUntil(cluster.WhenUnreachable("node3"));
        var remove = await _admin.Change(cluster["node5"].Url, ("remove", """{"node":"node3"}"""));
        await cluster.WhenSettled(Deadline);
        await AssertStoresMatch(cluster, remove, before, meanwhile);
    }

    [Fact]
    public async Task A_node_that_has_joined_comes_back_while_others_are_down()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(Options(3));
        await using var load = new HttpLoad("load", 100, [.. cluster.Nodes.Select(static n => n.Url)], "r=2&w=2");
        await Fill(load);
        await _admin.Change(cluster["node1"].Url, ("join", """{"node":"node4"}"""), ("join", """{"node":"node5"}"""));
        await cluster.WhenSettled(Deadline);
        foreach (var node in (string[])["node1", "node2", "node3", "node4", "node5"]) cluster.Kill(node);
        cluster.Restart("node5");
        cluster.Restart("node4");
        await cluster.WhenConnected(Deadline);
        var known = 0;
        foreach (var key in load.Keys.Where(k => load.Acknowledged(k) > 0))
        {
            var (_, numbers, _) = await load.Read(cluster["node5"].Url, key, "?r=1");
            // It is possible that neither running node is among the key's three owners.
            if (numbers.Length > 0) known++;
            Assert.True(numbers.Length == 0 || numbers.Max() >= load.Acknowledged(key), key);
        }

        Assert.InRange(known, 50, 100);
        foreach (var node in (string[])["node3", "node1", "node2"]) cluster.Restart(node);
        await cluster.WhenConnected(Deadline);
        foreach (var key in load.Keys.Where(k => load.Acknowledged(k) > 0))
            Assert.True((await load.Read(cluster["node4"].Url, key, "?r=3")).Numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key), key);
    }

    private EmbeddedOptions Options(int nodes) => new()
    {
        Nodes = nodes, DataFolder = _folder.Path, HttpPort = 0, Partitions = 64,
        Settings = TestSettings.FastBackgroundWork,
    };

    private async Task Fill(HttpLoad load)
    {
        // Each worker pauses between requests, so it takes many to fill the bucket quickly.
        load.Start(workers: 20);
        await Eventually(() => load.KeysWritten >= load.Keys.Count() * 9 / 10);
        AssertClean(await load.Stop());
    }

    private Task Requests(HttpLoad load, int more)
    {
        var (phase, before) = (load.Now, load.Now.Done);
        return Eventually(() => phase.Done >= before + more);
    }

    private void AssertClean(LoadPhase phase)
    {
        Log(phase.ToString());
        Assert.True(phase.IsClean, phase.ToString());
        Assert.True(phase.Puts > 0 && phase.Found > 0, phase.ToString());
    }

    private async Task AssertPlanKept(EmbeddedCluster cluster, PlanPrediction promise)
    {
        foreach (var node in cluster.Nodes.Where(static n => n.IsUp)) Assert.Equal("", string.Join('\n', promise.Differences(await _admin.Owners(node.Url))));
        Log($"as planned: {promise.PartitionsMoved} partitions, {promise.ReplicasMoved} replicas moved");
    }

    // Checks that the ring matches the plan, then stops all nodes and inspects their stores, so that read repair cannot
    // hide a missing replica.
    private async Task AssertStoresMatch(EmbeddedCluster cluster, PlanPrediction promise, params HttpLoad[] loads)
    {
        await AssertPlanKept(cluster, promise);
        EmbeddedMember[] members = [.. cluster.Nodes.Where(static n => n.IsUp)];
        await cluster.WhenReplicated();
        var owners = await _admin.Owners(members[0].Url);
        var names = members.Select(static m => m.Name.Name).ToArray();
        await cluster.DisposeAsync();
        using var stores = new StoppedStores(names.Select(n => KeyValuePair.Create(n, Path.Combine(_folder.Path, n))));
        foreach (var load in loads)
        {
            var errors = stores.FindMisplacedCopies(load, owners, out var compared);
            Assert.True(errors.Count == 0, $"{errors.Count} copies are wrong: {string.Join('\n', errors.Take(10))}");
            Assert.Equal(3 * load.KeysWritten, compared);
            Log($"{load.Bucket}: {compared} copies of {load.KeysWritten} keys, each where it belongs");
        }
    }

    private void Log(string what) => output.WriteLine($"{_watch.Elapsed.TotalSeconds,5:0.0}  {what}");
}
