using System.Diagnostics;
using Dynamo.Core.Consensus;

namespace Dynamo.Storage;

/// <summary>The connection that changes the database. It belongs to the writer thread.</summary>
internal sealed class WriterConnection : Connection
{
    // SQLITE_DBSTATUS_CACHE_WRITE: pages written since the counter was last reset.
    private const int PagesWritten = 9;

    private readonly TermBuffer _terms = new();
    private readonly WireWriter _scratch = new(4096);
    private readonly Statement _begin, _commit, _selectPrevious, _putRecord, _removeRecord, _selectPreviousHint, _putHint, _removeHint,
        _putLease, _putMetadata, _updateCounts, _saveSize, _putRedoState, _putSuperseded;

    // A record that leaves the redo log changes the table of counts, but not the totals, which already include it.
    private readonly CountChanges _counts = new(), _flushedCounts = new();
    private readonly List<(RecordRow Id, PackedRow? Row)> _changed = [];
    private readonly RowCache _cache;
    private readonly Memtable _memtable;
    private readonly LargeBodies _bodies;
    private readonly StagedTerms _staged;
    private readonly IndexWriter _index;
    private readonly Func<long> _nextLargeId;
    private Statement? _selectRecord;
    private int _format = Schema.Version;

    /// <summary>Opens the connection. <paramref name="nextLargeId"/> must return unique ids for large bodies.</summary>
    public WriterConnection(
        string path, SqliteOptions options, RowCache cache, Memtable memtable, StagedTerms staged,
        Func<long> nextLargeId)
        : base(path, options, readOnly: false)
    {
        _cache = cache;
        _memtable = memtable;
        _nextLargeId = nextLargeId;
        _bodies = new LargeBodies(this);
        _staged = staged;
        _index = new IndexWriter(this, staged, 2 * options.MaxStagedBytes, () => RaiseFormat(Schema.ReindexedVersion));
        try
        {
            // Automatic checkpoints are off: Checkpointer runs them on its own thread, so that no put waits.
            var sync = options.Sync == SyncMode.Full ? "FULL" : "NORMAL";
            Execute($"PRAGMA journal_mode = WAL; PRAGMA synchronous = {sync}; "
                + "PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = 67108864");
            Checkpointer.Guard(this, options);
            // The encrypting library would rewrite every page that is freed, although it is unreadable without the key.
            if (options.DataKey is not null) Execute("PRAGMA secure_delete = OFF");
            _begin = Prepare("BEGIN IMMEDIATE");
            _commit = Prepare("COMMIT");
            _selectPrevious = Prepare(
                "SELECT deleted, LENGTH(body), large, CASE WHEN deleted = 2 OR large < 0 THEN body END "
                + "FROM record WHERE p = ?1 AND b = ?2 AND n = ?3");
            _putRecord = Prepare("INSERT OR REPLACE INTO record VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)");
            _removeRecord = Prepare("DELETE FROM record WHERE p = ?1 AND b = ?2 AND n = ?3");
            _selectPreviousHint = Prepare("SELECT stamp, large FROM hint WHERE owner = ?1 AND b = ?2 AND n = ?3");
            _putHint = Prepare("INSERT OR REPLACE INTO hint VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)");
            _removeHint = Prepare("DELETE FROM hint WHERE owner = ?1 AND b = ?2 AND n = ?3 AND stamp = ?4");
            _putLease = Prepare("INSERT OR REPLACE INTO lease VALUES (?1, ?2, ?3, ?4)");
            _putMetadata = Prepare("INSERT OR REPLACE INTO cell VALUES (?1, ?2, ?3)");
            _saveSize = Prepare("INSERT OR REPLACE INTO size VALUES (?1, ?2, ?3)");
            _putRedoState = Prepare("INSERT OR REPLACE INTO redo VALUES (?1, ?2, ?3)");
            _putSuperseded = Prepare("INSERT OR REPLACE INTO superseded_row VALUES (?1, ?2, ?3, ?4, ?5)");
            _updateCounts = Prepare("UPDATE tally SET records = records + ?1, tombstones = tombstones + ?2");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Begins a transaction, waiting for the write lock.</summary>
    public void Begin()
    {
        _counts.Clear();
        _flushedCounts.Clear();
        _changed.Clear();
        _begin.Run();
    }

    /// <summary>Commits, and returns the change in the totals. It is valid until the next transaction.</summary>
    public CountChanges Commit()
    {
        var (records, tombstones) = (_counts.Records + _flushedCounts.Records, _counts.Tombstones + _flushedCounts.Tombstones);
        if (records != 0 || tombstones != 0) _updateCounts.Bind(1, records).Bind(2, tombstones).Run();
        _commit.Run();
        _cache.Commit(_changed);
        _index.OnCommitted();
        return _counts;
    }

    /// <summary>Saves partition sizes in the open transaction.</summary>
    public void SaveSizes(IEnumerable<KeyValuePair<PartitionId, PartitionSize>> sizes)
    {
        foreach (var (partition, size) in sizes)
            _saveSize.Bind(1, partition.Index).Bind(2, size.Keys).Bind(3, size.Bytes).Run();
    }

    /// <summary>Stores a row of the table <c>redo</c> in the open transaction.</summary>
    public void PutRedoState(int id, long sum, ReadOnlySpan<byte> bytes) =>
        _putRedoState.Bind(1, id).Bind(2, sum).Bind(3, bytes).Run();

    /// <summary>Stores a mark of <see cref="SupersededRecords"/> in the open transaction.</summary>
    public void PutSuperseded(long position, long sum, RecordRow id) => _putSuperseded
        .Bind(1, position).Bind(2, sum).Bind(3, id.Partition.Index).Bind(4, id.Key.BucketUtf8).Bind(5, id.Key.Name).Run();

    /// <summary>Commits a write without net effect, to test whether the disk accepts writes.</summary>
    public void Probe()
    {
        // The page must change, or SQLite skips the write.
        Begin();
        Execute("UPDATE tally SET opened = opened + 1; UPDATE tally SET opened = opened - 1");
        _commit.Run();
    }

    /// <summary>Rolls back any open transaction; returns false if the connection is no longer usable.</summary>
    public bool TryRollback()
    {
        if (InTransaction) _ = Handle.Execute("ROLLBACK");
        _index.OnRolledBack();
        _format = Schema.Version;
        return !InTransaction;
    }

    /// <summary>Returns the number of pages written to the log since the last call.</summary>
    public int TakePagesWritten() => Handle.TakeCounter(PagesWritten);

    /// <summary>Applies a change in the open transaction.</summary>
    public void Apply(StoreChange change)
    {
        switch (change)
        {
            case StoreChange.PutRecord { IsPromise: true } put when TryPutPromise(put):
                break;
            case StoreChange.PutRecord { IsReindexed: true } put when _staged.IsAllowed && TryPutReindexed(put):
                break;
            case StoreChange.PutRecord put:
                PutRecord(new RecordRow(put.Partition, put.Key), put.Stored, put.SkipsCache);
                break;
            case StoreChange.RemoveRecord remove:
                RemoveRecord(new RecordRow(remove.Partition, remove.Key));
                break;
            case StoreChange.PutHint put:
                PutHint(put.Hint);
                break;
            case StoreChange.RemoveHint remove:
                RemoveLargeBodyOfHint(remove.Owner, remove.Key, remove.Stamp);
                _removeHint.Bind(1, remove.Owner.Name).Bind(2, remove.Key.BucketUtf8).Bind(3, remove.Key.Name)
                    .Bind(4, remove.Stamp).Run();
                break;
            case StoreChange.PutLease { Lease: var lease } put:
                _putLease.Bind(1, put.Partition.Index).Bind(2, Rows.LeaseChecksum(put.Partition, lease))
                    .Bind(3, lease.Generation).Bind(4, lease.LeasedUpTo).Run();
                break;
            case StoreChange.PutMetadata put:
                _putMetadata.Bind(1, put.Name).Bind(2, Rows.MetadataChecksum(put.Name, put.Bytes.Span)).Bind(3, put.Bytes.Span)
                    .Run();
                break;
            default:
                throw new UnreachableException($"Unknown change {change.GetType().Name}.");
        }
    }

    /// <summary>Stores a record of the redo log in the open transaction. A corrupt one becomes a corrupt row.</summary>
    /// <remarks>Keeping the previous row instead would silently bring back an older value.</remarks>
    public void Flush(RecordRow id, LoggedRow logged, StoredRecord? prefetched = null)
    {
        var stored = prefetched ?? logged.Read();
        var previous = ReadPrevious(id);
        _flushedCounts.Replace(id, previous?.Size, logged.Size);
        if (stored is not null)
        {
            Replace(id, previous, stored);
            return;
        }

        Release(id, previous, []);
        var kind = logged.Size.IsDeleted ? RowKind.Deleted : RowKind.Plain;
        var invalidSum = ~Rows.RecordChecksum(id.Partition, id.Key.BucketUtf8, id.Key.Name, kind, 0, 0, [], null);
        _putRecord.Bind(1, id.Partition.Index).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name).Bind(4, (long)kind)
            .Bind(5, invalidSum).Bind(6, 0L).Bind(7, 0L).Bind(8, ReadOnlySpan<byte>.Empty).Bind(9, (long?)null).Run();
    }

    /// <summary>Returns the size of a row in the database, or null if there is no such row.</summary>
    public RowSize? SizeOf(RecordRow id) => ReadPrevious(id)?.Size;

    /// <summary>Rewrites a record in the current format and adds missing index rows, in the open transaction.</summary>
    public void Rewrite(PartitionId partition, Key key)
    {
        var row = SelectRecord(partition, key);
        RowKind kind;
        long? large;
        StoredRecord stored;
        using (row.ResetOnExit())
        {
            // A corrupt record stays until another owner's copy replaces it.
            if (!row.Step() || !Rows.TryReadRecord(row, 0, partition, key, _bodies, out stored)) return;
            (kind, large) = ((RowKind)row.Number(0), row.NumberOrNull(5));
        }

        var terms = IndexRows.TermsOf(RecordCodec.ToBytes(stored.Record));
        if (kind == RowKind.Indexed || large is not null) _index.Mend(new RecordRow(partition, key), terms);
        // A logged record is about to replace the row, and the cache must not receive the older one.
        if (kind == RowKind.Indexed || _memtable.Find(new RecordRow(partition, key)) is not null) return;
        if (large is null)
        {
            PutRecord(new RecordRow(partition, key), stored);
        }
        else if (terms.Count > 0)
        {
            // Keep the large body, and rewrite only the version metadata, which lacks the terms.
            Store(partition, key, stored, RowKind.Indexed, VersionMetadataOf(stored.Record), large);
            _changed.Add((new RecordRow(partition, key), null));
        }
    }

    /// <summary>Removes an orphaned index row, and adds it again if its record now has the term.</summary>
    public void RepairTerm(OrphanedTerm damaged)
    {
        _index.Remove(damaged);
        if (Key.TryRead(damaged.Bucket, damaged.Place.Name.Span, out var key)) Rewrite(new PartitionId(unchecked((int)damaged.Partition)), key);
    }

    /// <summary>Takes one step of a merge in the open transaction.</summary>
    public void MergeStagedTerms() => _index.Merge(MergeSchedule.RowsPerStep, MergeSchedule.StepTime);

    /// <summary>Deletes a row whose key is corrupt, inside the open transaction. Returns false if it is gone.</summary>
    public bool Discard(CorruptKeyRow row)
    {
        // The row may be out of order, so it must be found by a scan and deleted at the cursor, not searched by key.
        // The unary plus and the casts keep SQLite from using the key.
        using var delete = new Statement(Handle, """
            DELETE FROM record WHERE p BETWEEN ?1 AND ?2
            AND +p = ?3 AND CAST(b AS BLOB) = ?4 AND CAST(n AS BLOB) = ?5 AND sum = ?6
            """);
        var (partition, bucket, name) = row.Stored;
        delete.Bind(1, row.From).Bind(2, row.To).Bind(3, partition).Bind(4, bucket).Bind(5, name).Bind(6, row.Sum).Run();
        if (Handle.Changes == 0) return false;
        var bytes = row.Bytes;
        if (row.Large is { } id)
        {
            bytes += _bodies.LengthOf(id);
            _bodies.Remove(id);
        }

        _counts.Add(row.Partition, -1, row.IsDeleted, bytes);
        // The cache may still hold the record under its original key, which would hide the loss from anti-entropy.
        _cache.Clear();
        return true;
    }

    private static byte[] VersionMetadataOf(Record record) => RecordCodec.ToBytes(RecordCodec.MetadataOf(record));

    private void PutRecord(RecordRow id, StoredRecord stored, bool skipsCache = false)
    {
        var previous = FindPrevious(id, out var visible);
        var row = Replace(id, previous, stored);
        _changed.Add((id, !skipsCache && row.Body.Length <= _cache.MaxBodyBytes ? row : null));
        _counts.Replace(id, visible, row.Size);
    }

    // A ballot has one value, so a row with the same accepted ballot keeps its large body and its index rows.
    private bool TryPutPromise(StoreChange.PutRecord put)
    {
        var (partition, key, stored) = put;
        if (_memtable.Find(new RecordRow(partition, key)) is not null) return false;
        var row = SelectRecord(partition, key);
        using var reset = row.ResetOnExit();
        if (!row.Step() || row.Unsigned(3) != stored.Floor
            || !Rows.IsIntact(row, 0, partition, key.BucketUtf8, key.Name, out var body, out var large)) return false;
        var (kind, inline) = ((RowKind)row.Number(0), body.ToArray());
        row.Reset();
        Store(partition, key, stored, kind, inline, large);
        _changed.Add((new RecordRow(partition, key), null));
        return true;
    }

    // Fails if the payload differs, because the item may then have moved within an index that is being read.
    private bool TryPutReindexed(StoreChange.PutRecord put)
    {
        var (id, stored) = (new RecordRow(put.Partition, put.Key), put.Stored);
        var body = RecordCodec.ToBytes(stored.Record, _scratch);
        if (_memtable.Find(id) is not null || ReadIntact(id) is not var (earlier, large)
            || RecordCodec.MetadataOfConsistent(body, _scratch) is not { } outline
            || !body.AsSpan().SequenceEqual(RecordCodec.WithPayloadOf(outline, earlier))) return false;
        var previous = new PreviousRow(new RowSize(false, earlier.Length), large, IndexRows.TermsOf(earlier));
        if (large is { } kept && body.Length > LargeBodies.MaxInlineBytes)
        {
            RaiseFormat(Schema.ReindexedVersion);
            var terms = IndexRows.TermsOf(outline);
            _index.Change(id, previous.Terms, terms, isReindexed: true);
            var kind = terms.Count > 0 ? RowKind.Indexed : RowKind.Plain;
            Store(id.Partition, id.Key, stored, kind, outline, ~LargeBodies.IdIn(kept));
        }
        else
        {
            Replace(id, previous, stored, isReindexed: true);
        }

        _changed.Add((id, null));
        _counts.Replace(id, previous.Size, new RowSize(false, body.Length));
        return true;
    }

    private (byte[] Record, long? Large)? ReadIntact(RecordRow id)
    {
        var row = SelectRecord(id.Partition, id.Key);
        using var reset = row.ResetOnExit();
        if (!row.Step()
            || !Rows.IsIntact(row, 0, id.Partition, id.Key.BucketUtf8, id.Key.Name, out var inline, out var large))
            return null;
        var record = large is { } body ? _bodies.Read(inline, body) : inline.ToArray();
        return record is null ? null : (record, large);
    }

    private Statement SelectRecord(PartitionId partition, Key key) => (_selectRecord ??= Prepare(
            "SELECT deleted, sum, generation, floor, body, large FROM record WHERE p = ?1 AND b = ?2 AND n = ?3"))
        .Bind(1, partition.Index).Bind(2, key.BucketUtf8).Bind(3, key.Name);

    private void RemoveRecord(RecordRow id)
    {
        var previous = FindPrevious(id, out var visible);
        if (visible is null) return;
        Release(id, previous, []);
        _removeRecord.Bind(1, id.Partition.Index).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name).Run();
        _changed.Add((id, null));
        _counts.Replace(id, visible, null);
    }

    private PackedRow Replace(RecordRow id, PreviousRow? previous, StoredRecord stored, bool isReindexed = false)
    {
        // The row outlives the scratch buffer's content, so it needs the record's own encoding.
        var body = RecordCodec.ToBytes(stored.Record, _scratch);
        var row = PackedRow.Of(stored, _terms, _scratch);
        Release(id, previous, _terms.ToArray(), isReindexed);
        var (inline, large) = Store(stored.Record, body);
        Store(id.Partition, id.Key, stored, row.Kind, inline, large);
        return row;
    }

    // Removes the large body of a row that is about to be replaced or deleted, and gives the row its new index terms.
    private void Release(
        RecordRow id, PreviousRow? previous, IReadOnlyList<IndexedTerm> terms, bool isReindexed = false)
    {
        if (previous?.Large is { } large)
        {
            _bodies.Remove(large);
            _cache.Large.Remove(LargeBodies.IdIn(large));
        }

        _index.Change(id, previous?.Terms ?? [], terms, isReindexed);
    }

    private void RaiseFormat(int needed)
    {
        if (needed <= _format) return;
        Schema.Raise(this, needed);
        _format = needed;
    }

    private void Store(PartitionId partition, Key key, StoredRecord stored, RowKind kind, byte[] inline, long? large)
    {
        if (_format < Schema.CapturedVersion) RaiseFormat(Schema.VersionOf(key, inline));
        var sum = Rows.RecordChecksum(partition, key.BucketUtf8, key.Name, kind, stored.Generation, stored.Floor, inline, large);
        _putRecord.Bind(1, partition.Index).Bind(2, key.BucketUtf8).Bind(3, key.Name).Bind(4, (long)kind).Bind(5, sum)
            .Bind(6, stored.Generation).Bind(7, stored.Floor).Bind(8, inline).Bind(9, large).Run();
    }

    private void PutHint(Hint hint)
    {
        RemoveLargeBodyOfHint(hint.Owner, hint.Key, null);
        var stored = hint.Stored;
        var (inline, large) = Store(stored.Record, RecordCodec.ToBytes(stored.Record, _scratch));
        var sum = Rows.HintChecksum(
            hint.Owner, hint.Partition, hint.Key.BucketUtf8, hint.Key.Name, hint.Stamp,
            stored.Generation, stored.Floor, inline, large);
        _putHint.Bind(1, hint.Owner.Name).Bind(2, hint.Key.BucketUtf8).Bind(3, hint.Key.Name).Bind(4, hint.Stamp)
            .Bind(5, hint.Partition.Index).Bind(6, sum).Bind(7, stored.Generation).Bind(8, stored.Floor).Bind(9, inline)
            .Bind(10, large).Run();
    }

    // Stores a large body separately. Returns the inline bytes and the large body's id, if any.
    private (byte[] Inline, long? Large) Store(Record record, byte[] body)
    {
        if (body.Length <= LargeBodies.MaxInlineBytes) return (body, null);
        var id = _nextLargeId();
        _bodies.Put(id, body);
        return (VersionMetadataOf(record), id);
    }

    // Removes the large body of a hint that is about to be deleted. If a stamp is given, it must match.
    private void RemoveLargeBodyOfHint(NodeId owner, Key key, ulong? stamp)
    {
        long? large = null;
        _selectPreviousHint.Bind(1, owner.Name).Bind(2, key.BucketUtf8).Bind(3, key.Name);
        using (_selectPreviousHint.ResetOnExit())
        {
            if (_selectPreviousHint.Step() && (stamp is null || stamp == _selectPreviousHint.Unsigned(0)))
                large = _selectPreviousHint.NumberOrNull(1);
        }

        if (large is { } id) _bodies.Remove(id);
    }

    // Returns the database's row, and the size of the record that readers see, which may be in the redo log.
    private PreviousRow? FindPrevious(RecordRow id, out RowSize? visible)
    {
        var logged = _memtable.Find(id)?.Size;
        // A row changes at most once per transaction, so the cache is current. It lacks the id of a large body.
        var previous = logged is null && _cache.Peek(id) is { BodyBytes: <= LargeBodies.MaxInlineBytes } cached
            ? new PreviousRow(cached.Size, null, cached.Indexed is { } indexed ? IndexRows.TermsOf(indexed) : [])
            : ReadPrevious(id);
        if (logged is not null) _flushedCounts.Replace(id, previous?.Size, logged);
        visible = logged ?? previous?.Size;
        return previous;
    }

    private PreviousRow? ReadPrevious(RecordRow id)
    {
        var row = _selectPrevious.Bind(1, id.Partition.Index).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var large = row.NumberOrNull(2);
        var bytes = large is { } body ? _bodies.LengthOf(row.Bytes(3), body) : row.Number(1);
        var size = new RowSize(row.Number(0) == (long)RowKind.Deleted, bytes);
        return new PreviousRow(size, large, row.Bytes(3) is { IsEmpty: false } indexed ? IndexRows.TermsOf(indexed) : []);
    }

    private readonly record struct PreviousRow(RowSize Size, long? Large, IReadOnlyList<IndexedTerm> Terms);
}
