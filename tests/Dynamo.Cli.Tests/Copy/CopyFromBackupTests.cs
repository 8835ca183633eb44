using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Storage;
using SQLitePCL;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Copies from backups that are stale, incomplete, or taken from the target itself.</summary>
[Trait("Speed", "Slow")]
public sealed class CopyFromBackupTests : CopyFixture
{
    private static readonly BucketProperties Sessions = new() { Ttl = TimeSpan.FromHours(1), AllowMult = false };

    [Fact]
    public async Task A_rebuilt_cluster_gets_its_properties_back()
    {
        var lost = await Start("shop", onDisk: true);
        await Configure(lost, "sessions", Sessions);
        await Write(lost, "sessions", "k", "v");
        var backups = await Backup(lost);
        await Stop(lost);

        var rebuilt = await Start("shop", onDisk: true);
        await Configure(rebuilt, "sessions", new BucketProperties { NVal = 2 });
        Exits(0, await Copy(backups, rebuilt));
        Assert.Equal(Sessions, rebuilt["node1"].Port.Properties("sessions"));
        Exits(0, await Copy(backups, rebuilt, "--verify"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Empty_buckets_and_inactive_types_are_copied(bool fromBackup)
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        await Configure(source, "empty", Sessions);
        await Configure(source, TypedBucket.OfType("later"), Sessions);
        await Configure(source, TypedBucket.OfType("default"), new BucketProperties { NVal = 2 });
        Exits(0, await Copy(fromBackup ? await Backup(source) : source["node1"].Url, target));
        Assert.Equal(Sessions, target["node1"].Port.Properties("empty"));
        Assert.Equal(new BucketType("later", Sessions, IsActive: false), target["node1"].Port.BucketTypes["later"]);
        Assert.Equal(2, target["node1"].Port.Properties("unused").NVal);
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(1, 1)]
    public async Task Keys_deleted_after_a_stale_backup_stay_deleted(int nVal, int exitCode)
    {
        var (source, target) = (await Start("old", 3, onDisk: true, FastReaping), await Start("new"));
        await Configure(source, "b", new BucketProperties { NVal = nVal });
        for (var i = 0; i < 40; i++) await Write(source, "b", $"k{i}", "v");
        await Backup(source);
        for (var i = 0; i < 20; i++) await Delete(source, "b", $"k{i}");
        await WhenReaped(source);
        source.Kill("node3");
        var backups = await Backup(source, exitCode: 1);

        var run = Exits(exitCode, await Copy(backups, target));
        for (var i = 0; i < 20; i++) Assert.Equal("", await Read(target, "b", $"k{i}"));
        Assert.Matches("node3: backup taken .* ago; stale", run.Text);
        if (exitCode != 0) Exits(0, await Copy(backups, target, "--allow-stale"));
        for (var i = 20; i < 40; i++) Assert.Equal("v", await Read(target, "b", $"k{i}"));
    }

    [Fact]
    public async Task Missing_backups_are_an_error_if_they_leave_data_uncovered_and_never_cause_deletes()
    {
        var (source, target) = (await Start("old", 3, onDisk: true), await Start("new"));
        await Configure(source, "single", new BucketProperties { NVal = 1 });
        for (var i = 0; i < 20; i++) await Write(source, "single", $"k{i}", "v");
        await Write(source, "triple", "k", "v");
        var backups = await Backup(source);
        Exits(0, await Copy(backups, target));

        Directory.Delete(Path.Combine(backups, "node2"), recursive: true);
        Exits(0, await Copy(backups, target, "--bucket", "triple"));
        Assert.Contains("node2", Exits(1, await Copy(backups, target, "--deletes")).Error);
        for (var i = 0; i < 20; i++) Assert.Equal("v", await Read(target, "single", $"k{i}"));
        File.Delete(Path.Combine(backups, "cluster.json"));
        Exits(1, await Copy(backups, target));
        Exits(1, await Copy(Path.Combine(backups, "node1"), target, "--bucket", "triple", "--notes", PathOf("one")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_delete_is_undone_at_once_from_the_clusters_own_backup(bool allowMult)
    {
        var cluster = await Start("shop", onDisk: true);
        var node = cluster["node1"];
        await Configure(cluster, "b", new BucketProperties { AllowMult = allowMult, Ttl = TimeSpan.FromDays(1) });
        foreach (var key in (string[])["deleted", "replaced"]) await Write(cluster, "b", key, "old");
        await node.Increment("data", "counter", 5);
        await node.Set("data", "set").Add(["x", "y"]);
        var backups = await Backup(cluster);
        await Configure(cluster, "b", new BucketProperties { AllowMult = allowMult });
        await Delete(cluster, "b", "deleted");
        await Write(cluster, "b", "replaced", "new");
        await Delete(cluster, "data", "counter");
        await node.Set("data", "set").Remove("x");

        foreach (var restored in (int[])[3, 0])
        {
            Assert.Contains($": {restored} copied", Exits(0, await Copy(backups, cluster)).Text);
            Assert.Equal(("old", "new"), (await Read(cluster, "b", "deleted"), await Read(cluster, "b", "replaced")));
            Assert.Equal(5, await node.Counter("data", "counter").Get());
            Assert.Equal(["x", "y"], await node.Set("data", "set").Get());
        }

        Assert.Null(node.Port.Properties("b").Ttl);
        var stored = (await node.Port.Local(Key.Of("b", "deleted")))!.Record!;
        Assert.DoesNotContain(stored.Siblings, static sibling => sibling.IsTombstone);
    }

    [Fact]
    public async Task Keys_hidden_by_tombstones_in_another_cluster_stay_deleted_and_are_reported()
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        await Write(source, "b", "k", "v");
        var backups = await Backup(source);
        Exits(0, await Copy(backups, target));
        await Delete(target, "b", "k");
        var run = Exits(1, await Copy(backups, target, "--notes", PathOf("other")));
        Assert.Contains("0 copied", run.Text);
        Assert.Contains("b/k: ", run.Error);
        Assert.Equal("", await Read(target, "b", "k"));
    }

    [Fact]
    public async Task An_unknown_bucket_or_an_empty_source_is_an_error()
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        Exits(1, await Copy(await Backup(source), target));
        await Write(source, "carts", "k", "v");
        foreach (var from in (string[])[await Backup(source), source["node1"].Url])
            Assert.Contains("cartz", Exits(1, await Copy(from, target, "--bucket", "cartz")).Error);
    }

    [Fact]
    public async Task A_checkpoint_does_not_hide_keys_from_a_rebuilt_target()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        await Configure(source, "b", Sessions);
        await Write(source, "b", "k", "v");
        Exits(0, await Copy(source["node1"].Url, target));
        var rebuilt = await Start("new");
        Exits(0, await Copy(source["node1"].Url, rebuilt));
        Assert.Equal(("v", Sessions), (await Read(rebuilt, "b", "k"), rebuilt["node1"].Port.Properties("b")));
    }

    [Fact]
    public async Task A_rebuilt_source_does_not_empty_the_target()
    {
        var (source, target) = (await Start("old"), await Start("new"));
        await Write(source, "b", "k", "v");
        Exits(0, await Copy(source["node1"].Url, target));
        Exits(2, await Copy((await Start("old"))["node1"].Url, target, "--deletes"));
        Assert.Equal("v", await Read(target, "b", "k"));
    }

    [Fact]
    public async Task An_older_backup_does_not_destroy_what_a_newer_one_has_copied()
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        await Write(source, "b", "k", "old");
        var older = await Backup(source, "older");
        await Write(source, "b", "k", "new");
        Exits(0, await Copy(await Backup(source, "newer"), target));
        Exits(2, await Copy(older, target));
        Exits(0, await Copy(older, target, "--notes", PathOf("other")));
        Assert.Equal("new", await Read(target, "b", "k"));
    }

    [Fact]
    public async Task Records_that_were_corrupt_when_they_were_backed_up_are_reported()
    {
        var (source, target) = (await Start("old", onDisk: true), await Start("new"));
        foreach (var key in (string[])["good", "value", "name"]) await Write(source, "b", key, "v");
        var backup = Path.Combine(await Backup(source), "node1");
        var (manifest, store) = (BackupManifest.Verify(backup), Path.Combine(backup, "store.db"));
        Assert.Equal(raw.SQLITE_OK, raw.sqlite3_open(store, out var database));
        using (database)
        {
            Assert.Equal(raw.SQLITE_OK, raw.sqlite3_exec(database, """
                UPDATE record SET sum = ~sum WHERE n = CAST('value' AS BLOB);
                UPDATE record SET n = CAST('nama' AS BLOB) WHERE n = CAST('name' AS BLOB);
                """));
        }

        (manifest with { Files = [BackupManifest.Describe(store)] }).Save(backup);
        var run = Exits(1, await Copy(backup, target));
        Assert.Contains("b/value: not copied.", run.Error);
        Assert.Contains("b/nama: not copied.", run.Error);
        Assert.Equal("v", await Read(target, "b", "good"));
    }

    private static async Task WhenReaped(EmbeddedCluster cluster)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        foreach (var node in cluster.Nodes)
        {
            await Eventually(
                "the tombstones are reaped", async () => (await node.Port.Status()).Tombstones == 0, TimeSpan.FromMinutes(1));
        }

        // The other members are notified of a removal after the owners have carried it out.
        await cluster.Repair(timeout.Token);
    }
}
