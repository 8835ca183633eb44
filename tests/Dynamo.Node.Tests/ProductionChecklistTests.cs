using System.Text.Json.Nodes;

namespace Dynamo.Node.Tests;

public class ProductionChecklistTests
{
    [Fact]
    public async Task The_doctor_names_the_unprotected_tables_of_a_running_node_and_fails()
    {
        await using var node = await TableNode.Start();
        await node.CreateTable("kept", """ "DeletionProtectionEnabled": true, """);
        await node.CreateTable("logged");
        await Eventually("recovery is enabled", async () => (await node.Call("UpdateContinuousBackups", """
            { "TableName": "logged", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } }
            """)).Contains("ENABLED"));

        var run = await ProgramRun.OfCli("doctor", "--production", "--json", "--url", node.Node.Url);

        var findings = JsonNode.Parse(run.Output)!.AsArray().ToLookup(
            static finding => $"{finding!["what"]}", static finding => $"{finding!["level"]} {finding["sentence"]}");
        Assert.Equal(1, run.ExitCode);
        Assert.Matches("^warn .*: kept.$", Assert.Single(findings["recovery"]));
        Assert.Matches("^warn .*: logged.$", Assert.Single(findings["deletion"]));
        Assert.Matches("^warn .*: kept, logged.$", Assert.Single(findings["backups"]));
        Assert.Equal("warn The ring has 8.", Assert.Single(findings["partitions"]));
        Assert.StartsWith("warn ", Assert.Single(findings["configuration"]));
        Assert.StartsWith("ok ", Assert.Single(findings["storage"]));
    }

    [Fact]
    public async Task The_doctor_names_a_node_that_does_not_sync_to_disk()
    {
        await using var node = await TableNode.Start("dynamo.storage.sync=process");

        var run = await ProgramRun.OfCli("doctor", "--production", "--json", "--url", node.Node.Url);

        var storage = JsonNode.Parse(run.Output)!.AsArray().Single(static found => $"{found!["what"]}" == "storage")!;
        Assert.Equal("warn", $"{storage["level"]}");
        Assert.Contains("dynamo.storage.sync", $"{storage["advice"]}");
    }
}
