using Dynamo.Core;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;

namespace Dynamo.Simulation;

/// <summary>
/// A node's store on a simulated disk, which loses unsynced writes in a crash and supports fault injection.
/// </summary>
/// <remarks>
/// <code>
///   Enqueue --> waiting --> in flight (one sync carries all that waited) --> image: durable
///               |__________________________|
///                reads see it; a crash keeps a prefix of it at most
/// </code>
/// The changes of one write are applied atomically, in order. A failed sync fails all its writes, and all that were
/// enqueued before the failure was known, because they may depend on reads of the lost changes.
/// </remarks>
internal sealed partial class SimulatedDisk : INodeStore, IRowRebuilder, IRowCache
{
    // In bytes. Longer values are stored separately from their keys.
    private const int MaxInlineBytes = 500;

    private const int MaxRowsPerPage = 3;

    // Version metadata of rows in which only the large value is corrupt, which only a read of the value detects.
    private readonly SortedDictionary<(PartitionId Partition, Key Key), (StoredRecord VersionMetadata, long BodyBytes)> _corruptValues = [];

    // The former content of corrupt rows whose checksum is intact.
    private readonly SortedDictionary<(PartitionId Partition, Key Key), StoredRecord> _originals = [];
    private readonly Mutant? _mutant;
    private readonly List<DiskWrite> _waiting = [];

    // Changes that a false sync reported as durable, with the actions that undo them.
    private readonly List<(StoreChange Change, Action Undo)> _volatileCache = [];
    private readonly HintOverlay _hints = new();
    private StoreImage _image = new();
    private int _inFlight, _failures;
    private ulong _lastStamp;

    public SimulatedDisk(Mutant? mutant) => _mutant = mutant;

    /// <summary>The state that survives a crash, except for changes that are only in a lying disk's cache.</summary>
    public StoreImage Durable => _image;

    public bool IsDamaged { get; set; }

    public bool IsSyncing => _inFlight > 0;

    /// <summary>The number of rows in the current sync.</summary>
    public int RowsInFlight => _waiting.Take(_inFlight).Sum(static write => write.Changes.Count);

    /// <summary>Whether any writes are not yet synced.</summary>
    public bool HasQueuedWrites => _waiting.Count > 0;

    public int Backlog => _waiting.Count - _inFlight;

    /// <summary>The capacity of the write buffer, in writes; 0 for an unbuffered store.</summary>
    public int BufferWrites { get; init; }

    public StoreBuffer Buffer => BufferWrites == 0 ? StoreBuffer.None
        : _waiting.Count(static write => write.Changes.Count > 0) < BufferWrites ? StoreBuffer.Open
        : StoreBuffer.Full;

    public long FailedTransactions => _mutant?.OnFailures(_failures) ?? _failures;

    /// <summary>Whether syncs report success but leave the data in a volatile cache.</summary>
    public bool FakesSyncs { get; set; }

    /// <summary>Called before each read to decide whether it fails; null if reads never fail.</summary>
    public Func<bool>? ReadFails { get; set; }

    /// <summary>Called to decide whether the durable rows count as cached; null if they never do.</summary>
    public Func<bool>? CachesRows { get; set; }

    /// <summary>The first lease taken for each partition, which mutants reuse.</summary>
    public SortedDictionary<PartitionId, GenerationLease> FirstLeases { get; } = [];

    /// <summary>Queues a write. Its changes are visible to reads immediately.</summary>
    public void Enqueue(WriteId id, IReadOnlyList<StoreChange> requested)
    {
        var changes = _mutant?.OnWrite(this, requested) ?? requested;
        foreach (var change in changes)
        {
            _hints.Add(_image, change);
            if (change is StoreChange.PutLease lease) FirstLeases.TryAdd(lease.Partition, lease.Lease);
        }

        _waiting.Add(new DiskWrite(id, requested, changes, _failures));
    }

    /// <summary>Starts a sync of all queued writes.</summary>
    public void BeginSync() => _inFlight = _waiting.Count;

    /// <summary>Completes the sync, whose writes become durable or are discarded.</summary>
    /// <returns>The writes of the sync, in order, with their results.</returns>
    public List<(DiskWrite Write, WriteResult Result)> EndSync(bool fails)
    {
        // A sync that contains only empty writes cannot fail.
        if (fails) fails = _waiting.Take(_inFlight).Any(static write => write.Changes.Count > 0);
        // Writes queued in the meantime depend on the failed ones, so they fail too.
        if (fails) _inFlight = _waiting.Count;
        var done = _waiting.GetRange(0, _inFlight);
        _waiting.RemoveRange(0, _inFlight);
        _inFlight = 0;
        if (fails) _failures++;
        var ended = new List<(DiskWrite, WriteResult)>(done.Count);
        foreach (var write in done)
        {
            foreach (var change in fails ? [] : write.Changes) Apply(change);
            var followsFailure = write.Requested.Count == 0 && write.Failures != _failures;
            ended.Add((write, fails || followsFailure ? new WriteResult("The disk failed.") : WriteResult.Durable));
        }

        RebuildHintOverlay();
        return ended;
    }

    /// <summary>Makes the contents of a lying disk's cache durable.</summary>
    public void Flush() => _volatileCache.Clear();

    // Must be called whenever the image changes beneath the queued writes.
    private void RebuildHintOverlay()
    {
        _hints.Clear();
        foreach (var write in _waiting)
            foreach (var change in write.Changes) _hints.Add(_image, change);
    }

    private void Apply(StoreChange change)
    {
        if (FakesSyncs) _volatileCache.Add((change, _image.UndoOf(change)));
        _image.Apply(change);
    }

    // Reads see the durable image, overlaid with the queued writes.

    public StoreRead Read(PartitionId partition, Key key)
    {
        if (ReadFails?.Invoke() == true) return new StoreRead(StoreReadStatus.Failed, Error: "The disk could not be read.");
        var read = ReadWithoutFaults(partition, key);
        return _mutant is null ? read : _mutant.OnRead(this, partition, key, read);
    }

    public (ulong, ulong)? TryCopy(PartitionId partition, Key key, WireWriter? to)
    {
        if (_mutant is not null || CachesRows?.Invoke() != true
            || ReadWithoutFaults(partition, key) is not { Queued: false, Stored: { } stored }) return null;
        if (to is not null) RecordCodec.Write(to, stored.Record);
        return (stored.Generation, stored.Floor);
    }

    public StoreRead ReadVersionMetadata(PartitionId partition, Key key) => ReadVersionMetadata(partition, key, 0);

    public StoreRead ReadVersionMetadata(PartitionId partition, Key key, int longerThan)
    {
        var read = Read(partition, key);
        longerThan = Math.Max(longerThan, MaxInlineBytes);
        var outline = read.Stored is { } stored && stored.Record.BodyBytes > longerThan ? MetadataOf(stored)
            : read.Status == StoreReadStatus.Corrupt && _corruptValues.TryGetValue((partition, key), out var corrupt) && corrupt.BodyBytes > longerThan ? corrupt.VersionMetadata
            : null;
        return outline is null ? read : read with { Status = StoreReadStatus.Found, Stored = outline, IsMetadataOnly = true };
    }

    public IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit)
    {
        ThrowIfUnreadable();
        var page = new List<(Key, StoredRecord)>();
        foreach (var key in VisibleKeys(partition, after))
        {
            if (page.Count >= limit) break;
            if (ReadWithoutFaults(partition, key).Stored is not { } stored) continue;
            page.Add((key, stored));
            // Like the real store, end the page at a large value to bound memory use.
            if (HasLargeValue(stored)) break;
        }

        return page;
    }

    public bool ReadRows(PartitionId partition, Key whole, Key? after, int limit, TakeRow take)
    {
        ThrowIfUnreadable();
        var taken = 0;
        foreach (var key in after is null ? VisibleKeys(partition, whole).Prepend(whole) : VisibleKeys(partition, after))
        {
            if (!key.IsRowOf(whole)) return false;
            // Keep pages small, so that other operations interleave with nearly every read.
            if (taken >= Math.Min(limit, MaxRowsPerPage)) return true;
            var read = ReadWithoutFaults(partition, key);
            if (read.Status == StoreReadStatus.Missing) continue;
            take(key.Name, read.Stored is { } stored ? RecordCodec.ToBytes(stored.Record) : default);
            taken++;
        }

        return false;
    }

    public IReadOnlyList<(Key Key, StoredRecord Stored)> ScanVersionMetadata(PartitionId partition, Key? after,
        int limit)
    {
        ThrowIfUnreadable();
        var page = new List<(Key, StoredRecord)>();
        foreach (var key in VisibleKeys(partition, after))
        {
            if (page.Count >= limit) break;
            var read = ReadWithoutFaults(partition, key);
            if (read.Stored is { } stored) page.Add((key, HasLargeValue(stored) ? MetadataOf(stored) : stored));
            else if (read.Status == StoreReadStatus.Corrupt && _corruptValues.TryGetValue((partition, key), out var corrupt)) page.Add((key, corrupt.VersionMetadata));
        }

        return page;
    }

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit) =>
        ScanKeys(partition, bucket, after, limit, now: default);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit, Instant now)
    {
        ThrowIfUnreadable();
        var page = new List<(Key, bool)>();
        foreach (var key in VisibleKeys(partition, after))
        {
            if (page.Count >= limit) break;
            if (bucket is not null && key.Bucket != bucket) continue;
            var read = ReadWithoutFaults(partition, key);
            if (read.Stored is { } stored) page.Add((key, stored.Record.IsGoneAt(now)));
            else if (read.Status == StoreReadStatus.Corrupt) page.Add((key, false));
        }

        return page;
    }

    public IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit)
    {
        var rows = IndexRows.OfRecords(this, range, limit);
        return _mutant is null ? rows : _mutant.OnIndex(this, range, limit, rows);
    }

    public IReadOnlyList<PartitionId> Partitions()
    {
        var all = new SortedSet<PartitionId>(_image.Partitions);
        foreach (var write in _waiting)
            foreach (var change in write.Changes)
                if (change is StoreChange.PutRecord put) all.Add(put.Partition);
        return [.. all];
    }

    public GenerationLease? Lease(PartitionId partition)
    {
        ThrowIfUnreadable();
        var lease = _image.Lease(partition);
        foreach (var write in _waiting)
            foreach (var change in write.Changes)
                if (change is StoreChange.PutLease put && put.Partition == partition) lease = put.Lease;
        return _mutant is null ? lease : _mutant.OnLease(this, partition, lease);
    }

    public Hint? ReadHint(NodeId owner, Key key)
    {
        ThrowIfUnreadable();
        return VisibleHint(owner, key);
    }

    private Hint? VisibleHint(NodeId owner, Key key) => _hints.Find(_image, owner, key);

    public IReadOnlyList<Hint> HintsFor(Key key)
    {
        if (!_image.HasHints && _hints.IsEmpty) return [];
        ThrowIfUnreadable();
        var found = new List<Hint>();
        foreach (var owner in AllHintOwners())
            if (VisibleHint(owner, key) is { } hint) found.Add(hint);
        return found;
    }

    public IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit)
    {
        ThrowIfUnreadable();
        var page = new List<Hint>();
        foreach (var key in MergeKeys(_image.HintKeysOf(owner, after), _hints.NewKeys(_image, owner), after))
        {
            if (page.Count >= limit) break;
            if (VisibleHint(owner, key) is { } hint) page.Add(hint);
        }

        return page;
    }

    public long HintCount(NodeId owner) => _hints.Count(_image, owner);

    public IReadOnlyList<NodeId> HintOwners() => _image.HasHints || !_hints.IsEmpty
        ? [.. AllHintOwners().Where(owner => HintCount(owner) > 0)]
        : [];

    public ulong NextHintStamp() => ++_lastStamp;

    public ReadOnlyMemory<byte>? MetadataEntry(string name)
    {
        var cell = _image.MetadataEntry(name);
        foreach (var write in _waiting)
            foreach (var change in write.Changes)
                if (change is StoreChange.PutMetadata put && put.Name == name) cell = put.Bytes;
        return cell;
    }

    private void ThrowIfUnreadable()
    {
        if (ReadFails?.Invoke() == true) throw new StoreFailedException("The disk could not be read.");
    }

    private StoreRead ReadWithoutFaults(PartitionId partition, Key key)
    {
        for (var i = _waiting.Count - 1; i >= 0; i--)
        {
            var changes = _waiting[i].Changes;
            for (var j = changes.Count - 1; j >= 0; j--)
            {
                if (changes[j] is StoreChange.PutRecord put && put.Key.Equals(key))
                    return new StoreRead(StoreReadStatus.Found, put.Stored, Queued: true);
                if (changes[j] is StoreChange.RemoveRecord remove && remove.Key.Equals(key))
                    return new StoreRead(StoreReadStatus.Missing, Queued: true);
            }
        }

        var stored = _image.Record(partition, key);
        return stored is null ? new StoreRead(StoreReadStatus.Missing)
            : ReferenceEquals(stored, StoreImage.CorruptRow) ? new StoreRead(StoreReadStatus.Corrupt)
            : new StoreRead(StoreReadStatus.Found, stored);
    }

    private SortedSet<NodeId> AllHintOwners() => [.. _image.HintOwners, .. _hints.Owners];

    private IEnumerable<Key> VisibleKeys(PartitionId partition, Key? after)
    {
        List<Key>? added = null;
        foreach (var write in _waiting)
            foreach (var change in write.Changes)
                if (change is StoreChange.PutRecord put && put.Partition == partition) (added ??= []).Add(put.Key);
        return MergeKeys(_image.KeysOf(partition, after), added, after);
    }

    private static IEnumerable<Key> MergeKeys(IEnumerable<Key> durable, List<Key>? added, Key? after)
    {
        if (added is null) return durable;
        List<Key> all = [.. durable];
        foreach (var key in added)
            if (key.CompareTo(after) > 0 && all.BinarySearch(key) is < 0 and var index) all.Insert(~index, key);
        return all;
    }

    private static bool HasLargeValue(StoredRecord stored) => stored.Record.BodyBytes > MaxInlineBytes;

    private static StoredRecord MetadataOf(StoredRecord stored) => stored with { Record = RecordCodec.MetadataOf(stored.Record) };

    // Fault injection.

    /// <summary>Simulates a process crash.</summary>
    /// <param name="random">Decides how many unsynced writes reached the disk anyway.</param>
    /// <param name="torn">Whether the first write that did not reach the disk leaves a corrupt row.</param>
    /// <returns>
    /// The unacknowledged writes that became durable, and the rows that were reported durable but are lost.
    /// </returns>
    public (List<DiskWrite> Survivors, List<(Key Key, VersionVector Clock, bool ByFalseSync)> Lost) Crash(Prng random, bool torn)
    {
        var lost = new List<(Key, VersionVector, bool)>();
        var survivors = _inFlight > 0 ? random.Below(_inFlight + 1) : 0;
        var reached = _waiting.GetRange(0, survivors);
        foreach (var write in reached)
            foreach (var change in write.Changes) Apply(change);
        if (torn && survivors < _inFlight) TearFirstRow(_waiting[survivors], lost);
        _waiting.Clear();
        _hints.Clear();
        _inFlight = 0;
        if (_volatileCache.Count > 0)
        {
            var kept = random.Below(_volatileCache.Count + 1);
            for (var i = _volatileCache.Count - 1; i >= kept; i--)
                Undo(_volatileCache[i].Change, _volatileCache[i].Undo, lost);
            _volatileCache.Clear();
        }

        FakesSyncs = false;
        return (reached, lost);
    }

    /// <summary>Replaces the disk with an empty one, and returns the rows that were lost.</summary>
    public List<(Key Key, VersionVector Clock, bool ByFalseSync)> Wipe()
    {
        List<(Key, VersionVector, bool)> lost = [.. _image.RowClocks().Select(static row => (row.Key, row.Clock, false))];
        var old = _image;
        _image = new StoreImage();
        foreach (var name in _mutant?.SurvivesWipe ?? [])
            if (old.MetadataEntry(name) is { } bytes) _image.Apply(new StoreChange.PutMetadata(name, bytes));
        _corruptValues.Clear();
        _originals.Clear();
        _volatileCache.Clear();
        return lost;
    }

    /// <summary>Replaces the contents of a stopped node's disk with a snapshot.</summary>
    public void Replace(StoreImage snapshot)
    {
        _image = snapshot;
        _corruptValues.Clear();
        _originals.Clear();
    }

    /// <summary>Returns a backup of the durable data, without leases.</summary>
    public SimulatedDisk Copy(int partitions, BackupMark mark)
    {
        var copy = new SimulatedDisk(null);
        foreach (var partition in _image.Partitions)
            foreach (var key in _image.KeysOf(partition, null))
                if (_image.Record(partition, key) is { } stored && !ReferenceEquals(stored, StoreImage.CorruptRow))
                    copy._image.Apply(new StoreChange.PutRecord(partition, key, stored));
        foreach (var owner in _image.HintOwners)
            foreach (var key in _image.HintKeysOf(owner, null))
                if (_image.Hint(owner, key) is { } hint && !ReferenceEquals(hint.Stored, StoreImage.CorruptRow))
                    copy._image.Apply(new StoreChange.PutHint(hint));
        for (var p = 0; p < partitions; p++)
            if (_image.MetadataEntry(ReapMark.MetadataNameOf(new PartitionId(p))) is { } cell)
                copy._image.Apply(new StoreChange.PutMetadata(ReapMark.MetadataNameOf(new PartitionId(p)), cell));
        copy._image.Apply(new StoreChange.PutMetadata(BackupMark.MetadataName, mark.ToBytes()));
        return copy;
    }

    /// <summary>Writes initial data to a new disk before its node starts.</summary>
    public void Initialize(IReadOnlyList<StoreChange> changes)
    {
        foreach (var change in changes) _image.Apply(change);
    }

    /// <summary>Corrupts one stored record, hint or lease.</summary>
    /// <returns>The row that was lost, or null if there was nothing to corrupt.</returns>
    public (Key Key, VersionVector Clock, bool ByFalseSync)? FlipBit(Prng random)
    {
        var partitions = _image.Partitions.ToList();
        if (partitions.Count == 0) return null;
        var partition = partitions[random.Below(partitions.Count)];
        if (random.Chance(0.1)) _image.ForgetLease(partition);
        if (random.Chance(0.2) && _image.HintOwners.FirstOrDefault() is { IsNone: false } owner)
        {
            // The storage engine detects and discards a corrupt hint, so it simply disappears.
            var hintKey = _image.HintKeysOf(owner, null).First();
            var clock = _image.Hint(owner, hintKey)!.Stored.Record.Clock;
            _image.SetHint(owner, hintKey, null);
            RebuildHintOverlay();
            return (hintKey, clock, false);
        }

        var keys = _image.KeysOf(partition, null).ToList();
        var key = keys[random.Below(keys.Count)];
        var row = _image.Record(partition, key)!;
        var held = row.Record.Clock;
        if (HasLargeValue(row)) _corruptValues[(partition, key)] = (MetadataOf(row), row.Record.BodyBytes);
        else _corruptValues.Remove((partition, key));

        // Half of the flips destroy the checksum, so that voters also have to resign.
        if (VersionsHash.Mix(row.Floor) % 2 == 0) _originals[(partition, key)] = row;
        else _originals.Remove((partition, key));
        _image.SetRecord(partition, key, StoreImage.CorruptRow);
        return (key, held, false);
    }

    public StoredRecord? Rebuild(PartitionId partition, Key key, StoredRecord copy) =>
        _originals.TryGetValue((partition, key), out var original) && original.Floor == copy.Floor
            ? copy with { Generation = original.Generation }
            : null;

    /// <summary>Returns whether the damage of a corrupt row is confined to its large value.</summary>
    public bool HasIntactMetadata(PartitionId partition, Key key) => _corruptValues.ContainsKey((partition, key));

    private void TearFirstRow(in DiskWrite write, List<(Key, VersionVector, bool)> lost)
    {
        foreach (var change in write.Changes)
        {
            if (change is not StoreChange.PutRecord put) continue;
            if (_image.Record(put.Partition, put.Key) is { } old) lost.Add((put.Key, old.Record.Clock, false));
            _image.SetRecord(put.Partition, put.Key, StoreImage.CorruptRow);
            _corruptValues.Remove((put.Partition, put.Key));
            _originals.Remove((put.Partition, put.Key));
            return;
        }
    }

    private void Undo(StoreChange change, Action undo, List<(Key, VersionVector, bool)> lost)
    {
        if (change is StoreChange.PutRecord put && _image.Record(put.Partition, put.Key) is { } record)
            lost.Add((put.Key, record.Record.Clock, true));
        else if (change is StoreChange.PutHint { Hint: var hinted } && _image.Hint(hinted.Owner, hinted.Key) is { } hint)
            lost.Add((hinted.Key, hint.Stored.Record.Clock, true));
        undo();
    }
}

/// <summary>A write that is not yet synced.</summary>
/// <param name="Id">The id that the state machine assigned.</param>
/// <param name="Requested">The changes that the state machine requested.</param>
/// <param name="Changes">The changes actually written, which a mutant may have altered.</param>
/// <param name="Failures">The number of failed syncs when the write was queued.</param>
internal readonly record struct DiskWrite(
    WriteId Id, IReadOnlyList<StoreChange> Requested, IReadOnlyList<StoreChange> Changes, int Failures);
