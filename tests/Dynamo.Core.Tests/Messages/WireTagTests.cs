using System.Diagnostics;

namespace Dynamo.Core.Tests;

/// <summary>
/// Pins the message types and their tags, so that adding a type fails until it has a tag and a sample.
/// </summary>
public class WireTagTests
{
    private static readonly Type[] LocalOnly = 
    [
        typeof(RowsChanged), typeof(BeginDrain), typeof(PeerDisconnected), typeof(VoterLoad),
        typeof(CoordinateWrite), typeof(CoordinateWriteReply), typeof(ReapCandidates), typeof(ReapCandidatesReply),
        typeof(CopyPut), typeof(CopyPutReply),
        typeof(SyncKeys), typeof(GainsHeld), typeof(StoreFilled), typeof(RequestsEnded), typeof(DropRows),
        typeof(RemoteStatusChanged), typeof(AcceptLoss), typeof(RowDamaged), typeof(VoterRestarted),
        typeof(FindCandidates), typeof(FindEmptyPartitions), typeof(EmptyPartitions),
        typeof(HeldMessage), typeof(RollbackDetected), typeof(ConsistentRowsImported), typeof(RecoverRow),
        typeof(PrefetchCompleted), typeof(FindNearest), typeof(VectorStep), typeof(VotesTallied),
    ];

    [Fact]
    public void Every_case_has_a_tag_and_a_round_trip_sample()
    {
        AssertCases<MessageTag>(CasesOf<Message>().Except(LocalOnly), WireCases.Messages);
        AssertCases<RequestTag>(
            CasesOf<ClientRequest>().Except([
                typeof(MergeRequest), typeof(UpdateRequest), typeof(AcceptLossRequest), typeof(SafetyRequest),
                typeof(VersionLimitRequest), typeof(BulkWriteRequest), typeof(BulkSwapRequest),
                typeof(NearestRequest), typeof(FinalizeRequest), typeof(PauseHealingRequest)]),
            WireCases.Requests);
        AssertCases<OutcomeTag>(
            CasesOf<Outcome>().Except([typeof(SafetyReport), typeof(Nearest), typeof(Finalized)]), WireCases.Outcomes);
    }

    [Fact]
    public void Every_message_is_written_with_its_own_tag()
    {
        var random = new Prng(1);
        foreach (var make in WireCases.Messages)
        {
            var message = make(random);
            Assert.Equal(message.GetType().Name, ((MessageTag)WireCases.Bytes(message)[0]).ToString());
        }
    }

    // A frame's reader assumes this size when it checks the message count.
    [Fact]
    public void Every_message_has_at_least_one_byte_after_its_tag() =>
        Assert.All(WireCases.Messages, static make => Assert.True(WireCases.Bytes(make(new Prng(1))).Length >= 2));

    [Fact]
    public void Numbers_never_change()
    {
        Assert.Equal(
            "ReplicaGet=1 ReplicaGetReply=2 ReplicaPut=3 ReplicaPutReply=4 ForwardPut=5 ForwardAccepted=6 "
            + "ForwardReply=7 Ping=8 Pong=9 GossipDigest=10 GossipState=11 ListPage=12 ListPageReply=13 "
            + "ForwardIncrement=14 IncrementTicket=15 "
            + "TreeGet=20 TreeGetReply=21 LeafGet=22 LeafGetReply=23 TreeDoubt=24 ReapAsk=25 ReapReply=26 "
            + "FenceIs=27 LeaseAsk=28 LeaseReply=29 "
            + "MembershipDigest=30 MembershipState=31 "
            + "ReapRemove=36 ReapedIs=37 ReapedAsk=38 ReapedReply=39 ReplicaDigest=40 ReplicaDigestReply=41 VersionAsk=42 VersionReply=43 PropertyDigests=44 ClockAsk=45 ClockIs=46 IndexPage=47 IndexPageReply=48 OutlineGet=49 OutlineGetReply=50 IndexDoubt=51 RemoteStatusGet=52 RemoteStatusReply=53 LinkKeys=54 ForwardMerge=55"
            + " TermsGet=70 TermsReply=71 OccupancyGet=72 OccupancyReply=73 VectorsGet=74 VectorsReply=75"
            + " CatalogInvalidate=80 CatalogInvalidateReply=81 ClientsActive=82"
            + " ConsistentCall=100 ConsistentReply=101 PaxosPrepare=102 PaxosAccept=103"
            + " PaxosRead=104 PaxosReply=105 TombstoneCheck=106 TombstoneCheckReply=107"
            + " TombstoneRemove=108 GroupStatus=109 ConfigurationVote=110 ConfigurationVoteReply=111"
            + " RowsGet=112 RowsReply=113 VoterProbe=114 VoterProbeReply=115"
            + " GroupSurvey=116 GroupSurveyReply=117 BallotRequest=118 TransactionHeartbeat=119"
            + " DurabilityQuery=120 DurabilityReply=121"
            + " ChangesGet=130 ChangesGetReply=131"
            + " SummaryGet=150 SummaryGetReply=151 TopGet=152 TopGetReply=153 EpochRaise=165"
            + " MarkReport=180 MarkReply=181"
            + " PageGet=185 PageMatch=186 MissedKeysGet=187 MissedKeysReply=188"
            + " JournalGet=189 JournalReply=190 JournalNotice=191 AcceptsGet=192 AcceptsReply=193"
            + " VersionAgeGet=195 VersionAgeReply=196"
            + " PropertySync=200 PropertySyncReply=201"
            + " NodeStopping=210 NodeStoppingReply=211 DiskNotice=212 HealingGossip=213 HealingReport=214"
            + " FitnessNotice=215 FallbackSizes=216"
            + " RangeCheck=220 RangeCheckReply=221"
            + " CopyGet=230 CopyGetReply=231"
            + " BulkVote=235 PublishChanges=240 ClearChanges=241 ClearChangesReply=242"
            + " AcceptClears=243 AcceptClearsReply=244 ShardRead=245 EncryptionGet=251 EncryptionGetReply=252",
            Numbers<MessageTag>());
        Assert.Equal("GetRequest=1 PutRequest=2 DeleteRequest=3 ListRequest=4 IncrementRequest=5 OwnerReadRequest=6 ReadListing=7 FindRequest=8"
            + " ConsistentWriteRequest=20 WatchRequest=30 BucketAdminRequest=45"
            + " RangeReadRequest=50 CommitRequest=51 ReadTogetherRequest=52 ScanRequest=55"
            + " LogExtentRequest=61 ReadLogRequest=62 TrimLogRequest=63", Numbers<RequestTag>());
        Assert.Equal(
            "Found=1 NotFound=2 Stored=3 Listing=4 Unavailable=5 TimedOut=6 TooLarge=7 BadContext=8 BadRequest=9 "
            + "Overloaded=10 NotReady=11 OwnerRead=12 Matches=13"
            + " ConditionFailed=20 WatchPage=30 CurrentProperties=45"
            + " RangePage=50 Committed=51 Canceled=52 TokenReused=53 KeySnapshot=54 ScanPage=55"
            + " LogExtent=61 LogSlice=62",
            Numbers<OutcomeTag>());

        // Enums whose values are sent on the wire.
        Assert.Equal("Missing=0 Found=1 Corrupt=2 Failed=3", Numbers<StoreReadStatus>());
        Assert.Equal("None=0 StoreFailed=1 TooManySiblings=2 TooLarge=3 HintsFull=4 Fenced=5 Outdated=6 Departed=7 Overloaded=8 WrongClock=9", Numbers<WriteRefusal>());
        Assert.Equal("Write=0 ReadRepair=1 Handoff=2 AntiEntropy=3", Numbers<PutReason>());
        Assert.Equal("Ready=0 Building=1 Busy=2 Failed=3", Numbers<TreeStatus>());
        Assert.Equal(
            "Agree=0 Guard=1 Idle=2 IdleSync=3 Fence=4 Verify=5 Remove=6 Release=7", Numbers<ReapStage>());
        Assert.Equal("None=0 Absent=1 Exists=2 Unchanged=3", Numbers<WriteCondition>());
        Assert.Equal(
            "Read=0 ReadIfAgreed=1 Write=2 ReadVersion=3 Lock=4 Apply=5 Discard=6 Swap=7 Range=8 Clear=9 Bulk=32",
            Numbers<OperationKind>());
        Assert.Equal(12, (int)CallStatus.Backlogged);
        Assert.Equal("Same=0 Different=1 Truncated=2 Abstained=3", Numbers<RangeCheckResult>());
        Assert.Equal("Open=0 Committed=1 Canceled=2", Numbers<TransactionState>());
        Assert.Equal("Put=0 Delete=1 Check=2", Numbers<ActionKind>());
        Assert.Equal("Conflict=0 KeyExists=1 KeyAbsent=2", Numbers<CancelReason>());
        Assert.Equal("Get=0 Set=1 CreateType=2 EnsureType=3", Numbers<AdminAction>());
        Assert.Equal("R=0 W=1 PR=2 PW=3 DW=4", Numbers<QuorumKind>());
        Assert.Equal($"Begin=0 {nameof(ListingStep.Continue)}=1 {nameof(ListingStep.Cancel)}=2", Numbers<ListingStep>());
    }

    [Fact]
    public void A_captured_write_begins_with_a_number_that_older_nodes_reject()
    {
        var random = new Prng(1);
        var write = new ConsistentWriteRequest(Any.Key(random), null, WriteCondition.None, PutOptions.None);
        var writer = new WireWriter();

        WireCodec.WriteRequest(writer, write with { Capture = AnyLog.Capture(random) });

        Assert.Equal(60, writer.Written[0]);
        Assert.False(Enum.IsDefined((RequestTag)60));
    }

    [Fact]
    public void Local_messages_cannot_be_serialized()
    {
        var key = Key.Of("b", "k");
        Message[] local =
        [
            new RowsChanged([key]),
            new BeginDrain(),
            new PeerDisconnected(default),
            new VoterLoad(1),
            new CoordinateWrite(default, default, key, VersionVector.Empty, null, false, default),
            new CoordinateWriteReply(default, Record.Empty, VersionVector.Empty, WriteRefusal.None, ""),
            new ReapCandidates(default, default),
            new ReapCandidatesReply(default, default, []),
            new CopyPut(default, default, []),
            new CopyPutReply(default, 0),
            new SyncKeys(default, []),
            new GainsHeld(1, NValSet.Of(3)),
            new StoreFilled(),
            new RequestsEnded(1),
            new DropRows(default),
            new RemoteStatusChanged(null),
            new AcceptLoss(default, "t", default),
            new RowDamaged(default, null),
            new VoterRestarted(default),
            new FindCandidates(default, null!, default),
            new FindEmptyPartitions(default, "b", default, default),
            new EmptyPartitions(default, []),
            new HeldMessage(default, new Ping(0)),
            new RollbackDetected(1, default, default),
            new ConsistentRowsImported(),
            new RecoverRow(key, null, 0),
            new PrefetchCompleted(key, static () => { }),
            new FindNearest(default, new VectorQuery("b", default, default, [], [1], 1), default),
            new VectorStep(key, static () => { }),
            new VotesTallied(default, []),
        ];
        Assert.Equal(LocalOnly, local.Select(static m => m.GetType()));
        foreach (var message in local)
        {
            var thrown = Assert.Throws<ArgumentException>(() => WireCodec.Write(new WireWriter(), message));
            Assert.Contains(message.GetType().Name, thrown.Message);
        }

        Assert.Throws<UnreachableException>(() => WireCodec.WriteRequest(new WireWriter(), new MergeRequest(key, Record.Empty)));
    }

    private static IEnumerable<Type> CasesOf<T>()
    {
        var cases = typeof(T).Assembly.GetTypes().Where(static t => t.IsSubclassOf(typeof(T)) && !t.IsAbstract)
            .ToArray();
        Assert.All(cases, static t => Assert.True(t.IsSealed, $"{t.Name} is a case and must be sealed."));
        return cases;
    }

    private static void AssertCases<TTag>(IEnumerable<Type> cases, IEnumerable<Func<Prng, object>> samples)
        where TTag : struct, Enum
    {
        var names = cases.Select(static t => t.Name).Order().ToArray();
        Assert.Equal(names, Enum.GetNames<TTag>().Order());
        Assert.Equal(names, samples.Select(static make => make(new Prng(1)).GetType().Name).Order());
    }

    private static string Numbers<T>()
        where T : struct, Enum =>
        string.Join(' ', Enum.GetValues<T>().Select(static v => $"{v}={Convert.ToInt32(v)}"));
}
