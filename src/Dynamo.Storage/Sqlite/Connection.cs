using Dynamo.Platform;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>A connection to the database with its prepared statements. Used by one thread at a time.</summary>
internal class Connection : IDisposable
{
    // Only one process uses the directory. This VFS keeps locks and the WAL index in process memory, which saves two
    // to six system calls per transaction.
    private static readonly string? Vfs = OperatingSystem.IsWindows() ? null : "unix-excl";

    private readonly List<Statement> _statements = [];

    /// <summary>Opens a database; a missing one is created.</summary>
    /// <exception cref="SqliteFailure">It cannot be opened.</exception>
    /// <exception cref="StorageOpenException">The native SQLite library cannot be loaded.</exception>
    public Connection(string path, SqliteOptions options, bool readOnly)
    {
        SqliteLibrary.Load();
        // NOMUTEX: only one thread uses the connection at a time, so SQLite need not lock each call.
        var flags = raw.SQLITE_OPEN_NOMUTEX
            | (readOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE);
        if (!readOnly) PrivateFiles.TryCreateEmpty(path);
        var code = raw.sqlite3_open_v2(path, out var handle, flags, Vfs);
        Handle = handle;
        try
        {
            if (code != raw.SQLITE_OK) throw SqliteFailure.Of(handle);
            _ = raw.sqlite3_extended_result_codes(handle, 1);
            _ = raw.sqlite3_busy_timeout(handle, (int)options.LockTimeout.TotalMilliseconds);
            Execute($"PRAGMA cache_size = -{options.CacheBytes >> 10}; PRAGMA cell_size_check = ON");
            if (options.IsBackup && Number("PRAGMA user_version") == 1) Execute(Schema.Format1Views);
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    public sqlite3 Handle { get; }

    /// <summary>Whether a transaction is open.</summary>
    public bool InTransaction => raw.sqlite3_get_autocommit(Handle) == 0;

    /// <summary>Prepares a statement that is disposed with the connection.</summary>
    public Statement Prepare(string sql)
    {
        var statement = new Statement(Handle, sql);
        _statements.Add(statement);
        return statement;
    }

    /// <summary>Executes statements and ignores any rows.</summary>
    public void Execute(string sql)
    {
        if (raw.sqlite3_exec(Handle, sql) != raw.SQLITE_OK) throw SqliteFailure.Of(Handle);
    }

    /// <summary>Returns the integer result of a query, or 0 if there is no row.</summary>
    public long Number(string sql)
    {
        using var statement = new Statement(Handle, sql);
        return statement.Step() ? statement.Number(0) : 0;
    }

    /// <summary>Fills a buffer from the start of a blob.</summary>
    public void ReadBlob(string table, string column, long row, Span<byte> to)
    {
        using var blob = OpenBlob(table, column, row, writable: false);
        if (raw.sqlite3_blob_read(blob, to, 0) != raw.SQLITE_OK) throw SqliteFailure.Of(Handle);
    }

    /// <summary>Writes over a blob from its beginning.</summary>
    public void WriteBlob(string table, string column, long row, ReadOnlySpan<byte> from)
    {
        using var blob = OpenBlob(table, column, row, writable: true);
        if (raw.sqlite3_blob_write(blob, from, 0) != raw.SQLITE_OK) throw SqliteFailure.Of(Handle);
    }

    private sqlite3_blob OpenBlob(string table, string column, long row, bool writable) =>
        raw.sqlite3_blob_open(Handle, "main", table, column, row, writable ? 1 : 0, out var blob) == raw.SQLITE_OK
            ? blob
            : throw SqliteFailure.Of(Handle);

    public virtual void Dispose()
    {
        foreach (var statement in _statements) statement.Dispose();
        Handle.Dispose();
        GC.SuppressFinalize(this);
    }
}

/// <summary>A prepared statement. Not thread-safe; <see cref="Reset"/> ends its read transaction.</summary>
internal sealed class Statement : IDisposable
{
    private readonly sqlite3 _connection;
    private readonly sqlite3_stmt _statement;

    public Statement(sqlite3 connection, string sql)
    {
        _connection = connection;
        if (raw.sqlite3_prepare_v2(connection, sql, out _statement) != raw.SQLITE_OK)
            throw SqliteFailure.Of(connection);
    }

    public Statement Bind(int index, long value)
    {
        Check(raw.sqlite3_bind_int64(_statement, index, value));
        return this;
    }

    public Statement Bind(int index, ulong value) => Bind(index, unchecked((long)value));

    public Statement Bind(int index, long? value)
    {
        if (value is { } number) return Bind(index, number);
        Check(raw.sqlite3_bind_null(_statement, index));
        return this;
    }

    public Statement Bind(int index, string text)
    {
        Check(raw.sqlite3_bind_text(_statement, index, text));
        return this;
    }

    public Statement Bind(int index, ReadOnlySpan<byte> bytes)
    {
        // An empty span would be bound as NULL, and no comparison with NULL is ever true.
        Check(bytes.IsEmpty
            ? raw.sqlite3_bind_zeroblob(_statement, index, 0)
            : raw.sqlite3_bind_blob(_statement, index, bytes));
        return this;
    }

    /// <summary>Binds a zero-filled blob without allocating memory for it.</summary>
    public Statement BindZeros(int index, int bytes)
    {
        Check(raw.sqlite3_bind_zeroblob(_statement, index, bytes));
        return this;
    }

    /// <summary>Advances to the next row; returns false if there is none.</summary>
    public bool Step()
    {
        var code = raw.sqlite3_step(_statement);
        if (code == raw.SQLITE_ROW) return true;
        if (code == raw.SQLITE_DONE) return false;
        throw SqliteFailure.Of(_connection);
    }

    /// <summary>Executes a statement that returns no rows, then resets it.</summary>
    public void Run()
    {
        using var reset = ResetOnExit();
        Step();
    }

    public long Number(int column) => raw.sqlite3_column_int64(_statement, column);

    /// <summary>Returns a column's integer, or null if it is NULL.</summary>
    public long? NumberOrNull(int column) =>
        raw.sqlite3_column_type(_statement, column) == raw.SQLITE_NULL ? null : Number(column);

    public ulong Unsigned(int column) => unchecked((ulong)Number(column));

    public string Text(int column) => raw.sqlite3_column_text(_statement, column).utf8_to_string() ?? "";

    /// <summary>A column's bytes; valid until the next step.</summary>
    public ReadOnlySpan<byte> Bytes(int column) => raw.sqlite3_column_blob(_statement, column);

    // The result repeats the last step's failure, which was thrown there.
    public void Reset() => _ = raw.sqlite3_reset(_statement);

    /// <summary>Returns a scope that calls <see cref="Reset"/> when it is disposed.</summary>
    public ResetScope ResetOnExit() => new(this);

    public void Dispose() => _statement.Dispose();

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw SqliteFailure.Of(_connection);
    }

    internal readonly struct ResetScope(Statement statement) : IDisposable
    {
        public void Dispose() => statement.Reset();
    }
}

/// <summary>An error returned by SQLite. Callers translate it before it reaches users.</summary>
internal sealed class SqliteFailure(int code, string text) : Exception($"{text} (SQLite {code})")
{
    /// <summary>The primary result code, without the extended bits.</summary>
    public int Primary => code & 0xFF;

    /// <summary>Whether the file is corrupt, so that retrying cannot help.</summary>
    public bool IsCorruption => Primary is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB;

    /// <summary>Whether the connection should be reopened before the next attempt.</summary>
    public bool NeedsNewConnection => IsCorruption
        || Primary is raw.SQLITE_IOERR or raw.SQLITE_CANTOPEN or raw.SQLITE_READONLY or raw.SQLITE_MISUSE;

    /// <summary>The failure of the last call on a connection.</summary>
    public static SqliteFailure Of(sqlite3 connection) =>
        new(raw.sqlite3_extended_errcode(connection), raw.sqlite3_errmsg(connection).utf8_to_string());

    /// <summary>Returns an error message for the operator.</summary>
    public string Describe(string path) => Primary switch
    {
        raw.SQLITE_FULL => $"The disk that holds {path} is full.",
        raw.SQLITE_READONLY => $"{path} is read-only.",
        raw.SQLITE_BUSY or raw.SQLITE_LOCKED => $"{path} is locked by another program.",
        raw.SQLITE_IOERR => $"I/O error on the disk that holds {path}: {Message}.",
        raw.SQLITE_CORRUPT => $"{path} is damaged: {Message}.",
        raw.SQLITE_NOTADB => $"{path} is not a database, or its beginning is damaged.",
        raw.SQLITE_CANTOPEN => $"{path} cannot be opened: {Message}.",
        raw.SQLITE_PERM or raw.SQLITE_AUTH => $"This process does not have permission to use {path}.",
        raw.SQLITE_NOMEM => "SQLite ran out of memory.",
        _ => $"An SQLite operation on {path} failed: {Message}.",
    };
}
