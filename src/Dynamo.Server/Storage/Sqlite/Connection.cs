using Dynamo.Platform;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>A connection to the database with its prepared statements. Used by one thread at a time.</summary>
internal class Connection : IDisposable
{
    // Only one process uses the directory. This VFS keeps locks and the WAL index in process memory, which saves two
    // to six system calls per transaction.
    internal static readonly string? Vfs = OperatingSystem.IsWindows() ? null : "unix-excl";

    // SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE.
    internal const int NoCheckpointOnClose = 1006;

    private const int ReadAheadBytes = 64 << 10, InstructionsPerPause = 256;

    private readonly List<Statement> _statements = [];

    /// <summary>Opens a database; a missing one is created.</summary>
    /// <exception cref="SqliteFailure">It cannot be opened.</exception>
    /// <exception cref="StorageOpenException">The native SQLite library cannot be loaded.</exception>
    public Connection(string path, SqliteOptions options, bool readOnly)
    {
        // NOMUTEX: only one thread uses the connection at a time, so SQLite need not lock each call.
        var flags = raw.SQLITE_OPEN_NOMUTEX
            | (readOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE);
        if (!readOnly) PrivateFiles.TryCreateEmpty(path);
        if (options.IgnoresWal) flags |= raw.SQLITE_OPEN_URI;
        // The encrypting library takes every name that starts with "file:" for a URI, which a full path never does.
        var name = options.IgnoresWal ? ImmutableUri(path) : options.DataKey is null ? path : Path.GetFullPath(path);
        Handle = options.DataKey is { } key ? CipherHandle.Open(name, flags, Vfs, key) : PlainHandle.Open(name, flags, Vfs);
        try
        {
            Handle.Configure((int)options.LockTimeout.TotalMilliseconds);
            // On macOS, a plain fsync leaves data in the drive's cache. Any connection may checkpoint when it closes.
            Execute("PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON");
            Execute($"PRAGMA cache_size = -{options.CacheBytes >> 10}; PRAGMA cell_size_check = ON");
            if (options.IsBackup && Number("PRAGMA user_version") == 1) Execute(Schema.Format1Views);
        }
        catch
        {
            Handle.Dispose();
            throw;
        }
    }

    public SqliteHandle Handle { get; }

    /// <inheritdoc cref="Statement.Timer"/>
    public StepTimer? Timer { get; init; }

    public bool InTransaction => Handle.InTransaction;

    /// <summary>Opens a database with the default options. The key is null for a plaintext one.</summary>
    /// <inheritdoc cref="Connection(string, SqliteOptions, bool)" path="/exception"/>
    public static Connection Open(string path, DataKey? key, bool readOnly) =>
        new(path, new SqliteOptions { Folder = Path.GetDirectoryName(path)!, DataKey = key }, readOnly);

    /// <summary>Prepares a statement that is disposed with the connection.</summary>
    public Statement Prepare(string sql)
    {
        var statement = new Statement(Handle, sql) { Timer = Timer };
        _statements.Add(statement);
        return statement;
    }

    /// <summary>Executes statements and ignores any rows.</summary>
    public void Execute(string sql) => Handle.Check(Handle.Execute(sql));

    /// <summary>Returns the integer result of a query, or 0 if there is no row.</summary>
    public long Number(string sql)
    {
        using var statement = new Statement(Handle, sql);
        return statement.Step() ? statement.Number(0) : 0;
    }

    /// <summary>Returns the size of the pages that are not free.</summary>
    public long UsedBytes() => (Number("PRAGMA page_count") - Number("PRAGMA freelist_count")) * Number("PRAGMA page_size");

    public bool HasTable(string name) => Number($"SELECT COUNT(*) FROM sqlite_master WHERE name = '{name}'") > 0;

    /// <summary>Checks the structure of all pages, and returns the first problem or null.</summary>
    public string? FindDamagedPage(Action? pause = null)
    {
        ReadAhead(pause);
        PauseStatementsWith(pause);
        using var check = new Statement(Handle, "PRAGMA quick_check(1)");
        // The first line names the database, and the last describes the problem.
        return check.Step() && check.Text(0) is not "ok" and var damage ? damage[(damage.LastIndexOf('\n') + 1)..] : null;
    }

    /// <summary>Makes all later statements call an action often, unless it is null. It must not throw.</summary>
    public void PauseStatementsWith(Action? pause)
    {
        if (pause is not null) Handle.OnProgress(InstructionsPerPause, pause);
    }

    /// <summary>Sets whether closing the last connection checkpoints and deletes the write-ahead log.</summary>
    public void CheckpointOnClose(bool isEnabled) => _ = Handle.SetOption(NoCheckpointOnClose, !isEnabled);

    /// <summary>Fills a buffer from the start of a blob.</summary>
    public void ReadBlob(string table, string column, long row, Span<byte> to) => Handle.ReadBlob(table, column, row, to);

    /// <summary>Writes over a blob from its beginning.</summary>
    public void WriteBlob(string table, string column, long row, ReadOnlySpan<byte> from) =>
        Handle.WriteBlob(table, column, row, from);

    // SQLite checks a tree from its last page to its first, which defeats the operating system's readahead. A file that
    // is not cached would take one disk request per page.
    private void ReadAhead(Action? pause)
    {
        try
        {
            var (file, buffer) = (Handle.FileOf(NativeFile.Database), new byte[ReadAheadBytes]);
            var length = file.Length;
            var first = Math.Max(0, length - GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
            for (var at = first; at < length; at += buffer.Length)
            {
                file.Read(buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - at)), at);
                pause?.Invoke();
            }
        }
        catch (SqliteFailure)
        {
            // The check reports an unreadable page if the database uses it.
        }
    }

    // SQLite reads an immutable database without its write-ahead log.
    private static string ImmutableUri(string path) =>
        $"file:{Uri.EscapeDataString(Path.GetFullPath(path))}?immutable=1";

    public virtual void Dispose()
    {
        foreach (var statement in _statements) statement.Dispose();
        Handle.Dispose();
        GC.SuppressFinalize(this);
    }
}
