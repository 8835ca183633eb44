using Dynamo.Core.Admission;
using Dynamo.Core.Restoring;

namespace Dynamo.Storage;

/// <summary>Takes backups of a node's folder while the node runs, one at a time. Thread-safe.</summary>
internal sealed class BackupJob : IDisposable
{
    /// <summary>The default copy rate in bytes per second: 64 MiB.</summary>
    public const long StandardRate = 64 << 20;

    private const string InMemory = "This node keeps everything in memory; there is nothing to back up.";

    private static readonly TimeSpan SnapshotIdleTimeout = TimeSpan.FromSeconds(30);

    private readonly SnapshotImages? _snapshots;
    private readonly string? _folder;
    private readonly string _runtime;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private BackupProgress? _progress;
    private Task _running = Task.CompletedTask;
    private int _flushes;

    /// <summary>Creates the backup job of a node.</summary>
    /// <param name="folder">Its data folder; null for a node that keeps everything in memory.</param>
    /// <param name="runtime">"akka" or "embedded".</param>
    public BackupJob(string? folder, string runtime)
    {
        (_folder, _runtime) = (folder, runtime);
        if (folder is not null) _snapshots = new SnapshotImages(folder, runtime, SnapshotIdleTimeout);
    }

    /// <summary>The status of the latest backup; null if none was requested since the process started.</summary>
    public BackupProgress? Progress
    {
        get
        {
            lock (_lock) return _progress;
        }
    }

    /// <summary>Writes the SQLite copy to back up, for an engine that has no such file; null for the SQLite engine.</summary>
    internal Func<CancellationToken, IStoreExport>? Export { get; init; }

    /// <summary>The node's images for snapshots of its cluster; null if its engine cannot extend an image.</summary>
    internal SnapshotImages? Snapshots => Export is null ? _snapshots : null;

    /// <summary>A task that completes when the running backup, if any, has finished.</summary>
    public Task WhenOver => _running;

    /// <summary>Whether a backup is flushing or reading the node's store.</summary>
    public bool IsActive => Volatile.Read(ref _flushes) > 0 || _snapshots?.AreOpen == true || !_running.IsCompleted;

    /// <summary>Waits until a store has committed or failed the writes handed to it so far.</summary>
    /// <remarks>A backup reads the database file, which lacks the writes that are still queued.</remarks>
    public static Task Flush(IStorageEngine store)
    {
        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Enqueue([], _ => flushed.SetResult());
        return flushed.Task;
    }

    /// <inheritdoc cref="BackupFlush.Run"/>
    public async Task<int> FlushRedoLog(Func<double> backgroundShare)
    {
        if (_folder is null || Export is not null || OpenStores.WriterIn(_folder) is not { } writer) return 0;
        Interlocked.Increment(ref _flushes);
        try
        {
            return await BackupFlush.Run(writer, backgroundShare).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _flushes);
        }
    }

    /// <summary>Starts a backup. Returns "" on success, or an error message.</summary>
    /// <param name="target">The absolute path of a missing or empty directory on this machine.</param>
    /// <param name="bytesPerSecond">The maximum copy rate, 1 or more.</param>
    /// <param name="mark">The node and cluster that the backup belongs to.</param>
    public string Begin(string target, long bytesPerSecond, BackupMark mark) =>
        Start(target, bytesPerSecond, mark)?.Message ?? "";

    /// <summary>Starts a backup like <see cref="Begin"/>. Returns null on success.</summary>
    /// <remarks>The rate is multiplied by <c>share</c>, the node's <see cref="BackgroundPace.Share"/>.</remarks>
    internal DynamoError? Start(string target, long bytesPerSecond, BackupMark mark, Func<double>? share = null)
    {
        if (_folder is null) return new DynamoError(ErrorCode.Unsupported, InMemory);
        if (!Path.IsPathFullyQualified(target))
            return DynamoError.Invalid($"The folder must be an absolute path on the node's machine; {target} is not.");
        if (bytesPerSecond < 1) return DynamoError.Invalid("The rate must be at least 1 byte per second.");
        try
        {
            if (StagedBackup.FindConflict(target) is { } conflict) return new DynamoError(ErrorCode.AlreadyExists, conflict);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return DynamoError.Precondition($"The folder {target} cannot be used: {fault.Message}");
        }

        lock (_lock)
        {
            if (_progress is { IsRunning: true } other)
                return DynamoError.Precondition($"A backup to {other.Folder} is being written.");
            _progress = new BackupProgress(target, true, 0, 0, "");
        }

        share ??= static () => 1;
        var (throttle, pace) = (new BackupThrottle(bytesPerSecond, share), new CpuPace(share));
        _running = Task.Factory.StartNew(
            () => Run(_folder, target, throttle, pace, mark), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        return null;
    }

    /// <summary>Opens a snapshot of the node's database for a remote backup; returns null on failure.</summary>
    /// <param name="mark">The node and cluster that the backup belongs to.</param>
    /// <param name="refusal">The error message, or "" on success.</param>
    public IStoreImage? OpenImage(BackupMark mark, out string refusal)
    {
        refusal = _folder is null ? InMemory : "";
        try
        {
            if (Export is not null) return new ExportedImage(Export(_stop.Token), mark, _runtime);
            if (_folder is null) return null;
            var key = OpenStores.KeyOf(_folder);
            return new StoreImage(EncryptedFiles.In(_folder).DatabaseFor(key), mark, _runtime, key);
        }
        catch (StoreFailedException fault)
        {
            refusal = fault.Message;
            return null;
        }
    }

    /// <summary>Cancels a running backup and removes its partial files.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _running.Wait();
        _snapshots?.Dispose();
        _stop.Dispose();
    }

    private void Run(string folder, string target, BackupThrottle rate, CpuPace pace, BackupMark mark)
    {
        var staged = new StagedBackup(target);
        try
        {
            staged.Begin();
            var key = Export is null ? OpenStores.KeyOf(folder) : null;
            var files = EncryptedFiles.In(staged.Folder);
            var store = files.DatabaseFor(key);
            using (var export = Export?.Invoke(_stop.Token))
            {
                var source = EncryptedFiles.In(export?.Folder ?? folder).DatabaseFor(key);
                DatabaseCopy.Run(source, store, key, rate, (done, all) => ReportProgress(done, all, true, ""), _stop.Token);
            }

            var pause = pace.Begin(_stop.Token);
            var contents = BackupStore.Finish(store, mark, key, pause);
            key?.Wrapped.Write(files.Path);
            BackupManifest.Of(staged.Folder, mark, _runtime, contents, pause).Save(staged.Folder);
            staged.Finish();
            var bytes = new FileInfo(EncryptedFiles.In(target).DatabaseFor(key)).Length;
            ReportProgress(bytes, bytes, false, "");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SqliteFailure or StoreFailedException
            or StorageOpenException or OperationCanceledException)
        {
            var reason = fault is SqliteFailure failure ? failure.Describe(staged.Folder)
                : fault is OperationCanceledException ? "The node was stopped."
                : fault.Message;
            staged.Discard();
            ReportProgress(0, 0, false, $"The backup to {target} failed: {reason}");
        }
    }

    private void ReportProgress(long done, long all, bool isRunning, string error)
    {
        lock (_lock) _progress = new BackupProgress(_progress!.Folder, isRunning, done, all, error);
    }
}
