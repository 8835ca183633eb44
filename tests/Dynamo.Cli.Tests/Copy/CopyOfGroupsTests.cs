using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>A copy of a consistent type keeps versions increasing, and fails if a group may have lost keys.</summary>
[Trait("Speed", "Slow")]
public sealed class CopyOfGroupsTests : CopyFixture
{
    private static readonly BucketProperties Consistent = new() { Consistent = true };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Versions_in_the_target_exceed_those_in_the_source_even_for_deleted_keys(bool fromBackups)
    {
        var (source, target) = (await Start("old", onDisk: true, settings: FastReaping), await Start("new"));
        await source.CreateBucketType("t", Consistent);
        var (kept, released) = (0L, 0L);
        for (var i = 0; i < 20; i++)
        {
            kept = await Put(source, "kept");
            released = await Put(source, "lock");
        }

        Assert.IsType<Stored>(await Execute(source, "lock", null));
        await Eventually("the tombstone is reaped", () => source["node1"].Port.Reading().Held.Records == 1);

        Exits(0, await Copy(fromBackups ? await Backup(source) : source["node1"].Url, target));

        var copied = Assert.IsType<Found>(await target["node1"].Get(Key.Of("t", "b", "kept")));
        Assert.True((long)copied.Siblings[0].Dot.Counter > kept);
        Assert.True(await Put(target, "lock") > released);

        // The target is now further ahead than its own history would have taken it.
        var third = await Start("third");
        var latest = await Put(target, "lock");
        Exits(0, await Copy(target["node1"].Url, third, "--notes", PathOf("second notes")));
        Assert.True(await Put(third, "lock") > latest);
    }

    [Fact]
    public async Task A_copy_fails_if_the_source_or_its_backups_have_lost_a_majority()
    {
        var impatient = NodeSettings.Standard with { RequestTimeout = TimeSpan.FromSeconds(1) };
        var (source, target) = (await Start("old", 3, onDisk: true, impatient), await Start("new"));

        // The creation can take longer than the short timeout, and then completes in the background.
        await Eventually("the type is active", async () =>
        {
            await ToolRun.Of("bucket-type", "create", "t", "consistent=true", "--url", source["node1"].Url);
            await ToolRun.Of("bucket-type", "activate", "t", "--url", source["node1"].Url);
            return source.Nodes.All(static node => node.Port.BucketTypes.GetValueOrDefault("t") is { IsActive: true });
        });

        // The only survivor misses the key, so no listing can reveal it.
        await Eventually("every node has its data", async () =>
            (await ToolRun.Of("wait", "safe-to-stop", "--url", source["node1"].Url)).ExitCode == 0);
        source.Kill("node1");
        var write = new ConsistentWriteRequest(Key.Of("t", "b", "k"), new Value(), WriteCondition.None, PutOptions.None);
        await Eventually("the key is written", async () => await source["node2"].Port.Execute(write) is Stored);
        source.Kill("node2");
        source.Kill("node3");
        source.Restart("node1");
        source.Restart("node2", wipe: true);
        source.Restart("node3", wipe: true);
        await source.WhenConnected();
        await source.Repair();

        var live = await Copy(source["node1"].Url, target, "--type", "t");
        Assert.NotEqual(0, live.ExitCode);
        Assert.Contains("some partitions have no majority", live.Error);

        string[] backup = ["backup", "--all", "--force", "--to", PathOf("backups"), "--url", source["node1"].Url];
        Exits(0, await ToolRun.Of(backup));
        var fromBackups = await Copy(PathOf("backups"), target, "--type", "t", "--notes", PathOf("other notes"));
        Assert.Contains("Keys may be missing in 8 of 8 partitions", Exits(1, fromBackups).Error);
    }

    private static async Task<long> Put(EmbeddedCluster cluster, string key) =>
        Assert.IsType<Stored>(await Execute(cluster, key, new Value { Body = "v"u8.ToArray() })).Version;

    private static Task<Outcome> Execute(EmbeddedCluster cluster, string key, Value? value) =>
        cluster["node1"].Port.Execute(
            new ConsistentWriteRequest(Key.Of("t", "b", key), value, WriteCondition.None, PutOptions.None));
}
