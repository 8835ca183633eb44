using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>Reclaims the disk space that deletes have freed in the store of a stopped node.</summary>
/// <remarks>
/// SQLite reuses free pages but never shrinks the file. A compact copy atomically replaces the database, so an
/// interruption leaves the original intact. The format version does not change.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CompactedStore
{
    /// <summary>Compacts the store of a folder that no process has open.</summary>
    /// <returns>The bytes of the database before and after.</returns>
    /// <exception cref="StorageOpenException">Compaction failed; the store is unchanged.</exception>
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
            DiskSync.Directory(folder);
            return (before, new FileInfo(path).Length);
        }
        catch (SqliteFailure fault)
        {
            throw new StorageOpenException(fault.Describe(path), fault);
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
            // Checkpoint and delete the log, which would otherwise be applied to the copy.
            store.Execute("PRAGMA synchronous = FULL; PRAGMA journal_mode = DELETE");
            var needed = (store.Number("PRAGMA page_count") - store.Number("PRAGMA freelist_count")) * store.Number("PRAGMA page_size");
            if (DiskSpace.Free(Path.GetDirectoryName(path)!) is { } free && free < needed)
                throw new StorageOpenException(
                    $"There is no room to compact {path}: it needs {needed >> 20} MiB of temporary space, and the disk has {free >> 20} MiB left.");
            using var copy = new Statement(store.Handle, "VACUUM INTO ?1");
            copy.Bind(1, draft).Run();
        }

        if (File.Exists(path + "-wal")) throw new StorageOpenException($"{path} is open in another program.");
        FinishedDatabase.VerifyAndSync(draft);
    }
}
