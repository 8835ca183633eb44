using System.Collections.Immutable;

namespace Dynamo.Storage;

/// <summary>The estimated size of each partition as of the last commit. Thread-safe.</summary>
/// <remarks>
/// Sizes are saved periodically and at shutdown, so a crash loses recent changes. At startup they are scaled to match
/// the exact record count in the table <c>tally</c>.
/// </remarks>
internal sealed class PartitionSizes
{
    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionId, PartitionSize> _sizes = [];
    private readonly HashSet<PartitionId> _unsaved = [];

    /// <summary>Loads and scales the saved sizes, or computes them if none were saved.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public static PartitionSizes Read(Connection connection)
    {
        var records = connection.Number("SELECT records FROM tally");
        var counted = connection.Number("SELECT SUM(records) FROM size");
        var sizes = new PartitionSizes();
        // Older stores have no sizes and need one full scan. LENGTH does not read the bodies.
        var sql = counted == 0 && records > 0
            ? "SELECT p, COUNT(*), SUM(LENGTH(b) + LENGTH(n) + COALESCE("
                + "(SELECT LENGTH(bytes) FROM large WHERE id = MAX(record.large, ~record.large)), LENGTH(body))) "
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

    public void Add(Dictionary<PartitionId, PartitionSize> changes)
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
                [.. _unsaved.Order().Select(partition => KeyValuePair.Create(partition, _sizes.GetValueOrDefault(partition)))];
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
