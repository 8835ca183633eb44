using System.Collections.Concurrent;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Running nodes whose system clock jumps ahead of their monotonic counter, as after a suspend.</summary>
public sealed class ClockStepTests
{
    private static readonly TimeSpan Night = TimeSpan.FromHours(8);
    private static readonly PutOptions ForAnHour = new() { Ttl = TimeSpan.FromHours(1), W = QuorumSize.All };
    private static readonly Key Evening = Key.Of("b", "evening"), Morning = Key.Of("b", "morning");
    private readonly ConcurrentDictionary<NodeId, ShiftedTime> _times = [];

    [Fact]
    public async Task A_single_node_stays_trusted_and_expires_values_by_the_new_time()
    {
        await using var cluster = await Start(1);
        var node = cluster[1];
        Assert.IsType<Stored>(await node.Execute(Put(Evening, "v", options: ForAnHour)));

        Step(1);
        var resumed = _times[node.Self].GetUtcNow().ToUnixTimeMilliseconds() * 1000;
        Assert.IsType<Stored>(await node.Execute(Put(Morning, "v", options: ForAnHour)));
        Assert.True(node.View.Clock.IsTrusted);
        Assert.True(new Instant(Local(node, Morning).NextExpiry) >= new Instant(resumed) + ForAnHour.Ttl!.Value);
        await Eventually("the value from the evening is discarded", async () =>
            await node.Execute(Get(Evening)) is NotFound && Local(node, Evening).NextExpiry == long.MaxValue);
    }

    [Fact]
    public async Task A_stepped_node_discards_nothing_until_a_majority_confirms_its_time()
    {
        await using var cluster = await Start(3);
        Assert.IsType<Stored>(await cluster[1].Execute(Put(Evening, "v", options: ForAnHour)));
        var before = cluster[3].View.Clock;

        Step(3);
        await Eventually("node3 knows that its clock is wrong", () => cluster[3].View.Clock.IsWrong);
        // State machines may still hold this verdict when they see the stepped time.
        Assert.False(before.IsTrusted);
        Assert.IsType<Found>(await cluster[1].Execute(new GetRequest(Evening, new GetOptions { R = QuorumSize.All })));
        Assert.NotNull(Assert.Single(Local(cluster[3], Evening).Siblings).Value);

        Step(1);
        Step(2);
        await UntilTrusted(cluster, 3);
        Assert.IsType<NotFound>(await cluster[3].Execute(Get(Evening)));
    }

    private static Core.Record Local(DynamoSystem node, Key key) =>
        node.Store.Read(node.Ring.PartitionOf(key), key).Stored?.Record ?? Core.Record.Empty;

    private static Task UntilTrusted(LoopbackCluster cluster, int nodes) => Eventually(
        "all clocks are compared and trusted",
        () => Enumerable.Range(1, nodes).All(i => cluster[i].View is { Clock.IsTrusted: true, FormatLevel: >= 3 }
            && cluster[i].Reading().ClocksAhead.Count == nodes - 1));

    private void Step(int node) => _times[LoopbackCluster.Name(node)].Step(Night);

    private async Task<LoopbackCluster> Start(int nodes)
    {
        var cluster = LoopbackCluster.Of(nodes);
        cluster.Options = options => options with { Time = _times[options.Self] = new ShiftedTime(TimeSpan.Zero) };
        await cluster.StartAll();
        await UntilTrusted(cluster, nodes);
        return cluster;
    }
}
