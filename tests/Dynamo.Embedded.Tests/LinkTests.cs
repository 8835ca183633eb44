using System.Text;
using Dynamo.Core;
using Dynamo.Storage;
using Dynamo.Testing;

namespace Dynamo.Embedded.Tests;

/// <summary>Cross-cluster replication between two embedded clusters.</summary>
public sealed class LinkTests
{
    private static readonly NodeSettings Fast = NodeSettings.Standard with
    {
        GossipEvery = TimeSpan.FromMilliseconds(50),
        ReapEvery = TimeSpan.FromMilliseconds(100),
        ReapAfter = TimeSpan.FromMilliseconds(100),
        FenceEvery = TimeSpan.FromMilliseconds(20),
        SyncPause = TimeSpan.Zero,
    };

    [Fact]
    public async Task Linked_clusters_converge_after_a_partition_and_tombstones_are_reaped()
    {
        await using var local = Start("here", 3);
        await using var remote = Start("there", 2);
        Assert.IsType<Stored>(await remote["node1"].Put("notes", "early", "tea"));
        await local.Link(remote);
        await WaitForValue(local, "early", "tea");
        Assert.IsType<Stored>(await local["node1"].Put("notes", "alice", "milk"));
        await WaitForValue(remote, "alice", "milk");

        local.CutLink();
        Assert.IsType<Stored>(await local["node2"].Put("notes", "bob", "bread"));
        Assert.IsType<Stored>(await remote["node2"].Put("notes", "bob", "cheese"));
        Assert.Equal("bread", await TextOf(local, "bob"));
        local.Heal();
        await WaitForValue(local, "bob", "bread, cheese");
        await WaitForValue(remote, "bob", "bread, cheese");

        // A context from one cluster supersedes the same versions in the other.
        var seen = Assert.IsType<Found>(await local["node1"].Get("notes", "bob"));
        Assert.IsType<Stored>(await remote["node1"].Put("notes", "bob", "eggs", seen.Context));
        await WaitForValue(local, "bob", "eggs");

        foreach (var key in (string[])["early", "alice", "bob"]) Assert.IsType<Stored>(await local["node3"].Delete("notes", key));
        foreach (var member in local.Nodes.Concat(remote.Nodes))
            await Eventually(async () => (await member.Port.Status()).Keys == 0);
    }

    [Fact]
    public async Task Clusters_that_cannot_be_linked_report_the_reason()
    {
        await using var local = Start("here", 1);
        await using var twin = Start("here", 1);
        await using var remote = Start("there", 1);
        Assert.Contains("has the same bootstrap configuration", (await Assert.ThrowsAsync<EmbeddedChangeException>(() => local.Link(twin))).Message);
        await local.Link(remote);
        await local.Unlink();
        Assert.Contains("linked with there before", (await Assert.ThrowsAsync<EmbeddedChangeException>(() => local.Link(remote))).Message);
        await local.Link(remote, force: true);
    }

    [Fact]
    public async Task Restoring_a_whole_linked_cluster_requires_force()
    {
        using var folder = new TempFolder();
        string backup = Path.Combine(folder.Path, "backup"), data = Path.Combine(folder.Path, "data");
        await using var remote = Start("there", 1);
        await using (var local = EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 1, Partitions = 16, ClusterName = "here", Settings = Fast, DataFolder = data }))
        {
            await local.Link(remote);
            var port = local["node1"].Port;
            Assert.Equal("", await port.Backup(backup, null));
            await Eventually(() => port.LastBackup is { IsRunning: false, Error: "" });
        }

        var again = Path.Combine(folder.Path, "again");
        Assert.Contains("was linked with there", Assert.Throws<StorageOpenException>(() => RestoredFolder.Write(backup, again, wholeCluster: true)).Message);
        RestoredFolder.Write(backup, again, wholeCluster: true, force: true);
    }

    private static EmbeddedCluster Start(string name, int nodes) =>
        EmbeddedCluster.Start(new EmbeddedOptions { Nodes = nodes, Partitions = 16, ClusterName = name, Settings = Fast });

    private static Task WaitForValue(EmbeddedCluster cluster, string key, string text) => Eventually(async () => await TextOf(cluster, key) == text);

    private static async Task<string> TextOf(EmbeddedCluster cluster, string key) => await cluster["node1"].Get("notes", key) is Found found
        ? string.Join(", ", found.Siblings.Select(static sibling => Encoding.UTF8.GetString(sibling.Value!.Body.Span)).Order(StringComparer.Ordinal)) : "";
}
