using Dynamo.Core;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>The procedures for recovering from backups neither revive nor miss the deleted items of a table.</summary>
[Trait("Speed", "Slow")]
public sealed class TableRecoveryTests : TableCopyFixture
{
    [Fact]
    public async Task A_table_and_an_item_deleted_between_two_backups_stay_deleted()
    {
        var cluster = await Start("shop", nodes: 3, onDisk: true, FastReaping, servesTables: true);
        await CreateFilled(cluster);
        await CreateFilled(cluster, "dropped");
        await Backup(cluster);
        await Sdk(cluster).DeleteItemAsync(Orders, KeyOf(2));
        await Sdk(cluster).DeleteTableAsync("dropped");

        // Only once the tombstones are gone can an older backup bring their keys back.
        await Eventually(() => cluster.Nodes.All(static node => node.Port.Reading().Held.Tombstones == 0));
        cluster.Kill("node3");
        var backups = await Backup(cluster, exitCode: 1);

        var output = "";
        foreach (var node in (string[])["node1", "node2", "node3"])
        {
            cluster.Kill(node);
            var data = Path.Combine(DataFolderOf(cluster), node);
            Directory.Delete(data, recursive: true);
            output = Exits(0, await ToolRun.Of(
                "restore", "--from", Path.Combine(backups, node), "--data", data, "--whole-cluster")).Text;
        }

        foreach (var node in cluster.Nodes) cluster.Restart(node.Name.Name);
        await cluster.WhenConnected();
        var url = cluster["node1"].Url;
        var unconfirmed = await ToolRun.Of("bucket-type", "accept-loss", TypedBucket.TableTypeName, "--url", url);
        Assert.All([output, Exits(2, unconfirmed).Error], static text => Assert.Contains("recovery windows", text));
        await Eventually("the loss is accepted", async () => (await ToolRun.Of(
            "bucket-type", "accept-loss", TypedBucket.TableTypeName, "--confirm", "--url", url)).ExitCode == 0);
        await cluster.Repair();

        Assert.Equal([Orders], (await Sdk(cluster).ListTablesAsync()).TableNames);
        Assert.Equal("1=open 3=open", await States(cluster));
        Assert.Contains("left out", output);
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("other")]
    public async Task A_repeated_copy_of_one_table_restores_or_reports_a_deleted_item(string targetName)
    {
        var (source, target) = (await StartWithTables("shop", onDisk: true), await StartWithTables(targetName));
        await CreateFilled(source);
        await CreateFilled(source, "unwanted");
        var backups = await Backup(source);
        string[] options = ["--table", Orders];
        Exits(0, await Copy(backups, target, options));
        await Sdk(target).DeleteItemAsync(Orders, KeyOf(2));

        if (targetName != "shop")
        {
            Assert.Contains("--undelete", Exits(1, await Copy(backups, target, options)).Error);
            Assert.Equal("1=open 3=open", await States(target));
            options = [.. options, "--undelete"];
        }

        Assert.Contains(": 1 copied", Exits(0, await Copy(backups, target, options)).Text);
        Assert.Equal("1=open 2=open 3=open", await States(target));
        Assert.Equal([Orders], (await Sdk(target).ListTablesAsync()).TableNames);
    }
}
