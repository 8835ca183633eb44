using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Read access to a node's store. State machines write through <see cref="Effects.Write"/>.</summary>
/// <remarks>
/// Reads see every enqueued change, durable or not. If <see cref="StoreRead.Queued"/> is set, a state machine responds
/// only after an empty write (a barrier) has completed, unless the store is a <see cref="Buffer"/>.
/// Methods that return a status report disk errors through it. All others throw <see cref="StoreFailedException"/>,
/// because an empty or truncated result would be mistaken for a valid one.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeStore
{
    StoreRead Read(PartitionId partition, Key key);

    /// <summary>Reads a key's record, but may return only the version metadata of a large one.</summary>
    /// <remarks>
    /// In that case <see cref="StoreRead.IsMetadataOnly"/> is set, and values are not checked for damage.
    /// </remarks>
    StoreRead ReadVersionMetadata(PartitionId partition, Key key) => Read(partition, key);

    /// <summary>Reads a key's record, but may return only its version metadata if it exceeds a size in bytes.</summary>
    StoreRead ReadVersionMetadata(PartitionId partition, Key key, int longerThan) =>
        longerThan == 0 ? ReadVersionMetadata(partition, key) : Read(partition, key);

    /// <summary>Returns a page of a partition's records in key order, after a key or from the start if null.</summary>
    /// <remarks>Corrupt records are skipped. A page may be short; only an empty one marks the end.</remarks>
    IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit);

    /// <summary>Passes the rows of a CRDT, or of part of one, to a callback in key order.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="whole">The key of the CRDT or part. Its own row is included.</param>
    /// <param name="after">The exclusive lower bound, or null for none.</param>
    /// <param name="limit">The maximum number of rows. Fewer may be returned, for example if values are large.</param>
    /// <param name="take">The callback, which must be quick and must not call the store.</param>
    /// <returns>Whether more rows may follow.</returns>
    bool ReadRows(PartitionId partition, Key whole, Key? after, int limit, TakeRow take)
    {
        if (after is null && Read(partition, whole) is { Status: not StoreReadStatus.Missing } own)
            take(whole.Name, own.Stored is { } stored ? RecordCodec.ToBytes(stored.Record) : default);
        var page = Scan(partition, after ?? whole, limit);
        foreach (var (key, stored) in page)
        {
            if (!key.IsRowOf(whole)) return false;
            take(key.Name, RecordCodec.ToBytes(stored.Record));
        }

        return page.Count > 0;
    }

    /// <summary>Works like <see cref="Scan"/>, but may return version metadata instead of full records.</summary>
    /// <remarks>Large values are not read, so this is cheap but does not detect corruption in them.</remarks>
    IReadOnlyList<(Key Key, StoredRecord Stored)> ScanVersionMetadata(PartitionId partition, Key? after, int limit) => Scan(partition, after, limit);

    /// <summary>Returns a page of a partition's keys in order, from one bucket or from all if it is null.</summary>
    /// <remarks>Cheaper than <see cref="Scan"/>: it does not read bodies.</remarks>
    IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(PartitionId partition, string? bucket, Key? after, int limit);

    /// <summary>Returns a page of keys in which those that have expired at a time count as deleted.</summary>
    /// <remarks>The default implementation reads each live key's record; an override should avoid that.</remarks>
    IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit, Instant now) =>
    [
        .. ScanKeys(partition, bucket, after, limit).Select(row => (row.Key, row.IsDeleted
            || (now != default && Read(partition, row.Key).Stored?.Record.IsGoneAt(now) == true))),
    ];

    /// <summary>Returns a page of the keys that precede a key in its bucket, in descending order.</summary>
    /// <remarks>
    /// Corrupt records may be skipped, and only an empty page marks the end. The default implementation scans all the
    /// preceding keys; an override should seek.
    /// </remarks>
    IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeysDescending(PartitionId partition, Key before, int limit) =>
        DescendingScans.OfKeys(this, partition, before, limit);

    /// <summary>Returns secondary index rows in order.</summary>
    /// <remarks>
    /// Index rows change atomically with their records, and hints are not indexed. A corrupt record keeps its index
    /// rows, with <see cref="IndexRow.Versions"/> 0. Rows may be missing while <see cref="KeysToIndex"/> is above 0.
    /// The default implementation scans the whole bucket; an override's cost should not depend on other records.
    /// </remarks>
    /// <param name="range">The range to scan. A node passes only ascending ranges to this method.</param>
    /// <param name="limit">The number of rows, at least 1. Fewer are returned only at the end of the range.</param>
    IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit) => IndexRows.OfRecords(this, range, limit);

    /// <summary>Works like <see cref="ScanIndex"/> for a range with <see cref="IndexRange.IsDescending"/>.</summary>
    /// <remarks>The default implementation scans the remaining range forwards; an override should seek.</remarks>
    IReadOnlyList<IndexRow> ScanIndexDescending(IndexRange range, int limit) =>
        DescendingScans.OfIndex(this, range, limit);

    /// <summary>Repairs a key's index rows and returns whether they were wrong. May take as long as a write.</summary>
    bool MendIndex(PartitionId partition, Key key) => false;

    /// <summary>The approximate number of keys stored by an older release that are not indexed yet.</summary>
    long KeysToIndex => 0;

    /// <summary>Whether a read has met structural damage, such as an unreadable page, which no retry repairs.</summary>
    bool IsDamaged => false;

    /// <summary>Sets the ring's partition count, by which the store can recognize rows whose key is corrupt.</summary>
    void SetPartitionCount(int count)
    {
    }

    /// <summary>Returns the rows that scans have discarded since the last call because their key was corrupt.</summary>
    /// <remarks>
    /// No write would ever replace such a row. Its original record is missing, so the partition's Merkle trees must be
    /// rebuilt. The key is the original one if it could be reconstructed, and null if it is not a valid key.
    /// </remarks>
    IReadOnlyList<(PartitionId Partition, Key? Key)> TakeDiscardedRows() => [];

    /// <summary>Returns a number that changes whenever a partition loses a row to a corrupt key; initially 0.</summary>
    /// <remarks>It changes before the row is deleted, and is durable together with the deletion.</remarks>
    ulong DiscardStamp(PartitionId partition) => 0;

    /// <summary>Checks a key that was read as missing. Fails if a corrupt key may have hidden its row.</summary>
    StoreRead ConfirmMissing(PartitionId partition, Key key) => new(StoreReadStatus.Missing);

    /// <summary>Returns the partitions for which this store has records, in order.</summary>
    IReadOnlyList<PartitionId> Partitions();

    /// <summary>Cheaply returns each non-empty partition's approximate size, or null if it is not tracked.</summary>
    ImmutableSortedDictionary<PartitionId, PartitionSize>? Sizes() => null;

    /// <summary>The number of enqueued writes that are not durable yet. Cheap to read.</summary>
    /// <remarks>A large write counts as several. A rejected one counts until its result is reported.</remarks>
    int Backlog => 0;

    /// <summary>Whether every write is durable as soon as it is enqueued.</summary>
    bool IsImmediate => false;

    /// <summary>The state of the write buffer. Cheap to read.</summary>
    StoreBuffer Buffer => StoreBuffer.None;

    /// <summary>The number of transactions that have failed since the store was opened. Cheap to read.</summary>
    /// <remarks>A failure fails all pending writes. Once the count includes it, reads no longer see them.</remarks>
    long FailedTransactions => 0;

    /// <summary>Returns a partition's lease, or null if there is none and a new generation must start.</summary>
    GenerationLease? Lease(PartitionId partition);

    /// <summary>Returns the hint for an owner and key, or null if there is none.</summary>
    Hint? ReadHint(NodeId owner, Key key);

    /// <summary>Returns a key's hints for all owners.</summary>
    IReadOnlyList<Hint> HintsFor(Key key);

    /// <summary>Returns a page of an owner's hints in key order, after a key or from the start if null.</summary>
    /// <remarks>A page may be shorter than the limit. Only an empty one marks the end.</remarks>
    IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit);

    /// <summary>Works like <see cref="ScanHints"/>, but returns only the rows of one CRDT.</summary>
    IReadOnlyList<Hint> ScanHintsOf(Key whole, NodeId owner, Key after, int limit) =>
        [.. ScanHints(owner, after, limit).TakeWhile(hint => hint.Key.IsRowOf(whole))];

    /// <summary>Returns the number of hints for an owner, from an in-memory count.</summary>
    long HintCount(NodeId owner);

    /// <summary>Cheaply returns the owners for which hints are stored, in order.</summary>
    IReadOnlyList<NodeId> HintOwners();

    /// <summary>Returns a hint stamp that exceeds all earlier ones, even across restarts.</summary>
    ulong NextHintStamp();

    /// <summary>Returns a named metadata entry, or null if there is none.</summary>
    ReadOnlyMemory<byte>? MetadataEntry(string name);
}

/// <summary>A callback that receives one CRDT row from a store.</summary>
/// <param name="name">The name of the row's key, valid until the call returns.</param>
/// <param name="record">The record as encoded by <see cref="RecordCodec.ToBytes"/>, or empty if it is corrupt.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate void TakeRow(ReadOnlySpan<byte> name, ReadOnlySpan<byte> record);

/// <summary>The state of a store's write buffer, which allows acknowledgement before a sync.</summary>
/// <remarks>Source: DeCandia et al., Dynamo (SOSP 2007), section 6.1.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StoreBuffer
{
    /// <summary>There is no buffer. Writes are neither acknowledged nor exposed until they are durable.</summary>
    None,

    /// <summary>Buffered writes may be exposed, and acknowledged as applied.</summary>
    Open,

    /// <summary>The buffer is full. Its writes are exposed, but new ones are acknowledged only when durable.</summary>
    Full,
}

/// <summary>The status of a store read.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StoreReadStatus
{
    /// <summary>There is no record.</summary>
    Missing,

    /// <summary>The record was found.</summary>
    Found,

    /// <summary>The record failed its checksum and must not be served.</summary>
    Corrupt,

    /// <summary>The store could not be read.</summary>
    Failed,
}

/// <summary>The result of a store read.</summary>
/// <param name="Status">The status.</param>
/// <param name="Stored">The record if the status is <see cref="StoreReadStatus.Found"/>, otherwise null.</param>
/// <param name="Queued">Whether a change to this key is not durable yet.</param>
/// <param name="Error">The error message if the status is <see cref="StoreReadStatus.Failed"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StoreRead(
    StoreReadStatus Status, StoredRecord? Stored = null, bool Queued = false, string? Error = null)
{
    /// <summary>Whether the record is only version metadata (<see cref="RecordCodec.MetadataOf"/>).</summary>
    public bool IsMetadataOnly { get; init; }
}

/// <summary>One change to a node's store. Changes of one write are applied in order, all or none.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record StoreChange
{
    private StoreChange()
    {
    }

    /// <summary>Stores a record of a partition replica, replacing what was there.</summary>
    internal sealed record PutRecord(PartitionId Partition, Key Key, StoredRecord Stored) : StoreChange
    {
        /// <summary>Whether no read is expected soon, so that the record should not displace cached ones.</summary>
        internal bool SkipsCache { get => field || IsBulk; init; }

        /// <summary>Whether the write has many adjacent keys in order, so that a log would save no work.</summary>
        internal bool IsBulk { get; init; }

        /// <summary>Whether only a consistent key's promise changes, so that the stored record may stay.</summary>
        internal bool IsPromise { get; init; }

        /// <summary>Whether only the value's index terms are expected to change, so its payload may stay.</summary>
        internal bool IsReindexed { get; init; }
    }

    /// <summary>Removes a record; nothing happens when there is none.</summary>
    internal sealed record RemoveRecord(PartitionId Partition, Key Key) : StoreChange;

    /// <summary>Stores a hint, replacing the one for the same owner and key.</summary>
    internal sealed record PutHint(Hint Hint) : StoreChange;

    /// <summary>Removes the hint for an owner and key if it still has <paramref name="Stamp"/>.</summary>
    internal sealed record RemoveHint(NodeId Owner, Key Key, ulong Stamp) : StoreChange;

    /// <summary>Records the counter lease of a partition.</summary>
    internal sealed record PutLease(PartitionId Partition, GenerationLease Lease) : StoreChange;

    /// <summary>Stores or replaces a small named metadata entry, such as the bucket properties.</summary>
    internal sealed record PutMetadata(string Name, ReadOnlyMemory<byte> Bytes) : StoreChange;
}

/// <summary>A row: a record together with the local state that determines which dots a write may claim.</summary>
/// <param name="Record">The record.</param>
/// <param name="Generation">The store generation to which <paramref name="Floor"/> refers.</param>
/// <param name="Floor">
/// The generation's counter when the row was created, or when a dot was last issued for another row of the same key,
/// such as a hint. The record's clock covers every dot above the floor that this store has issued for the key. The next
/// write may therefore claim all dots above both the floor and the clock, and a row that was lost and then repaired
/// claims no dots that it has forgotten.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoredRecord(Record Record, ulong Generation, ulong Floor)
{
    /// <summary>Returns the row with its floor raised to a dot that was issued for another row of its key.</summary>
    public StoredRecord WithFloor(Dot dot) => this with
    {
        Generation = dot.Replica.Generation,
        Floor = Generation == dot.Replica.Generation ? Math.Max(Floor, dot.Counter) : dot.Counter,
    };
}

/// <summary>The durable reservation of counter values from which a node issues a partition's dots.</summary>
/// <param name="Generation">The generation's random, non-zero id.</param>
/// <param name="LeasedUpTo">The highest reserved counter.</param>
/// <param name="IsSealed">
/// Whether the store was closed cleanly, in which case <paramref name="LeasedUpTo"/> is the last dot issued. The next
/// write that issues a dot replaces the sealed lease.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GenerationLease(ulong Generation, ulong LeasedUpTo, bool IsSealed = false);

/// <summary>A record that is stored for an unreachable owner until it can be handed off.</summary>
/// <param name="Owner">The node it is intended for.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Stored">The record, and its floor in this node's generation for the partition.</param>
/// <param name="Stamp">A version that grows with each change, so that a removal spares an updated hint.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Hint(NodeId Owner, PartitionId Partition, Key Key, StoredRecord Stored, ulong Stamp);

/// <summary>The approximate size of one partition replica.</summary>
/// <param name="Keys">The number of records, including tombstones.</param>
/// <param name="Bytes">The size of the keys and records, excluding storage overhead.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PartitionSize(long Keys, long Bytes)
{
    public static PartitionSize operator +(PartitionSize a, PartitionSize b) => new(a.Keys + b.Keys, a.Bytes + b.Bytes);
}

/// <summary>The exception for a failed store read whose result has no status field.</summary>
/// <remarks>
/// Without it, a truncated scan would look like the end of a partition, and an unreadable hint would be overwritten.
/// The runtime fails the step and retries it later. Nothing has been changed.
/// </remarks>
internal sealed class StoreFailedException(string sentence, Exception? cause = null) : Exception(sentence, cause);
