using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Restoring the older backup of a node that was down does not bring deleted keys back.</summary>
[Trait("Speed", "Slow")]
public sealed class StaleRestoreTests : ClusterRestoreFixture
{
    private const int Deleted = 10;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Keys_deleted_between_two_backups_stay_deleted(bool isEarlierRelease)
    {
        var (cluster, backups) = await BackUpTwice(down: ["node3"]);
        if (isEarlierRelease) Downgrade(backups);

        var output = await RestoreAll(cluster, backups);

        foreach (var bucket in (string[])[Consistent, "plain"])
            Assert.Equal(Names.Select(static (_, i) => i < Deleted ? "" : "v"), await ReadAll(cluster, bucket));
        Assert.Contains("left out", output[2]);
        Assert.Equal(isEarlierRelease, output[2].Contains("not a snapshot", StringComparison.Ordinal));

        // Accepting a loss also merges the backups of nodes that were restored one by one.
        var single = await ToolRun.Of("restore", "--from", Path.Combine(backups, "node3"), "--data", PathOf("single"));
        Assert.Contains($"{Deleted} outdated records", Exits(0, single).Text);
    }

    [Fact]
    public async Task A_stale_backup_that_cannot_be_checked_is_restored_only_on_request()
    {
        var (_, backups) = await BackUpTwice(down: ["node2", "node3"]);
        var (beside, alone) = (Path.Combine(backups, "node2"), PathOf("alone"));
        Directory.Move(Path.Combine(backups, "node3"), alone);

        foreach (var from in (string[])[beside, alone])
        {
            var data = PathOf(Path.GetRandomFileName());
            Assert.Contains("--allow-stale", Exits(1, await Restore(from, data)).Error);
            Assert.False(Directory.Exists(data));
            Exits(0, await Restore(from, data, "--allow-stale"));
        }
    }

    private async Task<(EmbeddedCluster Cluster, string Backups)> BackUpTwice(string[] down)
    {
        var cluster = await StartWithType(nodes: 3, FastReaping);
        foreach (var name in Names)
        {
            await WriteConsistent(name, new Value { Body = "v"u8.ToArray() });
            await Write(cluster, "plain", name, "v");
        }

        await Backup(cluster);
        foreach (var name in Names[..Deleted])
        {
            await WriteConsistent(name, null);
            await Delete(cluster, "plain", name);
        }

        await Eventually(
            "the tombstones are reaped",
            () => cluster.Nodes.All(static node => node.Port.Reading().Held is { Tombstones: 0 } held
                && held.Records == 2 * (Names.Length - Deleted)),
            TimeSpan.FromMinutes(1));
        foreach (var node in down) cluster.Kill(node);
        return (cluster, await Backup(cluster, exitCode: 1));

        async Task WriteConsistent(string name, Value? value) =>
            Assert.IsType<Stored>(await cluster["node1"].WriteIf(Key.Of(Consistent, name), value, WriteCondition.None));
    }
}
