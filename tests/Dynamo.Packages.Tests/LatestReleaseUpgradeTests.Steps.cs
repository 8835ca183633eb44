using System.Net;
using System.Security.Cryptography;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Tables;

namespace Dynamo.Packages.Tests;

// The operator's steps, on nodes with encryption and off-site backups.
public sealed partial class LatestReleaseUpgradeTests
{
    private const int OldLevel = Release.LatestLevel, NewLevel = OldLevel + 1;
    private const string TableType = "dynamodb-tables.written-only-through-the-dynamodb-api-of-this-cluster";
    private static readonly int[] AllNodes = [.. Enumerable.Range(0, Nodes)];

    private string KeyFile => Path.Combine(outside.Folder, "upgrade.key");

    private string Offsite => Path.Combine(outside.Folder, "upgrade-offsite");

    private string PendingBackups => Path.Combine(outside.Folder, "pending-upgrade");

    private Uri FinalizeUrl => _cluster.Url(0, $"/admin/upgrade?level={NewLevel}");

    private void CreateKeyAndStorage()
    {
        File.WriteAllText(KeyFile, RandomNumberGenerator.GetHexString(64));
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(KeyFile, UnixFileMode.UserRead);
        Directory.CreateDirectory(Offsite);
    }

    private void Start(int node, string program) => _cluster.Start(
        node, program, $"dynamo.storage.encryption.key-file={KeyFile}", $"dynamo.offsite.key-file={KeyFile}",
        $"dynamo.offsite.location={Offsite}");

    private async Task StartOldNodes()
    {
        foreach (var node in AllNodes) Start(node, await Release.Latest.NodeProgram());
        await Eventually("the old nodes reach each other", _cluster.IsFullyConnected);
        await _cluster.AwaitLevel(OldLevel, AllNodes);
    }

    private Task<string> Command(params string[] arguments) =>
        outside.Run(outside.Tool, [.. arguments, "--url", _cluster.Url(0, "/").ToString()]);

    private async Task<string> OldCommand(params string[] arguments) =>
        await outside.Run("dotnet", [await Release.Latest.Command(), .. arguments]);

    // Returns a restore point of the pending upgrade. Both kinds of backup have all earlier writes.
    private async Task<DateTime> BackUp(SdkConnections sdk)
    {
        var now = DateTime.UtcNow;
        await Command("wait", "safe-to-stop");
        await Command("backup", "--all", "--to", PendingBackups, "--encryption-key-file", KeyFile);

        // The new version writes this table's definition and base.
        var time = now.AddTicks(TimeSpan.TicksPerSecond - (now.Ticks % TimeSpan.TicksPerSecond));
        await RestoreTable(sdk, "by-new", time);
        await Command("offsite", "wait");
        return time;
    }

    private static async Task RestoreTable(SdkConnections sdk, string name, DateTime time)
    {
        var request = new RestoreTableToPointInTimeRequest
        {
            SourceTableName = ChaosTable.Name,
            TargetTableName = name,
            RestoreDateTime = time,
        };
        await Eventually($"{name} is restored", () => RestoreCheck.TryRestore(sdk, 0, request));
    }

    private async Task FinalizeDespiteFailures()
    {
        _cluster.Kill(Nodes - 1);
        using var rejected = await _cluster.Http.PostAsync(FinalizeUrl, null);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, rejected.StatusCode);
        Assert.Contains($"node{Nodes}", await rejected.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Start(Nodes - 1, outside.NodeProgram);
        await Command("wait", "safe-to-stop");
        await _cluster.AwaitLevel(OldLevel, AllNodes);

        // The coordinator is killed as soon as it has the level.
        Task interrupted = _cluster.Http.PostAsync(FinalizeUrl, null);
        await _cluster.AwaitLevel(NewLevel, 0);
        Start(0, outside.NodeProgram);
        await interrupted.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _cluster.AwaitLevel(NewLevel, AllNodes);
        await Command("wait", "safe-to-stop");
        await Command("upgrade", "finalize", "--confirm");
        Assert.Contains("No upgrade is pending", await Command("upgrade", "status"), StringComparison.Ordinal);
    }

    // Only this version's command is certain to read its backups, so it must be able to write to the older nodes.
    private async Task RollBackByCopy()
    {
        var backups = Path.Combine(outside.Folder, "after-upgrade");
        await Command("wait", "safe-to-stop");
        await Command("backup", "--all", "--to", backups, "--encryption-key-file", KeyFile);
        _cluster.Wipe();
        await StartOldNodes();
        await Command("wait", "safe-to-stop");
        await Command("copy", "--from", backups, "--encryption-key-file", KeyFile, "--notes", $"{backups}.notes");
        await Command("copy", "--from", backups, "--encryption-key-file", KeyFile, "--verify");
    }

    private async Task RestoreWithOldRelease()
    {
        _cluster.Wipe();
        foreach (var node in AllNodes)
        {
            await OldCommand(
                "restore", "--from", Path.Combine(PendingBackups, $"node{node + 1}"), "--data", _cluster.FolderOf(node),
                "--whole-cluster", "--encryption-key-file", KeyFile);
        }

        await StartOldNodes();
        await OldCommand("bucket-type", "accept-loss", TableType, "--confirm", "--url", $"{_cluster.Url(0, "/")}");
    }
}
