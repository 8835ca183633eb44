using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The buckets whose n_val has been raised, until this node has fetched the keys that it has gained.</summary>
/// <param name="Id">A nonzero number that changes with each further raise.</param>
/// <param name="Names">The names of the buckets, and the entries of types whose buckets inherit the n_val.</param>
/// <param name="From">The lowest of the previous n_vals. That many owners of each partition have all keys.</param>
/// <param name="Unaware">The peers that may still use a previous n_val for their writes and Merkle trees.</param>
internal sealed record NValRaise(
    ulong Id, ImmutableSortedSet<string> Names, int From, ImmutableSortedSet<NodeId> Unaware)
{
    public bool Covers(string bucket)
    {
        var name = DataBucket.WithoutMarker(bucket);
        return Names.Contains(name) || Names.Contains(TypedBucket.OfType(TypedBucket.TypeOf(name)));
    }

    /// <summary>Returns whether a node may have gained keys in a partition.</summary>
    public bool IsNewOwner(ClusterView view, PartitionId partition) =>
        !view.Ring.PreferenceList(partition, From).Contains(view.Self);
}
