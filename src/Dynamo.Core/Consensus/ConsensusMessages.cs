using System.Collections.Immutable;
using Dynamo.Core.Admission;

namespace Dynamo.Core.Consensus;

/// <summary>A message that the <see cref="ConsensusMachine"/> routes to the task that sent the request.</summary>
internal interface IConsensusResponse
{
    RequestId Id { get; }
}

/// <summary>A message that the <see cref="ConsensusMachine"/> routes to a group.</summary>
internal interface IGroupMessage
{
    GroupId Group { get; }
}

/// <summary>A coordinator's request that a voter execute an operation.</summary>
/// <param name="Id">The request's id at the coordinator.</param>
/// <param name="Ticket">The identity of this attempt.</param>
/// <param name="Key">The key.</param>
/// <param name="Operation">The operation.</param>
/// <param name="Remaining">The time in which the voter should respond.</param>
internal sealed record ConsistentCall(
    RequestId Id, WriteTicket Ticket, Key Key, ConsistentOperation Operation, TimeSpan Remaining) : Message
{
    public ConsistentReply Reply(
        CallStatus status, ulong session, Record? record = null, ulong absence = AbsenceStamp.None) =>
        new(Id, Ticket.Sequence, status, session, record ?? Record.Empty) { Absence = absence };

    internal static ConsistentCall Read(ref WireReader from) => new(
        from.Id(), new WriteTicket(from.Fixed64(), from.Fixed64(), from.Number()), from.KeyWithPosition(),
        ConsistentOperation.Decode(ref from), from.Span());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Fixed64(Ticket.Session);
        to.Fixed64(Ticket.Coordinator);
        to.Number(Ticket.Sequence);
        to.KeyWithPosition(Key);
        Operation.Encode(to);
        to.Span(Remaining);
    }
}

/// <summary>The response to <see cref="ConsistentCall"/>.</summary>
/// <param name="Id">The request's id at the coordinator.</param>
/// <param name="Sequence">The sequence number of the call's ticket.</param>
/// <param name="Status">The result.</param>
/// <param name="Session">The voter's current session.</param>
/// <param name="Record">The record that was read, or the version that was written without its value.</param>
internal sealed record ConsistentReply(RequestId Id, ulong Sequence, CallStatus Status, ulong Session, Record Record)
    : Message
{
    // Added to the status if voters or a stamp follow.
    private const byte Redirect = 0x40, Stamped = 0x80;

    /// <summary>The <see cref="AbsenceStamp"/> of a read that has found no value without a round.</summary>
    public ulong Absence { get; init; }

    /// <summary>The result of a range read if the status is <see cref="CallStatus.Rows"/>, otherwise null.</summary>
    public RangeRows? Rows { get; init; }

    /// <summary>Whether a write that <see cref="ConsistentOperation.Yields"/> met another proposer.</summary>
    public bool WasPreempted { get; init; }

    /// <summary>The voters to which a node without a vote redirects the call. Needs protocol level 9.</summary>
    public ImmutableArray<NodeId> Voters { get; init; } = [];

    internal static ConsistentReply Read(ref WireReader from)
    {
        var (id, sequence, code) = (from.Id(), from.Number(), from.Byte());
        var status = (CallStatus)(code & ~(Redirect | Stamped));
        if (status > CallStatus.EraEnded) from.Fail($"A response has the unknown status {code}.");
        return new(id, sequence, status, from.Fixed64(), RecordCodec.ReadRecord(ref from))
        {
            Voters = (code & Redirect) == 0 ? [] : from.Nodes(),
            Absence = (code & Stamped) == 0 ? AbsenceStamp.None : from.Fixed64(),
            Rows = status == CallStatus.Rows ? RangeRows.Read(ref from) : null,
        };
    }

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Number(Sequence);
        var isStamped = Absence != AbsenceStamp.None;
        to.Byte((byte)((byte)Status | (Voters.IsEmpty ? 0 : Redirect) | (isStamped ? Stamped : 0)));
        to.Fixed64(Session);
        RecordCodec.Write(to, Record);
        if (!Voters.IsEmpty) to.Nodes(Voters);
        if (isStamped) to.Fixed64(Absence);
        if (Status == CallStatus.Rows) Rows!.Write(to);
    }
}

/// <summary>The result of a <see cref="ConsistentCall"/>.</summary>
internal enum CallStatus
{
    /// <summary>The read or write succeeded.</summary>
    Done,

    /// <summary>The condition failed, and the key has a value.</summary>
    FailedOnExistingKey,

    /// <summary>The condition failed, and the key has no value.</summary>
    FailedOnAbsentKey,

    /// <summary>The node is not an active voter of the key's group. The write never takes effect.</summary>
    NotVoter,

    /// <summary>The key's queue is full, or its voters disagree. The write never takes effect.</summary>
    Busy,

    /// <summary>The voter did not get a majority. The write never takes effect.</summary>
    NoQuorum,

    /// <summary>The write may or may not take effect.</summary>
    Unknown,

    /// <summary>The ticket is not for this process. An earlier process may have executed a duplicate.</summary>
    WrongSession,

    /// <summary>The operation needs the time, but the voter's clock is untrusted. It never takes effect.</summary>
    /// <remarks>Below protocol level 7, <see cref="NotVoter"/> is sent instead.</remarks>
    UntrustedClock,

    /// <summary>The key has another transaction's intent, whose header is in the record. Nothing was changed.</summary>
    Locked,

    /// <summary>The range read succeeded.</summary>
    Rows,

    /// <summary>An interim response: the voter's rounds are slow, and its result follows. Needs level 7.</summary>
    Queued,

    /// <summary>The key has too many pending changes for another captured write. Nothing was changed.</summary>
    Backlogged,

    /// <summary>The item's last era has ended, and the record's version is a later one. Nothing was changed.</summary>
    EraEnded,
}

/// <summary>A voter's notice to its own node of the <see cref="BackgroundPace"/> that its votes allow.</summary>
internal sealed record VoterLoad(double BackgroundShare, double TransferRate = double.MaxValue) : Message;

/// <summary>A node-local notice to the coordinator that a peer may have a new session.</summary>
internal sealed record VoterRestarted(NodeId Node) : Message;

/// <summary>A node-local notice that the rows for a deferred step are in memory.</summary>
/// <param name="Owner">The prefetcher, so that a restarted state machine ignores its predecessor's notices.</param>
/// <param name="Resume">The step.</param>
internal sealed record PrefetchCompleted(object Owner, Action Resume) : Message;
