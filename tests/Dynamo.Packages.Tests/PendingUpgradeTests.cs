using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>Operations under load on a cluster that has grown from one node, and whose upgrade is pending.</summary>
[Collection(PackageFixture.Collection)]
public sealed class PendingUpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    private readonly UpgradedCluster _cluster =
        new(outside.Folder, output, size: 4, servesTables: true) { InitialMembers = 1 };

    public void Dispose() => _cluster.Dispose();

    [ReleaseFact]
    public async Task Membership_changes_and_empty_disks_do_not_finalize_it()
    {
        var oldProgram = await Release.Latest.NodeProgram();
        var contacts = $"dynamo.node.contacts=[\"node2@{_cluster.Contacts[1]}\"]";
        for (var node = 0; node < 3; node++) _cluster.Start(node, oldProgram);
        await _cluster.AwaitLevel(Release.LatestLevel, 0);
        await Dynamo(0, "cluster", "grow", "node2", "node3");
        using var tables = new TableLoad(_cluster.DynamoDbUrls.Skip(1).Take(2)) { Pause = TimeSpan.FromSeconds(0.5) };
        await tables.CreateTable();
        using var stop = new CancellationTokenSource();
        var writes = tables.Run(stop.Token);
        await Restart(0, outside.NodeProgram, contacts);
        await Restart(1, outside.NodeProgram);
        await Restart(2, outside.NodeProgram);

        _cluster.Start(3, outside.NodeProgram);
        await Dynamo(0, "cluster", "grow", "node4");
        await _cluster.AwaitLevel(Release.LatestLevel, 0, 1, 2, 3);
        _cluster.Wipe(3);
        await Dynamo(0, "cluster", "remove", "node4", "--force");
        await Dynamo(0, "cluster", "commit", "--wait");
        await Dynamo(0, "wait", "safe-to-stop");
        _cluster.Wipe(2);
        await Restart(2, outside.NodeProgram);

        // Without contacts, node1 starts a new cluster at the new level. An old node would adopt that level.
        await Restart(2, oldProgram);
        _cluster.Wipe(0);
        _cluster.Start(0, outside.NodeProgram);
        await _cluster.AwaitLevel(Release.LatestLevel + 1, 0);
        await Eventually("node1 has diverged", async () =>
            (await _cluster.Http.GetStringAsync(_cluster.Url(0, "/admin/cluster")))
                .Contains("has diverged", StringComparison.Ordinal));
        _cluster.Wipe(0);
        await Restart(0, outside.NodeProgram, contacts);

        await stop.CancelAsync();
        await writes;
        await tables.Verify();
        await _cluster.AwaitLevel(Release.LatestLevel, 0, 1, 2);
    }

    [Fact]
    public async Task A_new_cluster_needs_no_command()
    {
        using var cluster = new UpgradedCluster(outside.Folder, output, size: 2);
        for (var node = 0; node < 2; node++) cluster.Start(node, outside.NodeProgram);
        await cluster.AwaitLevel(Release.LatestLevel + 1, 0, 1);
    }

    private async Task Restart(int node, string program, params string[] settings)
    {
        _cluster.Start(node, program, settings);
        await _cluster.AwaitLevel(Release.LatestLevel, node);
        await Dynamo(node, "wait", "safe-to-stop");
    }

    private Task<string> Dynamo(int node, params string[] arguments) =>
        outside.Run(outside.Tool, [.. arguments, "--url", _cluster.Url(node, "/").ToString()]);
}
