namespace Dynamo.Core.Replication;

/// <summary>The Merkle tree leaves in each range of a partition's keys, so that a listing can skip ranges.</summary>
/// <remarks>
/// Rows are stored in key order, whereas a leaf's keys are scattered by their hashes. The map divides the keys into
/// blocks, and keeps two bytes for each key. It reads nothing itself: a block is mapped by a scan that passes it, and
/// becomes unmapped again when inserts have made it too large. A removed key's leaf stays, which only costs a read.
/// </remarks>
internal sealed class LeafMap
{
    /// <summary>The number of keys in a newly mapped block.</summary>
    public const int KeysPerBlock = 100;

    private const int MaxKeysPerBlock = 4 * KeysPerBlock;

    private static readonly Comparer<Block> ByStart =
        Comparer<Block>.Create(static (a, b) => Compare(a.After, b.After));

    // Empty until a scan has found enough keys. From then on, the blocks cover all keys.
    private readonly List<Block> _blocks = [];

    public void Clear() => _blocks.Clear();

    /// <summary>Records a key that had no row.</summary>
    public void Add(Key key, int partitions)
    {
        if (_blocks.Count == 0) return;
        var at = IndexAfter(key);
        if (key.Equals(_blocks[at].After)) at--;
        if (_blocks[at].Leaves is not { } leaves) return;
        if (leaves.Count < MaxKeysPerBlock) leaves.Add((ushort)MerkleTree.LeafOf(key, partitions));
        else _blocks[at] = _blocks[at] with { Leaves = null };
    }

    /// <summary>Maps the unmapped parts of a range that has just been scanned.</summary>
    /// <param name="after">The key after which the range starts, or null for the start of the partition.</param>
    /// <param name="last">The range's inclusive end, or null for the end of the partition.</param>
    /// <param name="keys">Its keys that are in a tree, in order.</param>
    /// <param name="partitions">The number of partitions of the ring.</param>
    public void OnScan(Key? after, Key? last, IEnumerable<Key> keys, int partitions)
    {
        if (_blocks.Count == 0 && keys.Count() < KeysPerBlock) return;
        if (_blocks.Count == 0) _blocks.Add(new Block(null, null));
        SplitIfUnmapped(after);
        SplitIfUnmapped(last);
        for (var at = IndexAfter(after); at < _blocks.Count && IsBefore(_blocks[at].After, last); at++)
        {
            if (_blocks[at] is not { Leaves: null, After: var previous }) continue;
            var end = at + 1 < _blocks.Count ? _blocks[at + 1].After : null;
            _blocks[at] = new Block(previous, new(KeysPerBlock));
            foreach (var key in keys)
            {
                if (!IsBefore(previous, key) || (end is not null && IsBefore(end, key))) continue;
                if (_blocks[at].Leaves!.Count == KeysPerBlock) _blocks.Insert(++at, new(previous, new(KeysPerBlock)));
                _blocks[at].Leaves!.Add((ushort)MerkleTree.LeafOf(key, partitions));
                previous = key;
            }
        }
    }

    /// <summary>Returns the next scan that may find keys of the wanted leaves, or null if there are no more.</summary>
    public (Key? After, int Rows)? NextScan(Key? cursor, bool[] wanted, int maxRows)
    {
        if (_blocks.Count == 0) return (cursor, maxRows);
        var at = IndexAfter(cursor);
        while (!_blocks[at].MayHave(wanted))
        {
            if (++at == _blocks.Count) return null;
            cursor = _blocks[at].After;
        }

        // The extra row takes the cursor past the last block, even if that is empty.
        var rows = 1;
        do rows += _blocks[at].Leaves?.Count ?? maxRows;
        while (rows < maxRows && ++at < _blocks.Count && _blocks[at].MayHave(wanted));
        return (cursor, Math.Min(rows, maxRows));
    }

    private static int Compare(Key? start, Key? other) => Comparer<Key>.Default.Compare(start, other);

    private static bool IsBefore(Key? start, Key? end) => end is null || Compare(start, end) < 0;

    // Returns the block of the keys that directly follow a cursor.
    private int IndexAfter(Key? cursor) =>
        _blocks.BinarySearch(new Block(cursor, null), ByStart) is var at && at >= 0 ? at : ~at - 1;

    private void SplitIfUnmapped(Key? after)
    {
        if (after is not null && IndexAfter(after) is var at && _blocks[at].Leaves is null
            && !after.Equals(_blocks[at].After)) _blocks.Insert(at + 1, new Block(after, null));
    }

    // The keys above After, up to and including the next block's After. Leaves is null if they are unknown.
    private readonly record struct Block(Key? After, List<ushort>? Leaves)
    {
        public bool MayHave(bool[] wanted) => Leaves?.Exists(leaf => wanted[leaf]) ?? true;
    }
}
