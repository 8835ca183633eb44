using Dynamo.Chaos.Beds;
using Dynamo.Core;

namespace Dynamo.Chaos;

/// <summary>Who owns which key; it stays so for a whole run.</summary>
/// <param name="rings">The owner of each partition, for each cluster; all have as many partitions.</param>
internal sealed class Ownership(IReadOnlyList<string[]> rings)
{
    private const int NVal = 3;

    /// <summary>The key's partition.</summary>
    public PartitionId PartitionOf(Key key) => PartitionId.Of(key.Position, rings[0].Length);

    /// <summary>The nodes that own a key, cluster by cluster, the first one first.</summary>
    public IReadOnlyList<string> OwnersOf(Key key) => [.. rings.SelectMany(owners =>
        Enumerable.Range(PartitionOf(key).Index, owners.Length).Select(p => owners[p % owners.Length]).Distinct().Take(NVal))];

    /// <summary>Whether a node, from 0, is the first in its cluster that owns a key.</summary>
    public bool IsFirst(int node, Key key) => rings.Any(owners => owners[PartitionOf(key).Index] == Testbed.NameOf(node));

    /// <summary>Whether a node, from 0, owns a key.</summary>
    public bool IsOwner(int node, Key key) => OwnersOf(key).Contains(Testbed.NameOf(node));
}
