using System.Diagnostics;
using System.Globalization;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Tests.Copy;

/// <summary><c>dynamo backup --all</c> takes a snapshot of all consistent keys, or reports that it has not.</summary>
[Trait("Speed", "Slow")]
public sealed class SnapshotBackupTests : ClusterRestoreFixture
{
    [Fact]
    public async Task Transactions_that_run_during_a_backup_are_copied_and_restored_whole()
    {
        var cluster = await StartWithType(nodes: 5);
        await Eventually("the keys are written", () => WriteAll(cluster, "0"));
        var backup = Task.Run(() =>
            ToolRun.Of("backup", "--all", "--to", PathOf("backups"), "--rate", "1", "--url", cluster["node1"].Url));
        for (var i = 1; !backup.IsCompleted; i++) await WriteAll(cluster, i.ToString(CultureInfo.InvariantCulture));
        var taken = Exits(0, await backup);

        var target = await Start("new");
        var copied = Exits(0, await Copy(PathOf("backups"), target));
        Assert.NotEmpty(Assert.Single((await ReadAll(target, Consistent)).Distinct()));
        var restored = await RestoreAll(cluster, PathOf("backups"));
        Assert.NotEmpty(Assert.Single((await ReadAll(cluster, Consistent)).Distinct()));
        Assert.All([taken.Text, copied.Text, .. restored], static text => Assert.Matches("snapshot [0-9a-f]+", text));
    }

    [Fact]
    public async Task An_image_is_open_neither_while_the_last_backup_is_copied_nor_while_the_new_one_is_checked()
    {
        var cluster = await StartWithType(nodes: 1);
        await Eventually("the keys are written", () => WriteAll(cluster, "v"));
        var (backups, url) = (await Backup(cluster), cluster["node1"].Url);
        bool? wasCopied = null, wasUnchecked = null, wasFlushedFirst = null;
        IDisposable? requests = null;
        using var listeners = DiagnosticListener.AllListeners.Subscribe(new Observer<DiagnosticListener>(listener =>
        {
            if (listener.Name != "HttpHandlerDiagnosticListener") return;
            requests = listener.Subscribe(
                new Observer<KeyValuePair<string, object?>>(sent => OnRequest($"{sent.Value}")),
                static name => name == "System.Net.Http.Request");
        }));

        using (requests) Exits(0, await ToolRun.Of("backup", "--all", "--to", backups, "--url", url));

        Assert.Equal((true, true, true), (wasCopied, wasUnchecked, wasFlushedFirst));

        void OnRequest(string request)
        {
            bool Is(string step) => request.Contains(
                $"{url.TrimEnd('/')}/admin/backup/snapshot?step={step}", StringComparison.Ordinal);
            bool Has(string file) => File.Exists(Path.Combine(backups, "dynamo-backup.part", "node1", file));
            if (Is("flush")) wasFlushedFirst ??= wasCopied is null;
            if (Is("open")) wasCopied ??= Has("store.db");
            if (Is("close")) wasUnchecked ??= Has("store.db") && !Has("manifest.json");
        }
    }

    [Fact]
    public async Task A_hold_that_is_never_released_ends_and_invalid_steps_are_rejected()
    {
        var cluster = await StartWithType(nodes: 1);
        using var node = new NodeClient(new Uri(cluster["node1"].Url));
        await Assert.ThrowsAsync<CommandFailure>(() => Step("extend"));
        Assert.True(await Step("open"));
        foreach (var invalid in (string[])["other", "hold&hold=1", "hold&hold=1&limit_ms=5001", "release&hold=x"])
            Assert.StartsWith("Invalid", (await Assert.ThrowsAsync<CommandFailure>(() => Step(invalid))).Message);

        Assert.True(await Step("hold&hold=1&limit_ms=300"));
        Assert.True(await WriteAll(cluster, "v"));

        Assert.False(await Step("release&hold=1"));

        async Task<bool> Step(string step) => (bool)(await node.Json(
            HttpMethod.Post, $"/admin/backup/snapshot?id=a&step={step}", "", CancellationToken.None))["ok"]!;
    }

    [Fact]
    public async Task Without_a_majority_every_command_reports_no_snapshot_and_the_last_one_is_kept()
    {
        var (cluster, target) = (await StartWithType(nodes: 3), await Start("new"));
        await Eventually("the keys are written", () => WriteAll(cluster, "v"));
        var backups = await Backup(cluster);
        cluster.Kill("node2");
        cluster.Kill("node3");
        string[] command = ["backup", "--all", "--to", backups, "--url", cluster["node1"].Url];

        // A run that cannot copy the snapshot must leave no part of it.
        var store = Path.Combine(backups, "node3", "store.db");
        File.Move(store, PathOf("moved"));
        Assert.Contains(store, Exits(1, await ToolRun.Of(command)).Error);
        File.Move(PathOf("moved"), store);
        var run = Exits(1, await ToolRun.Of(command));

        Assert.Contains("not a snapshot", run.Error);
        Assert.Contains("not a snapshot", (await Copy(backups, target, "--dry-run")).Text);
        foreach (var node in (string[])["node1", "node2"])
            Assert.Contains("not a snapshot", Exits(0, await Restore(Path.Combine(backups, node), PathOf(node))).Text);
        var kept = Assert.Single(Directory.GetDirectories(Path.Combine(backups, "dynamo-backup.kept")));
        Assert.Contains("are snapshot", Exits(0, await Copy(kept, target)).Text);
        Assert.Equal(["v"], (await ReadAll(target, Consistent)).Distinct());
    }

    private sealed class Observer<T>(Action<T> onNext) : IObserver<T>
    {
        public void OnNext(T value) => onNext(value);

        public void OnError(Exception error) => throw error;

        public void OnCompleted()
        {
        }
    }
}
