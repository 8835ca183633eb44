using Dynamo.Core.Replication;

namespace Dynamo.Storage;

/// <summary>Merges the queued, logged and stored rows of a range for <see cref="RowScans.Pack"/>.</summary>
/// <remarks>It takes records from the row cache, but adds none, so that a long scan evicts nothing.</remarks>
internal readonly struct PackedScan(PartitionId partition, RowBounds bounds, RowCache cache, RowPacker to)
{
    /// <summary>Returns whether all rows have fit. For each key, the first input that has it counts.</summary>
    /// <param name="pending">All queued changes of the range.</param>
    /// <param name="logged">More rows of the redo log than the page can use, or all.</param>
    /// <param name="rows">The rows of the database.</param>
    /// <param name="bodies">The large values, from the cursor's connection.</param>
    public bool Run(
        List<(Key Key, Pending Pending)> pending, List<(Key Key, (ulong Generation, ulong Floor) Numbers)> logged,
        RecordCursor rows, LargeBodies bodies)
    {
        var (nextPending, nextLogged) = (0, 0);
        var hasRow = MoveNext(rows);
        while (true)
        {
            var queued = nextPending < pending.Count ? pending[nextPending].Key : null;
            var recent = nextLogged < logged.Count ? logged[nextLogged].Key : null;
            var newer = queued is null || recent?.CompareTo(queued) < 0 ? recent : queued;
            if (newer is null && !hasRow) return true;

            var order = newer is null ? -1 : !hasRow ? 1 : rows.Name.SequenceCompareTo(newer.Name);
            var change = order >= 0 && ReferenceEquals(newer, queued) ? pending[nextPending++].Pending.Change : null;
            if (change is not StoreChange.RemoveRecord && to.IsFull) return false;
            if (order < 0) AddStored(rows, bodies);
            else if (change is StoreChange.PutRecord put) AddQueued(put);
            else if (change is null) AddLogged(recent!, logged[nextLogged].Numbers);

            if (order >= 0 && recent?.CompareTo(newer) == 0) nextLogged++;
            if (order <= 0) hasRow = MoveNext(rows);
        }
    }

    private bool MoveNext(RecordCursor rows) =>
        rows.MoveNext() && !(rows.IsIntact && bounds.Before?.Name.SequenceCompareTo(rows.Name) <= 0);

    private void AddQueued(StoreChange.PutRecord put) => to.Add(
        put.Key.Name, put.Stored.Generation, put.Stored.Floor,
        to.WantsRecord ? RecordCodec.ToBytes(put.Stored.Record) : []);

    // A record that is not cached is left to a single read.
    private void AddLogged(Key key, (ulong Generation, ulong Floor) numbers)
    {
        if (!to.WantsRecord || !TryAddCached(key.Name)) to.Add(key.Name, numbers.Generation, numbers.Floor, []);
    }

    private void AddStored(RecordCursor row, LargeBodies bodies)
    {
        if (!row.IsIntact) to.AddUnread(row.Name);
        else if (!to.WantsRecord) to.Add(row.Name, row.Generation, row.Floor, []);
        else if (row.Large is not { } large) to.Add(row.Name, row.Generation, row.Floor, row.Body);
        else if (!TryAddCached(row.Name)) to.Add(row.Name, row.Generation, row.Floor, bodies.Read(row.Body, large));
    }

    private bool TryAddCached(ReadOnlySpan<byte> name) =>
        cache.TryPack(new RowName(partition, bounds.After.BucketUtf8, name), to);
}
