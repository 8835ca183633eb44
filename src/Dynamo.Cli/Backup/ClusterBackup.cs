using Dynamo.Cli.Http;
using Dynamo.Core.Copying;
using Dynamo.Http;
using Dynamo.Storage;
using Spectre.Console;

namespace Dynamo.Cli.Backup;

/// <summary>The options of <c>dynamo backup --all</c>.</summary>
/// <param name="Folder">The local directory that holds the backups of all nodes.</param>
/// <param name="Rate">Each node's maximum read rate in bytes per second.</param>
/// <param name="MaxPauseMs">The longest time for which a node may hold its consistent keys.</param>
/// <param name="Force">Whether to back up a cluster that may lack data.</param>
/// <param name="KeyFile">The key file with which the backups of encrypted stores are checked; null for none.</param>
/// <param name="Keep">The number of <see cref="PreviousSets"/> to keep.</param>
internal sealed record ClusterBackupOptions(
    string Folder, long Rate, int MaxPauseMs, bool Force, string? KeyFile, int Keep);

/// <summary>One run of <c>dynamo backup --all</c>, which takes a snapshot if the cluster has consistent keys.</summary>
internal sealed class ClusterBackup(
    Terminal terminal, bool printsJson, BackupRotation rotation, ClusterBackupOptions options) : IDisposable
{
    // An akka-persistence node exports its store before it responds to the request for its image.
    private static readonly TimeSpan ImageTimeout = TimeSpan.FromMinutes(15);

    private readonly BackupDownloader _downloader = new(options.Folder, options.Rate, options.Force, options.KeyFile);
    private readonly Lock _lock = new();
    private int _exitCode;

    /// <summary>Backs up the members that respond, reports the others, and returns the exit code.</summary>
    public async Task<int> Run(MemberConnector connector, IEnumerable<MemberResponse> all, CancellationToken cancel)
    {
        var (members, isNeeded, obstacle) = (new List<BackupMember>(), false, (string?)null);
        try
        {
            foreach (var member in all)
            {
                await Reporting(member.Name, async () =>
                {
                    // The first client has the default timeout, so that an unresponsive node is detected quickly.
                    using var probe = (await connector.Connect(member.Name, member.Url, null, cancel)).Client;
                    var check = await SnapshotSession.Check(new BackupMember(member.Name, probe), cancel);
                    isNeeded |= check.IsNeeded;
                    obstacle ??= check.Obstacle;
                    var connection = await connector.Connect(member.Name, member.Url, ImageTimeout, cancel);
                    members.Add(new BackupMember(member.Name, connection.Client));
                });
            }

            if (isNeeded && obstacle is null) await TakeSnapshot(members, cancel);
            else await TakeOneByOne(members, obstacle ?? "a consistent type was created during the backup", cancel);
            return _exitCode;
        }
        finally
        {
            members.ForEach(static member => member.Client.Dispose());
        }
    }

    public void Dispose() => _downloader.Dispose();

    private static string Size(long bytes) => $"{bytes / 1048576.0:0.0} MiB";

    // This never loads every disk at once, and needs space for only one staged backup.
    private async Task TakeOneByOne(List<BackupMember> members, string reason, CancellationToken cancel)
    {
        var hasConsistentKeys = false;
        foreach (var member in members)
        {
            var staged = await Download([member], session: null, cancel);
            await Reporting(member.Name, () =>
            {
                hasConsistentKeys |= GroupsOf(staged).Count > 0;
                Commit(staged);
                return Task.CompletedTask;
            });
        }

        if (hasConsistentKeys) ReportNoSnapshot(reason);
    }

    private async Task TakeSnapshot(List<BackupMember> members, CancellationToken cancel)
    {
        List<BackupMember> prepared = [];
        foreach (var member in members)
        {
            await Reporting(member.Name, async () =>
            {
                await _downloader.Prepare(member.Name, cancel);
                prepared.Add(member);
            });
        }

        await RedoLogFlush.Run([.. prepared.Select(static member => member.Client)], cancel);
        await using var session = new SnapshotSession(prepared, Report);
        var pause = await session.Take(options.MaxPauseMs, options.Force, cancel);

        // All at once, because each node's write-ahead log grows until its image is closed.
        var staged = await Download([.. session.Members], session, cancel);
        if (staged.Count == 0) return;
        var isCovered = GroupsOf(staged)
            .All(static group => GroupCoverage.IsSnapshot([.. group.OfType<BackedUpVoter>()]));
        if (pause is { } held && isCovered)
        {
            var snapshot = new BackupSnapshot(session.Id, [.. staged.Select(static backup => backup.Node)]);
            if (!Commit(BackupDownloader.OnDisk(() => staged.ConvertAll(backup => backup.AddTo(snapshot))))) return;
            if (printsJson) return;
            terminal.Text.WriteLine($"{BackupSet.Describe(snapshot)} Taking it paused them for "
                + $"{Math.Ceiling(held.TotalMilliseconds)} ms.");
        }
        else if (Commit(staged))
        {
            ReportNoSnapshot(isCovered
                ? $"the nodes could not all be paused together within {options.MaxPauseMs} ms (--max-pause)"
                : "some partitions had too few current replicas among them (see 'dynamo status')");
            if (!options.Force) _exitCode = Math.Max(_exitCode, ExitCode.Failure);
        }
    }

    private async Task<List<StagedBackup>> Download(
        List<BackupMember> members, SnapshotSession? session, CancellationToken cancel)
    {
        var staged = new StagedBackup?[members.Count];
        var progress = new WaitProgress(terminal.Error);
        await (terminal.IsInteractive && !printsJson ? terminal.Pretty.Progress().StartAsync(All) : All(null));
        var admitted = new List<StagedBackup>();
        foreach (var backup in staged.OfType<StagedBackup>())
        {
            if (options.Force || !backup.Manifest.Refilling)
            {
                admitted.Add(backup);
                continue;
            }

            BackupDownloader.OnDisk(backup.Files.Discard);
            Report(backup.Node, Failure(Dynamo.Http.RefillGuard.Message(backup.Node)));
        }

        return admitted;

        Task All(ProgressContext? bars) => Task.WhenAll(members.Select(async (member, i) =>
        {
            var bar = bars?.AddTask(Markup.Escape(member.Name));
            await Reporting(member.Name, async () =>
                staged[i] = await _downloader.Run(member.Client, member.Name, session, Show, cancel));
            if (session is not null && staged[i] is null) await session.Close(member);

            void Show(long done, long total)
            {
                if (bar is not null) bar.MaxValue(Math.Max(1, total)).Value(done);
                else progress.Report($"{member.Name} has sent {Size(done)} of {Size(total)}.");
            }
        }));
    }

    private ILookup<GroupId, BackedUpVoter?> GroupsOf(List<StagedBackup> staged) => BackupDownloader.OnDisk(() =>
        staged.SelectMany(backup =>
        {
            using var store = BackupMetadata.Open(backup.Files.Folder, options.KeyFile);
            return BackupMetadata.GroupsOf(store, backup.Node);
        }).ToLookup(static group => group.Key, static group => group.Value));

    // Returns whether any previous backup was replaced.
    private bool Commit(List<StagedBackup> staged)
    {
        var committed = BackupDownloader.OnDisk(() => rotation.Add(staged));
        foreach (var result in committed)
        {
            if (printsJson) terminal.Json(result);
            else Print(result);
            if (options.KeyFile is not null && result.EncryptionKeyId is null)
                terminal.Error.WriteLine($"{result.Node} does not encrypt its store, so its backup is not encrypted.");
        }

        return committed.Count > 0;
    }

    private void Print(NodeBackupResult result)
    {
        var text = terminal.Text;
        text.WriteLine(
            $"{result.Node}: {result.Records} records, {Size(result.Bytes)}, {Size(result.BytesSent)} transferred.");
        if (result.EncryptionKeyId is { } keyId) text.WriteLine($"  The backup is encrypted with key {keyId}.");
        if (result.Refilling) text.WriteLine("  The node was still refilling, so this backup may lack data.");
        if (result.PreviousKeptIn is { } kept) text.WriteLine($"  The previous backup was kept as {kept}.");
    }

    private void ReportNoSnapshot(string reason) => terminal.Error.WriteLine(
        $"The backups are not a snapshot, because {reason}. A transaction that ran meanwhile may be in them in part.");

    private async Task Reporting(string node, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (CommandFailure failure)
        {
            Report(node, failure);
        }
    }

    private void Report(string node, CommandFailure failure)
    {
        lock (_lock)
        {
            terminal.Error.WriteLine($"{node}: {failure.Message}");
            _exitCode = Math.Max(_exitCode, failure.ExitCode);
        }
    }
}
