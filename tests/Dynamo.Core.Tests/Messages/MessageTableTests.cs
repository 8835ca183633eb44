using System.Reflection;
using System.Runtime.CompilerServices;
using Dynamo.Core.Composition;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Tests;

/// <summary>Pins each column of the message table, and requires an entry for every message type.</summary>
public sealed class MessageTableTests
{
    internal static readonly Message[] All = [.. typeof(Message).Assembly.GetTypes()
        .Where(static type => type.IsSubclassOf(typeof(Message)))
        .Select(static type => (Message)RuntimeHelpers.GetUninitializedObject(type))];

    [Fact]
    public void Exactly_the_messages_with_an_encoding_have_a_tag_and_none_is_shared()
    {
        var sent = All.Where(static message => MessageTable.TagOf(message) != MessageTable.NodeLocal).ToList();
        Assert.NotEmpty(sent);
        Assert.Distinct(sent.Select(MessageTable.TagOf));
        Assert.Equal(sent, All.Where(static message => message.GetType().GetMethod(
            nameof(Message.Write), BindingFlags.Instance | BindingFlags.NonPublic, [typeof(WireWriter)])!
            .DeclaringType != typeof(Message)), ReferenceEqualityComparer.Instance);
    }

    [Fact]
    public void Node_local_messages_cannot_be_serialized()
    {
        var local = All.Where(static message => MessageTable.TagOf(message) == MessageTable.NodeLocal).ToList();
        Assert.Contains(local, static message => message is CoordinateWrite);
        Assert.All(local, static message => Assert.Contains(
            message.GetType().Name,
            Assert.Throws<ArgumentException>(() => WireCodec.Write(new WireWriter(), message)).Message));
    }

    [Fact]
    public void Exactly_these_messages_wait_for_the_upgrade_to_be_finalized() =>
        Assert.Equal(
            "CollectionTermsGet CollectionTermsReply EraVote LinkOriginNotice StoreMark StoreMarkReply "
            + "TombstoneCheckRefusal VoteReplies VoteRequests",
            Names(static m => m.Describe().Level > FormatLevel.Floor));

    [Fact]
    public void Exactly_the_messages_that_carry_a_write_are_fenced()
    {
        const string fenced = "ForwardMerge ReplicaPut";
        Assert.Equal(fenced, Names(static m => m is IFencedWrite));
        Assert.Equal(fenced,
            Names(static m => m is not FenceNotice && m.GetType().GetProperty(nameof(Fence)) is not null));
    }

    [Fact]
    public void Exactly_these_messages_cross_links() => Assert.Equal(
        "FenceNotice ForwardMerge ForwardReply LeafGet LeafGetReply LinkKeys ReapRemove ReapReply ReapRequest "
        + "ReapedNotice RemoteStatusGet RemoteStatusReply TreeGet TreeGetReply VersionMetadataGet "
        + "VersionMetadataReply",
        NamesWith(MessageTraits.CrossesLinks));

    [Fact]
    public void Exactly_these_messages_can_serve_a_client_request() => Assert.Equal(
        "AcceptClears AcceptClearsReply BallotRequest ChangesGet ChangesGetReply ClearChanges ClearChangesReply "
        + "CollectionTermsGet CollectionTermsReply "
        + "ConsistentCall ConsistentReply CoordinateWrite CoordinateWriteReply DotReply DotRequest ForwardIncrement "
        + "ForwardReply IncrementTicket IndexPage IndexPageReply ListPage ListPageReply OccupancyGet OccupancyReply "
        + "PaxosAccept PaxosPrepare PaxosRead PaxosReply PublishChanges RangeCheck RangeCheckReply ReplicaDigest "
        + "ReplicaDigestReply ReplicaGet ReplicaGetReply ReplicaPut ReplicaPutReply TermsGet TermsReply "
        + "TransactionHeartbeat VectorsGet VectorsReply VersionAgeGet VersionAgeReply VersionMetadataGet "
        + "VersionMetadataReply VoteReplies VoteRequests",
        NamesWith(MessageTraits.Request));

    [Fact]
    public void Only_requests_that_a_voter_answers_on_its_own_are_paced()
    {
        Assert.Equal("PaxosRead RangeCheck", NamesWith(MessageTraits.VoterRead));
        Assert.Equal("BallotRequest PaxosAccept PaxosPrepare VoteRequests", NamesWith(MessageTraits.VoterWrite));
    }

    [Theory]
    [InlineData(0, Destination.Coordinator, true)]
    [InlineData(RequestId.SyncBit, Destination.Sync, false)]
    [InlineData(RequestId.HandoffBit, Destination.Handoff, false)]
    internal void A_response_is_routed_and_classified_by_its_request_id(
        ulong bit, Destination requester, bool isRequest)
    {
        var id = new RequestId(7 | bit);
        var reply = new ReplicaPutReply(id, true, WriteRefusal.None, default);
        Assert.Equal(requester, reply.Describe().Destination);
        Message[] messages =
        [
            reply, new ReplicaGetReply(id, StoreReadStatus.Missing, Record.Empty), new VersionMetadataGet(id, []),
            new VersionMetadataReply(id, [], Failed: false),
        ];
        Assert.All(messages, message => Assert.Equal(isRequest, message.Describe().Has(MessageTraits.Request)));
    }

    [Theory]
    [InlineData(PutReason.Write, true)]
    [InlineData(PutReason.ReadRepair, true)]
    [InlineData(PutReason.Handoff, false)]
    [InlineData(PutReason.AntiEntropy, false)]
    internal void A_replica_put_goes_to_its_partition_and_is_classified_by_its_reason(PutReason reason, bool isRequest)
    {
        var put = new ReplicaPut(new RequestId(7), new PartitionId(5), Key.Of("b", "k"), Record.Empty, default, reason);
        Assert.Equal(isRequest, put.Describe().Has(MessageTraits.Request));
        var (destination, _, partition) = put.Describe();
        Assert.Equal((Destination.Replica, 5), (destination, partition.Index));
    }

    private static string NamesWith(MessageTraits trait) => Names(message => message.Describe().Has(trait));

    private static string Names(Func<Message, bool> matches) =>
        string.Join(' ', All.Where(matches).Select(static m => m.GetType().Name).Order(StringComparer.Ordinal));
}
