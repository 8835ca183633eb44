using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ClusterResizeTests : IAsyncLifetime
{
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync() =>
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Growing_and_shrinking_are_idempotent_and_keep_the_data()
    {
        await Expect(0, "", "put carts alice milk");
        for (var run = 0; run < 2; run++)
            await Expect(0, "are node1, node2, node3, node4.", "cluster grow node3 node4=cellar");
        await Expect(0, "cellar", "cluster status");
        await Expect(0, "are node1, node2, node3, node4.", "cluster shrink --keep node1 node2 node3 node4 node5");
        for (var run = 0; run < 2; run++)
            await Expect(0, "are node1, node2, node4.", "cluster shrink --keep node1 node2 node4");
        await Expect(0, "milk", "get carts alice");
    }

    [Fact]
    public async Task A_doubtful_change_is_not_committed()
    {
        await Expect(2, "not a valid node name", "cluster grow node4,node5");
        await Expect(1, "nod3 is not a member", "cluster shrink --keep node1 node2 nod3");
        await Expect(1, "Set --url to a node that stays", "cluster shrink --keep node2 node3");
        await Expect(0, "", "cluster weight node2 3");
        await Expect(1, "Another change is staged", "cluster shrink --keep node1 node2");
        await Expect(0, "Staged at node1", "cluster status");

        _cluster.Kill("node3");
        await Eventually("node3 is unreachable", async () =>
            (await Run("cluster status --json")).Text.Replace(" ", "").Contains("\"reachable\":false"));
        await Expect(1, "node3 is unreachable", "cluster shrink --keep node1 node2");
        await Expect(0, "Ring 0 is settled", "cluster status");
    }

    private Task<ToolRun> Run(string command) => ToolRun.Of([.. command.Split(' '), "--url", _cluster["node1"].Url]);

    private async Task Expect(int code, string text, string command)
    {
        var run = await Run(command);
        Assert.True(run.ExitCode == code, $"{command}: {run.ExitCode} {run.Text} {run.Error}");
        Assert.Contains(text, run.Text + run.Error);
    }
}
