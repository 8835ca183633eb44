using System.Diagnostics;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Coordination;
using Dynamo.Core.Replication;
using Dynamo.Core.Safety;

namespace Dynamo.Core.Tests;

/// <summary>
/// Pins the message types and their tags, so that adding a type fails until it has a tag and a sample.
/// </summary>
public class WireTagTests
{
    [Fact]
    public void Every_case_has_a_tag_and_a_round_trip_sample()
    {
        var local = MessageTableTests.All.Where(static m => MessageTable.TagOf(m) == MessageTable.NodeLocal);
        Assert.Equal(
            CasesOf<Message>().Except(local.Select(static m => m.GetType())).Select(static t => t.Name).Order(),
            WireCases.Messages.Select(static make => make(new Prng(1)).GetType().Name).Order());
        AssertCases<RequestTag>(
            CasesOf<ClientRequest>().Except([
                typeof(MergeRequest), typeof(UpdateRequest), typeof(AcceptLossRequest), typeof(SafetyRequest),
                typeof(VersionLimitRequest), typeof(BulkWriteRequest), typeof(BulkSwapRequest),
                typeof(NearestRequest), typeof(FinalizeRequest), typeof(PauseHealingRequest),
                typeof(AcknowledgeRestoreRequest)]),
            WireCases.Requests);
        AssertCases<OutcomeTag>(
            CasesOf<Outcome>().Except([typeof(SafetyReport), typeof(Nearest), typeof(Finalized)]), WireCases.Outcomes);
    }

    // A frame's reader assumes this size when it checks the message count.
    [Fact]
    public void Every_message_has_at_least_one_byte_after_its_tag() =>
        Assert.All(WireCases.Messages, static make => Assert.True(WireCases.Bytes(make(new Prng(1))).Length >= 2));

    // The samples of WireSampleTests pin the tags of messages.
    [Fact]
    public void Numbers_never_change()
    {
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
            "Read=0 ReadIfAgreed=1 Write=2 ReadVersion=3 Lock=4 Apply=5 Discard=6 Swap=7 Range=8 Clear=9 Bulk=32"
            + " NextEra=33",
            Numbers<OperationKind>());
        Assert.Equal((12, 13), ((int)CallStatus.Backlogged, (int)CallStatus.EraEnded));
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
    public void A_node_local_request_cannot_be_serialized() => Assert.Throws<UnreachableException>(
        static () => WireCodec.WriteRequest(new WireWriter(), new MergeRequest(Key.Of("b", "k"), Record.Empty)));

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
