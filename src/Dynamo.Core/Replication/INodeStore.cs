using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The reading half of a node's store, as machines see it. Changes go through <see cref="Effects.Write"/>.</summary>
/// <remarks>
/// A read sees every change that was handed to the store before it, durable or not; <see cref="StoreRead.Queued"/> says when
/// not, and a machine then answers only after an empty write has come back durable, unless the store is a <see cref="Buffer"/>.
/// What a disk does is a status where there is one; a scan, hint, lease or cell that cannot be read throws
/// <see cref="StoreFailedException"/>, because an empty or short answer would be taken for the truth.
/// </remarks>
public interface INodeStore
{
    /// <summary>The record of a key in a partition replica.</summary>
    StoreRead Read(PartitionId partition, Key key);

    /// <summary>As <see cref="Read"/> for whoever will most likely replace the record: a long one may come as its outline.</summary>
    /// <remarks>Then <see cref="StoreRead.IsOutline"/> is true, and damage in the values was not looked for.</remarks>
    StoreRead ReadOutline(PartitionId partition, Key key) => Read(partition, key);

    /// <summary>As <see cref="ReadOutline(PartitionId, Key)"/>, where only a record of more than so many bytes may come as its outline.</summary>
    StoreRead ReadOutline(PartitionId partition, Key key, int longerThan) =>
        longerThan == 0 ? ReadOutline(partition, key) : Read(partition, key);

    /// <summary>Records of a partition in key order, after <paramref name="after"/> (from the first when null), at most <paramref name="limit"/>.</summary>
    /// <remarks>Damaged records are left out. A page may be shorter than asked for, where values are long; only an empty one is behind the last.</remarks>
    IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit);

    /// <summary>Hands over the rows of a data type, or of a part of one, in key order.</summary>
    /// <param name="partition">Where they lie.</param>
    /// <param name="whole">What they are rows of; a row of its own is among them.</param>
    /// <param name="after">The key below the first; null for no bound.</param>
    /// <param name="limit">How many at most; there may be fewer, as where values are long.</param>
    /// <param name="take">Is given each. It must be quick, and must not ask the store anything.</param>
    /// <returns>Whether others may follow.</returns>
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

    /// <summary>As <see cref="Scan"/> for whoever looks at versions alone: a record may come as its <see cref="RecordCodec.OutlineOf"/>.</summary>
    /// <remarks>Cheap however long the values are, which are not read, so damage in them is not seen.</remarks>
    IReadOnlyList<(Key Key, StoredRecord Stored)> ScanOutlines(PartitionId partition, Key? after, int limit) => Scan(partition, after, limit);

    /// <summary>Keys and deletion state of a partition's records in one bucket (all buckets when null), in key order, after <paramref name="after"/>.</summary>
    /// <remarks>Cheaper than <see cref="Scan"/>: it does not read bodies.</remarks>
    IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(PartitionId partition, string? bucket, Key? after, int limit);

    /// <summary>What this store's records have in an index field, in order; it costs no more with more records beside them.</summary>
    /// <remarks>
    /// Rows change together with the record that they are of. Hints have none. A damaged record keeps those that it had, with
    /// <see cref="IndexRow.Versions"/> 0. A store that does not say otherwise looks at all records of the bucket. While
    /// <see cref="KeysToIndex"/> is above 0, rows may be missing.
    /// </remarks>
    /// <param name="range">Which rows.</param>
    /// <param name="limit">How many, 1 or more. There are fewer only when nothing follows.</param>
    IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit) => IndexRows.OfRecords(this, range, limit);

    /// <summary>Compares the index with a key's record, and makes it agree where it does not; whether it did not. It may take as long as a write.</summary>
    bool MendIndex(PartitionId partition, Key key) => false;

    /// <summary>Keys that an earlier version stored and whose index fields are still to be looked for, about; 0 when the index is whole.</summary>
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

    /// <summary>The partitions for which this store has records, in order.</summary>
    IReadOnlyList<PartitionId> Partitions();

    /// <summary>
    /// Roughly how much lies in each partition that has records; counted as it is written, cheap. null for a store that does
    /// not count.
    /// </summary>
    ImmutableSortedDictionary<PartitionId, PartitionSize>? Sizes() => null;

    /// <summary>Writes that were handed to the store and are not durable yet; cheap. 0 for a store that keeps none waiting.</summary>
    int Backlog => 0;

    /// <summary>Whether a write is durable as soon as it is handed over, so that none ever waits.</summary>
    bool IsImmediate => false;

    /// <summary>Whether what waits may be answered for before it is durable; cheap.</summary>
    StoreBuffer Buffer => StoreBuffer.None;

    /// <summary>
    /// How many transactions have failed since the store was opened, each with every write that waited then; cheap. Who
    /// reads it before the rows sees, when it has grown, nothing of what failed.
    /// </summary>
    long FailedTransactions => 0;

    /// <summary>The lease of a partition; null when the store has none, so that a new generation must begin.</summary>
    GenerationLease? Lease(PartitionId partition);

    /// <summary>The hint for an owner and key; null when there is none.</summary>
    Hint? ReadHint(NodeId owner, Key key);

    /// <summary>Every hint for a key, whoever the owner.</summary>
    IReadOnlyList<Hint> HintsFor(Key key);

    /// <summary>Hints for an owner in key order, after <paramref name="after"/> (from the first when null), at most <paramref name="limit"/>.</summary>
    /// <remarks>Like <see cref="Scan"/>'s, a page may be shorter; only an empty one is behind the last.</remarks>
    IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit);

    /// <summary>As <see cref="ScanHints"/>, the rows of a data type alone.</summary>
    IReadOnlyList<Hint> ScanHintsOf(Key whole, NodeId owner, Key after, int limit) =>
        [.. ScanHints(owner, after, limit).TakeWhile(hint => hint.Key.IsRowOf(whole))];

    /// <summary>How many hints wait for an owner; counted in memory, cheap.</summary>
    long HintCount(NodeId owner);

    /// <summary>The owners that hints wait for, in order; cheap.</summary>
    IReadOnlyList<NodeId> HintOwners();

    /// <summary>A stamp for the next hint, above all given out before, in this run and in earlier ones.</summary>
    ulong NextHintStamp();

    /// <summary>A named piece of node state; null when there is none.</summary>
    ReadOnlyMemory<byte>? Cell(string name);
}

/// <summary>Takes a row of a data type out of a store.</summary>
/// <param name="name">The name of its key; it is valid until the call returns.</param>
/// <param name="record">Its record, as <see cref="RecordCodec.ToBytes"/> writes it; empty when it is damaged.</param>
public delegate void TakeRow(ReadOnlySpan<byte> name, ReadOnlySpan<byte> record);

/// <summary>Whether a store's memory of what waits to be durable is a buffer that counts by itself [section 6.1].</summary>
public enum StoreBuffer
{
    /// <summary>It is none: what is not durable is neither acknowledged nor shown.</summary>
    None,

    /// <summary>What is applied may be acknowledged as applied, and shown.</summary>
    Open,

    /// <summary>As many writes wait as the buffer takes: what waits is shown, and further writes are answered for when they are durable.</summary>
    Full,
}

/// <summary>How a read ended.</summary>
public enum StoreReadStatus
{
    /// <summary>There is no record.</summary>
    Missing,

    /// <summary>There is one.</summary>
    Found,

    /// <summary>There is one, but its checksum fails: it must not be served.</summary>
    Corrupt,

    /// <summary>The store could not be read.</summary>
    Failed,
}

/// <summary>What a read found.</summary>
/// <param name="Status">How it ended.</param>
/// <param name="Stored">The record when <see cref="StoreReadStatus.Found"/>, else null.</param>
/// <param name="Queued">Whether a change of this key is not durable yet.</param>
/// <param name="Error">One sentence when <see cref="StoreReadStatus.Failed"/>.</param>
public readonly record struct StoreRead(
    StoreReadStatus Status, StoredRecord? Stored = null, bool Queued = false, string? Error = null)
{
    /// <summary>Whether the record has empty values in place of its own, see <see cref="RecordCodec.OutlineOf"/>.</summary>
    public bool IsOutline { get; init; }
}

/// <summary>One change to a node's store. Changes of one write are applied in order, all or none.</summary>
public abstract record StoreChange
{
    private StoreChange()
    {
    }

    /// <summary>Stores a record of a partition replica, replacing what was there.</summary>
    public sealed record PutRecord(PartitionId Partition, Key Key, StoredRecord Stored) : StoreChange;

    /// <summary>Removes a record; nothing happens when there is none.</summary>
    public sealed record RemoveRecord(PartitionId Partition, Key Key) : StoreChange;

    /// <summary>Stores a hint, replacing the one for the same owner and key.</summary>
    public sealed record PutHint(Hint Hint) : StoreChange;

    /// <summary>Removes the hint for an owner and key if it still bears <paramref name="Stamp"/>.</summary>
    public sealed record RemoveHint(NodeId Owner, Key Key, ulong Stamp) : StoreChange;

    /// <summary>Records the counter lease of a partition.</summary>
    public sealed record PutLease(PartitionId Partition, GenerationLease Lease) : StoreChange;

    /// <summary>Stores a small named piece of node state (founding, bucket properties), replacing what was there.</summary>
    public sealed record PutCell(string Name, ReadOnlyMemory<byte> Bytes) : StoreChange;
}

/// <summary>A record as it lies in one store, with what only that store knows about it.</summary>
/// <param name="Record">The record.</param>
/// <param name="Generation">The store generation that <paramref name="Floor"/> counts in.</param>
/// <param name="Floor">
/// That generation's counter when the row was created here, or when a dot was last issued for another row of the same
/// key (a hint beside the store's own row, say): of this key, this store issued no dot in (Floor, last own dot
/// in the record], and none after it, that the record does not know. So the next write may claim the range
/// above the larger of both, and a row that was lost and came back from elsewhere claims nothing it forgot.
/// </param>
public sealed record StoredRecord(Record Record, ulong Generation, ulong Floor)
{
    /// <summary>The row, after <paramref name="dot"/> was issued for its key and not to it.</summary>
    public StoredRecord WithFloor(Dot dot) => this with
    {
        Generation = dot.Replica.Generation,
        Floor = Generation == dot.Replica.Generation ? Math.Max(Floor, dot.Counter) : dot.Counter,
    };
}

/// <summary>The counter of one store generation: what this node's dots for one partition are drawn from.</summary>
/// <param name="Generation">Its number, random, not 0.</param>
/// <param name="LeasedUpTo">The highest counter that may be issued before the next lease; all up to it count as used after a restart.</param>
/// <param name="IsSealed">
/// Whether the store was closed in order after the last dot, which then is <paramref name="LeasedUpTo"/>. The first write that
/// bears a dot again replaces the seal.
/// </param>
public sealed record GenerationLease(ulong Generation, ulong LeasedUpTo, bool IsSealed = false);

/// <summary>A record kept for another node until that node has it.</summary>
/// <param name="Owner">The node it is intended for.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Stored">The record, and its floor in this node's generation for the partition.</param>
/// <param name="Stamp">Grows with every change of a hint in this store: removing names it, so that a hint that grew meanwhile stays.</param>
public sealed record Hint(NodeId Owner, PartitionId Partition, Key Key, StoredRecord Stored, ulong Stamp);

/// <summary>Roughly how much lies in one replica of a partition.</summary>
/// <param name="Keys">Records, tombstones included, 0 or more.</param>
/// <param name="Bytes">Their keys and records, 0 or more; what the store needs besides is its own affair.</param>
public readonly record struct PartitionSize(long Keys, long Bytes)
{
    /// <summary>Both together.</summary>
    public static PartitionSize operator +(PartitionSize a, PartitionSize b) => new(a.Keys + b.Keys, a.Bytes + b.Bytes);
}

/// <summary>A store could not be read, where the answer has no status to say so: an empty or short one would be a lie.</summary>
/// <remarks>
/// A scan that ends early reads as the end of a partition, and a hint that seems missing would be overwritten. The shell
/// lets the step fail and tries again later; nothing was changed.
/// </remarks>
/// <param name="sentence">Why, one sentence.</param>
/// <param name="cause">What the engine met.</param>
public sealed class StoreFailedException(string sentence, Exception? cause = null) : Exception(sentence, cause);
