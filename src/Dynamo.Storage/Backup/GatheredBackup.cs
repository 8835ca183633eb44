using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The backup of one node in a folder where those of all nodes are gathered: the last whole one, until the next is.</summary>
/// <remarks>
/// <code>
///   node1/store.db, manifest.json       a backup like any
///   dynamo-backup.part/node1/..         the next one: begun as a copy of the last, in which what is new is put
///   dynamo-backup.old/node1/..          the last one, for the moment in which they change places
/// </code>
/// What broke off stays, and the next run goes on with it.
/// </remarks>
internal sealed class GatheredBackup : IDisposable
{
    private readonly string _whole, _part, _old;
    private readonly FileStream _store;

    /// <summary>Opens what there is of a node's next backup.</summary>
    /// <exception cref="IOException">The folder cannot be used.</exception>
    public GatheredBackup(string folder, NodeId node)
    {
        _whole = Path.Combine(folder, node.Name);
        _part = Path.Combine(folder, "dynamo-backup.part", node.Name);
        _old = Path.Combine(folder, "dynamo-backup.old", node.Name);
        if (Directory.Exists(_old))
        {
            if (Directory.Exists(_whole)) Directory.Delete(_old, recursive: true);
            else Directory.Move(_old, _whole);
        }

        Directory.CreateDirectory(_part);
        var (store, last) = (Path.Combine(_part, SqliteEngine.FileName), Path.Combine(_whole, SqliteEngine.FileName));
        if (!File.Exists(store) && File.Exists(last)) BeginWith(last, store);

        // Of an attempt that ended at its end.
        File.Delete(store + LogShim.Suffix);
        File.Delete(Path.Combine(_part, BackupManifest.FileName));
        _store = new FileStream(store, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
    }

    /// <summary>The bytes that are there already.</summary>
    public long Bytes => _store.Length;

    /// <summary>Reads a chunk; shorter at the end.</summary>
    public int Read(long at, Span<byte> into)
    {
        _store.Position = at;
        return _store.ReadAtLeast(into, into.Length, throwOnEndOfStream: false);
    }

    /// <summary>Puts a chunk in its place.</summary>
    public void Write(long at, ReadOnlySpan<byte> bytes)
    {
        _store.Position = at;
        _store.Write(bytes);
    }

    /// <summary>All has come: makes a backup of it, which takes the place of the last.</summary>
    /// <param name="bytes">The database's length.</param>
    /// <param name="mark">Whose backup it is.</param>
    /// <param name="runtime">The runtime of the node's folder.</param>
    /// <exception cref="IOException">It cannot be written, or is damaged.</exception>
    public BackupManifest Finish(long bytes, BackupMark mark, string runtime)
    {
        _store.SetLength(bytes);
        Dispose();
        var contents = Check(_store.Name, mark);
        var manifest = BackupManifest.Of(_part, mark, runtime, contents);
        manifest.Save(_part);
        Directory.CreateDirectory(Path.GetDirectoryName(_old)!);
        if (Directory.Exists(_whole)) Directory.Move(_whole, _old);
        Directory.Move(_part, _whole);
        if (Directory.Exists(_old)) Directory.Delete(_old, recursive: true);
        foreach (var empty in (string[])[Path.GetDirectoryName(_old)!, Path.GetDirectoryName(_part)!])
            if (!Directory.EnumerateFileSystemEntries(empty).Any()) Directory.Delete(empty);
        return manifest;
    }

    public void Dispose() => _store.Dispose();

    private static void BeginWith(string last, string store)
    {
        var copy = store + ".copy";
        try
        {
            // Where the file system can, this takes neither time nor room.
            File.Copy(last, copy, overwrite: true);
            File.Move(copy, store);
        }
        catch (IOException)
        {
            // The last backup cannot be read, or there is no room for both: the next begins with nothing.
            File.Delete(copy);
        }
    }

    private BackupContents Check(string store, BackupMark mark)
    {
        string damage;
        try
        {
            damage = BackupStore.DamageOf(store);
            if (damage.Length == 0) return BackupStore.Finish(store, mark);
        }
        catch (SqliteFailure fault) when (fault.IsDamage)
        {
            damage = fault.Message;
        }
        catch (SqliteFailure fault)
        {
            throw new IOException(fault.Sentence(store), fault);
        }

        // Begun anew next time.
        Directory.Delete(_part, recursive: true);
        throw new IOException($"The database of {mark.Node} is damaged: {damage}. Its last backup stays.");
    }
}

/// <summary>A data folder that a backup was put into, and what the node then does with it.</summary>
/// <remarks>
/// <code>
///   dynamo.node           whose folder it is
///   restored/store.db     the backup, which the node reads beside its own, empty store (Restoration) and removes when it has taken in
///                         what may come back
///   store.db, ...         instead, when a whole cluster is restored: the backup is the store
/// </code>
/// </remarks>
public static class RestoredFolder
{
    private const string Name = "restored";

    /// <summary>Puts a backup into a data folder that holds no store.</summary>
    /// <param name="from">The backup.</param>
    /// <param name="data">The node's data folder; made when missing.</param>
    /// <param name="wholeCluster">Whether all nodes of the cluster are restored, so that nobody knows better than the backups.</param>
    /// <returns>What the backup says of itself.</returns>
    /// <exception cref="StorageOpenException">It cannot be done, one sentence says why; nothing the node would start from was written.</exception>
    public static BackupManifest Write(string from, string data, bool wholeCluster) => Write(from, data, wholeCluster, force: false);

    /// <inheritdoc cref="Write(string,string,bool)"/>
    /// <param name="from">The backup.</param>
    /// <param name="data">The node's data folder; made when missing.</param>
    /// <param name="wholeCluster">Whether all nodes of the cluster are restored, so that nobody knows better than the backups.</param>
    /// <param name="force">Whether a whole cluster is restored although it was linked with another one, to which it brings back what was deleted since.</param>
    public static BackupManifest Write(string from, string data, bool wholeCluster, bool force)
    {
        var manifest = BackupManifest.Verify(from);
        if (wholeCluster && !force && manifest.LinkedWith is { Length: > 0 } linked)
            throw new StorageOpenException(
                $"The cluster was linked with {linked}, where everything is that went over, and where deleted keys would return. "
                + "Start the nodes over empty folders and link the two again, or restore with --force if both are gone.");
        var target = Path.Combine(data, Name);
        if (File.Exists(Path.Combine(data, SqliteEngine.FileName)))
            throw new StorageOpenException($"The data folder {data} holds a store already; remove the folder first if its content is to go.");
        if (Directory.Exists(target)) throw new StorageOpenException($"The data folder {data} holds a backup that its node has not read yet.");
        try
        {
            DataFolder.Claim(data, manifest.Runtime, new NodeId(manifest.Node), manifest.Cluster);
            var draft = target + ".part";
            if (Directory.Exists(draft)) Directory.Delete(draft, recursive: true);
            Directory.CreateDirectory(draft);
            foreach (var file in manifest.Files) File.Copy(Path.Combine(from, file.Name), Path.Combine(draft, file.Name));
            if (!wholeCluster)
            {
                Directory.Move(draft, target);
                return manifest;
            }

            BackupStore.MakeStore(Path.Combine(draft, SqliteEngine.FileName));
            foreach (var file in manifest.Files.OrderBy(static f => f.Name == SqliteEngine.FileName))
                File.Move(Path.Combine(draft, file.Name), Path.Combine(data, file.Name), overwrite: true);
            Directory.Delete(draft, recursive: true);
            return manifest;
        }
        catch (SqliteFailure fault)
        {
            throw new StorageOpenException(fault.Sentence(data), fault);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StorageOpenException($"The data folder {data} cannot be written: {fault.Message}", fault);
        }
    }

    /// <summary>Opens the backup in a data folder; null when there is none.</summary>
    /// <exception cref="StorageOpenException">It cannot be opened.</exception>
    public static SqliteEngine? Open(string data)
    {
        var folder = Path.Combine(data, Name);
        return Directory.Exists(folder)
            ? SqliteEngine.Open(new SqliteOptions { Folder = folder, CacheBytes = 1 << 20, Migrates = false })
            : null;
    }

    /// <summary>Closes and removes a backup that was read; one that cannot be removed is read once more, which does no harm.</summary>
    public static void Discard(string data, IStorageEngine backup)
    {
        backup.Dispose();
        try
        {
            Directory.Delete(Path.Combine(data, Name), recursive: true);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"The backup in {data} was read and cannot be removed: {fault.Message}");
        }
    }
}
