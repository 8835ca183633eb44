using System.Diagnostics;
using Dynamo.Core;
using Dynamo.Platform;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>Takes backups of a node's folder while the node runs, one at a time. Thread-safe.</summary>
public sealed class BackupJob : IDisposable
{
    /// <summary>What is copied in a second when nobody says otherwise: 64 MiB.</summary>
    public const long StandardRate = 64 << 20;

    private readonly string? _folder;
    private readonly string _runtime;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private BackupProgress? _progress;
    private Task _running = Task.CompletedTask;

    /// <summary>For a node.</summary>
    /// <param name="folder">Its data folder; null for a node that keeps everything in memory.</param>
    /// <param name="runtime">"akka" or "embedded".</param>
    public BackupJob(string? folder, string runtime)
    {
        _folder = folder;
        _runtime = runtime;
    }

    /// <summary>How the last backup stands; null when none was asked for since the process started.</summary>
    public BackupProgress? Progress
    {
        get
        {
            lock (_lock) return _progress;
        }
    }

    /// <summary>Writes the SQLite copy to back up, for an engine that has no such file; null for the SQLite engine.</summary>
    internal Func<CancellationToken, IStoreExport>? Export { get; init; }

    /// <summary>Ends when the backup that runs, if any, has ended.</summary>
    public Task WhenOver => _running;

    /// <summary>Waits until a store has committed or failed the writes handed to it so far.</summary>
    /// <remarks>A backup reads the database file, which lacks the writes that are still queued.</remarks>
    public static Task Flush(IStorageEngine store)
    {
        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Enqueue([], _ => flushed.SetResult());
        return flushed.Task;
    }

    /// <summary>Begins a backup: "" or a sentence that says why not.</summary>
    /// <param name="target">A folder that does not exist or is empty, on this machine; an absolute path.</param>
    /// <param name="bytesPerSecond">The most that is copied in a second, 1 or more.</param>
    /// <param name="mark">Whose backup it is.</param>
    public string Begin(string target, long bytesPerSecond, BackupMark mark)
    {
        if (_folder is null) return "This node keeps everything in memory; there is nothing to back up.";
        if (!Path.IsPathFullyQualified(target)) return $"The folder must be an absolute path on the node's machine; {target} is none.";
        if (bytesPerSecond < 1) return "The rate must be 1 byte a second or more.";
        try
        {
            if (BackupDraft.Obstacle(target) is { } other) return $"The folder {target} holds {other}, so it is not empty.";
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return $"The folder {target} cannot be used: {fault.Message}";
        }

        lock (_lock)
        {
            if (_progress is { IsRunning: true } other) return $"A backup to {other.Folder} is being written.";
            _progress = new BackupProgress(target, true, 0, 0, "");
        }

        _running = Task.Factory.StartNew(
            () => Run(_folder, target, bytesPerSecond, mark), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return "";
    }

    /// <summary>Opens the node's database, to be read for a backup elsewhere; null, and one sentence, when there is none.</summary>
    /// <param name="mark">Whose backup it is.</param>
    /// <param name="refusal">Why it cannot be read; else "".</param>
    public IStoreImage? OpenImage(BackupMark mark, out string refusal)
    {
        refusal = _folder is null ? "This node keeps everything in memory; there is nothing to back up." : "";
        try
        {
            if (Export is not null) return new ExportedImage(Export(_stop.Token), mark, _runtime);
            return _folder is null ? null : new StoreImage(Path.Combine(_folder, SqliteEngine.FileName), mark, _runtime);
        }
        catch (StoreFailedException fault)
        {
            refusal = fault.Message;
            return null;
        }
    }

    /// <summary>Ends a backup that runs; what it has written is removed.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _running.Wait();
        _stop.Dispose();
    }

    private void Run(string folder, string target, long rate, BackupMark mark)
    {
        var draft = new BackupDraft(target);
        try
        {
            draft.Begin();
            var store = Path.Combine(draft.Folder, SqliteEngine.FileName);
            using (var export = Export?.Invoke(_stop.Token))
            {
                var source = Path.Combine(export?.Folder ?? folder, SqliteEngine.FileName);
                DatabaseCopy.Run(source, store, rate, (done, all) => Note(done, all, true, ""), _stop.Token);
            }

            var contents = BackupStore.Finish(store, mark);
            BackupManifest.Of(draft.Folder, mark, _runtime, contents).Save(draft.Folder);
            draft.Finish();
            var bytes = new FileInfo(Path.Combine(target, SqliteEngine.FileName)).Length;
            Note(bytes, bytes, false, "");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SqliteFailure or StoreFailedException or OperationCanceledException)
        {
            var why = fault is SqliteFailure failure ? failure.Sentence(draft.Folder)
                : fault is OperationCanceledException ? "The node was stopped."
                : fault.Message;
            draft.Discard();
            Note(0, 0, false, $"The backup to {target} failed: {why}");
        }
    }

    private void Note(long done, long all, bool isRunning, string error)
    {
        lock (_lock) _progress = new BackupProgress(_progress!.Folder, isRunning, done, all, error);
    }
}

/// <summary>A backup that is being written, inside the folder that it is to fill.</summary>
/// <remarks>
/// <code>
///   dynamo-backup.part/..      written here
///   store.db, manifest.json    moved up when whole, the manifest last; then the other goes
/// </code>
/// Nothing is done beside the folder: it may be where a disk is mounted, and the folder above somebody else's. What
/// lies in a folder that has such a part is what a backup left that was killed, and the next one removes it.
/// </remarks>
/// <param name="target">The folder.</param>
internal sealed class BackupDraft(string target)
{
    private const string Unfinished = "dynamo-backup.part";

    // What file systems put into the root of an empty disk.
    private static readonly string[] OfTheDisk =
        ["lost+found", "System Volume Information", "$RECYCLE.BIN", ".Trashes", ".fseventsd", ".Spotlight-V100"];

    // The manifest last: with it a backup is whole.
    private static readonly string[] Files = [SqliteEngine.FileName, BackupManifest.FileName];

    private readonly bool _isNew = !Directory.Exists(target);

    /// <summary>Where its files are written.</summary>
    public string Folder { get; } = Path.Combine(target, Unfinished);

    /// <summary>
    /// The name of something in a folder that is not a backup's to replace; null when a backup may be written there.
    /// </summary>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">This process may not read it.</exception>
    public static string? Obstacle(string target)
    {
        if (File.Exists(target)) return "the form of a file";
        if (!Directory.Exists(target)) return null;
        var ours = Directory.Exists(Path.Combine(target, Unfinished)) ? (string[])[Unfinished, .. Files] : [];
        return Directory.EnumerateFileSystemEntries(target).Select(static path => Path.GetFileName(path))
            .FirstOrDefault(name => !ours.Contains(name) && !OfTheDisk.Contains(name));
    }

    /// <summary>Makes the folder, and removes what an earlier draft has left in it.</summary>
    public void Begin()
    {
        PrivateFiles.CreateDirectory(target);
        Clear();
        PrivateFiles.CreateDirectory(Folder);
    }

    /// <summary>Puts the files in their place.</summary>
    public void Finish()
    {
        foreach (var name in Files) File.Move(Path.Combine(Folder, name), Path.Combine(target, name));
        Directory.Delete(Folder);
    }

    /// <summary>Leaves the folder as it was found; what cannot be removed the next backup removes.</summary>
    public void Discard()
    {
        try
        {
            Clear();
            if (_isNew) Directory.Delete(target);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // Said already is what matters: that there is no backup.
        }
    }

    private void Clear()
    {
        if (!Directory.Exists(Folder)) return;
        foreach (var name in Enumerable.Reverse(Files)) File.Delete(Path.Combine(target, name));
        Directory.Delete(Folder, recursive: true);
    }
}

/// <summary>Copies a database that is being written, as it stands at one moment.</summary>
/// <remarks>
/// A read transaction is held on the source from the first page to the last: SQLite begins a copy anew when another connection has written,
/// unless the copy's own connection goes on seeing what it saw. Nobody waits for it; the write-ahead log grows meanwhile, since
/// what a reader may still need is not moved out of it.
/// </remarks>
internal static class DatabaseCopy
{
    private const int StepPages = 64;

    /// <param name="source">The database.</param>
    /// <param name="target">The file to be written; it must not exist.</param>
    /// <param name="bytesPerSecond">The most that is copied in a second, 1 or more.</param>
    /// <param name="progress">Told the bytes copied and the bytes in all.</param>
    /// <param name="cancel">Ends it; what was written is of no use then.</param>
    /// <exception cref="SqliteFailure">It cannot be read or written.</exception>
    public static void Run(string source, string target, long bytesPerSecond, Action<long, long> progress, CancellationToken cancel)
    {
        var options = new SqliteOptions { Folder = Path.GetDirectoryName(source)! };
        using var from = new Connection(source, options, readOnly: true);
        var pageBytes = from.Number("PRAGMA page_size");
        from.Execute("BEGIN");
        // The transaction sees nothing before it has read something.
        from.Number("SELECT COUNT(*) FROM sqlite_master");
        using var to = new Connection(target, options, readOnly: false);
        using var copy = raw.sqlite3_backup_init(to.Handle, "main", from.Handle, "main");
        if (copy.IsInvalid) throw SqliteFailure.Of(to.Handle);
        var watch = Stopwatch.StartNew();
        while (raw.sqlite3_backup_step(copy, StepPages) is var code && code != raw.SQLITE_DONE)
        {
            cancel.ThrowIfCancellationRequested();
            if (code is not (raw.SQLITE_OK or raw.SQLITE_BUSY or raw.SQLITE_LOCKED)) throw SqliteFailure.Of(to.Handle);
            var all = raw.sqlite3_backup_pagecount(copy) * pageBytes;
            var done = all - (raw.sqlite3_backup_remaining(copy) * pageBytes);
            progress(done, all);
            var early = TimeSpan.FromSeconds((double)done / bytesPerSecond) - watch.Elapsed;
            if (early > TimeSpan.FromMilliseconds(1)) cancel.WaitHandle.WaitOne(early);
        }
    }
}
