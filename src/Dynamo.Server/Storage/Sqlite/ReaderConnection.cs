using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;

namespace Dynamo.Storage;

/// <summary>A connection that reads committed data. Used by one thread at a time.</summary>
internal sealed class ReaderConnection(string path, SqliteOptions options, LargeBodyCache? cache = null)
    : Connection(path, options, readOnly: true)
{
    private const string RecordColumns = "deleted, sum, generation, floor, body, large";
    private const string HintColumns = "stamp, p, sum, generation, floor, body, large";

    private LargeBodies? _bodies;
    private Statement? _record, _size, _scan, _descendingScan, _nextPartition, _lease, _hint, _scanHints, _cell;

    public LargeBodies Bodies => _bodies ??= new LargeBodies(this);

    // Only reads of single records use the cache. Scans would evict its contents, and must detect damage.
    private LargeBodies CachedBodies => field ??= new LargeBodies(this, cache);

    private Statement SingleRecord =>
        _record ??= Prepare($"SELECT {RecordColumns} FROM record WHERE p = ?1 AND b = ?2 AND n = ?3");

    private Statement AscendingScan => _scan ??= Prepare(
        $"SELECT b, n, {RecordColumns}, p FROM record WHERE (p, b, n) > (?1, ?2, ?3) ORDER BY p, b, n");

    private Statement DescendingScan => _descendingScan ??= Prepare(
        $"SELECT b, n, {RecordColumns}, p FROM record WHERE (p, b, n) < (?1, ?2, ?3) ORDER BY p DESC, b DESC, n DESC");

    public IndexTable Index => field ??= new IndexTable(this);

    /// <summary>Reads a record.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="key">The key.</param>
    /// <param name="longerThan">Large bodies above this size yield only version metadata; null reads all.</param>
    /// <param name="longest">The maximum body size to return in <paramref name="found"/>.</param>
    /// <param name="found">The row to cache, if it is intact and small enough.</param>
    public StoreRead Record(PartitionId partition, Key key, int? longerThan, long longest, out PackedRow? found)
    {
        found = null;
        var row = SingleRecord;
        row.Bind(1, partition.Index).Bind(2, key.BucketUtf8).Bind(3, key.Name);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return new StoreRead(StoreReadStatus.Missing);
        var metadataOnly = longerThan is { } bytes && row.NumberOrNull(5) is { } large && (bytes == 0 || Bodies.LengthOf(large) > bytes);
        if (!Rows.TryReadRecord(row, 0, partition, key, metadataOnly ? null : CachedBodies, out var stored))
            return new StoreRead(StoreReadStatus.Corrupt);
        if (metadataOnly) return new StoreRead(StoreReadStatus.Found, stored) { IsMetadataOnly = true };
        var packed = PackedRow.Of(stored, (RowKind)row.Number(0));
        if (packed.Body.Length <= longest) found = packed;
        return new StoreRead(StoreReadStatus.Found, stored);
    }

    /// <inheritdoc cref="IRowRebuilder.Rebuild"/>
    public StoredRecord? Rebuild(PartitionId partition, Key key, StoredRecord copy)
    {
        var row = SingleRecord;
        row.Bind(1, partition.Index).Bind(2, key.BucketUtf8).Bind(3, key.Name);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var (packed, large) = (PackedRow.Of(copy, new TermBuffer(), new WireWriter()), row.NumberOrNull(5));
        var inline = large is null ? packed.ToArray() : RecordCodec.ToBytes(RecordCodec.MetadataOf(copy.Record));
        foreach (var generation in (ReadOnlySpan<ulong>)[row.Unsigned(2), copy.Generation])
        {
            var sum = Rows.RecordChecksum(
                partition, key.BucketUtf8, key.Name, packed.Kind, generation, copy.Floor, inline, large);
            if (sum == row.Number(1)) return copy with { Generation = generation };
        }

        return null;
    }

    /// <inheritdoc cref="WriterConnection.SizeOf"/>
    public RowSize? SizeOf(RecordRow id)
    {
        var row = _size ??= Prepare(
            "SELECT deleted, LENGTH(body), large, CASE WHEN large < 0 THEN body END "
            + "FROM record WHERE p = ?1 AND b = ?2 AND n = ?3");
        row.Bind(1, id.Partition.Index).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var bytes = row.NumberOrNull(2) is { } large ? Bodies.LengthOf(row.Bytes(3), large) : row.Number(1);
        return new RowSize(row.Number(0) == (long)RowKind.Deleted, bytes);
    }

    /// <summary>Returns whether all terms of a record are indexed; true for a missing or corrupt record.</summary>
    public bool IsIndexed(PartitionId partition, Key key) =>
        Record(partition, key, longerThan: 0, longest: 0, out _).Stored is not { } stored
            || Index.HasAll(partition, key, IndexRows.TermsOf(RecordCodec.ToBytes(stored.Record)));

    /// <summary>Starts a walk over the rows of a range. It must be disposed before another one starts.</summary>
    public RecordCursor Cursor(PartitionId partition, KeyRange range, CorruptKeys? corruptKeys)
    {
        BindAfter(AscendingScan.Bind(1, partition.Index), range.After);
        if (range.BucketUtf8 is { } only) AscendingScan.Bind(2, only);
        return new RecordCursor(AscendingScan, partition, range, corruptKeys);
    }

    /// <summary>Returns records in key order, skipping corrupt ones.</summary>
    /// <param name="partition">Their partition.</param>
    /// <param name="after">The exclusive lower bound; null for no bound.</param>
    /// <param name="metadataOnly">Whether to return only the version metadata of large records.</param>
    /// <param name="corruptKeys">Collects the rows whose key is corrupt; null to skip the search for them.</param>
    public IEnumerable<(Key Key, StoredRecord Item)> Records(
        PartitionId partition, Key? after, bool metadataOnly, CorruptKeys? corruptKeys = null)
    {
        var bodies = metadataOnly ? null : Bodies;
        foreach (var (key, row, isIntact) in ScanRecords(partition, new KeyRange(null, after), corruptKeys))
            if (isIntact && Rows.TryReadVerifiedRecord(row, 2, bodies, out var stored)) yield return (key, stored);
    }

    /// <summary>Returns the rows of a range as <see cref="RowScans.ScanBetween"/> does.</summary>
    /// <remarks>It takes large values from the row cache, but adds none, so that a long scan evicts nothing.</remarks>
    public IEnumerable<(Key Key, StoredRecord? Item)> RecordsIn(
        PartitionId partition, KeyRange range, CorruptKeys corruptKeys, long? valueBytes, RowCache rowCache)
    {
        foreach (var (key, row, isIntact) in ScanRecords(partition, range, corruptKeys))
        {
            if (isIntact && range.EndsBefore(key)) yield break;
            var readsLarge = valueBytes is not null && row.NumberOrNull(7) is not null;
            StoredRecord? stored = null;
            if (isIntact && !(readsLarge && valueBytes <= 0))
            {
                if (readsLarge && rowCache.Read(new RecordRow(partition, key)) is { } cached) stored = cached.Stored();
                else if (Rows.TryReadVerifiedRecord(row, 2, readsLarge ? Bodies : null, out var read)) stored = read;
                if (readsLarge) valueBytes -= stored?.Record.EstimatedSize ?? 0;
            }

            yield return (key, stored);
        }
    }

    /// <summary>Returns keys in order and whether they are deleted, including those of damaged records.</summary>
    /// <remarks>
    /// Rows with a corrupt key go to <c>corruptKeys</c>, or are returned as well if that is null. Keys that have
    /// expired at <c>now</c> count as deleted.
    /// </remarks>
    public IEnumerable<(Key Key, bool Item)> Keys(
        PartitionId partition, KeyRange range, CorruptKeys? corruptKeys = null, Instant now = default) =>
        ScanRecords(partition, range, corruptKeys).Select(at => (at.Key, IsDeleted(at.Row)
            || (now != default && at.IsIntact && RecordCodec.LastExpiryOf(at.Row.Bytes(6)) <= now.Microseconds)));

    /// <summary>Returns the keys of intact rows that precede a key in its bucket, in descending order.</summary>
    /// <remarks>As in an ascending scan, only an intact row can end the range.</remarks>
    public IEnumerable<(Key Key, bool IsDeleted)> KeysBefore(PartitionId partition, Key before)
    {
        var rows = DescendingScan;
        rows.Bind(1, partition.Index).Bind(2, before.BucketUtf8).Bind(3, before.Name);
        using var reset = rows.ResetOnExit();
        Key? previous = null;
        while (rows.Step())
        {
            var at = new PartitionId(unchecked((int)rows.Number(8)));
            if (!Rows.IsIntact(rows, 2, at, rows.Bytes(0), rows.Bytes(1), out _, out _)) continue;
            var order = at != partition ? at.CompareTo(partition) : rows.Bytes(0).SequenceCompareTo(before.BucketUtf8);
            if (order < 0) yield break;
            // A corrupt key can mislead the initial seek, which then starts too high.
            if (order > 0 || !TryReadKey(rows, out var key) || key.CompareTo(before) >= 0) continue;
            if (previous is not null && key.CompareTo(previous) >= 0)
                throw new SqliteFailure(SQLitePCL.raw.SQLITE_CORRUPT, "its records are out of order");
            previous = key;
            yield return (key, IsDeleted(rows));
        }
    }

    // A tombstone with pending changes has an index term, so its kind does not show that it is deleted.
    private static bool IsDeleted(Statement scan) => (RowKind)scan.Number(2) switch
    {
        RowKind.Deleted => true,
        RowKind.Indexed => RecordCodec.IsCapturedTombstone(scan.Bytes(6)),
        _ => false,
    };

    /// <summary>Returns whether a row next to a missing key has a corrupt key, and collects such rows.</summary>
    /// <remarks>A row keeps its place in the B-tree, so a search that its corrupt key misleads ends beside it.</remarks>
    public bool HasCorruptNeighbor(PartitionId partition, Key key, CorruptKeys corruptKeys)
    {
        return StartsWithCorruptKey(AscendingScan) || StartsWithCorruptKey(DescendingScan);

        bool StartsWithCorruptKey(Statement rows)
        {
            rows.Bind(1, partition.Index).Bind(2, key.BucketUtf8).Bind(3, key.Name);
            using var reset = rows.ResetOnExit();
            if (!rows.Step()) return false;
            var at = new PartitionId(unchecked((int)rows.Number(8)));
            return !Rows.IsIntact(rows, 2, at, rows.Bytes(0), rows.Bytes(1), out _, out _)
                && corruptKeys.TryAdd(rows, partition);
        }
    }

    /// <summary>The partitions that have records, in order.</summary>
    public List<PartitionId> Partitions()
    {
        // One seek per partition; DISTINCT would walk all records.
        var next = _nextPartition ??= Prepare("SELECT p FROM record WHERE p > ?1 ORDER BY p LIMIT 1");
        var found = new List<PartitionId>();
        using var reset = next.ResetOnExit();
        next.Bind(1, -1);
        while (next.Step())
        {
            found.Add(new PartitionId((int)next.Number(0)));
            next.Reset();
            next.Bind(1, found[^1].Index);
        }

        return found;
    }

    /// <summary>The lease of a partition; null when there is none or it is damaged.</summary>
    public GenerationLease? Lease(PartitionId partition)
    {
        var row = _lease ??= Prepare("SELECT sum, generation, upto FROM lease WHERE p = ?1");
        row.Bind(1, partition.Index);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var lease = new GenerationLease(row.Unsigned(1), row.Unsigned(2));
        var asSealed = lease with { IsSealed = true };
        return row.Number(0) == Rows.LeaseChecksum(partition, lease) ? lease
            : row.Number(0) == Rows.LeaseChecksum(partition, asSealed) ? asSealed
            : null;
    }

    /// <summary>The hint of a row; null when there is none or it is damaged.</summary>
    /// <param name="id">The row.</param>
    /// <param name="stamp">The stored stamp, even if the hint is damaged; null if there is no row.</param>
    public Hint? Hint(HintRow id, out ulong? stamp)
    {
        var row = _hint ??= Prepare($"SELECT {HintColumns} FROM hint WHERE owner = ?1 AND b = ?2 AND n = ?3");
        row.Bind(1, id.Owner.Name).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name);
        stamp = null;
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        stamp = row.Unsigned(0);
        return Rows.TryReadHint(row, 0, id.Owner, id.Key, Bodies, out var hint) ? hint : null;
    }

    /// <summary>Returns an owner's hints in key order. A corrupt one is null, but has its stamp.</summary>
    public IEnumerable<(Key Key, (Hint? Hint, ulong Stamp) Item)> Hints(NodeId owner, Key? after)
    {
        var rows = _scanHints ??= Prepare(
            $"SELECT b, n, {HintColumns} FROM hint WHERE owner = ?1 AND (b, n) > (?2, ?3) ORDER BY b, n");
        rows.Bind(1, owner.Name);
        return Walk<(Hint?, ulong)>(BindAfter(rows, after), row =>
        {
            if (!TryReadKey(row, out var key)) return null;
            return (key, (Rows.TryReadHint(row, 2, owner, key, Bodies, out var hint) ? hint : null, row.Unsigned(2)));
        });
    }

    /// <summary>Returns a metadata entry, or null if it does not exist.</summary>
    /// <exception cref="SqliteFailure">It is damaged.</exception>
    public ReadOnlyMemory<byte>? MetadataEntry(string name)
    {
        var row = _cell ??= Prepare("SELECT sum, bytes FROM cell WHERE name = ?1");
        row.Bind(1, name);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var bytes = row.Bytes(1).ToArray();
        if (row.Number(0) == Rows.MetadataChecksum(name, bytes)) return bytes;
        throw new SqliteFailure(SQLitePCL.raw.SQLITE_CORRUPT, $"the metadata entry '{name}' fails its checksum");
    }

    private IEnumerable<(Key Key, Statement Row, bool IsIntact)> ScanRecords(
        PartitionId partition, KeyRange range, CorruptKeys? corruptKeys)
    {
        using var rows = Cursor(partition, range, corruptKeys);
        while (rows.MoveNext())
            if (rows.ReadKey() is { } key) yield return (key, rows.Row, rows.IsIntact);
    }

    private static Statement BindAfter(Statement rows, Key? after) => after is null
        ? rows.Bind(2, ReadOnlySpan<byte>.Empty).Bind(3, ReadOnlySpan<byte>.Empty)
        : rows.Bind(2, after.BucketUtf8).Bind(3, after.Name);

    private static bool TryReadKey(Statement row, out Key key) => Key.TryRead(row.Bytes(0), row.Bytes(1), out key);

    // Skips rows for which read returns null. The reset ends the snapshot, which would keep the log from restarting.
    private static IEnumerable<(Key Key, T Item)> Walk<T>(Statement rows, Func<Statement, (Key, T)?> read)
    {
        using var reset = rows.ResetOnExit();
        while (rows.Step())
            if (read(rows) is { } row) yield return row;
    }

    // Suffixes that sort after and before all row names with a given prefix.
    private const byte AboveAll = byte.MaxValue, BelowAll = 0;

    private Statement? _rowsOf;

    /// <summary>Passes the rows of a CRDT to a callback in key order, undecoded since there may be many.</summary>
    /// <remarks>
    /// The row of <c>whole</c>, the CRDT's key, is included; <c>after</c> is exclusive. <c>pending</c> holds the sorted
    /// changes in the range that are not in the database yet. The page ends with the row that reaches <c>maxBytes</c>.
    /// </remarks>
    /// <returns>Whether more rows may follow.</returns>
    public bool ReadRows(
        PartitionId partition, Key whole, Key? after, List<(Key Key, Pending Pending)> pending, int limit, long maxBytes, TakeRow take)
    {
        var rows = _rowsOf ??= Prepare(
            $"SELECT n, {RecordColumns} FROM record WHERE p = ?1 AND b = ?2 AND n >= ?3 AND n < ?4 ORDER BY n");
        rows.Bind(1, partition.Index).Bind(2, whole.BucketUtf8)
            .Bind(3, after is null ? whole.Name : [.. after.Name, BelowAll]).Bind(4, [.. whole.Name, AboveAll]);
        using var reset = rows.ResetOnExit();
        var (taken, bytes, next) = (0, 0L, 0);
        var hasRow = rows.Step();
        while (hasRow || next < pending.Count)
        {
            if (taken == limit || bytes >= maxBytes) return true;
            var name = hasRow ? rows.Bytes(0) : default;
            var order = !hasRow ? 1 : next == pending.Count ? -1 : name.SequenceCompareTo(pending[next].Key.Name);
            if (order < 0) Take(name, Rows.ReadBody(rows, 1, partition, whole.BucketUtf8, name, Bodies));
            else if (pending[next].Pending.Change is StoreChange.PutRecord put) Take(put.Key.Name, RecordCodec.ToBytes(put.Stored.Record));
            if (order >= 0) next++;
            if (order <= 0) hasRow = rows.Step();
        }

        return false;

        void Take(ReadOnlySpan<byte> name, ReadOnlySpan<byte> body)
        {
            take(name, body);
            taken++;
            bytes += body.Length;
        }
    }
}
