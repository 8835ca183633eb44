namespace Dynamo.DynamoDb;

/// <summary>The rule that assigns background work: to the first reachable node in a key's preference list.</summary>
/// <remarks>Nodes with different views can both lead, which must only waste work.</remarks>
/// <param name="Key">The key.</param>
/// <param name="Count">The length of the list.</param>
internal sealed record WorkOwners(Key Key, int Count)
{
    public WorkOwners(Key key)
        : this(key, TableType.Properties.NVal)
    {
    }

    /// <summary>Returns the place of a node among the reachable owners of a partition; 3 if it is none.</summary>
    public static int RankOf(INodePort node, PartitionId partition)
    {
        var rank = Reachable(node, partition, TableType.Properties.NVal).IndexOf(node.Self);
        return rank < 0 ? TableType.Properties.NVal : rank;
    }

    public List<NodeId> Reachable(INodePort node) => Reachable(node, node.Ring.PartitionOf(Key), Count);

    public bool IsLedBy(INodePort node) => Reachable(node) is [var leader, ..] && leader == node.Self;

    private static List<NodeId> Reachable(INodePort node, PartitionId partition, int count)
    {
        var (view, ring) = (node.View(), node.Ring);
        var owners = ring.PreferenceList(partition, Math.Min(count, ring.Nodes.Length));
        return [.. owners.Where(owner => owner == node.Self || view?.IsReachable(owner) != false)];
    }
}
