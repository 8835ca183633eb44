using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>Restores a backup into a data directory, and opens it for the node to read.</summary>
/// <remarks>
/// <code>
///   dynamo.node           identifies the node and cluster
///   restored/store.db     the backup, which the node merges into its empty store (Restoration) and then removes
///   store.db, ...         instead, when a whole cluster is restored: the backup is the store
/// </code>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RestoredFolder
{
    private const string Name = "restored";

    /// <summary>Returns true if a data directory contains a backup that its node has not finished reading.</summary>
    internal static bool IsPending(string data) => Directory.Exists(Path.Combine(data, Name));

    /// <summary>Puts a backup into a data folder that holds no store.</summary>
    /// <param name="from">The backup.</param>
    /// <param name="data">The node's data directory; created if missing.</param>
    /// <param name="wholeCluster">Whether all nodes are being restored, so that no node has newer data.</param>
    /// <returns>The backup's manifest.</returns>
    /// <exception cref="StorageOpenException">The restore failed; the node will not start from partial data.</exception>
    public static BackupManifest Write(string from, string data, bool wholeCluster) => Write(from, data, wholeCluster, force: false);

    /// <inheritdoc cref="Write(string,string,bool)"/>
    /// <param name="from">The backup.</param>
    /// <param name="data">The node's data directory; created if missing.</param>
    /// <param name="wholeCluster">Whether all nodes are being restored, so that no node has newer data.</param>
    /// <param name="force">Whether to restore a linked cluster, which can resurrect deleted keys in its peer.</param>
    public static BackupManifest Write(string from, string data, bool wholeCluster, bool force)
    {
        var manifest = BackupManifest.Verify(from);
        if (wholeCluster && !force && manifest.LinkedWith is { Length: > 0 } linked)
            throw new StorageOpenException(
                $"The cluster was linked with {linked}, which has the replicated data; a restore would resurrect deleted keys there. "
                + "Start the nodes with empty directories and link the clusters again, or restore with --force if both are lost.");
        var target = Path.Combine(data, Name);
        if (File.Exists(Path.Combine(data, SqliteEngine.FileName)))
            throw new StorageOpenException($"The data folder {data} holds a store already; remove the folder first to replace its data.");
        if (Directory.Exists(target)) throw new StorageOpenException($"The data folder {data} holds a backup that its node has not read yet.");
        try
        {
            DataFolder.Claim(data, manifest.Runtime, new NodeId(manifest.Node), manifest.Cluster);
            var staging = target + ".part";
            if (Directory.Exists(staging)) Directory.Delete(staging, recursive: true);
            PrivateFiles.CreateDirectory(staging);
            foreach (var file in manifest.Files)
            {
                // A copy has the mode of its source.
                File.Copy(Path.Combine(from, file.Name), Path.Combine(staging, file.Name));
                PrivateFiles.TryRestrict(Path.Combine(staging, file.Name));
                DiskSync.File(Path.Combine(staging, file.Name));
            }

            DiskSync.Directory(staging);
            if (!wholeCluster)
            {
                DiskSync.Directory(staging);
                Directory.Move(staging, target);
                DiskSync.Directory(data);
                return manifest;
            }

            // The logs and the watermark of a store that was deleted by hand must not apply to this one.
            SqliteEngine.Delete(data);
            BackupStore.ConvertToStore(Path.Combine(staging, SqliteEngine.FileName));
            foreach (var file in manifest.Files.OrderBy(static f => f.Name == SqliteEngine.FileName))
                File.Move(Path.Combine(staging, file.Name), Path.Combine(data, file.Name), overwrite: true);
            DiskSync.Directory(data);
            Directory.Delete(staging, recursive: true);
            return manifest;
        }
        catch (SqliteFailure fault)
        {
            throw new StorageOpenException(fault.Describe(data), fault);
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

    /// <summary>Closes and removes a merged backup. If removal fails, it is harmlessly merged again.</summary>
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
