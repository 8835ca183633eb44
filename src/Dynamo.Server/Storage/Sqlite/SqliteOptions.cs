namespace Dynamo.Storage;

/// <summary>The failures that a durable write survives.</summary>
internal enum SyncMode
{
    /// <summary>Survives power loss: every commit is synced to disk (SQLite synchronous FULL).</summary>
    Full,

    /// <summary>Survives a process crash but not power loss (SQLite synchronous NORMAL). For benchmarks.</summary>
    Process,
}

/// <summary>Limits of the write buffer. Beyond them, writes are acknowledged only once they are durable.</summary>
public sealed record BufferLimits
{
    /// <summary>The maximum number of writes that are not yet durable, 1 or more. Default: 4,096.</summary>
    public int MaxWrites { get; init; } = 4_096;

    /// <summary>The maximum total size of their values in bytes, 1 or more. Default: 64 MiB.</summary>
    public long MaxBytes { get; init; } = 64 << 20;
}

/// <summary>Options for opening a <see cref="SqliteEngine"/>.</summary>
public sealed record SqliteOptions
{
    private const long MinRowCache = 16 << 20, MaxRowCache = 1 << 30;

    // One instance, so that equal settings make equal options.
    private static readonly DiskErrors Uncounted = new();

    /// <summary>The folder of one node's store; created when missing. One process at a time may have it open.</summary>
    public required string Folder { get; init; }

    /// <summary>The failures that a durable write survives. Default: <see cref="SyncMode.Full"/>.</summary>
    internal SyncMode Sync { get; init; } = SyncMode.Full;

    /// <summary>
    /// Page cache in bytes, of the writer and of each reading connection, 64 KiB or more. Default: 8 MiB.
    /// </summary>
    /// <remarks>There is one reading connection per concurrent read, usually at most one per core.</remarks>
    public long CacheBytes { get; init; } = 8 << 20;

    /// <summary>The size of the cache of recently used records in bytes; 0 disables it. Default: 16 MiB.</summary>
    public long RowCacheBytes { get; init; } = MinRowCache;

    /// <summary>The size of the redo log in bytes, from 0 to 2 GiB; 0 disables it. Default: 256 MiB.</summary>
    /// <remarks>A larger log saves disk writes, but needs more memory and prolongs a stop or a recovery.</remarks>
    public long RedoLogBytes { get; init; } = 256 << 20;

    /// <summary>The disk space in bytes that a node keeps for reads, deletes and metadata; 0 for none.</summary>
    /// <remarks>The default, null, is 5% of the disk, from 128 MiB to 1 GiB, but at most a quarter of it.</remarks>
    public long? ReserveBytes { get; init; }

    /// <summary>The maximum number of writes in one transaction, 1 or more. Default: 512.</summary>
    public int MaxBatch { get; init; } = 512;

    /// <summary>The maximum number of queued writes, 1 or more; further ones are rejected. Default: 65,536.</summary>
    public int MaxQueued { get; init; } = 65_536;

    /// <summary>
    /// The maximum size of queued values in bytes, 1 or more; further writes are rejected. Default: 256 MiB.
    /// </summary>
    public long MaxQueuedBytes { get; init; } = 256 << 20;

    /// <summary>
    /// The limits within which writes are acknowledged before they are durable (the <c>buffered</c> engine).
    /// Default: null, for no buffering.
    /// </summary>
    public BufferLimits? Buffer { get; init; }

    /// <summary>The time to wait for another program's lock on the database. Default: 2 s.</summary>
    public TimeSpan LockTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The interval at which the store probes the disk while writes are failing. Default: 1 s.</summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The size in pages at which the write-ahead log restarts, 100 or more. Pages are checkpointed continuously.
    /// Default: 4,000 (16 MB).
    /// </summary>
    public int CheckpointPages { get; init; } = 4_000;

    /// <summary>A file of encryption keys, one per line as 64 hexadecimal digits, newest first. Default: null, for none.</summary>
    /// <remarks>
    /// A store that is not encrypted yet is converted when it is opened. The file is watched, and the store's data key
    /// is rewrapped whenever the first key changes. An encrypted store does not open without its key.
    /// </remarks>
    public string? EncryptionKeyFile { get; init; }

    /// <summary>The unwrapped data key of the store, or the one that a new store gets; null for plaintext.</summary>
    internal DataKey? DataKey { get; init; }

    /// <summary>The path of the database, which depends on <see cref="DataKey"/>.</summary>
    internal string Database => EncryptedFiles.In(Folder).DatabaseFor(DataKey);

    /// <summary>Receives conversions, key rotations and their problems, on any thread.</summary>
    internal Action<EncryptionEvent>? EncryptionLog { get; init; }

    /// <summary>The interval at which <see cref="EncryptionKeyFile"/> is read. Default: 1 s.</summary>
    internal TimeSpan KeyPollInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The period after a failed write during which barriers (empty writes) fail too. Default: 5 s.</summary>
    /// <remarks>
    /// A caller may read a queued change that then fails before the caller's barrier is queued. This period is far
    /// longer than that gap, so a later barrier can be trusted.
    /// </remarks>
    internal TimeSpan BarrierFailureWindow { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time without writes after which the redo log is flushed. Default: 10 s.</summary>
    internal TimeSpan FlushAfterIdle { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The size from which <see cref="StagedTerms"/> are merged. Default: 16 MiB.</summary>
    internal long MaxStagedBytes { get; init; } = 16 << 20;

    /// <summary>Whether to migrate rows from older formats. Not worthwhile for a store that is read once.</summary>
    internal bool Migrates { get; init; } = true;

    /// <summary>Whether this is a read-only backup, which may be in an older format.</summary>
    internal bool IsBackup { get; init; }

    /// <summary>Whether a read-only connection sees the database as of its last checkpoint.</summary>
    internal bool IgnoresWal { get; init; }

    /// <summary>The counter of I/O errors. Each engine replaces it with its own.</summary>
    internal DiskErrors Errors { get; init; } = Uncounted;

    /// <summary>For tests: a bug that they must detect.</summary>
    internal StorageBug PlantedBug { get; init; }

    /// <summary>For tests: replaces <see cref="DiskSpace.Free"/>.</summary>
    internal Func<string, long?>? FreeBytes { get; init; }

    /// <summary>For tests: called by the writer thread with its connection before each batch or maintenance.</summary>
    internal Action<SqliteHandle>? BeforeTransaction { get; init; }

    /// <summary>For tests: called by the writer thread with its connection before each flush step.</summary>
    internal Action<SqliteHandle>? BeforeFlush { get; init; }

    /// <summary>For tests: called by the writer thread between writing a frame of the redo log and syncing it.</summary>
    internal Action? BeforeRedoSync { get; init; }

    /// <summary>For tests: called with the checkpoint connection before each checkpoint.</summary>
    internal Action<SqliteHandle>? BeforeCheckpoint { get; init; }

    /// <summary>Returns a node's default <see cref="RowCacheBytes"/>: 1/16 of memory, from 16 MiB to 1 GiB.</summary>
    public static long RowCacheFor(long memoryBytes) => Math.Clamp(memoryBytes / 16, MinRowCache, MaxRowCache);

    /// <summary>Returns an error message for each invalid setting.</summary>
    public IReadOnlyList<string> Check()
    {
        var errors = new List<string>();
        Require(!string.IsNullOrWhiteSpace(Folder), "The storage folder is empty.");
        Require(CacheBytes >= 64 << 10, $"The storage cache is {CacheBytes} bytes; at least 65536 are needed.");
        Require(RowCacheBytes >= 0, $"The storage row cache is {RowCacheBytes} bytes; it must be 0 or more.");
        Require(RedoLogBytes is >= 0 and <= 2L << 30, $"The storage redo log is {RedoLogBytes} bytes; it must be 0 to 2 GiB.");
        Require(ReserveBytes is null or >= 0, $"The storage reserve is {ReserveBytes} bytes; it must be 0 or more.");
        Require(MaxBatch >= 1, $"The storage batch is {MaxBatch} writes; it must be 1 or more.");
        Require(MaxQueued >= 1, $"The storage queue is {MaxQueued} writes; it must be 1 or more.");
        Require(MaxQueuedBytes >= 1, $"The storage queue is {MaxQueuedBytes} bytes; it must be 1 or more.");
        if (Buffer is { } buffer)
        {
            // A buffer larger than the queue would reject writes that it has already acknowledged.
            Require(buffer.MaxWrites >= 1, $"The storage buffer is {buffer.MaxWrites} writes; it must be 1 or more.");
            Require(buffer.MaxWrites <= MaxQueued, $"The storage buffer is {buffer.MaxWrites} writes; the queue holds only {MaxQueued}.");
            Require(buffer.MaxBytes >= 1, $"The storage buffer is {buffer.MaxBytes} bytes; it must be 1 or more.");
            Require(
                buffer.MaxBytes <= MaxQueuedBytes, $"The storage buffer is {buffer.MaxBytes} bytes; the queue holds only {MaxQueuedBytes}.");
        }

        Require(LockTimeout >= TimeSpan.Zero, "The storage lock timeout is negative.");
        Require(RetryInterval > TimeSpan.Zero, "The storage retry interval must be longer than 0.");
        Require(CheckpointPages >= 100, $"The storage checkpoint is at {CheckpointPages} pages; it must be 100 or more.");
        return errors;

        void Require(bool condition, string message)
        {
            if (!condition) errors.Add(message);
        }
    }
}
