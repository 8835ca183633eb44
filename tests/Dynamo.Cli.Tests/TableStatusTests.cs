using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Embedded;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Tests;

/// <summary>DynamoDB tables and their bucket type in the commands, on nodes that have no DynamoDB port.</summary>
public sealed class TableStatusTests
{
    [Fact]
    public void Counts_are_formatted_for_reading()
    {
        var listing = new TableListing([new("carts", "1", "ACTIVE", ["pk"], Items: 1, Bytes: 20480, null, [])]);

        Assert.Contains("  carts: active, 1 item, 20,480 bytes", TableNotes.Of(listing, outage: null));
    }

    [Fact]
    public async Task The_histories_of_existing_and_deleted_tables_are_in_the_status_and_the_metrics()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });
        var (node, url) = (cluster["node1"].Port, cluster["node1"].Url);
        var catalog = new Catalog(node, TimeProvider.System);
        await Eventually("the type exists", async () => await catalog.TryCreateType() is null);
        var history = new TableHistory(new LogId(1, Shards: 2), Generation: 0) { RecoveryDays = 1 };
        await catalog.Create(Table("orders") with { History = history });
        await catalog.Create(Table("plain"));
        foreach (var name in (string[])["gone1", "gone2"])
        {
            var backup = new ArchiveEntry(name, "nightly", DateTimeOffset.UtcNow, "3") { SizeBytes = 70 };
            await catalog.AddToArchive(Table(name) with { Archived = backup });
        }

        var incompressible = new byte[500];
        new Random(1).NextBytes(incompressible);
        var value = new Value { Body = incompressible };
        var key = Key.OfSorted(TableType.Name, Table("orders").Id, "p", "");
        Assert.IsType<Stored>(await node.Execute(new ConsistentWriteRequest(key, value, WriteCondition.None, new())
        {
            Capture = new Capture(history.Log),
            MayWriteTables = true,
        }));
        var extent = Assert.IsType<LogExtent>(await node.Execute(new LogExtentRequest(key.Bucket, history.Log, true)));
        Assert.InRange(extent.Bytes, 500, 999);

        var status = (await ToolRun.Of("status", "--url", url)).Text;
        Assert.Matches($"orders: active, .*, {extent.Bytes} bytes of history\\s", status);
        Assert.Matches(
            @"plain: active, no items counted yet\s+Deleted tables: 2\s+gone1: 70 bytes of backups", status);
        var json = JsonNode.Parse((await ToolRun.Of("status", "--json", "--url", url)).Text)!;
        Assert.Equal(70, (long?)json["deleted_tables"]![1]!["backup_bytes"]);
        using var http = new HttpClient();
        await Eventually("the gauges are reported", async () =>
            await http.GetStringAsync($"{url}/metrics") is var metrics
            && metrics.Contains($"\ndynamo_dynamodb_table_history_bytes{{table=\"orders\"}} {extent.Bytes}\n")
            && metrics.Contains("\ndynamo_dynamodb_table_backup_bytes{table=\"(deleted)\"} 140\n"));

        static TableDefinition Table(string name) => new(name, $"{name}-id", new("pk", AttributeType.S), null);
    }

    [Fact]
    public async Task Status_lists_the_tables_and_the_type_commands_accept_their_type()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });
        Assert.DoesNotContain("DynamoDB", await Succeed("status"));
        await Succeed("bucket-type", "create", TableType.Name, "consistent=true");
        var key = new KeyAttribute("pk", AttributeType.S);
        await new Catalog(cluster["node1"].Port, TimeProvider.System).Create(new TableDefinition("orders", "1", key, null)
        {
            Indexes = [new IndexDefinition("by-pk", 1, IsLocal: false, [key], []) { IsBackfilling = true }],
        });
        await Succeed("wait", "has-data", "--timeout", "120");

        Assert.Contains("  orders: active, no items counted yet, index by-pk (backfilling)", await Succeed("status"));
        Assert.Equal("orders", (string?)JsonNode.Parse(await Succeed("status", "--json"))!["tables"]![0]!["name"]);
        Assert.Contains($"{TableType.Name} (active)", await Succeed("bucket-type", "list"));
        await Succeed("bucket-type", "accept-loss", TableType.Name, "--confirm");
        Assert.StartsWith("The table data", await Succeed("bucket-type", "accept-loss", "--tables", "--confirm"));
        Assert.Equal(2, (await ToolRun.Of("bucket-type", "accept-loss", "--confirm")).ExitCode);
        Assert.Equal(2, (await ToolRun.Of("bucket-type", "accept-loss", "t", "--tables", "--confirm")).ExitCode);

        async Task<string> Succeed(params string[] args)
        {
            var run = await ToolRun.Of([.. args, "--url", cluster["node1"].Url]);
            Assert.True(run.ExitCode == 0, run.Text + run.Error);
            return run.Text;
        }
    }
}
