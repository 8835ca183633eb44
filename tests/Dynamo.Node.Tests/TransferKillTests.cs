using Dynamo.Core;
using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Processes that take part in a transfer are killed in the middle of it. Section 4.9 of the paper.</summary>
public sealed class TransferKillTests(ITestOutputHelper output) : MembershipChangeTestBase(
    output,
    new NodeProcesses(
        output, nodes: 3, more: 1, "dynamo.anti-entropy.keys-per-second=40", "dynamo.anti-entropy.window=16"),
    3)
{
    private const int Joiner = 3, Source = 1;
    private static readonly string JoinerName = NodeProcesses.Name(Joiner);

    [UnixFact]
    public async Task A_transfer_completes_although_the_joining_node_is_killed_twice_and_a_source_once()
    {
        // Keys that are no longer written arrive only by transfer. Keys under load are also written to both rings.
        await using var idle = new HttpLoad("still", 400, Nodes.Urls([0, 1, 2]), "r=2&w=2");
        await Fill(idle);
        await using var load = new HttpLoad("load", 100, Nodes.Urls([0, 2]), "r=2&w=2") { BacksOff = true };
        load.Start(workers: 4);
        await AwaitKeysWritten(load);

        StartJoiner();
        await Nodes.WhenUp(Joiner);
        AssertClean(load.Switch("the joiner is killed twice"));
        var join = await Nodes.Membership.Change(Nodes.Url(0), ("join", Node(Joiner)));
        var held = 0L;
        for (var kill = 0; kill < 2; kill++)
        {
            await AwaitMidTransfer();
            Assert.InRange(held, 0, held = await Nodes.Membership.Keys(Nodes.Url(Joiner)));
            await Nodes.Kill(Joiner);
            await AwaitRequests(load, 200);
            Assert.True((await MembershipOf(0)).IsChanging, "The transfer had ended before the joiner was killed.");
            StartJoiner();
            await Nodes.WhenUp(Joiner);
            // It resumes with the data that it has already received.
            Assert.InRange(await Nodes.Membership.Keys(Nodes.Url(Joiner)), Math.Max(held, 1), 500);
        }

        await AwaitMidTransfer();
        AssertClean(load.Switch("a source is killed"));
        await Nodes.Kill(Source);
        Nodes.Failpoints.Release(JoinerName, SyncWorker.MidTransfer);
        await AwaitRequests(load, 500);
        Assert.True((await MembershipOf(0)).IsChanging, "The transfer had ended before its source was killed.");
        Nodes.Start(Source);
        await Nodes.WhenTheRingIs(0, 1, 2, 3);
        await AssertRingMatchesPlan(join, 0, 1, 2, 3);
        AssertClean(load.Switch("on four", Nodes.Urls([0, 1, 2, 3])));
        await AwaitRequests(load, 500);
        AssertClean(await load.Stop());
        await AssertReplicaPlacement([0, 1, 2, 3], idle, load);
    }

    private void StartJoiner()
    {
        Nodes.Failpoints.Arm(JoinerName, SyncWorker.MidTransfer);
        Nodes.Start(Joiner);
    }

    private Task AwaitMidTransfer() =>
        Eventually(() => Nodes.Failpoints.HasReached(JoinerName, SyncWorker.MidTransfer));
}
