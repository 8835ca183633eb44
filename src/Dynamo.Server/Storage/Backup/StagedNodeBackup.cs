using Dynamo.Core.Restoring;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>The next backup of one node in a cluster's backup directory, staged beside the previous one.</summary>
/// <remarks>
/// <code>
///   node1/store.db, manifest.json       the node's backup
///   dynamo-backup.part/node1/..         the next one: starts as a copy, and changed chunks are written into it
///   dynamo-backup.old/node1/..          the previous one, while the two are swapped
/// </code>
/// An interrupted download stays in place, and the next run resumes it. It is named store.db even if it is encrypted,
/// and gets its final name and its wrapped key when it is complete.
/// </remarks>
internal sealed class StagedNodeBackup : IDisposable
{
    private const string StagingName = "dynamo-backup.part", OldName = "dynamo-backup.old";
    private readonly string _current, _staging, _old;
    private readonly SteadyFile _store;

    /// <summary>Opens the staged backup of a node, creating it if necessary.</summary>
    /// <exception cref="IOException">The directory cannot be used.</exception>
    public StagedNodeBackup(string folder, NodeId node, Action? pause = null)
    {
        _current = Recover(folder, node.Name);
        _staging = Path.Combine(PrivateFiles.CreateDirectory(Path.Combine(folder, StagingName)), node.Name);
        _old = Path.Combine(folder, OldName, node.Name);
        // An earlier version may have left the directory or the file readable by everyone.
        PrivateFiles.TryRestrict(PrivateFiles.CreateDirectory(_staging));
        var store = Path.Combine(_staging, SqliteEngine.FileName);
        var encrypted = EncryptedFiles.In(_staging).Encrypted;
        if (File.Exists(encrypted)) Rename.File(encrypted, store, overwrite: true);
        var previous = EncryptedFiles.In(_current);
        var last = File.Exists(previous.Encrypted) ? previous.Encrypted : previous.Path;
        if (!File.Exists(store) && File.Exists(last)) SeedFromPrevious(last, store, pause);
        PrivateFiles.TryRestrict(store);

        // Left by an attempt that was interrupted after its download.
        File.Delete(store + "-wal");
        File.Delete(store + ".new");
        File.Delete(Path.Combine(_staging, BackupManifest.FileName));
        _store = new SteadyFile(store, FileMode.OpenOrCreate);
    }

    /// <summary>The staging directory.</summary>
    public string Folder => _staging;

    /// <summary>The number of bytes staged so far.</summary>
    public long Bytes => _store.Length;

    /// <summary>Completes or undoes an interrupted swap, and returns the path of the node's backup.</summary>
    public static string Recover(string folder, string node)
    {
        var (current, old) = (Path.Combine(folder, node), Path.Combine(folder, OldName, node));
        if (!Directory.Exists(old)) return current;
        DiskSync.Directory(folder);
        if (Directory.Exists(current)) Directory.Delete(old, recursive: true);
        else Rename.Directory(old, current);
        return current;
    }

    /// <summary>Reads a chunk and returns its length, which is shorter at the end of the file.</summary>
    public int Read(long at, Span<byte> into)
    {
        _store.Position = at;
        return _store.ReadAtLeast(into, into.Length, throwOnEndOfStream: false);
    }

    public void Write(long at, ReadOnlySpan<byte> bytes)
    {
        _store.Position = at;
        _store.Write(bytes);
    }

    /// <summary>Checks the downloaded database and writes its manifest. The previous backup is not touched.</summary>
    /// <remarks>The key is that of the node's store, or null if it is plaintext.</remarks>
    /// <exception cref="IOException">The database cannot be written, or is damaged.</exception>
    public BackupManifest Finish(long bytes, BackupMark mark, string runtime, DataKey? key = null, Action? pause = null)
    {
        _store.SetLength(bytes);
        _store.Sync();
        Dispose();
        var contents = Check(_store.Name, mark, key, pause);
        if (key is not null)
        {
            Rename.File(_store.Name, EncryptedFiles.In(_staging).Encrypted);
            key.Wrapped.Write(_store.Name);
        }

        var manifest = BackupManifest.Of(_staging, mark, runtime, contents, pause);
        manifest.Save(_staging);
        return manifest;
    }

    /// <summary>Makes the finished backup the node's backup, deleting the previous one if it is still there.</summary>
    public void Commit() => Commit([this]);

    /// <summary>Commits the backups of several nodes, and deletes no previous one until all are in place.</summary>
    public static void Commit(IReadOnlyList<StagedNodeBackup> backups)
    {
        if (backups is not [var first, ..]) return;
        PrivateFiles.CreateDirectory(Path.GetDirectoryName(first._old)!);
        foreach (var backup in backups)
        {
            if (Directory.Exists(backup._current)) Rename.Directory(backup._current, backup._old);
            Rename.Directory(backup._staging, backup._current);
        }

        // The previous backups are deleted only once a power failure can no longer undo the renames.
        DiskSync.ParentOf(first._current);
        foreach (var backup in backups)
            if (Directory.Exists(backup._old)) Directory.Delete(backup._old, recursive: true);
        RemoveParentIfEmpty(first._old);
        RemoveParentIfEmpty(first._staging);
    }

    /// <summary>Deletes the finished backup and leaves the previous one in place.</summary>
    public void Discard()
    {
        Directory.Delete(_staging, recursive: true);
        RemoveParentIfEmpty(_staging);
    }

    public void Dispose()
    {
        _store.Dispose();
        try
        {
            // The next run would hash the cached content, and so would not download what the disk has lost.
            if (_store.HasFailed) File.Delete(_store.Name);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The failed sync is the error worth reporting.
        }
    }

    private static void RemoveParentIfEmpty(string path)
    {
        var parent = Path.GetDirectoryName(path)!;
        if (!Directory.EnumerateFileSystemEntries(parent).Any()) Directory.Delete(parent);
    }

    private static void SeedFromPrevious(string last, string store, Action? pause)
    {
        var copy = store + ".copy";
        try
        {
            // On a copy-on-write file system this takes neither time nor space.
            File.Delete(copy);
            SteadyFile.Copy(last, copy, pause);
            Rename.File(copy, store);
        }
        catch (IOException)
        {
            // The previous backup is unreadable, or there is no space for both: download everything.
            File.Delete(copy);
        }
    }

    private BackupContents Check(string store, BackupMark mark, DataKey? key, Action? pause)
    {
        string? damage;
        try
        {
            damage = BackupStore.FindCorruption(store, key, pause);
            if (damage is null) return BackupStore.Finish(store, mark, key, pause);
        }
        catch (SqliteFailure fault) when (fault.IsCorruption)
        {
            damage = fault.Message;
        }
        catch (SqliteFailure fault)
        {
            throw new IOException(fault.Describe(store), fault);
        }

        // The next run starts again.
        Directory.Delete(_staging, recursive: true);
        throw new IOException($"The database of {mark.Node} is damaged: {damage}. Its previous backup is kept.");
    }
}
