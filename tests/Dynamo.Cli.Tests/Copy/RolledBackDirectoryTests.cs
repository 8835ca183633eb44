using System.Text.Json.Nodes;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>A data directory that is replaced with an earlier file copy is detected and reported.</summary>
[Trait("Speed", "Slow")]
public sealed class RolledBackDirectoryTests : CopyFixture
{
    [Fact]
    public async Task Status_reports_a_file_copy_that_was_put_back()
    {
        var cluster = await Start("shop", 3, onDisk: true);
        var (data, copy) = (Path.Combine(DataFolderOf(cluster), "node2"), PathOf("copy"));
        Exits(0, await Run(cluster, "bucket-type", "create", "t", "consistent=true"));
        Exits(0, await Run(cluster, "put", "--type", "t", "b", "k", "old"));
        cluster.Kill("node2");
        Directory.CreateDirectory(copy);
        foreach (var file in Directory.GetFiles(data)) File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));

        // Without node3, the write succeeds only once node2 has started and exchanged marks with node1.
        cluster.Restart("node2");
        cluster.Kill("node3");
        await Eventually("node1 and node2 accept a write", async () =>
            (await Run(cluster, "put", "--type", "t", "b", "k", "new")).ExitCode == 0);
        Assert.DoesNotContain("rolled back", (await Run(cluster, "status")).Text);
        cluster.Kill("node2");
        cluster.Restart("node3");
        Directory.Delete(data, recursive: true);
        Directory.Move(copy, data);
        cluster.Restart("node2");

        await Eventually("status reports the rollback", async () =>
            (await Run(cluster, "status")).Text.Contains("node2 detected at ", StringComparison.Ordinal));

        await Eventually("nothing else needs action", async () =>
            JsonNode.Parse((await Run(cluster, "status", "--json")).Text)!["findings"]!.AsArray()
                .Where(static finding => (string?)finding!["severity"] != "note")
                .All(static finding => ((string)finding!["cause"]!).Contains("detected at")));
        Exits(1, await Run(cluster, "status"));
        Assert.Contains("node2 detected at ", Exits(0, await Run(cluster, "restore", "acknowledge")).Text);
        await Eventually("status succeeds", async () => (await Run(cluster, "status")).ExitCode == 0);
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] arguments) =>
        ToolRun.Of([.. arguments, "--url", cluster["node1"].Url]);
}
