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

        var run = await ProgramRun.Of(ProgramRun.Cli, ["doctor", "--production", "--json", "--url", node.Node.Url]);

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
}
