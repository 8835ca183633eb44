using System.Collections.Immutable;

namespace Dynamo.Core;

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
    public ConsistentReply Reply(CallStatus status, ulong session, Record? record = null) =>
        new(Id, Ticket.Sequence, status, session, record ?? Record.Empty);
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
    /// <summary>The result of a range read if the status is <see cref="CallStatus.Rows"/>, otherwise null.</summary>
    public RangeRows? Rows { get; init; }

    /// <summary>Whether a write that <see cref="ConsistentOperation.Yields"/> met another proposer.</summary>
    public bool WasPreempted { get; init; }

    /// <summary>The voters to which a node without a vote redirects the call. Needs protocol level 9.</summary>
    public ImmutableArray<NodeId> Voters { get; init; } = [];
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

    /// <summary>The operation depends on the time, and the voter's clock is not trusted. The write never takes effect.</summary>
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
}

/// <summary>Phase 1 for a key. A record is returned only if its ballot exceeds <paramref name="Known"/>.</summary>
internal sealed record PaxosPrepare(RequestId Id, Key Key, Ballot Ballot, Ballot Known) : Message;

/// <summary>A request for the unused ballot that follows a chosen one, which saves the sender a prepare.</summary>
/// <remarks>The response is a <see cref="PaxosReply"/>.</remarks>
internal sealed record BallotRequest(RequestId Id, Key Key, Ballot Chosen) : Message
{
    public const int Level = 8;
}

/// <summary>A voter's notice to its own node of the <see cref="BackgroundPace"/> that its votes allow.</summary>
internal sealed record VoterLoad(double BackgroundShare, double TransferRate = double.MaxValue) : Message;

/// <summary>Phase 2 for a key.</summary>
internal sealed record PaxosAccept(RequestId Id, Key Key, Ballot Ballot, Record Record) : Message;

/// <summary>A request for a key's accepted ballot.</summary>
internal sealed record PaxosRead(RequestId Id, Key Key, int Epoch) : Message;

/// <summary>An acceptor's response to a prepare, accept or read.</summary>
internal sealed record PaxosReply(RequestId Id, Vote Vote, Ballot Promised, Ballot Accepted, Record Record)
    : Message, IConsensusResponse
{
    public static PaxosReply Abstention(RequestId id) => new(id, Vote.Abstained, default, default, Record.Empty);
}

/// <summary>An acceptor's decision.</summary>
internal enum Vote
{
    Granted,

    /// <summary>The acceptor has promised a ballot that excludes this one.</summary>
    /// <remarks>A read has no ballot. For it, this marks a report of <see cref="UnsyncedReads"/>.</remarks>
    Preempted,

    /// <summary>The node does not vote in this epoch, or its store is failing or overloaded.</summary>
    Abstained,
}

/// <summary>A key whose row has no value, and the ballot at which that was accepted.</summary>
internal readonly record struct Tombstone(Key Key, Ballot Accepted);

/// <summary>A query whether tombstones may be removed.</summary>
internal sealed record TombstoneCheck(RequestId Id, GroupId Group, int Epoch, ImmutableArray<Tombstone> Tombstones)
    : Message, IGroupMessage;

/// <summary>The response to <see cref="TombstoneCheck"/>: the indexes of the tombstones that must stay.</summary>
internal sealed record TombstoneCheckReply(RequestId Id, ImmutableArray<int> Vetoed) : Message, IConsensusResponse;

/// <summary>An instruction to remove tombstones that no voter has vetoed.</summary>
internal sealed record TombstoneRemove(GroupId Group, int Epoch, ImmutableArray<Tombstone> Tombstones)
    : Message, IGroupMessage;

/// <summary>The latest configuration that the sender knows, and its role in it.</summary>
internal sealed record GroupStatus(GroupId Group, GroupReport Report, bool WantsReply) : Message, IGroupMessage;

/// <summary>A prepare or an accept for a group's next configuration.</summary>
internal sealed record ConfigurationVote(RequestId Id, GroupId Group, Ballot Ballot, GroupConfiguration? Value)
    : Message, IGroupMessage
{
    /// <summary>Whether the message is a prepare, which carries no configuration. Otherwise it is an accept.</summary>
    public bool IsPrepare => Value is null;
}

/// <summary>The response to <see cref="ConfigurationVote"/>.</summary>
internal sealed record ConfigurationVoteReply(RequestId Id, Vote Vote, ConfigurationAcceptor State)
    : Message, IConsensusResponse;

/// <summary>A request for a page of a group's keys and ballots or, if keys are given, for their records.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Group">The group.</param>
/// <param name="Configuration">The reader's configuration, which the source adopts first if it is newer.</param>
/// <param name="After">The last key of the previous page, or null.</param>
/// <param name="Keys">The keys whose records to return, or none for a page.</param>
internal sealed record RowsGet(
    RequestId Id, GroupId Group, GroupConfiguration Configuration, Key? After, ImmutableArray<Key> Keys)
    : Message, IGroupMessage;

/// <summary>The response to <see cref="RowsGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Report">The source's state when it read the rows, which the reader must validate.</param>
/// <param name="Rows">The page, or one row for each of the first keys requested.</param>
/// <param name="IsLast">Whether the page is the last.</param>
internal sealed record RowsReply(RequestId Id, GroupReport Report, ImmutableArray<RowEntry> Rows, bool IsLast)
    : Message, IConsensusResponse;

/// <summary>A row in a <see cref="RowsReply"/>. The record is empty in a page.</summary>
internal readonly record struct RowEntry(Key Key, Ballot Accepted, bool HasValue, Record Record);

/// <summary>A request for a node's voter id, which also announces the sender's session.</summary>
internal sealed record VoterProbe(RequestId Id, ulong Session) : Message;

/// <summary>The response to <see cref="VoterProbe"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="VoterId">The responding node's voter id.</param>
/// <param name="IsNeeded">Whether a group of the responding node has, or may get, the sender as a voter.</param>
internal sealed record VoterProbeReply(RequestId Id, ulong VoterId, bool IsNeeded) : Message, IConsensusResponse;

/// <summary>A request for a node's state in a page of a type's groups, starting at <paramref name="First"/>.</summary>
internal sealed record GroupSurvey(RequestId Id, GroupId First) : Message
{
    public const int PageSize = 256;
}

/// <summary>The response to <see cref="GroupSurvey"/>, with a report for each consecutive partition.</summary>
internal sealed record GroupSurveyReply(RequestId Id, ulong VoterId, ImmutableArray<GroupReport> Reports)
    : Message, IConsensusResponse
{
    /// <summary>Returns whether the sender keeps rows of a group that a forced merge has missed.</summary>
    /// <remarks>Where the fault cannot be sent yet, it shows in a voter that stays retired.</remarks>
    public bool IsUnmerged(int offset) => Reports[offset].Fault == GroupFault.Unmerged
        || (Reports[offset] is { Role: GroupRole.Retired } report && VoterId != 0
            && report.Configuration.Voters.Any(voter => voter.Id == VoterId));
}

/// <summary>A node-local request to restart a type's lost groups, answered by <see cref="ForwardReply"/>.</summary>
internal sealed record AcceptLoss(RequestId Id, string Type, TimeSpan Remaining, bool OnlyWaits = false) : Message;

/// <summary>A node-local report of a corrupt row. The key is null if the row was discarded.</summary>
internal sealed record RowDamaged(PartitionId Partition, Key? Key) : Message
{
    /// <summary>Whether the row is in an ordinary bucket, so that the report goes to its replica.</summary>
    public bool IsOrdinary { get; init; }
}

/// <summary>A node-local notice to the coordinator that a peer may have a new session.</summary>
internal sealed record VoterRestarted(NodeId Node) : Message;

/// <summary>A request for the keys whose accepts the sender may have missed, latest first.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Before">The position at which the previous page ended, or the highest value for the first page.</param>
internal sealed record MissedKeysGet(RequestId Id, long Before) : Message
{
    public const int Level = 9;
}

/// <summary>The response to <see cref="MissedKeysGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Next">The position of the next page, or 0 if there is none.</param>
/// <param name="Accepts">The accepts.</param>
internal sealed record MissedKeysReply(RequestId Id, long Next, ImmutableArray<KeyBallot> Accepts)
    : Message, IConsensusResponse;

/// <summary>A key, and a ballot that a voter has accepted for it.</summary>
internal readonly record struct KeyBallot(Key Key, Ballot Accepted);
