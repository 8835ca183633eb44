using System.Runtime.InteropServices;
using Dynamo.Core;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>Reads a snapshot of a live database from its raw file, overlaid with pages from the log.</summary>
/// <remarks>
/// An open read transaction keeps the snapshot stable. If the log had uncheckpointed frames when it began, SQLite
/// neither restarts the log nor checkpoints later frames, and pages being checkpointed are read from the log.
/// Otherwise SQLite does not write to the database, and a restarted log, recognized by its header, is ignored.
/// Reads use SQLite's own file handles, because closing another handle would release its POSIX locks.
/// </remarks>
internal sealed class StoreImage : IStoreImage
{
    // The first two are SQLITE_FCNTL_FILE_POINTER and SQLITE_FCNTL_JOURNAL_POINTER.
    private const int FilePointer = 7, JournalPointer = 28, MaxReadBytes = 1 << 20;

    // The offsets of xRead and xFileSize in sqlite3_io_methods, which is a file's table of functions.
    private static readonly int ReadOffset = 2 * nint.Size, SizeOffset = 6 * nint.Size;

    private readonly string _path;
    private readonly Connection _connection;
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(MaxReadBytes, pinned: true);
    private readonly byte[] _logBuffer = GC.AllocateUninitializedArray<byte>(LogPages.FrameHeaderBytes + (64 << 10), pinned: true);

    private nint _file, _log;
    private long _fileBytes;
    private byte[] _logHeader = [];

    // Null once the log has restarted: the database file then holds the whole snapshot.
    private LogPages? _pages;

    /// <exception cref="StoreFailedException">The database cannot be read.</exception>
    public StoreImage(string path, BackupMark mark, string runtime)
    {
        (_path, Mark, Runtime) = (path, mark, runtime);
        try
        {
            _connection = new Connection(path, new SqliteOptions { Folder = Path.GetDirectoryName(path)! }, readOnly: true);
            // The image extends to the last commit in the write-ahead log, which can be later than the snapshot.
            OpenStores.BeginSnapshot(_connection, path, whileComplete: FindPages);
            Bytes = _pages is { Count: > 0 } pages ? pages.Count * pages.PageBytes : _fileBytes;
        }
        catch (SqliteFailure fault)
        {
            _connection?.Dispose();
            throw new StoreFailedException(fault.Describe(path));
        }
        catch (StoreFailedException)
        {
            _connection?.Dispose();
            throw;
        }
    }

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int ReadFunction(nint file, nint bytes, int count, long at);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int SizeFunction(nint file, out long size);

    public BackupMark Mark { get; }

    public string Runtime { get; }

    public long Bytes { get; }

    /// <summary>Whether pages are read from the log.</summary>
    public bool HasLog => _pages is { Count: > 0 };

    public ReadOnlyMemory<byte> Read(long at, int count)
    {
        var inFile = (int)Math.Clamp(_fileBytes - at, 0, count);
        if (inFile > 0) Read(_file, _buffer, at, inFile);
        // Pages beyond the end of the database file are in the log.
        _buffer.AsSpan(inFile, count - inFile).Clear();
        if (_pages is not { PageBytes: > 0 and var page } pages) return _buffer.AsMemory(0, count);
        for (var within = 0; within < count; within += page)
            if (pages.TryFind(((at + within) / page) + 1, out var offset)) ReadLog(offset, page).Span.CopyTo(_buffer.AsSpan(within));

        if (IsSameLog()) return _buffer.AsMemory(0, count);
        _pages = null;
        return Read(at, count);
    }

    public void Dispose() => _connection.Dispose();

    private void FindPages()
    {
        (_file, _log) = (FileOf(FilePointer), FileOf(JournalPointer));
        _logHeader = ReadLogHeader();
        _fileBytes = Size(_file);
        _pages = LogPages.Read(Size(_log), ReadLog);
        if (!IsSameLog()) _pages = null;
    }

    private byte[] ReadLogHeader() => Size(_log) < LogPages.HeaderBytes ? [] : ReadLog(0, LogPages.HeaderBytes).ToArray();

    // A restarted log gets a new header before anything else is written.
    private bool IsSameLog() => ReadLogHeader().AsSpan().SequenceEqual(_logHeader);

    private ReadOnlyMemory<byte> ReadLog(long at, int count) => Read(_log, _logBuffer, at, count);

    private nint FileOf(int which) =>
        SqliteLibrary.FileControl(_connection.Handle.DangerousGetHandle(), "main", which, out var file) == raw.SQLITE_OK
            ? file : throw SqliteFailure.Of(_connection.Handle);

    private long Size(nint file)
    {
        // A file that was never opened has no function table.
        if (file == 0 || Marshal.ReadIntPtr(file) == 0) return 0;
        Check(Function<SizeFunction>(file, SizeOffset)(file, out var size));
        return size;
    }

    private ReadOnlyMemory<byte> Read(nint file, byte[] into, long at, int count)
    {
        Check(Function<ReadFunction>(file, ReadOffset)(file, Marshal.UnsafeAddrOfPinnedArrayElement(into, 0), count, at));
        return into.AsMemory(0, count);
    }

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new StoreFailedException($"{_path} cannot be read (SQLite {code}).");
    }

    private static T Function<T>(nint file, int offset) => Marshal.GetDelegateForFunctionPointer<T>(Marshal.ReadIntPtr(Marshal.ReadIntPtr(file), offset));
}
