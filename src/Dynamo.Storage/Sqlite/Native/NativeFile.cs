using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>A file that SQLite has open (<c>sqlite3_file</c>). It is valid until its connection closes.</summary>
/// <remarks>Opening and closing the file a second time would release this process's POSIX locks on it.</remarks>
internal readonly unsafe struct NativeFile(nint file)
{
    /// <summary><c>SQLITE_FCNTL_FILE_POINTER</c> and <c>SQLITE_FCNTL_JOURNAL_POINTER</c>.</summary>
    public const int Database = 7, Log = 28;

    // The positions of xRead and xFileSize in sqlite3_io_methods, which is a file's table of functions.
    private const int ReadSlot = 2, SizeSlot = 6;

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

    private static void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new SqliteFailure(code, "the file cannot be read");
    }
}
