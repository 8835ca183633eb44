using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>A linked cluster whose data directories are started at new addresses, as a copy's are.</summary>
[Trait("Speed", "Slow")]
public sealed class CopiedLinkTests : IAsyncLifetime
{
    private const string Problem = "may be a copy";

    private readonly TemporaryFolder _folder = new();
    private EmbeddedCluster _local = null!, _remote = null!;

    public async Task InitializeAsync()
    {
        _remote = await Start("frankfurt", nodes: 1, data: null);
        _local = await StartLocal();
        Assert.Equal(0, (await Run(_local, "link", "add", "fra", _remote["node1"].Url)).ExitCode);
    }

    public async Task DisposeAsync()
    {
        await _local.DisposeAsync();
        await _remote.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_copy_and_its_commands_leave_the_remote_cluster_unchanged()
    {
        await StartAtNewAddresses();
        _local.Kill("node2");
        _local.Restart("node2", wipe: true);
        foreach (var node in _local.Nodes) await AwaitProblem(node);

        Assert.Equal(0, (await Run(_local, "link", "pause", "fra")).ExitCode);
        var removal = await Run(_local, "link", "remove", "fra");

        Assert.Equal((0, "The link with fra has ended on this side.\n"), (removal.ExitCode, removal.Text));
        Assert.Contains(Problem, removal.Error);
        var remote = JsonNode.Parse((await Run(_remote, "link", "--json")).Text)!;
        Assert.False((bool)remote["link"]!["paused"]!);
    }

    [Fact]
    public async Task A_cluster_that_has_moved_continues_once_the_link_is_resumed()
    {
        await StartAtNewAddresses();
        await AwaitProblem(_local["node1"]);
        Assert.IsType<Stored>(await _local["node1"].Put("notes", "alice", "milk"));

        // An embedded cluster responds only to the address in its link.
        using var http = new HttpClient();
        var body = $$"""{"name":"shop","address":"{{_local["node1"].Port.Link!.Addresses[0]}}"}""";
        using var content = new StringContent(body, null, "application/json");
        using var moved = await http.PostAsync(new Uri($"{_remote["node1"].Url}/admin/link/resume"), content);
        moved.EnsureSuccessStatusCode();
        Assert.Equal(0, (await Run(_local, "link", "resume", "fra")).ExitCode);

        await Eventually("the write arrives", async () => await _remote["node1"].Get("notes", "alice") is Found);
    }

    private static async Task<EmbeddedCluster> Start(string name, int nodes, string? data)
    {
        var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = nodes, Partitions = 8, HttpPort = 0, ClusterName = name, DataFolder = data });
        await cluster.WhenConnected();
        return cluster;
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] args) =>
        ToolRun.Of([.. args, "--url", cluster["node1"].Url]);

    private static Task AwaitProblem(EmbeddedMember node) => Eventually(
        $"{node.Name} reports the copy",
        () => node.Port.Link?.Progress?.Problem.Contains(Problem, StringComparison.Ordinal) == true);

    private Task<EmbeddedCluster> StartLocal() => Start("shop", nodes: 2, _folder.Path);

    // Each start of an embedded cluster has a new address.
    private async Task StartAtNewAddresses()
    {
        await _local.DisposeAsync();
        _local = await StartLocal();
    }
}
