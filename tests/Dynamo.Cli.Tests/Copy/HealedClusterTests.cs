using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>The commands on a cluster whose dead members have been replaced by fallback voters.</summary>
[Trait("Speed", "Slow")]
public sealed class HealedClusterTests : ClusterRestoreFixture
{
    private static readonly NodeSettings Settings = NodeSettings.Standard with { HealAfter = TimeSpan.FromSeconds(1) };

    [Fact]
    public async Task A_snapshot_without_the_members_that_are_out_is_copied_and_restored_completely()
    {
        var cluster = await StartWithType(nodes: 5, Settings);
        await Eventually("the keys are written", () => WriteAll(cluster, "old"));
        var backups = await Backup(cluster);
        foreach (var node in (string[])["node4", "node5"]) await KillAndHeal(cluster, node);

        await Eventually("the keys are written", () => WriteAll(cluster, "new"));

        // The exit code reports the members without a backup, whose ordinary buckets have not healed.
        var fresh = PathOf("fresh");
        foreach (var to in (string[])[backups, fresh])
            Assert.Contains("are snapshot", Exits(1, await Run(cluster, "backup --all --to", to)).Text);
        var target = await Start("new");
        Exits(0, await Copy(fresh, target, "--type", "t"));
        Assert.Equal(["new"], (await ReadAll(target, Consistent)).Distinct());
        await RestoreAll(cluster, backups);
        Assert.Equal(["new"], (await ReadAll(cluster, Consistent)).Distinct());
    }

    [Fact]
    public async Task A_late_backup_of_a_member_that_is_out_brings_no_deleted_key_back()
    {
        var cluster = await StartWithKeys();
        var stale = Path.Combine(await Backup(cluster, "before"), "node4");
        await KillAndHeal(cluster, "node4");
        await DeleteAndReap(cluster);
        var backups = await Backup(cluster, exitCode: 1);
        Directory.Move(stale, Path.Combine(backups, "node4"));
        Downgrade(backups);

        // The member is backed up last, while it is still isolated.
        var path = Path.Combine(backups, "node4", "manifest.json");
        var manifest = JsonNode.Parse(File.ReadAllText(path))!;
        manifest["taken_at"] = DateTime.UtcNow;
        File.WriteAllText(path, manifest.ToJsonString());
        var output = await RestoreAll(cluster, backups);

        Assert.Equal([""], (await ReadAll(cluster, Consistent)).Distinct());
        Assert.Contains("left out", output[3]);
    }

    [Fact]
    public async Task The_old_disk_of_a_member_that_was_out_brings_no_deleted_key_back_after_a_restore()
    {
        var cluster = await StartWithKeys();
        await KillAndHeal(cluster, "node4");
        await DeleteAndReap(cluster);

        await RestoreAllBut("node4", cluster, await Backup(cluster, exitCode: 1));

        Assert.Equal([""], (await ReadAll(cluster, Consistent)).Distinct());
    }

    [Fact]
    public async Task Status_reports_a_pause_until_healing_is_resumed()
    {
        var cluster = await Start("shop", nodes: 3, settings: Settings);
        foreach (var invalid in (string[])["", "4", "0s", "8d", "1.5h", "99999999999s"])
            Exits(2, await Run(cluster, "cluster healing pause", invalid));

        await Eventually("it is paused", async () => (await Run(cluster, "cluster healing pause 4h")).ExitCode == 0);
        await Eventually("the pause is reported", IsPaused);
        Exits(0, await Run(cluster, "cluster healing resume"));
        await Eventually("the pause has ended", async () => !await IsPaused());

        async Task<bool> IsPaused() => (await Run(cluster, "status")).Text.Contains("paused for another 4 hours");
    }

    private async Task<EmbeddedCluster> StartWithKeys()
    {
        var cluster = await StartWithType(nodes: 4, FastReaping with { HealAfter = Settings.HealAfter });
        await Eventually("the keys are written", () => WriteAll(cluster, "old"));
        return cluster;
    }

    private static async Task DeleteAndReap(EmbeddedCluster cluster)
    {
        foreach (var key in Names.Select(static name => Key.Of(Consistent, name)))
            Assert.IsType<Stored>(await cluster["node1"].WriteIf(key, null, WriteCondition.None));
        await Eventually("the tombstones are reaped", () => cluster.Nodes.Take(3).All(static node =>
            node.Port.Reading().Held.Tombstones == 0));
    }

    private static Task KillAndHeal(EmbeddedCluster cluster, string node)
    {
        cluster.Kill(node);
        return Eventually($"{node} is healed", async () => (await Run(cluster, "status --json")).Text
            .Split("\"healed\"").Skip(1).Any(finding => finding.Split("cause")[0].Contains(node)));
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, string command, params string[] arguments) =>
        ToolRun.Of([.. command.Split(' '), .. arguments, "--url", cluster["node1"].Url]);
}
