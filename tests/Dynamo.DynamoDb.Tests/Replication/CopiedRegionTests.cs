namespace Dynamo.DynamoDb.Tests;

/// <summary>A cluster that has the definitions and the peers of a region, as a copy of its disks has.</summary>
public sealed class CopiedRegionTests : GlobalTableTest
{
    private const string Rejection = "may be a copy";

    [Fact]
    public async Task A_copy_neither_changes_nor_reads_the_peers_of_its_original()
    {
        await AddReplica();
        await using var cluster = await StartCopyOfEast();
        var copy = StreamClient.Of(cluster);

        var deletion = await Send(cluster, TestCluster.TargetOf("UpdateTable"), Update("Delete"));
        await copy.Call("UpdateTimeToLive", Named + ",'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}");
        await West.Put(Table, "a", "1");
        var barrier = await Administer(cluster, "AwaitReplicas");
        await AwaitPeers(WestCluster);

        Assert.Equal("ACTIVE", (await West.Call("DescribeTable", Named)).Text("Table.TableStatus"));
        var expiry = await West.Call("DescribeTimeToLive", Named);
        Assert.Equal("DISABLED", expiry.Text("TimeToLiveDescription.TimeToLiveStatus"));
        Assert.Equal(["a=1"], await East.Items(Table));
        Assert.Empty(await copy.Items(Table));
        Assert.Contains(Rejection, deletion.Text("message"));
        Assert.Contains(Rejection, barrier.Text("Result.pending"));

        await Administer(cluster, "RemoveReplica", $"{Named},'RegionName':'{WestName}'");
        await copy.Call("DeleteTable", Named);
        await East.Put(Table, "b", "2");
        await AwaitPeers(EastCluster);
        Assert.Equal(["a=1", "b=2"], await West.Items(Table));
    }

    [Fact]
    public async Task A_region_that_has_moved_continues_once_its_peer_has_the_new_endpoints()
    {
        await AddReplica();
        await using var moved = await StartCopyOfEast();
        Assert.Contains(Rejection, (await Administer(moved, "AwaitReplicas")).Text("Result.pending"));

        EastCluster.Embedded.Kill("node1");
        moved.Embedded.ConnectRegion(WestCluster.Embedded);
        await West.Put(Table, "a", "1");

        await Eventually("the write arrives", async () => await StreamClient.Of(moved).Items(Table) is ["a=1"]);
    }

    private async Task<TestCluster> StartCopyOfEast()
    {
        var copy = await TestCluster.StartAsync(static options => options with { Nodes = 1 });
        await StreamClient.Of(copy).CreateTable(name: "other");
        copy.Embedded.Region.Peers[WestName] = EastCluster.Embedded.Region.Peers[WestName];
        var table = await EastCluster.Embedded.Nodes[0].Tables!.Catalog.Describe(Table);
        await copy.Embedded.Nodes[0].Tables!.Catalog.Create(table);
        return copy;
    }
}
