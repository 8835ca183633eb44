using Dynamo.Cli.Up;
using Dynamo.Embedded;
using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo up</c> takes omitted options and the current members from an existing data directory.</summary>
[Trait("Speed", "Slow")]
public sealed class UpFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Data => _folder.File("data");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Omitted_options_are_read_from_the_data_directory()
    {
        Assert.Equal(Defaults, UpDataDirectory.Complete(Defaults, Explicit(), embedded: false));
        await CreateCluster(nodes: 2, partitions: 16);
        UpDataDirectory.Save(Defaults with { Http = 9098, Engine = "buffered" });

        var again = UpDataDirectory.Complete(Defaults, Explicit(), embedded: false);
        Assert.Equal((2, 16, 9098, "buffered"), (again.Nodes, again.Partitions, again.Http, again.Engine));
        Assert.Equal(["node1", "node2"], again.Names);
        Assert.Equal((8098, "sqlite"), (UpDataDirectory.Complete(Defaults, Explicit("--http"), false).Http, UpDataDirectory.Complete(Defaults, Explicit("--engine"), false).Engine));
        Assert.Null(UpDataDirectory.Complete(Defaults with { Engine = "memory" }, Explicit("--engine"), false).Existing);
    }

    [Fact]
    public async Task Options_that_conflict_with_the_data_directory_are_reported_with_a_remedy()
    {
        await CreateCluster(nodes: 3, partitions: 16);
        Assert.Equal(
            $"--partitions is 64, but the cluster in {Data} was created with 16, which cannot be changed. Omit it, or choose another directory with --data.",
            ErrorOf(Defaults with { Partitions = 64 }, embedded: false, "--partitions"));
        Assert.StartsWith(
            $"--nodes is 2, but the cluster in {Data} has 3: node1, node2, node3. Omit it and decommission nodes while the cluster runs ('dynamo cluster leave node3'",
            ErrorOf(Defaults with { Nodes = 2 }, embedded: false, "--nodes"), StringComparison.Ordinal);
        Assert.Contains("add nodes while the cluster runs", ErrorOf(Defaults with { Nodes = 4 }, embedded: true, "--nodes"), StringComparison.Ordinal);

        var more = UpDataDirectory.Complete(Defaults with { Nodes = 5 }, Explicit("--nodes"), embedded: false);
        Assert.Equal(["node4", "node5"], more.UnjoinedNodes);
        Assert.Equal([0, 1, 2, 3, 4], more.IndexesToStart);
        Assert.Contains("dynamo.node.address=127.0.0.1:18101", new NodeLaunch("/n.dll", more, 3).Arguments);
        Assert.Contains("dynamo.cluster.members=[\"node1@127.0.0.1:18098\",\"node2@127.0.0.1:18099\",\"node3@127.0.0.1:18100\"]", new NodeLaunch("/n.dll", more, 3).Arguments);
    }

    [Fact]
    public async Task A_cluster_restarts_with_its_latest_membership()
    {
        await CreateCluster(nodes: 3, partitions: 8, async cluster =>
        {
            await cluster.Join("node10");
            await cluster.Join("node4");
            await cluster.WhenSettled();
            await cluster.Leave("node2");
            await cluster.WhenSettled();
        });

        var again = UpDataDirectory.Complete(Defaults, Explicit(), embedded: false);
        Assert.Equal(["node1", "node2", "node3", "node4", "node10"], again.Names);
        Assert.Equal([0, 2, 3, 4], again.IndexesToStart);
        var third = new NodeLaunch("/n.dll", again, 2).Arguments;
        Assert.Contains("dynamo.node.contacts=[\"node4@127.0.0.1:18101\",\"node10@127.0.0.1:18102\"]", third);
        Assert.DoesNotContain(third, static argument => argument.StartsWith("dynamo.node.address", StringComparison.Ordinal));
        Assert.Contains("dynamo.node.address=127.0.0.1:18102", new NodeLaunch("/n.dll", again, 4).Arguments);

        // A joined member without a directory here runs elsewhere; an initial member without one restarts empty.
        Directory.Delete(Path.Combine(Data, "node4"), recursive: true);
        Directory.Delete(Path.Combine(Data, "node3"), recursive: true);
        again = UpDataDirectory.Complete(Defaults, Explicit(), embedded: false);
        Assert.Equal([0, 2, 4], again.IndexesToStart);
        Assert.Equal(["node4"], again.Existing!.Elsewhere);
    }

    [Fact]
    public async Task Directories_of_different_clusters_or_in_use_are_reported()
    {
        await using (await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 2, DataFolder = Data, Partitions = 8 }))
            Assert.Contains("in use by another node process. Stop it", ErrorOf(Defaults, embedded: false), StringComparison.Ordinal);

        await using (await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, DataFolder = _folder.File("other"), Partitions = 16 }))
        {
        }

        Directory.Delete(Path.Combine(Data, "node1"), recursive: true);
        Directory.Move(Path.Combine(_folder.File("other"), "node1"), Path.Combine(Data, "node1"));
        Assert.Contains("contains nodes of several clusters: node1 of dynamo, created with 1 nodes and 16 partitions", ErrorOf(Defaults, embedded: false), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unwritable_data_directory_is_a_one_line_error()
    {
        await File.WriteAllTextAsync(Data, "a file");
        foreach (var kind in (string[][])[["--embedded"], ["--node-program", typeof(UpFolderTests).Assembly.Location]])
        {
            var run = await ToolRun.Of(["up", "--data", Data, "--http", $"{FreePorts.NextRow(3)}", .. kind]);
            Assert.Equal((1, ""), (run.ExitCode, run.Text));
            Assert.StartsWith($"The data directory {Data} cannot be written: ", run.Error, StringComparison.Ordinal);
            Assert.Single(run.Error.TrimEnd().Split('\n'));
        }
    }

    private UpOptions Defaults => new() { Nodes = 3, Http = 8098, Data = Data, Engine = "sqlite", Partitions = 256 };

    private static HashSet<string> Explicit(params string[] options) => [.. options];

    private static string ErrorOf(UpOptions options, bool embedded, params string[] explicitOptions) =>
        Assert.Throws<CommandFailure>(() => UpDataDirectory.Complete(options, Explicit(explicitOptions), embedded)).Message;

    private async Task CreateCluster(int nodes, int partitions, Func<EmbeddedCluster, Task>? change = null)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = nodes, DataFolder = Data, Partitions = partitions });
        if (change is not null) await change(cluster);
    }
}
