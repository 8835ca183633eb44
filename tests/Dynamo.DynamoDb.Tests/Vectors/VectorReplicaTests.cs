using static Dynamo.DynamoDb.Tests.VectorTables;

namespace Dynamo.DynamoDb.Tests;

[Trait("Speed", "Slow")]
public sealed class VectorReplicaTests : GlobalTableTest
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_region_gets_the_index(bool isOlderThanReplica)
    {
        await EastCluster.Clients[0].PutVector(Table, "a", [3, 4]);
        if (isOlderThanReplica) await East.Call("UpdateTable", $"{Named},{AddIndex}");
        await AddReplica();
        if (!isOlderThanReplica) await West.Call("UpdateTable", $"{Named},{AddIndex}");
        await EastCluster.Clients[0].PutVector(Table, "b", [0, 1]);
        await AwaitPeers(EastCluster);
        foreach (var db in EastCluster.Clients.Concat(WestCluster.Clients))
        {
            await db.UntilSearchable(Table);
            Assert.Equal("b=1 a=5", await db.Search(Near(Table, [0, 0])));
        }
    }
}
