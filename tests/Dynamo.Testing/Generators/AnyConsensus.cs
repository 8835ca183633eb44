using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Core.Consensus;
using Dynamo.Core.Membership;

namespace Dynamo.Testing;

/// <summary>Random generators for the messages of consistent buckets.</summary>
internal static class AnyConsensus
{
    public static readonly ImmutableArray<Func<Prng, Message>> Messages =
    [
        r => new ConsistentCall(
            Any.Id(r), new WriteTicket(r.Next(), r.Next(), r.Next()), Any.Key(r),
            r.Chance(0.2) ? AnyLog.Operation(r) : Operation(r), TimeSpan.FromTicks(r.Below(1 << 30))),
        r => r.Chance(0.5) ? AnyTransaction.Reply(r)
            : new ConsistentReply(Any.Id(r), r.Next(), (CallStatus)r.Below(8), r.Next(), Any.Record(r))
            {
                Voters = r.Chance(0.5) ? [] : [.. Report(r).Configuration.Nodes],
                Absence = r.Chance(0.5) ? AbsenceStamp.None : r.Next(),
            },
        .. AnyTransaction.Messages,
        r => new PaxosPrepare(Any.Id(r), Any.Key(r), Ballot(r), Ballot(r)),
        r => new PaxosAccept(Any.Id(r), Any.Key(r), Ballot(r), r.Chance(0.3) ? AnyLog.PendingRecord(r) : Any.Record(r)),
        AnyLog.Announcement,
        AnyLog.ReaderNotice,
        r => new ClearChanges(Any.Id(r), Any.Many(r, 4, AnyLog.Published), r.Below(1 << 30), r.Chance(0.5)),
        r => new ClearChangesReply(Any.Id(r), Any.Many(r, 4, static x => x.Below(128))),
        r => new AcceptClears(Any.Id(r), Any.Many(r, 4, static x => new ClearAccept(AnyLog.Published(x), Ballot(x)))),
        r => new AcceptClearsReply(Any.Id(r), Any.Many(r, 4, static x => x.Below(128))),
        r => new TransactionHeartbeat(Any.Key(r), Any.Id(r).Value),
        r => new VoteRequests(Any.Many<Message>(r, 3, static r => r.Chance(0.5)
            ? new PaxosPrepare(Any.Id(r), Any.Key(r), Ballot(r), Ballot(r))
            : new PaxosAccept(Any.Id(r), Any.Key(r), Ballot(r), Any.Record(r)))),
        r => new VoteReplies(
            Any.Many(r, 3, static r => new PaxosReply(Any.Id(r), Vote.Granted, Ballot(r), Ballot(r), Any.Record(r)))),
        r => new BallotRequest(Any.Id(r), Any.Key(r), Ballot(r)),
        r => new PaxosRead(Any.Id(r), Any.Key(r), Epoch(r)),
        r => new PaxosReply(Any.Id(r), (Vote)r.Below(3), Ballot(r), Ballot(r), Any.Record(r)),
        r => new VersionAgeGet(Any.Id(r), Any.Key(r), Ballot(r).Value),
        r => new VersionAgeReply(Any.Id(r), TimeSpan.FromTicks(r.Below(1 << 30))),
        r => new TombstoneCheck(Any.Id(r), Group(r), Epoch(r), Any.Many(r, 4, Tombstone)) { Number = MaybeBallot(r) },
        r => new TombstoneCheckRefusal(Any.Id(r), Ballot(r)),
        r => new TombstoneCheckReply(Any.Id(r), Any.Many(r, 4, static x => x.Below(256))),
        r => new TombstoneRemove(Group(r), Epoch(r), Any.Many(r, 4, Tombstone)) { Number = MaybeBallot(r) },
        r => new GroupStatus(Group(r), Report(r), r.Chance(0.5)),
        r => new ConfigurationVote(Any.Id(r), Group(r), Ballot(r), MaybeConfiguration(r)),
        r => new ConfigurationVoteReply(
            Any.Id(r), (Vote)r.Below(3), new ConfigurationAcceptor(Ballot(r), Ballot(r), MaybeConfiguration(r))),
        r => new RowsGet(
            Any.Id(r), Group(r), Configuration(r), r.Chance(0.5) ? Any.Key(r) : null, Any.Many(r, 3, Any.Key)),
        r => new RowsReply(Any.Id(r), Report(r), Any.Many(r, 3, Row), r.Chance(0.5)),
        r => new MarkReport(Any.Id(r), r.Next(), r.Next(), r.Chance(0.5)),
        r => new StoreMark(Any.Id(r), r.Next(), r.Next()),
        r => new StoreMarkReply(Any.Id(r), r.Next(), r.Next()),
        r => new MarkReply(Any.Id(r), r.Next(), r.Next()),
        r => new PageGet(
            Any.Id(r), Group(r), Configuration(r), r.Chance(0.5) ? Any.Key(r) : null,
            r.Chance(0.5) ? new UInt128(r.Next(), r.Next()) : null),
        r => new PageMatch(Any.Id(r), Report(r)),
        r => new JournalGet(Any.Id(r), r.Below(1 << 30), TimeSpan.FromTicks(r.Below(1 << 30))),
        r => new JournalReply(
            Any.Id(r), r.Below(1 << 30), r.Below(1 << 16), r.Chance(0.5), [new KeyBallot(Any.Key(r), Ballot(r))]),
        r => new JournalNotice(r.Chance(0.5)),
        r => new AcceptsGet(Any.Id(r), Any.Many(r, 3, Any.Key)),
        r => new AcceptsReply(Any.Id(r), Any.Many(r, 3, Row)),
        r => new VoterProbe(Any.Id(r), r.Next()),
        r => new VoterProbeReply(Any.Id(r), r.Next(), r.Chance(0.5)),
        r => new EpochRaise(Group(r).Type, Epoch(r)),
        r => new GroupSurvey(Any.Id(r), Group(r)),
        r => new GroupSurveyReply(
            Any.Id(r), r.Next(),
            Any.Many(r, 3, static r => Report(r) with { Age = new(MaybeBallot(r), MaybeBallot(r)) })),
    ];

    private static Ballot Ballot(Prng r) => new((long)(r.Next() >> (1 + r.Below(60))));

    private static Ballot MaybeBallot(Prng r) => r.Chance(0.5) ? Ballot(r) : default;

    private static int Epoch(Prng r) => r.Below(Core.Contracts.Ballot.MaxEpoch);

    private static GroupId Group(Prng r) => new($"type{r.Below(9)}", Any.Partition(r));

    private static Tombstone Tombstone(Prng r) => new(Any.Key(r), Ballot(r));

    private static RowEntry Row(Prng r) => new(Any.Key(r), Ballot(r), r.Chance(0.5), Any.Record(r));

    private static ConsistentOperation Operation(Prng r) => r.Chance(0.5) ? AnyTransaction.Operation(r) : new(
        (OperationKind)r.Below(3), (WriteCondition)r.Below(4), Ballot(r).Value, r.Chance(0.5) ? Any.Value(r) : null,
        Any.MaybeSpan(r));

    private static GroupReport Report(Prng r) =>
        new(Configuration(r), (GroupRole)r.Below(7), r.Chance(0.5)) { Fault = (GroupFault)r.Below(5) };

    private static GroupConfiguration? MaybeConfiguration(Prng r) => r.Chance(0.5) ? Configuration(r) : null;

    private static GroupConfiguration Configuration(Prng r) => Consecutive(r) switch
    {
        { IsForced: false } chosen when r.Chance(0.5) => chosen with { Skipped = Epoch(r) },
        var merged when r.Chance(0.5) =>
            merged with
            {
                ForcedEpoch = 1 + r.Below(100),
                SourceIds = [.. merged.Sources.Select(_ => r.Next())],
                StaleSources = [.. merged.Sources.Skip(1)],
            },
        var other => other,
    };

    private static GroupConfiguration Consecutive(Prng r) => new(
        Epoch(r), r.Below(100), [.. Enumerable.Range(0, 1 + r.Below(7)).Select(_ => new Voter(Any.Node(r), r.Next()))],
        Any.Many(r, 5, Any.Node), r.Chance(0.5));
}
