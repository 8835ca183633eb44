using Dynamo.Chaos.Beds;
using Dynamo.Core;

namespace Dynamo.Chaos;

/// <summary>Maps keys to their owners. Ownership does not change during a run.</summary>
/// <param name="rings">Each cluster's partition owners. All clusters have the same partition count.</param>
internal sealed class Ownership(IReadOnlyList<string[]> rings)
{
    private const int NVal = 3;

    /// <summary>The key's partition.</summary>
    public PartitionId PartitionOf(Key key) => PartitionId.Of(key.Position, rings[0].Length);

    /// <summary>Returns a key's owners in preference list order, cluster by cluster.</summary>
    public IReadOnlyList<string> OwnersOf(Key key) => [.. rings.SelectMany(owners =>
        Enumerable.Range(PartitionOf(key).Index, owners.Length).Select(p => owners[p % owners.Length]).Distinct().Take(NVal))];

    /// <summary>Returns whether a node (zero-based) is a key's first owner in its cluster.</summary>
    public bool IsFirst(int node, Key key) => rings.Any(owners => owners[PartitionOf(key).Index] == Testbed.NameOf(node));

    /// <summary>Returns whether a node (zero-based) owns a key.</summary>
    public bool IsOwner(int node, Key key) => OwnersOf(key).Contains(Testbed.NameOf(node));
}
