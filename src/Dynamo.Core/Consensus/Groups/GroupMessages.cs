using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The latest configuration that the sender knows, and its role in it.</summary>
internal sealed record GroupStatus(GroupId Group, GroupReport Report, bool WantsReply) : Message, IGroupMessage
{
    internal static GroupStatus Read(ref WireReader from) => new(from.Group(), GroupReport.Read(ref from), from.Bool());

    internal override void Write(WireWriter to)
    {
        to.Group(Group);
        Report.Write(to);
        to.Bool(WantsReply);
    }
}

/// <summary>A prepare or an accept for a group's next configuration.</summary>
internal sealed record ConfigurationVote(RequestId Id, GroupId Group, Ballot Ballot, GroupConfiguration? Value)
    : Message, IGroupMessage
{
    /// <summary>Whether the message is a prepare, which carries no configuration. Otherwise it is an accept.</summary>
    public bool IsPrepare => Value is null;

    internal static ConfigurationVote Read(ref WireReader from) =>
        new(from.Id(), from.Group(), from.Ballot(), from.Bool() ? GroupConfiguration.Read(ref from) : null);

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Group(Group);
        to.Ballot(Ballot);
        to.Bool(Value is not null);
        Value?.Write(to);
    }
}

/// <summary>The response to <see cref="ConfigurationVote"/>.</summary>
internal sealed record ConfigurationVoteReply(RequestId Id, Vote Vote, ConfigurationAcceptor State)
    : Message, IConsensusResponse
{
    internal static ConfigurationVoteReply Read(ref WireReader from) =>
        new(from.Id(), from.Enum(Vote.Abstained), ConfigurationAcceptor.Read(ref from));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Byte((byte)Vote);
        State.Write(to);
    }
}

/// <summary>An instruction to move a type's groups to at least the given epoch. It may be lost or repeated.</summary>
internal sealed record EpochRaise(string Type, int Epoch) : Message
{
    internal static EpochRaise Read(ref WireReader from) =>
        new(from.Text(TypedBucket.MaxSentTypeBytes), from.Count(Ballot.MaxEpoch));

    internal override void Write(WireWriter to)
    {
        to.Text(Type);
        to.Count(Epoch);
    }
}

/// <summary>A request for a node's voter id, which also announces the sender's session.</summary>
internal sealed record VoterProbe(RequestId Id, ulong Session) : Message
{
    internal static VoterProbe Read(ref WireReader from) => new(from.Id(), from.Fixed64());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Fixed64(Session);
    }
}

/// <summary>The response to <see cref="VoterProbe"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="VoterId">The responding node's voter id.</param>
/// <param name="IsNeeded">Whether a group of the responding node has, or may get, the sender as a voter.</param>
internal sealed record VoterProbeReply(RequestId Id, ulong VoterId, bool IsNeeded) : Message, IConsensusResponse
{
    internal static VoterProbeReply Read(ref WireReader from) => new(from.Id(), from.Fixed64(), from.Bool());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Fixed64(VoterId);
        to.Bool(IsNeeded);
    }
}

/// <summary>A request for a node's state in a page of a type's groups, starting at <paramref name="First"/>.</summary>
internal sealed record GroupSurvey(RequestId Id, GroupId First) : Message
{
    public const int PageSize = 256;

    internal static GroupSurvey Read(ref WireReader from) => new(from.Id(), from.Group());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Group(First);
    }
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

    internal static GroupSurveyReply Read(ref WireReader from) =>
        new(from.Id(), from.Fixed64(), from.Page(GroupReport.Read));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Fixed64(VoterId);
        to.List(Reports, static (to, report) => report.Write(to));
    }
}

/// <summary>A node-local notice that a forced merge leaves out rows of a type that came from a backup.</summary>
internal sealed record RestoredRowsIgnored(string Type) : Message;

/// <summary>A node-local request to restart a type's lost groups, answered by <see cref="ForwardReply"/>.</summary>
internal sealed record AcceptLoss(RequestId Id, string Type, TimeSpan Remaining, bool OnlyWaits = false) : Message;
