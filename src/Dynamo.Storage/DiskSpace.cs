using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>Measures a store's disk usage and free space.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DiskSpace
{
    /// <summary>Returns the bytes available to this process on a directory's disk, or null if unknown.</summary>
    public static long? Free(string folder)
    {
        try
        {
            return new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Returns the free bytes on an engine's disk; null for an in-memory engine.</summary>
    public static long? FreeFor(IStorageEngine engine) =>
        engine is SqliteEngine sqlite ? Free(sqlite.Folder) : engine.Measures().FreeBytes;

    /// <summary>Returns the size in bytes of a database, its write-ahead log with its index, and its redo log.</summary>
    internal static long UsedBy(string database) =>
        SizeOf(database) + SizeOf(database + "-wal") + SizeOf(database + "-shm") + RedoFile.PathsOf(database).Sum(SizeOf);

    // The log exists only while a connection is open.
    private static long SizeOf(string file)
    {
        try
        {
            return new FileInfo(file) is { Exists: true } found ? found.Length : 0;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
