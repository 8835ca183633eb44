using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Base class for tests that restore all nodes of a cluster with the consistent type "t".</summary>
public abstract class ClusterRestoreFixture : CopyFixture
{
    protected static readonly string Consistent = TypedBucket.Name("t", "b");
    protected static readonly string[] Names = [.. Enumerable.Range(0, 24).Select(static i => $"k{i}")];

    protected async Task<EmbeddedCluster> StartWithType(int nodes, NodeSettings? settings = null)
    {
        var cluster = await Start("shop", nodes, onDisk: true, settings);
        await cluster.CreateBucketType("t", new BucketProperties { Consistent = true });
        await Eventually("every node has its data", () => !cluster.Nodes.Any(static node => node.Port.IsRefilling));
        return cluster;
    }

    /// <summary>Writes one value to all keys in a transaction, and returns whether it was acknowledged.</summary>
    protected static async Task<bool> WriteAll(EmbeddedCluster cluster, string text)
    {
        var value = new Value { Body = Encoding.UTF8.GetBytes(text) };
        var commit = new CommitRequest(
            [.. Names.Select(name => new TransactionAction(Key.Of(Consistent, name), ActionKind.Put, Value: value))]);
        return await cluster["node1"].Port.Execute(commit) is Committed;
    }

    protected static Task<string[]> ReadAll(EmbeddedCluster cluster, string bucket) =>
        Task.WhenAll(Names.Select(name => Read(cluster, bucket, name)));

    /// <summary>Follows the procedure for restoring all nodes, and returns what each restore printed.</summary>
    protected Task<List<string>> RestoreAll(EmbeddedCluster cluster, string backups, params string[] options) =>
        RestoreAllBut("", cluster, backups, options);

    /// <summary>Does the same, except that one node starts with its own data directory.</summary>
    protected async Task<List<string>> RestoreAllBut(
        string kept, EmbeddedCluster cluster, string backups, params string[] options)
    {
        var nodes = Enumerable.Range(1, cluster.Nodes.Count).Select(static i => $"node{i}").ToList();
        var output = new List<string>();
        foreach (var node in nodes.Where(node => node != kept))
        {
            cluster.Kill(node);
            var data = Path.Combine(DataFolderOf(cluster), node);
            Directory.Delete(data, recursive: true);
            output.Add(Exits(0, await Restore(Path.Combine(backups, node), data, options)).Text);
        }

        foreach (var node in nodes) cluster.Restart(node);
        await cluster.WhenConnected();
        await Eventually("the loss is accepted", async () => (await ToolRun.Of(
            "bucket-type", "accept-loss", "t", "--confirm", "--url", cluster["node1"].Url)).ExitCode == 0);
        await cluster.Repair();
        return output;
    }

    private protected static Task<ToolRun> Restore(string from, string data, params string[] options) =>
        ToolRun.Of(["restore", "--from", from, "--data", data, "--whole-cluster", .. options]);

    /// <summary>Removes everything from a backup directory that version 0.5.0 does not write.</summary>
    protected static void Downgrade(string backups)
    {
        foreach (var node in Directory.GetDirectories(backups, "node*"))
        {
            var path = Path.Combine(node, "manifest.json");
            var manifest = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
            manifest.Remove("snapshot");
            File.WriteAllText(path, manifest.ToJsonString());
            File.Delete(Path.Combine(node, "newer-backups"));
        }
    }
}
