using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Base class for copy tests: a temporary directory, embedded clusters, and client operations.</summary>
public abstract class CopyFixture : IAsyncLifetime
{
    protected static readonly NodeSettings FastReaping = NodeSettings.Standard with
    {
        ReapEvery = TimeSpan.FromMilliseconds(50),
        ReapAfter = TimeSpan.Zero,
        FenceEvery = TimeSpan.FromMilliseconds(10),
    };

    private static readonly PutOptions ToAll = new() { W = QuorumSize.All, DW = QuorumSize.All };

    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<EmbeddedCluster, string> _clusters = [];

    /// <summary>The clock of the clusters that are started from now on.</summary>
    protected TimeProvider Time { get; set; } = TimeProvider.System;

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public virtual async Task DisposeAsync()
    {
        foreach (var cluster in _clusters.Keys) await cluster.DisposeAsync();
        _folder.Dispose();
    }

    protected string PathOf(string name) => _folder.File(name);

    protected string DataFolderOf(EmbeddedCluster cluster) => _clusters[cluster];

    /// <summary>Starts a cluster with empty stores. Clusters with the same name and size have the same id.</summary>
    protected async Task<EmbeddedCluster> Start(
        string name, int nodes = 1, bool onDisk = false, NodeSettings? settings = null, bool servesTables = false)
    {
        var data = PathOf(Path.GetRandomFileName());
        var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            ClusterName = name,
            Nodes = nodes,
            Partitions = 8,
            HttpPort = 0,
            DynamoDbPort = servesTables ? 0 : null,
            DataFolder = onDisk ? data : null,
            Settings = settings ?? NodeSettings.Standard,
            Time = Time,
        });
        _clusters.Add(cluster, data);
        await cluster.WhenConnected();
        return cluster;
    }

    protected async Task Stop(EmbeddedCluster cluster)
    {
        _clusters.Remove(cluster);
        await cluster.DisposeAsync();
    }

    private protected Task<ToolRun> Copy(string from, EmbeddedCluster to, params string[] options) => ToolRun.Of(
    [
        "copy", "--from", from, "--url", to["node1"].Url,
        .. options.Contains("--notes") ? options : [.. options, "--notes", PathOf("notes")],
    ]).WaitAsync(TimeSpan.FromSeconds(50));

    /// <summary>Backs up all reachable nodes and returns the directory.</summary>
    protected async Task<string> Backup(EmbeddedCluster cluster, string name = "backups", int exitCode = 0)
    {
        if (exitCode == 0) await cluster.Repair();
        Exits(exitCode, await ToolRun.Of("backup", "--all", "--to", PathOf(name), "--url", cluster["node1"].Url));
        return PathOf(name);
    }

    private protected static ToolRun Exits(int code, ToolRun run)
    {
        Assert.True(run.ExitCode == code, $"Exit code {run.ExitCode}, expected {code}:\n{run.Text}{run.Error}");
        return run;
    }

    /// <summary>Replaces whatever the key holds.</summary>
    protected static async Task Write(EmbeddedCluster cluster, string bucket, string key, string text)
    {
        var context = await cluster["node1"].Get(bucket, key) switch
        {
            Found found => found.Context,
            var other => Assert.IsType<NotFound>(other).Context,
        };
        Assert.IsType<Stored>(await cluster["node1"].Put(Key.Of(bucket, key), text, context, ToAll));
    }

    protected static async Task Delete(EmbeddedCluster cluster, string bucket, string key) =>
        Assert.True((await cluster["node1"].Delete(Key.Of(bucket, key), default, ToAll)).IsSuccess);

    protected static async Task<Value[]> Values(EmbeddedCluster cluster, string bucket, string key)
    {
        var outcome = await cluster["node1"].Get(bucket, key);
        return outcome is NotFound ? [] : [.. Assert.IsType<Found>(outcome).Siblings.Select(static s => s.Value!)];
    }

    /// <summary>Returns the sorted siblings of a key, joined with "|"; empty if it is not found.</summary>
    protected static async Task<string> Read(EmbeddedCluster cluster, string bucket, string key) => string.Join('|',
        (await Values(cluster, bucket, key)).Select(static value => Encoding.UTF8.GetString(value.Body.Span))
            .Order(StringComparer.Ordinal));

    protected static async Task Configure(EmbeddedCluster cluster, string bucket, BucketProperties? properties)
    {
        foreach (var node in cluster.Nodes) Assert.Equal("", await node.Port.SetProperties(bucket, properties));
    }
}
