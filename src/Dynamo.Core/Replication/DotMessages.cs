namespace Dynamo.Core.Replication;

/// <summary>A node-local request that the coordinator's replica issue a dot for a write and store it.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Context">The causal context, which covers the siblings to replace.</param>
/// <param name="Value">The value, or null for a tombstone.</param>
/// <param name="LastWriteWins">Whether the write replaces all stored siblings.</param>
/// <param name="IntendedFor">The owner for which this node is a fallback, or <c>default</c> if it is an owner.</param>
/// <param name="After">The highest timestamp that the client has read, which the new version's must exceed.</param>
/// <param name="Increment">
/// The amount to add to a counter, or null for a put or delete. If set, the replica computes the value to write.
/// </param>
internal sealed record CoordinateWrite(
    RequestId Id, PartitionId Partition, Key Key, VersionVector Context, Value? Value, bool LastWriteWins,
    NodeId IntendedFor, long After = 0, long? Increment = null) : Message
{
    /// <summary>The value's time to live, or null if it never expires.</summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>The expiry time that replaces <see cref="Ttl"/>, or 0; see <see cref="Expiry.KeptBy"/>.</summary>
    public long ExpiresAt { get; init; }

    /// <summary>The CRDT update to apply instead of a value, or null for any other write.</summary>
    internal DataUpdate? Update { get; init; }

    /// <summary>The identity of a reserved version, or null if the replica issues the dot.</summary>
    internal VersionName? Name { get; init; }
}

/// <summary>The response to <see cref="CoordinateWrite"/>, sent when the local copy is durable.</summary>
/// <remarks>An earlier response precedes it if the record can safely be replicated before then.</remarks>
/// <param name="Id">The request id.</param>
/// <param name="Record">The record after the write, or <see cref="Core.Record.Empty"/> if it was rejected.</param>
/// <param name="Written">The request's context plus the range of dots that the write claims, and nothing else.</param>
/// <param name="Refusal">The reason for rejecting the write, or None.</param>
/// <param name="Reason">The error message, or "" if the write was accepted.</param>
/// <param name="WasHandedOver">
/// Whether the write reached the store before it failed. A failing disk may persist a write that it reports as failed.
/// </param>
/// <param name="Copy">The state of the local copy. Unless it is Durable, another response follows.</param>
internal sealed record CoordinateWriteReply(
    RequestId Id, Record Record, VersionVector Written, WriteRefusal Refusal, string Reason, bool WasHandedOver = false,
    CopyState Copy = CopyState.Durable) : Message;

/// <summary>The durability of the coordinator's local copy of a write.</summary>
internal enum CopyState
{
    /// <summary>Not on disk yet. It counts towards no quorum, but the record may be replicated.</summary>
    Issued,

    /// <summary>Held in a write buffer. It counts towards W and PW.</summary>
    Applied,

    /// <summary>Synced to disk.</summary>
    Durable,
}

/// <summary>A request that an owner issue the dot, timestamp and expiry time for another node's write.</summary>
/// <remarks>
/// The owner stores no version; only the node that received the client's request does. One request therefore creates
/// one version, however often its messages are duplicated or delayed. If a response arrives after the coordinator has
/// moved on to another owner, its dot is never used.
/// </remarks>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Context">The causal context, which covers the siblings to replace.</param>
/// <param name="After">A timestamp that the new version's must exceed.</param>
internal sealed record DotRequest(RequestId Id, PartitionId Partition, Key Key, VersionVector Context, long After)
    : Message
{
    /// <summary>The value's time to live, or null if it never expires.</summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>The size of the value in bytes, for checking limits; 0 for a tombstone.</summary>
    public int Bytes { get; init; }

    /// <summary>Whether the write replaces all stored siblings.</summary>
    public bool LastWriteWins { get; init; }

    /// <summary>Whether the response should include the stored record.</summary>
    public bool Shows { get; init; }

    /// <summary>The encoded CRDT update, or null for other writes. The response holds the resulting rows.</summary>
    public Value? Update { get; init; }

    internal static DotRequest Read(ref WireReader from) =>
        new(from.Id(), from.Partition(), from.KeyWithPosition(), RecordCodec.ReadVector(ref from), from.Signed())
        {
            Ttl = from.OptionalSpan(),
            Bytes = from.Count(int.MaxValue),
            LastWriteWins = from.Bool(),
            Shows = from.Bool(),
            Update = from.OptionalValue(),
        };

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Partition(Partition);
        to.KeyWithPosition(Key);
        RecordCodec.Write(to, Context);
        to.Signed(After); // the new timestamp must exceed this one
        to.OptionalSpan(Ttl);
        to.Count(Bytes);
        to.Bool(LastWriteWins);
        to.Bool(Shows); // whether to return the stored record
        to.OptionalValue(Update);
    }
}

/// <summary>The response to <see cref="DotRequest"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Name">The new version's identity, or null for a rejection or a CRDT update.</param>
/// <param name="Record">For a CRDT, the rows to write. Otherwise the stored record if requested, or empty.</param>
/// <param name="Refusal">The reason for rejecting the write, or None.</param>
/// <param name="Reason">The error message, or "" if the write was accepted.</param>
internal sealed record DotReply(RequestId Id, VersionName? Name, Record Record, WriteRefusal Refusal, string Reason)
    : Message
{
    internal static DotReply Read(ref WireReader from) => new(
        from.Id(), from.Bool() ? VersionName.Read(ref from) : null, RecordCodec.ReadRecord(ref from),
        from.Enum(WriteRefusal.WrongClock), from.Text(WireFields.MaxReasonBytes));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Bool(Name is not null);
        Name?.Write(to);
        RecordCodec.Write(to, Record);
        to.Byte((byte)Refusal);
        to.Text(Reason);
    }
}

/// <summary>A request for the highest dot that another owner has seen from one of the sender's generations.</summary>
internal sealed record LeaseRequest(RequestId Id, PartitionId Partition, ulong Generation) : Message
{
    internal static LeaseRequest Read(ref WireReader from) => new(from.Id(), from.Partition(), from.Fixed64());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Partition(Partition);
        to.Fixed64(Generation);
    }
}

/// <summary>The response to <see cref="LeaseRequest"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The partition, which routes the response to the requesting replica.</param>
/// <param name="Highest">The highest counter seen, or 0.</param>
/// <param name="HasLooked">Whether the responder has scanned all its rows since startup and is not refilling.</param>
internal sealed record LeaseReply(RequestId Id, PartitionId Partition, ulong Highest, bool HasLooked) : Message
{
    internal static LeaseReply Read(ref WireReader from) =>
        new(from.Id(), from.Partition(), from.Number(), from.Bool());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Partition(Partition);
        to.Number(Highest);
        to.Bool(HasLooked);
    }
}
