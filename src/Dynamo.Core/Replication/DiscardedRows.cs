namespace Dynamo.Core.Replication;

/// <summary>The follow-up to scans that discarded rows with a corrupt key.</summary>
internal static class DiscardedRows
{
    /// <summary>Reports each discarded row and has its Merkle trees rebuilt, so anti-entropy restores it.</summary>
    /// <returns>The partitions of the rows.</returns>
    public static IEnumerable<PartitionId> Report(NodeId self, INodeStore store, Effects effects)
    {
        var discarded = store.TakeDiscardedRows();
        foreach (var (partition, key) in discarded)
        {
            effects.Observe(new Observation.CorruptRecord(partition, key ?? Key.Of("?", "?")));
            effects.Send(self, new TreeDoubt(partition));
            effects.Send(self, new RowDamaged(partition, Key: null));
        }

        if (discarded.Count > 0) effects.Send(self, RowsChanged.Unknown);
        return discarded.Select(static row => row.Partition);
    }
}
