namespace Dynamo.Core.Consensus;

/// <summary>A read or a conditional write of one key, as a voter executes it.</summary>
/// <param name="Kind">The kind of operation.</param>
/// <param name="Condition">The condition of a write.</param>
/// <param name="Version">The version that <see cref="WriteCondition.Unchanged"/> expects.</param>
/// <param name="Value">The value to write, or null for a delete or a read.</param>
/// <param name="Ttl">The value's time to live, or null if it never expires.</param>
internal sealed record ConsistentOperation(
    OperationKind Kind, WriteCondition Condition = WriteCondition.None, long Version = 0, Value? Value = null,
    TimeSpan? Ttl = null)
{
    // Added to the kind if a capture or an era follows it.
    private const byte Captured = 0x40, WithEra = 0x80;

    public static readonly ConsistentOperation Read = new(OperationKind.Read);

    public static readonly ConsistentOperation ReadIfAgreed = new(OperationKind.ReadIfAgreed);

    public static readonly ConsistentOperation ReadVersion = new(OperationKind.ReadVersion);

    public static readonly ConsistentOperation NextEra = new(OperationKind.NextEra);

    /// <summary>The last era of an item's write or lock, or the era that a conclusive range read begins.</summary>
    /// <remarks>A put has none for <see cref="Eras.First"/>, and therefore needs no protocol level.</remarks>
    public Ballot Era { get; init; }

    /// <summary>The caller's limit, from which the coordinator sets <see cref="Era"/>. Node-local.</summary>
    public EraLimit? OwnEra { get; init; }

    /// <summary>The expiry time that replaces <see cref="Ttl"/>, or 0; see <see cref="Expiry.KeptBy"/>.</summary>
    public long ExpiresAt { get; init; }

    /// <summary>The intent to place, apply or discard.</summary>
    public Intent? Intent { get; init; }

    /// <summary>
    /// The change log in which to record a write, or whose changes to clear. A lock's is in its intent.
    /// </summary>
    public Capture? Capture { get; init; }

    /// <summary>The range to read.</summary>
    public SortRange? Range { get; init; }

    /// <summary>The rows of a bulk write or swap.</summary>
    public KeyedRecords? Page { get; init; }

    /// <summary>The most rows of the range to read.</summary>
    public int Limit { get; init; }

    /// <summary>Whether the voter rejects the write instead of competing with another proposer. Node-local.</summary>
    public bool Yields { get; init; }

    /// <summary>Whether no client awaits the operation, so that it may wait for a batch. Node-local.</summary>
    public bool MayWait { get; init; }

    /// <inheritdoc cref="GetRequest.PrecedesInsert"/>
    public bool PrecedesInsert { get; init; }

    /// <summary>Whether this is a client's write, the only operation that must not be executed twice.</summary>
    public bool IsWrite => Kind == OperationKind.Write;

    /// <summary>Whether the operation changes an unlocked key whose value satisfies its condition.</summary>
    public bool IsChange => Kind is OperationKind.Write or OperationKind.Lock or OperationKind.Swap;

    /// <summary>Whether the operation places, applies or discards an intent.</summary>
    public bool ChangesIntent => Kind is OperationKind.Lock or OperationKind.Apply or OperationKind.Discard;

    /// <summary>Whether the operation serves a transaction or a range read.</summary>
    public bool IsTransactional => Kind > OperationKind.Write;

    /// <summary>Returns the operation that applies or discards an intent.</summary>
    public static ConsistentOperation Resolve(Intent intent, bool isCommitted) =>
        new(isCommitted ? OperationKind.Apply : OperationKind.Discard) { Intent = new Intent(intent.Id, intent.Attempt) };

    /// <summary>Returns whether the operation would store an item with index terms in a key.</summary>
    public bool PutsItem(Key key) =>
        (Kind == OperationKind.Lock ? Intent!.Next?.Value : IsWrite ? Value : null)
        is { ContentType: IndexedValue.ContentType } && TableType.Contains(key.Bucket);

    /// <summary>Returns the operation with the expiry time that a client's write names, if that applies.</summary>
    public ConsistentOperation Keeping(long expiresAt, Key key, ClusterView view, Instant now) =>
        expiresAt == 0 || Ttl is null || view.WireLevel < Expiry.ExactLevel
            ? this
            : this with { ExpiresAt = Expiry.KeptBy(expiresAt, view.PropertiesOf(key.Bucket), now) };

    /// <summary>Returns whether the condition holds for the current value, which is null if there is none.</summary>
    /// <param name="current">The value.</param>
    /// <param name="record">The key's record, whose tombstone a context can name too.</param>
    public bool IsSatisfiedBy(Sibling? current, Record? record = null) => Condition switch
    {
        WriteCondition.Absent => current is null,
        WriteCondition.Exists => current is not null,
        WriteCondition.Unchanged => (current ?? record?.Siblings.FirstOrDefault())?.Dot.Counter == (ulong)Version,
        _ => true,
    };

    public static ConsistentOperation Decode(ref WireReader from)
    {
        var code = from.Byte();
        var (kind, isCaptured) = ((OperationKind)(code & ~(Captured | WithEra)), (code & Captured) != 0);
        if (isCaptured ? kind is not (OperationKind.Write or OperationKind.Clear)
            : kind is > OperationKind.Range and not (OperationKind.Bulk or OperationKind.NextEra))
            from.Fail($"An operation has the unknown kind {code}.");
        var capture = isCaptured ? RecordCodec.ReadCapture(ref from) : null;
        var era = (code & WithEra) == 0 ? default : from.Ballot();
        var operation = new ConsistentOperation(
            kind, from.Enum(WriteCondition.Unchanged), from.Signed(), from.OptionalValue(),
            from.Lifetime(out var expiresAt))
        {
            ExpiresAt = expiresAt,
            Capture = capture,
            Era = era,
        };
        if (kind == OperationKind.Bulk) return operation with { Page = KeyedRecords.Read(ref from) };
        if (kind == OperationKind.Range)
            return operation with { Range = from.SortRange(), Limit = from.Count(RangeReadRequest.MaxLimit) };
        if (!operation.ChangesIntent) return operation;
        if (!RecordCodec.HasIntent(from.Rest)) from.Fail("An operation lacks its intent.");
        return operation with { Intent = RecordCodec.ReadIntent(ref from) };
    }

    public void Encode(WireWriter to)
    {
        to.Byte((byte)((byte)Kind | (Capture is null ? 0 : Captured) | (Era.IsNone ? 0 : WithEra)));
        if (Capture is not null) RecordCodec.Write(to, Capture);
        if (!Era.IsNone) to.Ballot(Era);
        to.Byte((byte)Condition);
        to.Signed(Version);
        to.OptionalValue(Value);
        to.Lifetime(Ttl, ExpiresAt);
        if (Intent is not null) RecordCodec.WriteIntent(to, Intent);
        Page?.Write(to);
        if (Range is null) return;
        to.SortRange(Range);
        to.Count(Limit);
    }
}

/// <summary>The kinds of <see cref="ConsistentOperation"/>.</summary>
internal enum OperationKind
{
    /// <summary>A read, which runs a Paxos round if the voters disagree.</summary>
    Read,

    /// <summary>A read that is rejected if the voters disagree, to avoid preempting the usual proposer.</summary>
    ReadIfAgreed,

    Write,

    /// <summary>A read in a Paxos round, which gives a key that has no row a tombstone with a version.</summary>
    ReadVersion,

    /// <summary>Places an intent if the condition holds, or reports the one that its attempt has placed before.</summary>
    Lock,

    /// <summary>Replaces an intent with the version that it holds, if it is still there.</summary>
    Apply,

    /// <summary>Removes an intent, if it is still there.</summary>
    Discard,

    /// <summary>A compare-and-set of a reserved key, which returns the record whether it succeeds or not.</summary>
    Swap,

    /// <summary>A read of the rows in a range of the key's partition key.</summary>
    Range,

    /// <summary>
    /// Removes a log's pending changes up to a version. It keeps the key's version, and ignores locks.
    /// With <see cref="Capture.LeavesStub"/>, a stub takes their place.
    /// </summary>
    Clear,

    /// <summary>
    /// The prepare of a bulk write, or its accept if the version is a prepared ballot.
    /// With <see cref="WriteCondition.Unchanged"/> it is a bulk swap, and each row names the version to replace.
    /// </summary>
    Bulk = 32,

    /// <summary>Returns, as a version, an era above all those that any coordinator has learned.</summary>
    NextEra,
}

/// <summary>The identity of one attempt to forward a write, which a voter executes or rejects at most once.</summary>
/// <param name="Session">The voter's process, or 0 if the coordinator has yet to learn it.</param>
/// <param name="Coordinator">A random id of the coordinator's process.</param>
/// <param name="Sequence">The number of the attempt among those from that coordinator to that voter.</param>
internal readonly record struct WriteTicket(ulong Session, ulong Coordinator, ulong Sequence);
