using Dynamo.Actors.Testing;
using Dynamo.Core;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>
/// Tombstone reaping over Akka.Remote, which waits until every node confirms that no older version remains.
/// </summary>
public sealed class ReapingTests
{
    [Fact]
    public async Task Tombstones_are_reaped_from_every_store_once_all_nodes_are_reachable()
    {
        await using var cluster = LoopbackCluster.Of(4);
        await cluster.StartAll();
        await cluster.Kill(4);
        await cluster.UntilRunningNodesAreConnected();
        var keys = Enumerable.Range(0, 40).Select(static i => Key.Of("b", $"k{i}")).ToList();
        foreach (var key in keys)
        {
            var put = Assert.IsType<Stored>(await cluster[1].Execute(Put(key, "v")));
            Assert.IsType<Stored>(await cluster[2].Execute(
                new DeleteRequest(key, put.Context, PutOptions.None, GetOptions.None)));
        }

        // node4 is down and hints are pending for it, so no tombstone may be reaped, even of keys that it does not own.
        await Eventually(
            "the tombstones are stored", () => Enumerable.Range(1, 3).Sum(i => cluster.StoreOf(i).Counts().Tombstones) >= 80);
        Assert.Equal(0, Enumerable.Range(1, 3).Sum(i => cluster[i].Counters()[CounterNames.Reaped]));
        await cluster.Start(4);
        await Eventually(
            "every store is empty",
            () => Enumerable.Range(1, 4).All(i => cluster.StoreOf(i).Counts() is { Tombstones: 0, Records: 0 }));
        // The stores are empty shortly before the reapers learn that the last removal is durable.
        await Eventually(
            "the reapers have counted them", () => Enumerable.Range(1, 4).Sum(i => cluster[i].Counters()[CounterNames.Reaped]) >= 40);
        foreach (var key in keys)
            Assert.Null(Assert.IsType<NotFound>(await cluster[3].Execute(Get(key))).DeletedAt);
        Assert.IsType<Stored>(await cluster[3].Execute(Put(keys[0], "again")));
        Assert.Equal("again", Text(Assert.Single(Assert.IsType<Found>(await cluster[1].Execute(Get(keys[0]))).Siblings)));
    }
}
