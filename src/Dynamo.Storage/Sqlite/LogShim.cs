using System.Runtime.InteropServices;
using Dynamo.Platform;
using Microsoft.Win32.SafeHandles;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>Intercepts I/O on the write-ahead log to batch a commit's frames and sync with fdatasync.</summary>
/// <remarks>
/// SQLite writes each frame with two system calls (a 24-byte header and a page), which dominate commit time. The shim
/// buffers frames until the commit syncs the log; readers see them only after that. With 256 durable requests in
/// flight, this raises throughput by a factor of 1.09.
/// <para>
/// The published SQLite binaries call <c>fsync</c>, which also flushes the modification time. On ext4 that takes a
/// journal commit, a third of our commit time. <c>fdatasync</c> still flushes essential metadata, such as the length.
/// </para>
/// SQLite calls a file through a table of functions:
/// <code>
///   sqlite3_file:         0 table
///   sqlite3_io_methods:   0 iVersion | 8 xClose | 16 xRead | 24 xWrite | 32 xTruncate | 40 xSync | 48 xFileSize | ..    104, 136 or 152 bytes by its version
/// </code>
/// The shim installs a patched copy of the log's table, and leaves error handling to SQLite. SQLite also performs the
/// first sync, because it syncs the directory of a new file.
/// </remarks>
internal sealed class LogShim : IDisposable
{
    /// <summary>The suffix that SQLite appends to a database's name for its log.</summary>
    public const string Suffix = "-wal";

    // SQLITE_FCNTL_JOURNAL_POINTER, the size of a frame header, and SQLITE_IOERR_FSYNC.
    private const int JournalPointer = 28, FrameHeader = 24, SyncFailed = 10 | (4 << 8);
    private const int ReadOffset = 16, WriteOffset = 24, TruncateOffset = 32, SyncOffset = 40, SizeOffset = 48;

    // The size of sqlite3_io_methods in versions 1, 2 and 3.
    private static readonly int[] TableSizes = [104, 136, 152];

    private readonly SafeFileHandle _log;
    private readonly nint _file, _original, _table;
    private readonly TransferFunction _originalRead, _originalWrite;
    private readonly TruncateFunction _originalTruncate;
    private readonly SyncFunction _originalSync;
    private readonly SizeFunction _originalSize;

    // Keeps the delegates that native code calls from being garbage collected.
    private readonly Delegate[] _callbacks;

    // Holds fifteen frames of the default page size, which cost hardly more to write than one.
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(64 << 10, pinned: true);
    private long _begin;
    private int _length;

    private LogShim(SafeFileHandle log, nint file, int size)
    {
        (_log, _file, _original) = (log, file, Marshal.ReadIntPtr(file));
        _originalRead = Original<TransferFunction>(ReadOffset);
        _originalWrite = Original<TransferFunction>(WriteOffset);
        _originalTruncate = Original<TruncateFunction>(TruncateOffset);
        _originalSync = Original<SyncFunction>(SyncOffset);
        _originalSize = Original<SizeFunction>(SizeOffset);
        _table = Marshal.AllocHGlobal(size);
        for (var at = 0; at < size; at += nint.Size) Marshal.WriteIntPtr(_table, at, Marshal.ReadIntPtr(_original, at));
        _callbacks =
        [
            Replace<TransferFunction>(ReadOffset, Read), Replace<TransferFunction>(WriteOffset, Write),
            Replace<TruncateFunction>(TruncateOffset, Truncate), Replace<SyncFunction>(SyncOffset, Sync), Replace<SizeFunction>(SizeOffset, Size),
        ];
        Marshal.WriteIntPtr(_file, _table);

        T Original<T>(int offset) => Marshal.GetDelegateForFunctionPointer<T>(Marshal.ReadIntPtr(_original, offset));

        T Replace<T>(int offset, T function)
            where T : Delegate
        {
            Marshal.WriteIntPtr(_table, offset, Marshal.GetFunctionPointerForDelegate(function));
            return function;
        }
    }

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int TransferFunction(nint file, nint bytes, int count, long at);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int TruncateFunction(nint file, long size);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int SyncFunction(nint file, int flags);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int SizeFunction(nint file, nint size);

    /// <summary>The number of times that the log was synced.</summary>
    public long Syncs { get; private set; }

    /// <summary>The number of write calls that reached the log file.</summary>
    public long Writes { get; private set; }

    /// <summary>Attempts to attach to a connection's log. Dispose the shim before closing the connection.</summary>
    /// <param name="connection">A connection in WAL mode that has read its database and syncs each commit.</param>
    /// <param name="log">The path of the log.</param>
    /// <returns>null if the platform or library does not support it; the connection then works unchanged.</returns>
    public static LogShim? TryAttach(sqlite3 connection, string log)
    {
        if (!OperatingSystem.IsLinux() || nint.Size != 8) return null;
        SafeFileHandle? file = null;
        try
        {
            if (SqliteLibrary.FileControl(connection.DangerousGetHandle(), "main", JournalPointer, out var journal) != raw.SQLITE_OK || journal == 0) return null;
            var table = Marshal.ReadIntPtr(journal);
            var version = table == 0 ? 0 : Marshal.ReadInt32(table);
            if (version < 1 || version > TableSizes.Length) return null;
            file = File.OpenHandle(log, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
            // Probe for fdatasync here, where an exception can still be caught.
            _ = DiskSync.TryData(file);
            return new LogShim(file, journal, TableSizes[version - 1]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or DllNotFoundException or EntryPointNotFoundException)
        {
            file?.Dispose();
            return null;
        }
    }

    /// <summary>Restores the log's original function table.</summary>
    public void Dispose()
    {
        if (_log.IsClosed) return;
        // Any buffered frames belong to a transaction that was never committed.
        Marshal.WriteIntPtr(_file, _original);
        Marshal.FreeHGlobal(_table);
        _log.Dispose();
        GC.KeepAlive(_callbacks);
    }

    // SQLite calls the methods below from native code, so they must not throw.

    private int Write(nint file, nint bytes, int count, long at)
    {
        var isContiguous = _length > 0 && at == _begin + _length && count <= _buffer.Length - _length;
        if (!isContiguous)
        {
            if (Flush() is var code and not raw.SQLITE_OK) return code;
            // Only a write that starts a frame is certain to be followed by a sync. On disks without powersafe
            // overwrite, SQLite pads the last sector after the sync.
            if (count != FrameHeader)
            {
                Writes++;
                return _originalWrite(file, bytes, count, at);
            }

            _begin = at;
        }

        Marshal.Copy(bytes, _buffer, _length, count);
        _length += count;
        return raw.SQLITE_OK;
    }

    private int Read(nint file, nint bytes, int count, long at) =>
        Flush() is var code and not raw.SQLITE_OK ? code : _originalRead(file, bytes, count, at);

    private int Truncate(nint file, long size) =>
        Flush() is var code and not raw.SQLITE_OK ? code : _originalTruncate(file, size);

    private int Size(nint file, nint size) =>
        Flush() is var code and not raw.SQLITE_OK ? code : _originalSize(file, size);

    private int Sync(nint file, int flags)
    {
        if (Flush() is var code and not raw.SQLITE_OK) return code;
        if (Syncs++ == 0) return _originalSync(file, flags);
        return DiskSync.TryData(_log) == 0 ? raw.SQLITE_OK : SyncFailed;
    }

    // A failure discards the buffer: the transaction is rolled back, and the next one rewrites the same offsets.
    private int Flush()
    {
        if (_length == 0) return raw.SQLITE_OK;
        var length = _length;
        _length = 0;
        Writes++;
        return _originalWrite(_file, Marshal.UnsafeAddrOfPinnedArrayElement(_buffer, 0), length, _begin);
    }
}
