using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The number of hints for each owner, including pending changes. Thread-safe.</summary>
/// <remarks>Every get looks for hints, and few keys have any, so a counting filter avoids most queries.</remarks>
internal sealed class HintCounts
{
    private const int Slots = 1 << 20;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<NodeId, long> _counts = [];

    // Hint counts by the low bits of the key's ring position, saturating at 255. Null while there are no hints.
    private byte[]? _bySlot;

    // Hints that existed at startup are not in the filter, so any key may have one until all hints are gone.
    private volatile bool _hasHintsFromStartup;

    /// <summary>Counts the hints in a database.</summary>
    public static HintCounts Read(Connection connection)
    {
        var counts = new HintCounts();
        using var rows = new Statement(connection.Handle, "SELECT owner, COUNT(*) FROM hint GROUP BY owner");
        while (rows.Step()) counts._counts.Add(new NodeId(rows.Text(0)), rows.Number(1));
        counts._hasHintsFromStartup = counts._counts.Count > 0;
        return counts;
    }

    /// <summary>Records an added (1) or removed (-1) hint; 0 changes nothing.</summary>
    public void Add(HintRow row, int change)
    {
        if (change == 0) return;
        lock (_lock)
        {
            var count = _counts.GetValueOrDefault(row.Owner) + change;
            if (count > 0) _counts[row.Owner] = count;
            else _counts.Remove(row.Owner);
            if (_counts.Count == 0)
            {
                Volatile.Write(ref _bySlot, null);
                _hasHintsFromStartup = false;
            }
            else if (!_hasHintsFromStartup)
            {
                var slots = _bySlot ?? new byte[Slots];
                ref var slot = ref slots[SlotOf(row.Key)];
                if (slot < byte.MaxValue) slot = (byte)(slot + change);
                Volatile.Write(ref _bySlot, slots);
            }
        }
    }

    /// <summary>Returns whether the key may have a hint. There are no false negatives.</summary>
    public bool MayHave(Key key) =>
        _hasHintsFromStartup || (Volatile.Read(ref _bySlot) is { } slots && Volatile.Read(ref slots[SlotOf(key)]) > 0);

    public long Of(NodeId owner)
    {
        lock (_lock) return _counts.GetValueOrDefault(owner);
    }

    public IReadOnlyList<NodeId> Owners()
    {
        lock (_lock) return [.. _counts.Keys];
    }

    private static int SlotOf(Key key) => (int)(uint)key.Position.Value & (Slots - 1);
}

/// <summary>The estimated size of each partition as of the last commit. Thread-safe.</summary>
/// <remarks>
/// Sizes are saved periodically and at shutdown, so a crash loses recent changes. At startup they are scaled to match
/// the exact record count in the table <c>tally</c>.
/// </remarks>
internal sealed class PartitionSizes
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<PartitionId, PartitionSize> _sizes = [];
    private readonly SortedSet<PartitionId> _unsaved = [];

    /// <summary>Loads and scales the saved sizes, or computes them if none were saved.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public static PartitionSizes Read(Connection connection)
    {
        var records = connection.Number("SELECT records FROM tally");
        var counted = connection.Number("SELECT SUM(records) FROM size");
        var sizes = new PartitionSizes();
        // Older stores have no sizes and need one full scan. LENGTH does not read the bodies.
        var sql = counted == 0 && records > 0
            ? "SELECT p, COUNT(*), SUM(LENGTH(b) + LENGTH(n) + COALESCE((SELECT LENGTH(bytes) FROM large WHERE id = record.large), LENGTH(body))) "
                + "FROM record GROUP BY p"
            : "SELECT p, records, bytes FROM size WHERE records > 0";
        var factor = counted == 0 ? 1 : (double)records / counted;
        using var rows = new Statement(connection.Handle, sql);
        while (rows.Step())
        {
            var partition = new PartitionId((int)rows.Number(0));
            sizes._sizes[partition] = new PartitionSize((long)(rows.Number(1) * factor), (long)(rows.Number(2) * factor));
            if (counted == 0) sizes._unsaved.Add(partition);
        }

        return sizes;
    }

    /// <summary>Applies the size changes of a commit.</summary>
    public void Add(IReadOnlyCollection<KeyValuePair<PartitionId, PartitionSize>> changes)
    {
        lock (_lock)
        {
            foreach (var (partition, change) in changes)
            {
                var sum = _sizes.GetValueOrDefault(partition) + change;
                if (sum.Keys > 0) _sizes[partition] = sum with { Bytes = Math.Max(0, sum.Bytes) };
                else _sizes.Remove(partition);
                _unsaved.Add(partition);
            }
        }
    }

    /// <summary>Returns the sizes that have not been saved, and marks them as saved.</summary>
    public List<KeyValuePair<PartitionId, PartitionSize>> TakeUnsaved()
    {
        lock (_lock)
        {
            List<KeyValuePair<PartitionId, PartitionSize>> taken =
                [.. _unsaved.Select(partition => KeyValuePair.Create(partition, _sizes.GetValueOrDefault(partition)))];
            _unsaved.Clear();
            return taken;
        }
    }

    /// <summary>Returns the size of every partition that has records.</summary>
    public ImmutableSortedDictionary<PartitionId, PartitionSize> All()
    {
        lock (_lock) return _sizes.ToImmutableSortedDictionary();
    }
}
