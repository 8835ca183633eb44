using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>DynamoDB tables and their bucket type in the commands, on nodes that have no DynamoDB port.</summary>
public sealed class TableStatusTests
{
    [Fact]
    public void Counts_are_formatted_for_reading()
    {
        var tables = JsonNode.Parse("""[{"name":"carts","status":"ACTIVE","items":1,"bytes":20480}]""")!.AsArray();

        Assert.Contains("  carts: active, 1 item, 20,480 bytes", new TableNotes(tables, null).Lines());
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

        Assert.Contains("  orders: active, 0 items, 0 bytes, index by-pk (backfilling)", await Succeed("status"));
        Assert.Equal("orders", (string?)JsonNode.Parse(await Succeed("status", "--json"))!["tables"]![0]!["name"]);
        Assert.Contains($"{TableType.Name} (active)", await Succeed("bucket-type", "list"));
        await Succeed("bucket-type", "accept-loss", TableType.Name, "--confirm");

        async Task<string> Succeed(params string[] args)
        {
            var run = await ToolRun.Of([.. args, "--url", cluster["node1"].Url]);
            Assert.True(run.ExitCode == 0, run.Text + run.Error);
            return run.Text;
        }
    }
}
