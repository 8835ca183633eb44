using System.Runtime.InteropServices;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>Reads the first rows of a range from a voter's store, at a cost that depends only on the page.</summary>
/// <remarks>
/// A page is no snapshot. It has every key whose row exists throughout the scan, and is discarded if the role changes.
/// </remarks>
/// <param name="node">The node.</param>
/// <param name="group">The group, whose role changes if damage is found.</param>
/// <param name="scope">A key with the partition key, or the result of <see cref="Key.ScopeOf"/>.</param>
/// <param name="range">The range.</param>
/// <param name="limit">The most rows to return, including tombstones.</param>
internal sealed class RangeScan(ConsensusNode node, ConsensusGroup group, Key scope, SortRange range, int limit)
{
    /// <summary>The accepted ballot that a page shows for a row that is not synced. No key has one in epoch 0.</summary>
    public static readonly Ballot Unsynced = Ballot.Of(epoch: 0, round: 0, voter: 1);

    private readonly GroupReport _role = group.State.Report;
    private readonly List<RangeRow> _rows = [];
    private long _bytes;
    private bool _isLast, _hasFailed;
    private Key? _unreadable;
    private string? _error;

    /// <summary>Whether to read values, and end the page at its size limit. Otherwise only ballots are set.</summary>
    public bool WithValues { get; init; }

    /// <summary>Whether the range may be so short that the step should read its first rows itself.</summary>
    public bool MayBeShort { get; init; }

    /// <summary>The hash of a page, which is computed on the thread that has read it.</summary>
    public Func<ScannedRange, UInt128> Hash { get; init; } = static page => page.Digest();

    private bool IsDone => _hasFailed || _isLast || _rows.Count == limit || _bytes >= RangeReadRequest.PageBytes;

    /// <summary>Returns the key that a scan of a whole scope for one row reads singly, if there is one.</summary>
    public static IEnumerable<Key> FirstKeys(INodeStore store, PartitionId partition, Key scope)
    {
        List<RangeRow> rows = [];
        Ascending(
            store, partition, Bounds.Of(scope, SortRange.All), rows,
            () => new RowPacker(rows, limit: 1, recordBytes: null, static (_, accepted) => accepted));
        return rows.Select(row => scope.WithName(row.Name));
    }

    /// <summary>Reads the page in this step. Returns null if the store fails or is damaged.</summary>
    public ScannedRange? ReadNow()
    {
        Advance(limit);
        return Check();
    }

    /// <summary>Reads the page, and continues with it and its hash, or with null if that fails.</summary>
    public void Start(Action<ScannedRange?, UInt128> then)
    {
        var hash = UInt128.Zero;
        if (MayBeShort && node.Pages.InlineRows is > 0 and var rows && !Read(rows)) End();
        else if (!node.Pages.TryStart(scope.IsBucketScope ? ReadLane.Scan : ReadLane.Query, () => Read(limit), End))
            then(null, hash);

        bool Read(int most)
        {
            Advance(most);
            if (IsDone && !_hasFailed) hash = Hash(new ScannedRange(scope, _rows, _isLast));
            return !IsDone;
        }

        void End() => then(Check(), hash);
    }

    private ScannedRange? Check()
    {
        if (_error is not null) group.Rows.OnStoreFailed(_error);
        else group.Rows.CheckScanned();
        if (_unreadable is not null && ReferenceEquals(_role, group.State.Report))
            _ = group.Rows.Read(_unreadable, out _, mayOmitValue: !WithValues);
        return _hasFailed || !ReferenceEquals(_role, group.State.Report) ? null : new(scope, _rows, _isLast);
    }

    // This may run on any thread.
    private void Advance(int most)
    {
        var bounds = Bounds.Of(scope, _rows.Count == 0 ? range : range.After(scope.PlaceOf(_rows[^1].Name)));
        var (first, count) = (_rows.Count, Math.Min(most, limit - _rows.Count));
        try
        {
            _hasFailed = range.IsDescending && bounds.Before is null;
            var isAll = range.IsDescending ? Descending(bounds, count + 1) : Pack(bounds, count);
            var end = first;
            while (end < Math.Min(_rows.Count, first + count) && _bytes < RangeReadRequest.PageBytes && !_hasFailed)
                Complete(ref CollectionsMarshal.AsSpan(_rows)[end++], bounds);
            _isLast = isAll && end == _rows.Count;
            _rows.RemoveRange(end, _rows.Count - end);
        }
        catch (StoreFailedException fault)
        {
            _error = fault.Message;
            _hasFailed = true;
        }
    }

    // Reads a row that the scan has left unread, and counts its size.
    private void Complete(ref RangeRow row, Bounds bounds)
    {
        if (row.Record.Kind == RecordKind.Unknown)
        {
            var key = scope.WithName(row.Name);
            var read = GroupRows.TryReadStored(node.Store, group.Id.Partition, key, mayOmitValue: !WithValues, out _);
            if (read is null) _unreadable = key;

            // Only a corrupt row can be out of bounds, and its true key may be within them.
            if (read is not var (promised, accepted, record) || !bounds.Contains(key.Name)) _hasFailed = true;
            else row = RangeRow.Of(key, WithValues ? record : Record.Empty, AcceptedOf(promised, accepted));
        }

        _bytes += row.Name.Count + row.Record.Bytes.Count;
    }

    private Ballot AcceptedOf(Ballot promised, Ballot accepted) =>
        ConsensusGroup.HasSyncedIn(_role, promised) ? accepted : Unsynced;

    private bool Pack(Bounds bounds, int count) => Ascending(node.Store, group.Id.Partition, bounds, _rows, () =>
        new RowPacker(_rows, count, WithValues ? RangeReadRequest.PageBytes - _bytes : null, AcceptedOf)
        {
            ListsAllKeys = range.IsDescending,
        });

    // A scan's lower bound is exclusive, and the exact one has 4 KiB. A short one rarely lets another key in.
    private static bool Ascending(
        INodeStore store, PartitionId partition, Bounds bounds, List<RangeRow> rows, Func<RowPacker> newPacker)
    {
        var (first, near) = (rows.Count, bounds.First.Predecessor(bounds.First.Name.Length + 4));
        var isAll = store.Pack(partition, new RowBounds(near, bounds.Before), newPacker());
        foreach (ref readonly var row in CollectionsMarshal.AsSpan(rows)[first..])
        {
            if (bounds.First.Name.SequenceCompareTo(row.Name) <= 0 || near.Name.SequenceCompareTo(row.Name) >= 0)
                continue;
            rows.RemoveRange(first, rows.Count - first);
            return store.Pack(partition, new RowBounds(bounds.First.Predecessor(), bounds.Before), newPacker());
        }

        return isAll;
    }

    // A descending scan may skip corrupt rows, which a voter must notice. It therefore only finds the page's lowest key.
    private bool Descending(Bounds bounds, int count)
    {
        if (bounds.Before is not { } before) return true;
        var (first, found) = (_rows.Count, 0);
        while (true)
        {
            for (var wanted = found + count; found < wanted;)
            {
                var keys = node.Store.ScanKeysDescending(group.Id.Partition, before, wanted - found);
                var inRange = keys.TakeWhile(row => bounds.Contains(row.Key.Name)).Count();
                if (inRange == 0 || inRange < keys.Count)
                {
                    Reversed(bounds);
                    return true;
                }

                found += inRange;
                before = keys[^1].Key;
            }

            // Rows may have been removed meanwhile, and a short page would mark the end of the range.
            if (Reversed(bounds with { First = before }) >= count) return false;
        }

        int Reversed(Bounds covered)
        {
            _rows.RemoveRange(first, _rows.Count - first);
            Pack(covered, int.MaxValue);
            _rows.Reverse(first, _rows.Count - first);
            return _rows.Count - first;
        }
    }

    // The keys of a bucket from the first on, up to an exclusive bound or the bucket's end.
    private readonly record struct Bounds(Key First, Key? Before)
    {
        public static Bounds Of(Key scope, SortRange range) =>
            new(scope.LowerBound(range.From.Span), scope.UpperBound(range.To));

        public bool Contains(ReadOnlySpan<byte> name) =>
            name.SequenceCompareTo(First.Name) >= 0 && (Before is null || name.SequenceCompareTo(Before.Name) < 0);
    }
}
