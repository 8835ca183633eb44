using Dynamo.Embedded;
using static Dynamo.DynamoDb.Tests.VectorTables;

namespace Dynamo.DynamoDb.Tests;

[Trait("Speed", "Slow")]
public sealed class OlderRegionTests : GlobalTableTest
{
    [Fact]
    public async Task A_table_with_a_vector_index_gets_no_replica_there()
    {
        await East.Call("UpdateTable", $"{Named},{AddIndex}");
        Assert.Contains($"Upgrade every node of {WestName}", await ErrorOf(Update("Create")));
        Assert.Null((await EastCluster.Embedded.Nodes[0].Tables!.Catalog.Describe(Table)).Replicas);
    }

    [Fact]
    public async Task A_table_with_a_replica_there_gets_no_vector_index()
    {
        await East.Call("UpdateTable", Update("Create"));
        Assert.Contains($"Upgrade every node of {WestName}", await ErrorOf($"{Named},{AddIndex}"));
    }

    protected override EmbeddedOptions ConfigureWest(EmbeddedOptions options) =>
        options with { Settings = options.Settings with { FormatLevel = 9 } };
}
