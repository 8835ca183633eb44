namespace Dynamo.DynamoDb;

/// <summary>The order in which nodes take unclaimed work: the reachable ones in a key's preference list.</summary>
/// <remarks>Nodes with different views can both lead, which must only waste work.</remarks>
/// <param name="Key">The key.</param>
/// <param name="Count">The most nodes that share the work.</param>
internal sealed record WorkOwners(Key Key, int Count = 1)
{
    /// <summary>Returns the place of a node in the order for a partition, up to the replication factor.</summary>
    public static int RankOf(INodePort node, PartitionId partition) =>
        Reachable(node, partition).Take(TableType.Properties.NVal).TakeWhile(owner => owner != node.Self).Count();

    public List<NodeId> Reachable(INodePort node) => [.. Reachable(node, node.Ring.PartitionOf(Key)).Take(Count)];

    public bool IsLedBy(INodePort node) => Reachable(node) is [var leader, ..] && leader == node.Self;

    // The list includes the fallbacks, because all owners of a partition can stay dead.
    private static IEnumerable<NodeId> Reachable(INodePort node, PartitionId partition) =>
        node.Ring.PreferenceList(partition, node.Ring.Nodes.Length)
            .Where(owner => owner == node.Self || node.View()?.IsReachable(owner) != false);
}
