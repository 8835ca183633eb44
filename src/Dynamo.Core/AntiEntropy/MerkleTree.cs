using System.Numerics;

namespace Dynamo.Core;

/// <summary>A Merkle tree over one partition's keys, which two replicas compare to find their differences.</summary>
/// <remarks>
/// <code>
///   root           16 sums, one for each child
///    +- child      16 sums                       bits of a key's position:
///        +- child  16 sums, the leaves            | partition | 4 | 4 | 4 | the rest |
///                                                               root child leaf
/// </code>
/// A leaf is the sum of its keys' hashes (<see cref="VersionsHash"/>), so a write subtracts the old hash and adds the
/// new one without reading other keys. Inner nodes are summed on demand, because writes are far more frequent than
/// exchanges. Leaves are allocated lazily in rows of sixteen, so a small partition costs a few kilobytes.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.7. Differs: sums in place of hashes of hashes.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MerkleTree
{
    /// <summary>The number of children per inner node.</summary>
    public const int FanOut = 16;

    /// <summary>The number of levels of inner nodes.</summary>
    public const int Levels = 3;

    public const int Leaves = 1 << (4 * Levels);

    private static readonly ulong[] None = new ulong[FanOut];
    private readonly ulong[]?[] _rows = new ulong[]?[Leaves / FanOut];
    private readonly int _partitions;

    /// <summary>Creates an empty tree for one partition of a ring that has the given number of partitions.</summary>
    public MerkleTree(int partitions) => _partitions = partitions;

    /// <summary>The child hashes of any node of an empty tree.</summary>
    public static ReadOnlySpan<ulong> NoChildren => None;

    /// <summary>Returns the number of nodes at a level, where the root is level 0.</summary>
    public static int NodesAt(int level) => 1 << (4 * level);

    /// <summary>The sum over all keys: 0 when there are none.</summary>
    public ulong Root
    {
        get
        {
            var sum = 0UL;
            foreach (var child in Children(0, 0)) sum += child;
            return sum;
        }
    }

    /// <summary>Returns the index of a key's leaf, 0..<see cref="Leaves"/>-1.</summary>
    public static int LeafOf(Key key, int partitions) => key.IsData
        // The rows of a CRDT share a ring position, which would put them all in one leaf.
        ? (int)(key.Spread >> 32) & (Leaves - 1)
        : (int)(uint)(key.Position.Value >> (128 - BitOperations.Log2((uint)partitions) - (4 * Levels))) & (Leaves - 1);

    /// <summary>Applies a change to a key's record. <see cref="Record.Empty"/> stands for no record.</summary>
    public void Change(Key key, Record before, Record after)
    {
        var difference = 0UL;
        if (!after.IsEmpty) difference += VersionsHash.OfItem(key, after);
        if (!before.IsEmpty) difference -= VersionsHash.OfItem(key, before);
        var leaf = LeafOf(key, _partitions);
        var row = _rows[leaf / FanOut] ??= new ulong[FanOut];
        row[leaf % FanOut] += difference;
    }

    /// <summary>Returns the hashes of a node's sixteen children.</summary>
    /// <param name="level">0 for the root, up to <see cref="Levels"/> - 1 for the parents of leaves.</param>
    /// <param name="node">The node's index within the level, 0..<see cref="NodesAt"/>-1.</param>
    public ReadOnlySpan<ulong> Children(int level, int node)
    {
        if (level == Levels - 1) return _rows[node] ?? None;
        var sums = new ulong[FanOut];
        // Rows of leaves below each child.
        var rows = 1 << (4 * (Levels - 2 - level));
        for (var child = 0; child < FanOut; child++)
            foreach (var row in _rows.AsSpan(((node * FanOut) + child) * rows, rows))
                if (row is not null)
                    foreach (var leaf in row) sums[child] += leaf;
        return sums;
    }
}

/// <summary>A hash of a record's versions that is stable across nodes and processes.</summary>
/// <remarks>
/// It covers the clock and the siblings' dots and expiry times. A dot identifies its value, so values are not read.
/// The collision probability is 2^-64.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VersionsHash
{
    /// <summary>Returns the hash of a record's versions, or 0 if its clock is empty.</summary>
    public static ulong Of(Record record)
    {
        if (record.Clock.IsEmpty) return 0;
        var hash = 0x9E3779B97F4A7C15UL;
        foreach (ref readonly var range in record.Clock.Ranges)
        {
            hash = Mix(hash, range.Replica);
            hash = Mix(Mix(hash ^ range.First) ^ range.Last);
        }

        foreach (var sibling in record.Siblings)
        {
            hash = Mix(Mix(hash, sibling.Dot.Replica) ^ sibling.Dot.Counter);
            if (sibling.ExpiresAt != 0) hash = Mix(hash ^ (ulong)sibling.ExpiresAt);
        }

        return hash == 0 ? 1 : hash;
    }

    /// <summary>Returns a key's contribution to its leaf: a hash of its ring position and its versions.</summary>
    internal static ulong OfItem(Key key, Record record) =>
        Mix(Mix((ulong)(key.Position.Value >> 64)) ^ key.Spread ^ Of(record));

    private static ulong Mix(ulong hash, in ReplicaId replica) =>
        Mix(Mix(hash ^ StableHash.Of(replica.Node.Name)) ^ replica.Generation);

    // The SplitMix64 finalizer.
    internal static ulong Mix(ulong x)
    {
        x += 0x9E3779B97F4A7C15;
        x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9;
        x = (x ^ (x >> 27)) * 0x94D049BB133111EB;
        return x ^ (x >> 31);
    }
}
