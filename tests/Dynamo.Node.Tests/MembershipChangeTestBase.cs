using System.Diagnostics;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>
/// Base class for membership change tests: node processes, a verified load, and checks of the stores.
/// </summary>
public abstract class MembershipChangeTestBase(ITestOutputHelper output, NodeProcesses nodes, int initialMembers) : IAsyncLifetime
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();

    protected NodeProcesses Nodes { get; } = nodes;

    public async Task InitializeAsync()
    {
        for (var i = 0; i < initialMembers; i++) Nodes.Start(i);
        await Nodes.WhenSettled();
    }

    public Task DisposeAsync() => Nodes.DisposeAsync().AsTask();

    /// <summary>Writes most keys at least once and stops. Later checks cover exactly the written keys.</summary>
    protected async Task Fill(HttpLoad load)
    {
        load.Start(workers: 8);
        await AwaitKeysWritten(load);
        AssertClean(await load.Stop());
    }

    protected Task AwaitKeysWritten(HttpLoad load) =>
        load.AtFullRate(Eventually(() => load.KeysWritten >= load.Keys.Count() * 9 / 10));

    /// <summary>Waits until the load has completed the given number of additional requests.</summary>
    protected Task AwaitRequests(HttpLoad load, int more)
    {
        var (phase, before) = (load.Now, load.Now.Done);
        return load.AtFullRate(Eventually(() => phase.Done >= before + more));
    }

    /// <summary>Logs the counts of a load phase and asserts that it had no errors.</summary>
    protected void AssertClean(LoadPhase phase)
    {
        Report(phase.ToString());
        Assert.True(phase.IsClean, $"{phase}\nNode logs:\n{Nodes.Log}");
        Assert.True(phase.Puts > 0 && phase.Found > 0, phase.ToString());
    }

    /// <summary>Asserts that every given node uses the ring that the plan predicted.</summary>
    protected async Task AssertRingMatchesPlan(PlanPrediction promise, params int[] members)
    {
        foreach (var node in members) Assert.Equal("", string.Join('\n', promise.Differences(await Nodes.Membership.Owners(Nodes.Url(node)))));
        Report($"as planned: {promise.PartitionsMoved} partitions, {promise.ReplicasMoved} replicas moved");
    }

    /// <summary>Stops the members and asserts that every key is stored on all of its owners and nowhere else.</summary>
    protected async Task AssertReplicaPlacement(int[] members, params HttpLoad[] loads)
    {
        var owners = await Nodes.Membership.Owners(Nodes.Url(members[0]));
        // No read repair helps here: a write beyond the quorum may still be in flight or stored as a hint.
        await Nodes.WhenReplicated();
        await Nodes.TerminateAll();
        using var stores = new StoppedStores(members.Select(i => KeyValuePair.Create(NodeProcesses.Name(i), Nodes.Folder(i))));
        foreach (var load in loads)
        {
            var errors = stores.FindMisplacedCopies(load, owners, out var compared);
            Assert.True(errors.Count == 0, $"{errors.Count} copies are wrong: {string.Join('\n', errors.Take(10))}");
            Assert.Equal(3 * load.KeysWritten, compared);
            Report($"{load.Bucket}: {compared} copies of {load.KeysWritten} keys, each where it belongs");
        }
    }

    protected async Task AssertAllReadable(HttpLoad load, int node, string query)
    {
        foreach (var key in load.Keys.Where(k => load.Acknowledged(k) > 0))
        {
            var (status, numbers, _) = await load.Read(Nodes.Url(node), key, query);
            Assert.True(
                numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key),
                $"{key}: {load.Acknowledged(key)} was acknowledged, {status} [{string.Join(",", numbers)}] was read");
        }
    }

    protected async Task<MembershipSeen> MembershipOf(int node) =>
        await Nodes.Membership.Seen(Nodes.Url(node)) ?? throw new InvalidOperationException($"{NodeProcesses.Name(node)} does not respond.");

    private void Report(string message) => output.WriteLine($"{_watch.Elapsed.TotalSeconds,5:0.0}  {message}");

    protected static string Node(int node) => $$"""{"node":"{{NodeProcesses.Name(node)}}"}""";
}
