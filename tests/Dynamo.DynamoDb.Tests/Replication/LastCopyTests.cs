using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Commands that meet a replica while it is being created, deleted or restored.</summary>
public sealed class LastCopyTests : GlobalTableTest
{
    [Fact]
    public async Task A_new_replica_cannot_be_deleted_while_an_older_node_could_forget_that_it_is_partial()
    {
        var table = await EastCluster.Embedded.Nodes[0].Tables!.Catalog.Describe(Table);
        var set = new ReplicaSet(1, 2, [new(2, EastName, ReplicaState.Copying), new(3, WestName, ReplicaState.Active)]);

        var error = Assert.Throws<ApiException>(() => (table with { Replicas = set }).Deleted());

        Assert.Equal("ResourceInUseException", error.Code);
        Assert.True((table with { Replicas = set.AtLevel(10) }).Deleted().IsIncompleteReplica);
    }

    [Fact]
    public async Task A_replica_that_is_being_deleted_stays_when_its_only_peer_is_removed()
    {
        await AddReplica();
        EastCluster.Embedded.CutLink();
        await East.Put(Table, "a", "1");
        await East.Call("DeleteTable", Named);
        await Administer(EastCluster, "RemoveReplica", $"{Named},'RegionName':'{WestName}'");

        Assert.Contains("only copy", $"{await Administer(EastCluster, "DescribeReplicas")}");
        Assert.Equal("ValidationException", await East.Fail("DeleteTable", Named));
        await Administer(EastCluster, "PromoteReplica");
        await East.Put(Table, "b", "1");
        Assert.Equal(["a=1", "b=1"], await East.Items(Table));
    }

    [Fact]
    public async Task Replicas_that_are_deleted_on_both_sides_of_a_cut_keep_their_items()
    {
        await East.Put(Table, "a", "1");
        await AddReplica();
        EastCluster.Embedded.CutLink();
        await East.Call("DeleteTable", Named);
        await West.Call("DeleteTable", Named);
        var protection = $"{Named},'DeletionProtectionEnabled':true";
        Assert.Equal("ResourceInUseException", await East.Fail("UpdateTable", protection));
        EastCluster.Embedded.Heal();

        foreach (var region in (TestCluster[])[EastCluster, WestCluster])
        {
            await Eventually(async () =>
                (await Administer(region, "DescribeReplicas")).Text("Result.status") == "DETACHED");
            Assert.Equal(["a=1"], await StreamClient.Of(region).Items(Table));
        }

        var misdirected = await Send(EastCluster, TestCluster.TargetOf("UpdateTable"), protection, WestName);
        Assert.Contains("unclear", misdirected.Text("message"));
    }

    [Fact]
    public async Task The_replica_to_which_another_is_handing_over_cannot_be_deleted()
    {
        await AddReplica();
        WestCluster.Embedded.Region.Peers.Clear();
        await East.Call("UpdateTable", Update("Delete"));
        Assert.Equal("ResourceInUseException", await East.Fail("DeleteTable", Named));
    }

    [Fact]
    public async Task A_partial_replica_serves_nothing_until_that_is_accepted()
    {
        await East.Put(Table, "a", "1");
        DropPulls(WestCluster, EastName);
        await East.Call("UpdateTable", Update("Create"));
        await AssertPartial();

        await Administer(WestCluster, "RemoveReplica", $"{Named},'RegionName':'{EastName}'");
        Assert.Contains("only part", (await Administer(WestCluster, "DescribeReplicas")).Text("Result.error"));
        Assert.Contains("--accept-partial", (await Administer(WestCluster, "PromoteReplica")).Text("message"));
        await AssertPartial();

        await Administer(WestCluster, "PromoteReplica", $"{Named},'AcceptPartial':true");
        await West.Put(Table, "b", "1");
        Assert.Equal(["b=1"], await West.Items(Table));

        async Task AssertPartial()
        {
            Assert.Equal("CREATING", (await West.Call("DescribeTable", Named)).Text("Table.TableStatus"));
            Assert.Equal("ResourceNotFoundException", await West.Fail("Scan", Named));
            Assert.Equal("TableInUseException", await West.Fail("UpdateContinuousBackups", EnableRecovery));
            Assert.Equal("TableInUseException", await West.Fail("CreateBackup", $"{Named},'BackupName':'all'"));
        }
    }

    [Theory]
    [InlineData("'ReplicaUpdates':[{'Delete':{'RegionName':'eu-west-1'}}]", EastName)]
    [InlineData("'DeletionProtectionEnabled':true", WestName)]
    public async Task A_restored_cluster_changes_nothing_in_its_former_peers(string change, string signedFor)
    {
        await AddReplica();
        WestCluster.Embedded.Region.Peers.Clear();
        await ChangeDefinition(
            EastCluster, static table => table with { History = table.History! with { Generation = 7 } });
        await Send(EastCluster, TestCluster.TargetOf("UpdateTable"), $"{Named},{change}", signedFor);

        var west = (await West.Call("DescribeTable", Named)).GetProperty("Table");
        Assert.Equal(("ACTIVE", "False"), (west.Text("TableStatus"), west.Text("DeletionProtectionEnabled")));
    }

    [Theory]
    [InlineData("its cluster was restored")]
    [InlineData(null)]
    public async Task A_table_from_a_region_with_another_name_gets_new_replicas(string? detached)
    {
        await East.Put(Table, "a", "1");
        await ChangeDefinition(
            EastCluster, table => table with { Replicas = ReplicaSet.New("us-old-1") with { Detached = detached } });
        await Administer(EastCluster, "PromoteReplica");

        await East.Call("UpdateTable", Update("Create"));
        var replica = Assert.Single((await West.Call("DescribeTable", Named)).List("Table.Replicas"));
        Assert.Equal(EastName, replica.Text("RegionName"));
    }

    [Fact]
    public async Task A_wait_rejects_a_cursor_beyond_the_end_of_the_log()
    {
        await AddReplica();
        DropPulls(WestCluster, EastName);
        var west = WestCluster.Embedded.Nodes[0].Tables!;
        var table = await west.Catalog.Describe(Table);
        var (local, east) = (new LocalReplica(west, table), table.Replicas!.PeerIn(EastName)!.Id);
        var row = await local.ReadCursorRow(east);
        var ahead = LocalReplica.Decode<ReplicaCursor>(row)!.Shards.Select(static _ => new ShardPosition(9, 1));
        var value = new Value { Body = TableCodec.Serialize(new ReplicaCursor([.. ahead], null)) };
        await local.Store.CompareAndSet(LocalReplica.KeyOf(local.Id, east), row!.Context, value);

        await East.Put(Table, "a", "1");
        Assert.Contains("rolled back", $"{await Administer(EastCluster, "AwaitReplicas")}");
    }
}
