using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>Phase 1 for a key. A record is returned only if its ballot exceeds <paramref name="Known"/>.</summary>
internal sealed record PaxosPrepare(RequestId Id, Key Key, Ballot Ballot, Ballot Known) : Message
{
    internal static PaxosPrepare Read(ref WireReader from) =>
        new(from.Id(), from.KeyWithPosition(), from.Ballot(), from.Ballot());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Key);
        to.Ballot(Ballot);
        to.Ballot(Known);
    }
}

/// <summary>A request for the unused ballot that follows a chosen one, which saves the sender a prepare.</summary>
/// <remarks>The response is a <see cref="PaxosReply"/>.</remarks>
internal sealed record BallotRequest(RequestId Id, Key Key, Ballot Chosen) : Message
{
    internal static BallotRequest Read(ref WireReader from) => new(from.Id(), from.KeyWithPosition(), from.Ballot());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Key);
        to.Ballot(Chosen);
    }
}

/// <summary>Phase 2 for a key.</summary>
internal sealed record PaxosAccept(RequestId Id, Key Key, Ballot Ballot, Record Record) : Message
{
    internal static PaxosAccept Read(ref WireReader from) =>
        new(from.Id(), from.KeyWithPosition(), from.Ballot(), RecordCodec.ReadRecord(ref from));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Key);
        to.Ballot(Ballot);
        RecordCodec.Write(to, Record);
    }
}

/// <summary>A request for a key's accepted ballot.</summary>
internal sealed record PaxosRead(RequestId Id, Key Key, int Epoch) : Message
{
    internal static PaxosRead Read(ref WireReader from) =>
        new(from.Id(), from.KeyWithPosition(), from.Count(Ballot.MaxEpoch));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Key);
        to.Count(Epoch);
    }
}

/// <summary>An acceptor's response to a prepare, accept or read.</summary>
internal sealed record PaxosReply(RequestId Id, Vote Vote, Ballot Promised, Ballot Accepted, Record Record)
    : Message, IConsensusResponse
{
    public static PaxosReply Abstention(RequestId id) => new(id, Vote.Abstained, default, default, Record.Empty);

    internal static PaxosReply Read(ref WireReader from) =>
        new(from.Id(), from.Enum(Vote.Abstained), from.Ballot(), from.Ballot(), RecordCodec.ReadRecord(ref from));

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Byte((byte)Vote);
        to.Ballot(Promised);
        to.Ballot(Accepted);
        RecordCodec.Write(to, Record);
    }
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
internal readonly record struct Tombstone(Key Key, Ballot Accepted)
{
    public static Tombstone Read(ref WireReader from) => new(from.Key(), from.Ballot());

    public static void Write(WireWriter to, Tombstone tombstone)
    {
        to.Key(tombstone.Key);
        to.Ballot(tombstone.Accepted);
    }
}

/// <summary>A query whether tombstones may be removed.</summary>
internal sealed record TombstoneCheck(RequestId Id, GroupId Group, int Epoch, ImmutableArray<Tombstone> Tombstones)
    : Message, IGroupMessage
{
    /// <summary>The number of the removal, or none below <see cref="RowAge.Level"/>.</summary>
    public Ballot Number { get; init; }

    internal static TombstoneCheck Read(ref WireReader from) =>
        new(from.Id(), from.Group(), NumberedEpoch.Read(ref from, out var number), from.Page(Tombstone.Read))
        {
            Number = number,
        };

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Group(Group);
        NumberedEpoch.Write(to, Epoch, Number);
        to.List(Tombstones, Tombstone.Write);
    }
}

/// <summary>The response to <see cref="TombstoneCheck"/>: the indexes of the tombstones that must stay.</summary>
internal sealed record TombstoneCheckReply(RequestId Id, ImmutableArray<int> Vetoed) : Message, IConsensusResponse
{
    internal static TombstoneCheckReply Read(ref WireReader from) => new(from.Id(), from.Indexes());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Indexes(Vetoed);
    }
}

/// <summary>The response to a <see cref="TombstoneCheck"/> whose number is too low.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Consent">The voter's <see cref="GroupState.Consent"/>, which the next number must exceed.</param>
internal sealed record TombstoneCheckRefusal(RequestId Id, Ballot Consent) : Message, IConsensusResponse
{
    internal static TombstoneCheckRefusal Read(ref WireReader from) => new(from.Id(), from.Ballot());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Ballot(Consent);
    }
}

/// <summary>An instruction to remove tombstones that no voter has vetoed.</summary>
internal sealed record TombstoneRemove(GroupId Group, int Epoch, ImmutableArray<Tombstone> Tombstones)
    : Message, IGroupMessage
{
    /// <inheritdoc cref="TombstoneCheck.Number"/>
    public Ballot Number { get; init; }

    internal static TombstoneRemove Read(ref WireReader from) =>
        new(from.Group(), NumberedEpoch.Read(ref from, out var number), from.Page(Tombstone.Read)) { Number = number };

    internal override void Write(WireWriter to)
    {
        to.Group(Group);
        NumberedEpoch.Write(to, Epoch, Number);
        to.List(Tombstones, Tombstone.Write);
    }
}

/// <summary>The encoding of an epoch together with the optional number of a removal.</summary>
internal static class NumberedEpoch
{
    // This takes the place of the epoch if both follow.
    private const int HasNumber = Ballot.MaxEpoch + 1;

    public static int Read(ref WireReader from, out Ballot number)
    {
        var first = from.Count(HasNumber);
        number = first == HasNumber ? from.Ballot() : default;
        return first == HasNumber ? from.Count(Ballot.MaxEpoch) : first;
    }

    public static void Write(WireWriter to, int epoch, Ballot number)
    {
        if (!number.IsNone)
        {
            to.Count(HasNumber);
            to.Ballot(number);
        }

        to.Count(epoch);
    }
}
