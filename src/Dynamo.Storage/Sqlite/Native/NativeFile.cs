using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Dynamo.Platform;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>A file that SQLite has open (<c>sqlite3_file</c>). It is valid until its connection closes.</summary>
/// <remarks>Opening and closing the file a second time would release this process's POSIX locks on it.</remarks>
internal readonly unsafe struct NativeFile(nint file)
{
    /// <summary><c>SQLITE_FCNTL_FILE_POINTER</c> and <c>SQLITE_FCNTL_JOURNAL_POINTER</c>.</summary>
    public const int Database = 7, Log = 28;

    // Positions in sqlite3_io_methods, which is a file's table of functions, and its length up to version 3.
    private const int ReadSlot = 2, WriteSlot = 3, SyncSlot = 5, SizeSlot = 6, Slots = 19;

    // SQLITE_SYNC_NORMAL | SQLITE_SYNC_DATAONLY.
    private const int SyncData = 0x12;

    // For each of SQLite's few tables, a copy with another xWrite, followed by the address of the original.
    private static readonly ConcurrentDictionary<nint, nint> SteadyTables = new();

    [ThreadStatic]
    private static int _unsynced;

    /// <summary>Whether the file has been opened, which gives it a table of functions.</summary>
    public bool IsOpen => file != 0 && Functions != null;

    /// <summary>The length in bytes; 0 for a file that was never opened.</summary>
    /// <exception cref="SqliteFailure">It cannot be determined.</exception>
    public long Length
    {
        get
        {
            var length = 0L;
            if (IsOpen) Check(((delegate* unmanaged[Cdecl]<nint, long*, int>)Functions[SizeSlot])(file, &length));
            return length;
        }
    }

    private nint* Functions => *(nint**)file;

    /// <summary>Fills a buffer.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read, or is too short.</exception>
    public void Read(Span<byte> into, long at)
    {
        var read = (delegate* unmanaged[Cdecl]<nint, byte*, int, long, int>)Functions[ReadSlot];
        fixed (byte* bytes = into) Check(read(file, bytes, into.Length, at));
    }

    /// <summary>Sets whether SQLite's writes are synced in the steps of a <see cref="SteadyFile"/>.</summary>
    /// <remarks>A failed step fails the write, so SQLite reports it.</remarks>
    public void SyncInSteps(bool isOn = true)
    {
        if (!IsOpen || isOn == SteadyTables.Values.Contains((nint)Functions)) return;
        *(nint*)file = isOn ? SteadyTables.GetOrAdd((nint)Functions, CreateSteadyTable) : Functions[Slots];
    }

    private static nint CreateSteadyTable(nint original)
    {
        var table = (nint*)NativeMemory.Alloc(Slots + 1, (nuint)sizeof(nint));
        NativeMemory.Copy((void*)original, table, (nuint)(Slots * sizeof(nint)));
        table[WriteSlot] = (nint)(delegate* unmanaged[Cdecl]<nint, byte*, int, long, int>)&WriteInSteps;
        table[Slots] = original;
        return (nint)table;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int WriteInSteps(nint file, byte* bytes, int count, long at)
    {
        var original = (nint*)new NativeFile(file).Functions[Slots];
        var write = (delegate* unmanaged[Cdecl]<nint, byte*, int, long, int>)original[WriteSlot];
        var code = write(file, bytes, count, at);
        try
        {
            return code != raw.SQLITE_OK || !SteadyFile.EndsStep(ref _unsynced, count) ? code
                : ((delegate* unmanaged[Cdecl]<nint, int, int>)original[SyncSlot])(file, SyncData);
        }
        catch (IOException)
        {
            return raw.SQLITE_IOERR_FSYNC;
        }
    }

    private static void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new SqliteFailure(code, "the file cannot be read");
    }
}
