using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Consistent keys are recovered from backups, or the command fails and names the remedy.</summary>
[Trait("Speed", "Slow")]
public sealed class ConsistentBackupTests : CopyFixture
{
    private static readonly string[] Keys = ["a", "b", "c", "d", "e", "f", "g", "h"];

    [Fact]
    public async Task A_consistent_type_and_its_keys_are_copied_from_backups_and_verified()
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        await Fill(source, nVal: 3);
        var backups = await Backup(source);

        Exits(0, await Copy(backups, target));

        Assert.True(target["node1"].Port.BucketTypes["t"] is { IsActive: true, Properties.Consistent: true });
        Assert.Equal(Keys, await ReadAll(target));
        Exits(0, await Copy(backups, target, "--verify"));
        Exits(0, await Run(target, "put", "--type", "t", "b", "a", "changed"));
        Assert.Equal("t/b/a: values differ.\n", Exits(1, await Copy(backups, target, "--verify")).Error);
    }

    [Fact]
    public async Task Keys_deleted_after_a_stale_backup_stay_deleted()
    {
        var (source, target) = (await Start("old", 3, onDisk: true, FastReaping), await Start("new"));
        await Fill(source, nVal: 3);
        var older = await Backup(source, "older");
        foreach (var key in Keys[4..]) Exits(0, await Run(source, "delete", "--type", "t", "b", key));
        await WhenStored(source, records: 4);
        var backups = await Backup(source);

        ReplaceWithOlder("node3");
        Exits(0, await Copy(backups, target));
        Assert.Equal(Keys[..4], await ReadAll(target));

        // One voter without the value may also have missed the write.
        ReplaceWithOlder("node2");
        string[] notes = ["--notes", PathOf("other")];
        Assert.Contains("t/b/h: not copied. Only older backups", Exits(1, await Copy(backups, target, notes)).Error);
        Assert.Equal(Keys[..4], await ReadAll(target));
        Exits(0, await Copy(backups, target, [.. notes, "--allow-stale"]));
        Assert.Equal(Keys, await ReadAll(target));

        void ReplaceWithOlder(string node)
        {
            Directory.Delete(Path.Combine(backups, node), recursive: true);
            Directory.Move(Path.Combine(older, node), Path.Combine(backups, node));
        }
    }

    [Fact]
    public async Task Unreplicated_keys_are_recovered_by_restoring_their_node_and_accepting_the_loss()
    {
        var cluster = await Start("shop", 2, onDisk: true);
        await Fill(cluster, nVal: 1);
        var backups = await Backup(cluster);
        var data = Path.Combine(DataFolderOf(cluster), "node2");
        cluster.Kill("node2");
        Directory.Delete(data, recursive: true);
        string[] restore = ["restore", "--from", Path.Combine(backups, "node2"), "--data", data];

        Exits(0, await ToolRun.Of(restore));
        cluster.Restart("node2");
        await cluster.WhenConnected();
        Exits(0, await Run(cluster, "bucket-type", "accept-loss", "t", "--confirm"));
        Assert.Equal(Keys, await ReadAll(cluster));
    }

    [Fact]
    public async Task Accepting_a_loss_reports_the_backups_that_it_has_left_out()
    {
        var cluster = await Start("shop", 3, onDisk: true, FastReaping);
        await Fill(cluster, nVal: 3);
        var backups = await Backup(cluster);
        foreach (var key in Keys[4..]) Exits(0, await Run(cluster, "delete", "--type", "t", "b", key));
        await WhenStored(cluster, records: 4);
        string[] lost = ["node2", "node3"];
        foreach (var node in lost) cluster.Kill(node);
        foreach (var node in lost)
        {
            var data = Path.Combine(DataFolderOf(cluster), node);
            Directory.Delete(data, recursive: true);
            Exits(0, await ToolRun.Of("restore", "--from", Path.Combine(backups, node), "--data", data));
        }

        foreach (var node in lost) cluster.Restart(node);
        await cluster.WhenConnected();
        var accepted = Exits(0, await Run(cluster, "bucket-type", "accept-loss", "t", "--confirm"));

        Assert.Matches("was restored. Its backup .* was left out.*dynamo copy", accepted.Text);
        Assert.Equal(Keys[..4], await ReadAll(cluster));
    }

    [Theory]
    [InlineData(1, true, 1)]
    [InlineData(1, false, 1)]
    [InlineData(2, true, 0)]
    public async Task One_node_is_restored_only_if_another_member_has_its_types_and_properties(
        int nodes, bool isConsistent, int exitCode)
    {
        var cluster = await Start("shop", nodes, onDisk: true);
        if (isConsistent) await Fill(cluster, nVal: 3);
        else await Configure(cluster, "sessions", new BucketProperties { Ttl = TimeSpan.FromHours(1) });
        string[] restore = ["restore", "--from", Path.Combine(await Backup(cluster), "node1"), "--data"];

        var run = Exits(exitCode, await ToolRun.Of([.. restore, PathOf("one")]));

        Assert.Equal(exitCode != 0, run.Error.Contains("--whole-cluster", StringComparison.Ordinal));
        Exits(0, await ToolRun.Of([.. restore, PathOf("whole"), "--whole-cluster"]));
    }

    private static async Task Fill(EmbeddedCluster cluster, int nVal)
    {
        Exits(0, await Run(cluster, "bucket-type", "create", "t", "consistent=true", $"n_val={nVal}"));
        foreach (var key in Keys) Exits(0, await Run(cluster, "put", "--type", "t", "b", key, key));
        await cluster.WhenReplicated();
    }

    // A voter that has missed an accept may store just its promise, which counts as a record and as a tombstone.
    private static Task WhenStored(EmbeddedCluster cluster, int records) => Eventually(
        $"every node stores {records} values and no tombstone",
        () => cluster.Nodes.All(node => node.Port.Reading().Held is { Tombstones: 0 } held && held.Records == records),
        TimeSpan.FromMinutes(1));

    private static async Task<string[]> ReadAll(EmbeddedCluster cluster)
    {
        var runs = await Task.WhenAll(Keys.Select(key => Run(cluster, "get", "--type", "t", "b", key)));
        return [.. runs.Select(static run => run.Text).Where(static text => text.Length > 0)];
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] arguments) =>
        ToolRun.Of([.. arguments, "--url", cluster["node1"].Url]);
}
