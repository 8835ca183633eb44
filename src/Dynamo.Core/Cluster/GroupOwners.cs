using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The nodes that should be the voters of a group.</summary>
/// <remarks>
/// They are the first n_val nodes of the preference list. Every call of the DynamoDB API depends on the group of the
/// table catalog, so that group has two more if the ring allows it, and then survives the failure of any two nodes.
/// </remarks>
internal static class GroupOwners
{
    /// <summary>The protocol level from which the catalog's group has <see cref="CatalogVoters"/> owners.</summary>
    public const int Level = 9;

    public const int CatalogVoters = 5;

    // With fewer zones, one of them holds a majority however the voters are placed.
    private const int MinZones = 3;

    private static readonly Key CatalogKey = TableType.CatalogKey("any");

    /// <summary>Returns the partition that holds all table definitions.</summary>
    public static PartitionId CatalogPartition(Ring ring) => ring.PartitionOf(CatalogKey);

    /// <summary>Returns a group's owners in ring order, at a protocol level.</summary>
    public static ImmutableArray<NodeId> Of(Ring ring, ConsistentType type, PartitionId partition, int level) =>
        Of(ring, type.Name, type.NVal, partition, level);

    /// <inheritdoc cref="Of(Ring, ConsistentType, PartitionId, int)"/>
    public static ImmutableArray<NodeId> Of(Ring ring, string type, int nVal, PartitionId partition, int level)
    {
        var owners = ring.PreferenceList(partition, nVal);
        return level >= Level && ring.Nodes.Length >= CatalogVoters && partition == CatalogPartition(ring)
            && type == TableType.Name ? Extend(ring, partition, owners) : owners;
    }

    /// <summary>Returns the owners of a key of any bucket.</summary>
    /// <param name="view">The node's view, not <see cref="ClusterView.Other"/>, which has no protocol level.</param>
    /// <param name="key">The key.</param>
    /// <param name="ring">The ring, or null for the one that the node reads from.</param>
    public static ImmutableArray<NodeId> Of(ClusterView view, Key key, Ring? ring = null) => Of(
        ring ?? view.Ring, TableType.Contains(key.Bucket) ? TableType.Name : "", view.PropertiesOf(key.Bucket).NVal,
        view.Ring.PartitionOf(key), view.FormatLevel);

    // Losing a zone must not cost the group its majority, so without two suitable nodes it keeps its size.
    private static ImmutableArray<NodeId> Extend(Ring ring, PartitionId partition, ImmutableArray<NodeId> owners)
    {
        var usesZones = ring.Members.DistinctBy(static member => member.Zone).Skip(MinZones - 1).Any();
        var extended = owners;
        for (var step = 0; step < ring.PartitionCount && extended.Length < CatalogVoters; step++)
        {
            var node = ring.OwnerOf(new PartitionId((partition.Index + step) % ring.PartitionCount));
            if (extended.Contains(node)) continue;
            if (!usesZones || extended.Count(owner => ZoneOf(owner) == ZoneOf(node)) < CatalogVoters / 2)
                extended = extended.Add(node);
        }

        return extended.Length == CatalogVoters ? extended : owners;

        string ZoneOf(NodeId node) => ring.Members[ring.IndexOf(node)].Zone;
    }
}
