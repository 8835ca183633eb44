using System.Diagnostics;
using System.Security.Cryptography;
using Dynamo.Core.Consensus;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>An append-only log that makes small records durable before the database has them.</summary>
/// <remarks>
/// A B-tree writes whole pages, twice, for every record that changes. The log writes the record alone, and the database
/// later receives a whole segment in key order, so that each page is written once for many records and overwritten
/// records not at all. The log belongs to the writer thread. A method that takes a connection runs one transaction,
/// and changes the state in memory only once that has committed.
/// <para>
/// The central rule is that a replay never puts a logged record over a newer row of the database. A row gets there in
/// two ways, and each leaves evidence in its own transaction: a write-through leaves a mark
/// (<see cref="SupersededRecords"/>), and a flush step advances the cursor or drops the segment
/// (<see cref="RedoManifest"/>).
/// </para>
/// </remarks>
internal sealed class RedoLog : IDisposable
{
    // Each row and each index term costs memory in the memtable, so it counts as at least this many bytes of its segment.
    private const int MinBytesPerEntry = 1 << 10;

    // Commits wait for a flush step, so it is also limited in bytes, and in the other segment's rows that it passes.
    private const int MaxStepBytes = 1 << 20, MaxSkippedRows = 2048;

    // A recovery reads the bytes that references stand for, so a share of them counts towards the segment's size.
    private const int OmittedBytesDivisor = 4;

    // In a cold store, only the end of the log is likely to be in the page cache.
    private const int MaxColdReferenceDistance = 4 << 20;

    private static readonly TimeSpan MaxColdStep = TimeSpan.FromMilliseconds(25);

    private readonly string _path;
    private readonly SqliteOptions _options;
    private readonly RowCache _cache;
    private readonly StoreTotals _totals;
    private readonly Memtable _memtable;
    private readonly WatermarkFile _watermark;
    private readonly WriterLookups _lookups;
    private readonly RedoFile?[] _files = new RedoFile?[RedoFile.Count];
    private readonly RedoFrame _frame = new();

    // The encodings of the frame's records that had none, which the row cache copies once the frame is durable.
    private readonly WireWriter _bodies = new(4096);
    private readonly CountChanges _counts = new();
    private readonly List<(RecordRow Id, PackedRow? Row)> _cached = [];
    private readonly TermBuffer _terms = new();

    // The rows of the frame, and the ranges of their encoded terms.
    private readonly List<(RecordRow Id, LoggedRow Row, Range Terms)> _appended = [];
    private readonly WireWriter _appendedTerms = new();
    private RedoSegment[] _segments = [];

    // The last row that the flush of the oldest segment has passed.
    private RecordRow? _flushCursor;

    // Whether the manifest on disk may list other segments or another cursor than the fields above, or lack a seal.
    // Even a failed commit may have reached the disk.
    private bool _isManifestStale;

    public RedoLog(
        string path, SqliteOptions options, RowCache cache, StoreTotals totals, Memtable memtable,
        WatermarkFile watermark, WriterLookups lookups)
    {
        _path = path;
        _options = options;
        _cache = cache;
        _totals = totals;
        _memtable = memtable;
        _watermark = watermark;
        _lookups = lookups;
    }

    /// <summary>Whether the database holds all records.</summary>
    public bool IsEmpty => _segments.Length == 0;

    /// <summary>The oldest segment if it is sealed and waits to be flushed; otherwise null.</summary>
    public RedoSegment? Flushing => _segments is [{ IsSealed: true } oldest, ..] ? oldest : null;

    /// <summary>The segments, with the length that each has durably.</summary>
    public SegmentExtent[] Extents => Array.ConvertAll(_segments, static segment => segment.Extent);

    /// <summary>The number of records that the database lacks.</summary>
    public int LiveRows => _segments.Sum(static segment => segment.LiveRows);

    /// <summary>The approximate size of the records that the database lacks.</summary>
    public long LiveBytes => _segments.Sum(static segment => segment.LiveBytes);

    /// <summary>The used share of the newest segment, from 0 to 1, or 0 if the only segment is sealed.</summary>
    public double Fill => Active is { } active ? UsedBytesOf(active) / CapacityOf(active)
        : _segments.Length == RedoFile.Count ? 1 : 0;

    /// <summary>Whether the log is enabled, and has space for a batch.</summary>
    public bool HasRoom => _options is { RedoLogBytes: > 0, Sync: SyncMode.Full }
        && (Active is not null || _segments.Length < RedoFile.Count);

    /// <inheritdoc cref="IPrefetchingStore.IsCold"/>
    public bool IsCold => _lookups.IsCold;

    private RedoSegment? Active => _segments is [.., { IsSealed: false } newest] ? newest : null;

    /// <summary>Loads the log that the manifest describes. Returns what was read, or null if the log is empty.</summary>
    /// <exception cref="SqliteFailure">The log is damaged or cannot be read.</exception>
    /// <exception cref="StorageOpenException">One of its files is missing.</exception>
    public RedoRecovery? Recover(WriterConnection connection, Watermark? watermark)
    {
        var manifest = RedoManifest.Read(connection);
        if (manifest.Segments.Count == 0) return null;
        var recovery = new RedoRecovery(
            manifest, SupersededRecords.Read(connection, manifest), watermark, _memtable, _options.DataKey);
        foreach (var extent in manifest.Segments)
        {
            var file = OpenExisting(extent.Slot);
            _segments = [.. _segments, recovery.Replay(extent, file)];
        }

        if (recovery.Gaps is [var gap, ..])
        {
            throw new SqliteFailure(
                raw.SQLITE_CORRUPT,
                $"its redo log {gap.File} is corrupt at byte {gap.From}, and has lost acknowledged writes");
        }

        if (recovery.BrokenReferences > 0)
            throw new SqliteFailure(raw.SQLITE_CORRUPT, "records of its redo log refer to corrupt values");

        // The last frame may not have been synced, or its sync may have failed, and reads are about to see it.
        foreach (var (segment, extent) in _segments.Zip(manifest.Segments))
        {
            if (_options.PlantedBug == StorageBug.TrustPageCache) segment.File.Sync();
            else segment.File.Rewrite(recovery.SyncedLengthOf(extent), segment.Length);
        }

        _flushCursor = manifest.Flushed;
        // The replay has sealed the segments.
        _isManifestStale = true;
        _counts.Clear();
        foreach (var (id, row) in _memtable.After(null)) _counts.Replace(id, SizeUnlessDamaged(connection, id), row.Size);
        _totals.Add(_counts);
        return recovery;
    }

    /// <summary>Returns whether a batch is worth logging, and the log has space for it.</summary>
    public bool Accepts(List<StoreChange> changes) => HasRoom && RedoPolicy.ShouldLog(changes);

    /// <summary>Attempts to make a batch durable in the log. Each row must occur only once.</summary>
    /// <returns>False if the log's file cannot be written. <see cref="WriteThrough"/> may still succeed.</returns>
    public bool TryAppend(WriterConnection connection, List<StoreChange> changes)
    {
        if ((Active ?? TryStartSegment(connection)) is not { } segment) return false;
        Encode(connection, changes, segment);
        var frame = _frame.Encode(segment.Salt, segment.Length);
        try
        {
            segment.File.Write(frame, segment.Length);
            _options.BeforeRedoSync?.Invoke();
            segment.File.Sync();
        }
        catch (SqliteFailure failure)
        {
            _options.Errors.Record(failure, _path);
            // The frame may have reached the disk. The sealed length keeps it from replacing later writes in a replay.
            Seal();
            return false;
        }

        // The frame is durable, so reads may see its records, and the manifest and the watermark may count its bytes.
        foreach (var (id, row, terms) in _appended)
        {
            _memtable.Put(id, row, new LoggedTerms(_appendedTerms.Written[terms]));
            segment.OmittedBytes += row.Reference.Length;
        }

        segment.Length += frame.Length;
        _cache.Commit(_cached);
        _totals.Add(_counts);
        if (Fill >= 1) Seal();
        return true;
    }

    /// <summary>Commits a batch to the database, superseding the logged records of its rows.</summary>
    public void WriteThrough(
        WriterConnection connection, List<StoreChange> changes, Action<WriterConnection>? beforeCommit)
    {
        var superseded = new Dictionary<RecordRow, LoggedRow>();
        if (IsCold) _lookups.Warm(changes);
        connection.Begin();
        foreach (var change in changes)
        {
            if (RecordRow.Of(change) is { } id && _memtable.Find(id) is { } logged) superseded[id] = logged;
            connection.Apply(change);
        }

        // The memtable has a row's newest logged record, so one mark covers all of them.
        foreach (var (id, logged) in superseded) SupersededRecords.Add(connection, id, logged.Position);
        var extents = Extents;
        foreach (var logged in superseded.Values)
        {
            var at = Array.IndexOf(_segments, logged.Segment);
            Invariant.Holds(at >= 0, "The memtable refers to a segment that the redo log has dropped.");
            extents[at] = extents[at] with { Marks = extents[at].Marks + 1 };
        }

        // This commit may rely on earlier logged writes, as a removal relies on its tombstone. Storing the segments'
        // lengths with it ensures that a recovery which has the commit either has those writes or reports their loss.
        // Storing a seal keeps a frame whose sync failed from being replayed over this batch.
        var manifest = new RedoManifest(extents, _flushCursor);
        if (_isManifestStale) manifest.Save(connection);
        else if (!IsEmpty) manifest.Update(connection);
        beforeCommit?.Invoke(connection);
        _totals.Add(_watermark.Commit(connection));
        _isManifestStale = false;
        foreach (var (id, logged) in superseded)
        {
            logged.Segment.Marks++;
            _memtable.Remove(id);
        }
    }

    /// <summary>Ends the active segment, if there is one, so that it is flushed.</summary>
    public void Seal()
    {
        if (Active is not { } active) return;
        active.IsSealed = true;
        _isManifestStale = true;
    }

    /// <summary>Moves the next rows of <see cref="Flushing"/> to the database, and drops it after the last.</summary>
    public void FlushStep(WriterConnection connection, int maxRows)
    {
        if (Flushing is not { } segment) return;
        var rows = NextRowsToFlush(segment, maxRows, out var cursor);
        connection.Begin();
        if (Flush(connection, rows) is var flushed && flushed < rows.Count)
        {
            rows = rows[..flushed];
            cursor = rows[^1].Id;
        }

        if (rows.Count < segment.LiveRows)
        {
            CommitManifest(connection, _segments, cursor);
        }
        else
        {
            // Every record of the segment is now stored, superseded, or replaced in the next segment. That segment's
            // length is saved here too, so the loss of a replacement cannot pass for a torn tail.
            connection.SaveSizes(_totals.Sizes.TakeUnsaved());
            CommitManifest(connection, _segments[1..], flushCursor: null);
        }

        // Only now, so that a reader which misses a row in the memtable finds it in the database.
        foreach (var (id, _) in rows) _memtable.Remove(id);
    }

    /// <summary>Returns the space that no segment uses to the file system, because the disk is nearly full.</summary>
    public void ReleaseUnusedSpace()
    {
        for (var slot = 0; slot < RedoFile.Count; slot++)
        {
            // Recover opens every file that the manifest lists, so any other is left over from an earlier run.
            if (_files[slot] is { } file) file.TryTruncate(Array.Find(_segments, s => s.File == file)?.Length ?? 0);
            else TryDelete(slot);
        }
    }

    /// <summary>Deletes the files if the stored manifest is known to be empty, and returns whether it is.</summary>
    public bool DeleteIfEmpty()
    {
        if (!IsEmpty || _isManifestStale) return false;
        for (var slot = 0; slot < RedoFile.Count; slot++) TryDelete(slot);
        return true;
    }

    public void Dispose()
    {
        foreach (var file in _files) file?.Dispose();
    }

    // Returns the number of rows stored. Cold rows take so long that their step is limited in time too.
    private int Flush(WriterConnection connection, List<(RecordRow Id, LoggedRow Row)> rows)
    {
        var (began, flushed) = (Stopwatch.GetTimestamp(), 0);
        foreach (var chunk in rows.Chunk(WriterLookups.Parallelism))
        {
            var records = IsCold ? _lookups.ReadForFlush(chunk) : null;
            for (var i = 0; i < chunk.Length; i++) connection.Flush(chunk[i].Id, chunk[i].Row, records?[i]);
            flushed += chunk.Length;
            if (records is not null && Stopwatch.GetElapsedTime(began) >= MaxColdStep) break;
        }

        return flushed;
    }

    private RowSize? SizeInMemory(RecordRow id) => _memtable.Find(id)?.Size ?? _cache.Peek(id)?.Size;

    private static long UsedBytesOf(RedoSegment segment) => Math.Max(
        segment.Length + (segment.OmittedBytes / OmittedBytesDivisor),
        (long)(segment.LiveRows + segment.LiveTerms) * MinBytesPerEntry);

    // Replicas receive the same writes, so the salt varies the capacity to keep them from flushing at the same time.
    private double CapacityOf(RedoSegment segment) =>
        (double)_options.RedoLogBytes / RedoFile.Count * (1 - (segment.Salt % 256 / 2048.0));

    private RedoFile OpenExisting(int slot)
    {
        if (RedoFile.PathOf(_path, slot) is var file && !File.Exists(file))
        {
            throw new StorageOpenException(
                $"{file} is missing, and holds writes that {_path} lacks. The node was not stopped cleanly, so "
                + $"copy its whole data directory, or do the following if the file is lost. {StoreSalvage.AdviceFor(_path)}");
        }

        return _files[slot] = new RedoFile(_path, slot);
    }

    private void TryDelete(int slot)
    {
        try
        {
            File.Delete(RedoFile.PathOf(_path, slot));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The file is harmless, because no manifest lists its salt.
        }
    }

    // Returns a segment's next live rows in key order. The cursor is the last row passed, of either segment.
    private List<(RecordRow Id, LoggedRow Row)> NextRowsToFlush(RedoSegment segment, int maxRows, out RecordRow? cursor)
    {
        var rows = new List<(RecordRow Id, LoggedRow Row)>();
        var termsPerRow = segment.LiveTerms / Math.Max(1, segment.LiveRows);
        var bytes = 0L;
        var skipped = 0;
        cursor = _flushCursor;
        foreach (var entry in _memtable.After(_flushCursor))
        {
            if (rows.Count == Math.Min(maxRows, segment.LiveRows) || bytes >= MaxStepBytes) return rows;
            if (skipped == MaxSkippedRows) return rows;
            cursor = entry.Id;
            if (entry.Row.Segment != segment)
            {
                skipped++;
                continue;
            }

            rows.Add(entry);
            bytes += RedoSegment.BytesOf(entry.Id.Key, entry.Row.BodyBytes, termsPerRow);
        }

        // A sealed segment gains no rows, so none can be behind the cursor, where a replay would skip it.
        Invariant.Holds(rows.Count == segment.LiveRows, "The flush of the redo log has passed over a record.");
        return rows;
    }

    // The manifest lists a segment durably before its first frame is written, so a recovery finds every frame. The
    // file's previous segment has been dropped durably, so overwriting it loses nothing.
    private RedoSegment? TryStartSegment(WriterConnection connection)
    {
        Invariant.Holds(_segments.Length < RedoFile.Count, "The redo log has no free file for a new segment.");
        var slot = IsEmpty ? 0 : 1 - _segments[0].File.Slot;
        try
        {
            _files[slot] ??= new RedoFile(_path, slot);
        }
        catch (SqliteFailure failure)
        {
            _options.Errors.Record(failure, _path);
            return null;
        }

        var salt = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        var segment = new RedoSegment(IsEmpty ? 1 : _segments[0].Number + 1, _files[slot]!, salt, _options.DataKey);
        connection.Begin();
        CommitManifest(connection, [.. _segments, segment], _flushCursor);
        return segment;
    }

    // Builds the frame, and looks up the rows that it replaces, which the counts depend on.
    private void Encode(WriterConnection connection, List<StoreChange> changes, RedoSegment segment)
    {
        _frame.Clear(segment.Cipher);
        _counts.Clear();
        _cached.Clear();
        _bodies.Clear();
        _appended.Clear();
        _appendedTerms.Clear();
        var sizes = !IsCold ? null : _lookups.SizesOf(
            [.. changes.Select(static change => RecordRow.Of(change)!.Value).Where(id => SizeInMemory(id) is null)]);
        // This transaction writes nothing, but it takes the write lock, so a locked or read-only database fails the batch.
        connection.Begin();
        foreach (var change in changes)
        {
            var put = (StoreChange.PutRecord)change;
            var id = new RecordRow(put.Partition, put.Key);
            var row = PackedRow.Of(put.Stored, _terms, _bodies);
            var previous = _memtable.Find(id);
            if (sizes is null || !sizes.TryGetValue(id, out var size))
                size = previous?.Size ?? _cache.Peek(id)?.Size ?? connection.SizeOf(id);
            _counts.Replace(id, size, row.Size);
            var reference = FindReference(id.Key, row, previous, segment);
            var offset = segment.Length + _frame.Add(id, row, reference);
            var termsAt = _appendedTerms.Length;
            LoggedTerms.Append(_terms, row.Body, _appendedTerms);
            _appended.Add((id, LoggedRow.Of(segment, offset, row, reference), termsAt.._appendedTerms.Length));
            _cached.Add((id, !put.SkipsCache && row.Body.Length <= _cache.MaxBodyBytes ? row : null));
        }

        connection.Commit();
    }

    // A reference stays within its segment, because the other one's file is reused first. Only consistent keys repeat
    // their values, and they all have a bucket type.
    private BackReference FindReference(Key key, PackedRow row, LoggedRow? previous, RedoSegment segment) =>
        previous is { } logged && logged.Segment == segment && TypedBucket.IsTyped(key.Bucket)
            ? BackReference.Find(row.Body, logged, IsCold ? segment.Length - MaxColdReferenceDistance : 0)
            : default;

    // Commits the open transaction with a new manifest, and adopts that manifest once it is durable.
    private void CommitManifest(WriterConnection connection, RedoSegment[] segments, RecordRow? flushCursor)
    {
        _isManifestStale = true;
        new RedoManifest(Array.ConvertAll(segments, static segment => segment.Extent), flushCursor).Save(connection);
        _watermark.Commit(connection);
        _segments = segments;
        _flushCursor = flushCursor;
        _isManifestStale = false;
    }

    // A damaged page must not keep the rest of the store from opening. The flush reports it.
    private static RowSize? SizeUnlessDamaged(WriterConnection connection, RecordRow id)
    {
        try
        {
            return connection.SizeOf(id);
        }
        catch (SqliteFailure failure) when (failure.IsCorruption)
        {
            return null;
        }
    }
}
