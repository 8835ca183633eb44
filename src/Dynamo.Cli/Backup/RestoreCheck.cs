using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Cli.Backup;

/// <summary>Finds data that a restore of one node would leave behind, although no other member has it.</summary>
/// <remarks>Such a restore imports only keys. The ring, bucket types and properties come from the others.</remarks>
internal static class RestoreCheck
{
    /// <summary>Describes the loss and its remedy, or returns null if the other members have the data.</summary>
    /// <param name="folder">The backup of one node.</param>
    /// <param name="keyFile">The key file for an encrypted backup; null for none.</param>
    public static string? FindLoss(string folder, string? keyFile)
    {
        if (!File.Exists(Path.Combine(folder, SqliteEngine.FileName))) return null;
        try
        {
            using var store = BackupMetadata.Open(folder, keyFile);
            return FindLoss(BackupMetadata.PropertiesOf([store]), store.Read(BackupMetadata.RingVersionOf));
        }
        catch (Exception fault) when (fault is StorageOpenException or SqliteFailure or StoreFailedException)
        {
            // The restore reports a damaged backup itself, and accepts older formats than this reader does.
            return null;
        }
    }

    private static string? FindLoss(PropertyTable properties, RingVersion? version)
    {
        // Without another member, the node starts with the initial ring and skips all keys of a later one.
        if (version is { Ring.Nodes.Length: 1 }
            && (version.Number > 0 || properties.Entries.Keys.Any(static name => name != ClusterSettings.Bucket)))
        {
            return "The node was the only member of its cluster, so it cannot get its ring, bucket types and "
                + "properties from another, and data would be lost. Restore it with --whole-cluster. If the cluster "
                + "has other members by now, use --force.";
        }

        return null;
    }
}
