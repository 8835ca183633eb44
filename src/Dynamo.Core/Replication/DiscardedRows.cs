namespace Dynamo.Core;

/// <summary>The follow-up to scans that discarded rows with a corrupt key.</summary>
internal static class DiscardedRows
{
    /// <summary>Reports each discarded row and has its Merkle trees rebuilt, so anti-entropy restores it.</summary>
    public static void Report(NodeId self, INodeStore store, Effects effects)
    {
        foreach (var (partition, key) in store.TakeDiscardedRows())
        {
            effects.Observe(new Observation.CorruptRecord(partition, key ?? Key.Of("?", "?")));
            effects.Send(self, new TreeDoubt(partition));
        }
    }
}
