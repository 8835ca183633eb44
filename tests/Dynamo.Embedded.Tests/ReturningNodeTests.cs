using Dynamo.Core;

namespace Dynamo.Embedded.Tests;

/// <summary>A node that rejoins with its old name and data directory does not resurrect old data.</summary>
[Trait("Speed", "Slow")]
public class ReturningNodeTests
{
    private const int Keys = 30;
    private static CancellationToken Deadline => new CancellationTokenSource(DefaultLimit).Token;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Keys_deleted_and_reaped_while_the_node_was_not_a_member_stay_deleted(bool leaves)
    {
        using var folder = new TempFolder();
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions
        {
            Nodes = 4, Partitions = 16, DataFolder = folder.Path,
            Settings = TestSettings.FastBackgroundWork with
            {
                ReapEvery = TimeSpan.FromMilliseconds(200), ReapAfter = TimeSpan.Zero,
            },
        });
        for (var i = 0; i < Keys; i++) Assert.IsType<Stored>(await cluster["node1"].Put("b", $"key{i}", "v"));
        await Eventually(async () => await Held(cluster, "node4") > 5);
        if (leaves)
        {
            await cluster.Leave("node4");
            await cluster.WhenSettled(Deadline);
        }

        // Kill it abruptly, leaving its data directory as it is.
        cluster.Kill("node4");
        if (!leaves)
        {
            await Eventually(() => cluster.Nodes.All(static n => !n.IsUp || !n.CanReach(new NodeId("node4"))));
            await cluster.Remove("node4");
            await cluster.WhenSettled(Deadline);
        }

        for (var i = 0; i < Keys; i++) Assert.IsType<Stored>(await cluster["node1"].Delete("b", $"key{i}"));
        foreach (var node in (string[])["node1", "node2", "node3"]) await Eventually(async () => await Held(cluster, node) == 0);

        await cluster.Join("node4");
        await cluster.WhenSettled(Deadline);
        await cluster.Repair(Deadline);
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(0, await Held(cluster, node.Name.Name));
            for (var i = 0; i < Keys; i++)
                Assert.IsType<NotFound>(await node.Get("b", $"key{i}", new GetOptions { R = QuorumSize.One }));
        }

        Assert.IsType<Stored>(await cluster["node4"].Put("b", "key0", "new", options: new PutOptions { W = QuorumSize.All }));
        // Its data now belongs to the current membership epoch, so a restart keeps it.
        var held = await Held(cluster, "node4");
        cluster.Kill("node4");
        cluster.Restart("node4");
        await cluster.WhenConnected(Deadline);
        await cluster.WhenSettled(Deadline);
        Assert.Equal(held, await Held(cluster, "node4"));
        Assert.Equal(["new"], EmbeddedClusterTests.Texts(await cluster["node4"].Get("b", "key0")));
    }

    private static async Task<long> Held(EmbeddedCluster cluster, string node) => (await cluster[node].Port.Status()).Keys;
}
