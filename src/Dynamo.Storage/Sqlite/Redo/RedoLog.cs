using System.Security.Cryptography;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>An append-only log that makes small records durable before the database has them.</summary>
/// <remarks>
/// A B-tree writes whole pages, twice, for every record that changes. The log writes the record alone, and the database
/// later receives a whole segment in key order, so that each page is written once for many records and overwritten
/// records not at all. The log belongs to the writer thread. A method that takes a connection runs one transaction,
/// and changes the state in memory only once that has committed.
/// </remarks>
internal sealed class RedoLog : IDisposable
{
    // A larger value fills whole pages anyway, and the log would only add a third copy.
    private const int MaxBodyBytes = 4 << 10;

    // Each row and each index term costs memory in the memtable, so it counts as at least this many bytes of its segment.
    private const int MinBytesPerEntry = 1 << 10;

    // Commits wait for a flush step, so it is also limited in bytes, and in the other segment's rows that it passes.
    private const int MaxStepBytes = 1 << 20, MaxSkippedRows = 2048;

    private readonly string _path;
    private readonly SqliteOptions _options;
    private readonly RowCache _cache;
    private readonly StoreTotals _totals;
    private readonly Memtable _memtable;
    private readonly RedoFile?[] _files = new RedoFile?[RedoFile.Count];
    private readonly RedoFrame _frame = new();
    private readonly WireWriter _scratch = new(4096);
    private readonly CountChanges _counts = new();
    private readonly List<(RecordRow Id, PackedRow? Row)> _cached = [];
    private readonly List<(RecordRow Id, PackedRow Row, int Offset, IReadOnlyList<IndexedTerm> Terms)> _appended = [];
    private RedoSegment[] _segments = [];
    private RecordRow? _flushed;

    // Whether the manifest on disk may differ from the fields above. Even a failed commit may have reached the disk.
    private bool _isManifestStale;

    public RedoLog(string path, SqliteOptions options, RowCache cache, StoreTotals totals, Memtable memtable) =>
        (_path, _options, _cache, _totals, _memtable) = (path, options, cache, totals, memtable);

    /// <summary>Whether the database holds all records.</summary>
    public bool IsEmpty => _segments.Length == 0;

    /// <summary>The oldest segment if it is sealed and waits to be flushed; otherwise null.</summary>
    public RedoSegment? Flushing => _segments is [{ IsSealed: true } oldest, ..] ? oldest : null;

    /// <summary>The used share of the newest segment, from 0 to 1, or 0 if the only segment is sealed.</summary>
    public double Fill => Active is { } active
        ? Math.Max(active.Length, (double)(active.LiveRows + active.LiveTerms) * MinBytesPerEntry) / CapacityOf(active)
        : _segments.Length == RedoFile.Count ? 1 : 0;

    private RedoSegment? Active => _segments is [.., { IsSealed: false } newest] ? newest : null;

    /// <summary>Loads the log that the manifest describes, if any.</summary>
    /// <exception cref="SqliteFailure">The log is damaged or cannot be read.</exception>
    /// <exception cref="StorageOpenException">One of its files is missing.</exception>
    public void Recover(WriterConnection connection)
    {
        if (RedoManifest.Read(connection) is not { } manifest) return;
        var superseded = RedoManifest.ReadSuperseded(connection);
        foreach (var (number, slot, salt, length) in manifest.Segments)
        {
            if (RedoFile.PathOf(_path, slot) is var file && !File.Exists(file))
            {
                throw new StorageOpenException(
                    $"{file} is missing, and holds writes that {_path} lacks. The node was not stopped cleanly, so "
                    + "copy its whole data directory. If the file is lost, replace the node's data.");
            }

            var segment = new RedoSegment(number, _files[slot] = new RedoFile(_path, slot), salt);
            RedoRecovery.Replay(segment, length, IsEmpty ? manifest.Flushed : null, superseded, _memtable);
            _segments = [.. _segments, segment];
        }

        (_flushed, _isManifestStale) = (manifest.Flushed, true);
        _counts.Clear();
        foreach (var (id, row) in _memtable.After(null)) _counts.Replace(id, SizeUnlessDamaged(connection, id), row.Size);
        _totals.Add(_counts);
    }

    /// <summary>Returns whether a batch consists of small records, and the log has space for it.</summary>
    public bool Accepts(List<StoreChange> changes) =>
        _options is { RedoLogBytes: > 0, Sync: SyncMode.Full }
        && (Active is not null || _segments.Length < RedoFile.Count)
        && changes.TrueForAll(IsLoggable);

    /// <summary>Attempts to make a batch durable in the log. Each row must occur only once.</summary>
    /// <returns>False if the log's file cannot be written. <see cref="WriteThrough"/> may still succeed.</returns>
    public bool TryAppend(WriterConnection connection, List<StoreChange> changes)
    {
        if ((Active ?? TryStartSegment(connection)) is not { } segment) return false;
        Encode(connection, changes);
        var frame = _frame.Encode(segment.Salt, segment.Length);
        try
        {
            segment.File.Write(frame, segment.Length);
            _options.BeforeRedoSync?.Invoke();
            segment.File.Sync();
        }
        catch (SqliteFailure)
        {
            // The frame may have reached the disk. The sealed length keeps it from replacing later writes in a replay.
            Seal();
            return false;
        }

        foreach (var (id, row, offset, terms) in _appended)
            _memtable.Put(id, LoggedRow.Of(segment, segment.Length + offset, row), terms, row.Body);
        segment.Length += frame.Length;
        _cache.Commit(_cached);
        _totals.Add(_counts);
        if (Fill >= 1) Seal();
        return true;
    }

    /// <summary>Commits a batch to the database, superseding the logged records of its rows.</summary>
    public void WriteThrough(WriterConnection connection, List<StoreChange> changes, Action? beforeCommit)
    {
        var superseded = new List<(RecordRow Id, LoggedRow Row)>();
        connection.Begin();
        if (_isManifestStale) ManifestOf(_segments, _flushed).Save(connection);
        foreach (var change in changes)
        {
            if (RecordRow.Of(change) is { } id && _memtable.Find(id) is { } logged) superseded.Add((id, logged));
            connection.Apply(change);
        }

        if (superseded.Count > 0) RedoManifest.AddSuperseded(connection, superseded.Select(static at => at.Row.Position));
        beforeCommit?.Invoke();
        _totals.Add(connection.Commit());
        _isManifestStale = false;
        foreach (var (id, _) in superseded) _memtable.Remove(id);
    }

    /// <summary>Ends the active segment, if there is one, so that it is flushed.</summary>
    public void Seal()
    {
        if (Active is { } active) (active.IsSealed, _isManifestStale) = (true, true);
    }

    /// <summary>Moves the next rows of <see cref="Flushing"/> to the database, and drops it after the last.</summary>
    public void FlushStep(WriterConnection connection, int maxRows)
    {
        if (Flushing is not { } segment) return;
        var rows = new List<(RecordRow Id, LoggedRow Row)>();
        var (last, bytes, skipped) = (_flushed, 0, 0);
        foreach (var entry in _memtable.After(_flushed))
        {
            if (rows.Count == Math.Min(maxRows, segment.LiveRows) || bytes >= MaxStepBytes) break;
            if (skipped == MaxSkippedRows) break;
            last = entry.Id;
            if (entry.Row.Segment != segment)
            {
                skipped++;
                continue;
            }

            rows.Add(entry);
            bytes += entry.Row.BodyBytes;
        }

        var (segments, flushed) = rows.Count == segment.LiveRows ? (_segments[1..], null) : (_segments, last);
        connection.Begin();
        foreach (var (id, row) in rows) connection.Flush(id, row);
        if (segments != _segments) connection.SaveSizes(_totals.Sizes.TakeUnsaved());
        CommitManifest(connection, segments, flushed);
        foreach (var (id, _) in rows) _memtable.Remove(id);
    }

    /// <summary>Returns the space that no segment uses to the file system, because the disk is full.</summary>
    public void ReleaseUnusedSpace()
    {
        foreach (var file in _files) file?.TryTruncate(Array.Find(_segments, s => s.File == file)?.Length ?? 0);
    }

    /// <summary>Deletes the files if the log is empty. A file that remains is harmless.</summary>
    public void DeleteIfEmpty()
    {
        if (!IsEmpty || _isManifestStale) return;
        try
        {
            foreach (var file in RedoFile.PathsOf(_path)) File.Delete(file);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // No manifest lists its salt any more.
        }
    }

    public void Dispose()
    {
        foreach (var file in _files) file?.Dispose();
    }

    // A CRDT is read as a range of rows, which takes twice as long from the log as from the B-tree, where they are
    // adjacent. Recovery could not decode a key above the maximum length.
    private static bool IsLoggable(StoreChange change) => change is StoreChange.PutRecord
    {
        Stored.Record.BodyBytes: <= MaxBodyBytes, Key: { IsData: false, Name.Length: <= Key.MaxNameBytes },
    };

    // Replicas receive the same writes, so the salt varies the capacity to keep them from flushing at the same time.
    private double CapacityOf(RedoSegment segment) =>
        (double)_options.RedoLogBytes / RedoFile.Count * (1 - (segment.Salt % 256 / 2048.0));

    private RedoSegment? TryStartSegment(WriterConnection connection)
    {
        var slot = IsEmpty ? 0 : 1 - _segments[0].File.Slot;
        try
        {
            _files[slot] ??= new RedoFile(_path, slot);
        }
        catch (SqliteFailure)
        {
            return null;
        }

        var salt = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        var segment = new RedoSegment(IsEmpty ? 1 : _segments[0].Number + 1, _files[slot]!, salt);
        connection.Begin();
        CommitManifest(connection, [.. _segments, segment], _flushed);
        return segment;
    }

    // Builds the frame, and looks up the rows that it replaces, which the counts depend on.
    private void Encode(WriterConnection connection, List<StoreChange> changes)
    {
        _frame.Clear();
        _counts.Clear();
        _cached.Clear();
        _appended.Clear();
        // This transaction writes nothing, but it takes the write lock, so a locked or read-only database fails the batch.
        connection.Begin();
        foreach (var put in changes.Cast<StoreChange.PutRecord>())
        {
            var id = new RecordRow(put.Partition, put.Key);
            var row = PackedRow.Of(put.Stored, out var terms, _scratch);
            _counts.Replace(id, _memtable.Find(id)?.Size ?? _cache.Peek(id)?.Size ?? connection.SizeOf(id), row.Size);
            _appended.Add((id, row, _frame.Add(id, row), terms));
            _cached.Add((id, row.Body.Length <= _cache.MaxBodyBytes ? row : null));
        }

        connection.Commit();
    }

    private void CommitManifest(WriterConnection connection, RedoSegment[] segments, RecordRow? flushed)
    {
        _isManifestStale = true;
        ManifestOf(segments, flushed).Save(connection);
        connection.Commit();
        (_segments, _flushed, _isManifestStale) = (segments, flushed, false);
    }

    private static RedoManifest ManifestOf(RedoSegment[] segments, RecordRow? flushed) => new(
        [.. segments.Select(static s => (s.Number, s.File.Slot, s.Salt, s.IsSealed ? s.Length : (int?)null))], flushed);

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
