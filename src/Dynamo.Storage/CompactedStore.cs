using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>Gives the disk back what deletes have left free in the store of a node that is stopped.</summary>
/// <remarks>
/// A database uses free pages again and never gets shorter by itself. So it is copied without them, and the copy takes its place at once: whoever is killed
/// meanwhile leaves the old one. Its format stays the same, so each version that could open the folder still can.
/// </remarks>
public static class CompactedStore
{
    /// <summary>Compacts the store of a folder that no process has open.</summary>
    /// <param name="folder">The node's data folder.</param>
    /// <returns>The bytes of the database before and after.</returns>
    /// <exception cref="StorageOpenException">It cannot be done, one sentence says why; the store is as it was.</exception>
    public static (long Before, long After) Write(string folder)
    {
        var path = Path.Combine(folder, SqliteEngine.FileName);
        if (!File.Exists(path)) throw new StorageOpenException($"The folder {folder} holds no store.");
        EngineMarker.ThrowIfPresent(folder);
        using var held = FolderLock.Take(folder);
        var draft = path + ".compact";
        try
        {
            File.Delete(draft);
            PrivateFiles.TryCreateEmpty(draft);
            Copy(path, draft);
            var before = new FileInfo(path).Length;
            File.Move(draft, path, overwrite: true);
            return (before, new FileInfo(path).Length);
        }
        catch (SqliteFailure fault)
        {
            throw new StorageOpenException(fault.Sentence(path), fault);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StorageOpenException($"The store {path} cannot be compacted: {fault.Message}", fault);
        }
        finally
        {
            if (File.Exists(draft)) File.Delete(draft);
        }
    }

    private static void Copy(string path, string draft)
    {
        using (var store = new Connection(path, new SqliteOptions { Folder = Path.GetDirectoryName(path)! }, readOnly: false))
        {
            Schema.CheckOwner(store, path);
            // All that is in the log goes into the database, and the log goes: it would be taken for that of the copy. The next start makes another.
            store.Execute("PRAGMA synchronous = FULL; PRAGMA journal_mode = DELETE");
            var needed = (store.Number("PRAGMA page_count") - store.Number("PRAGMA freelist_count")) * store.Number("PRAGMA page_size");
            if (DiskSpace.Free(Path.GetDirectoryName(path)!) is { } free && free < needed)
                throw new StorageOpenException(
                    $"There is no room to compact {path}: what it holds takes {needed >> 20} MiB beside it for a moment, and the disk has {free >> 20} MiB left.");
            using var copy = new Statement(store.Handle, "VACUUM INTO ?1");
            copy.Bind(1, draft).Run();
        }

        if (File.Exists(path + "-wal")) throw new StorageOpenException($"{path} is open in another program.");
        using var written = new FileStream(draft, FileMode.Open, FileAccess.ReadWrite);
        written.Flush(flushToDisk: true);
    }
}
