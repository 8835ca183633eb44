using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>Classification of messages as request traffic or background traffic.</summary>
public sealed class MessagePurposeTests
{
    [Fact]
    public void Exactly_these_message_types_are_request_traffic()
    {
        var cases = typeof(Message).Assembly.GetTypes().Where(static t => t.IsSubclassOf(typeof(Message))).ToList();
        Assert.True(cases.Count >= 15, $"only {cases.Count} messages were found");
        string[] ofRequests =
        [
            nameof(CoordinateWrite), nameof(CoordinateWriteReply), nameof(ForwardAccepted), nameof(ForwardIncrement), nameof(ForwardPut),
            nameof(ForwardReply), nameof(IncrementTicket), nameof(IndexPage), nameof(IndexPageReply), nameof(ListPage), nameof(ListPageReply),
            nameof(OutlineGet), nameof(OutlineGetReply),
            nameof(ReplicaDigest), nameof(ReplicaDigestReply), nameof(ReplicaGet), nameof(ReplicaGetReply), nameof(ReplicaPut), nameof(ReplicaPutReply),
            nameof(VersionAsk), nameof(VersionReply),
        ];
        Assert.Equal(
            ofRequests,
            cases.Where(static t => ((Message)RuntimeHelpers.GetUninitializedObject(t)).IsOfRequest()).Select(static t => t.Name).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(RequestId.SyncBit, false)]
    [InlineData(RequestId.HandoffBit, false)]
    public void A_response_is_classified_by_its_request_ID(ulong bit, bool isOfRequest)
    {
        var id = new RequestId(7 | bit);
        Assert.Equal(isOfRequest, new ReplicaPutReply(id, true, WriteRefusal.None, default).IsOfRequest());
        Assert.Equal(isOfRequest, new ReplicaGetReply(id, StoreReadStatus.Missing, Core.Record.Empty).IsOfRequest());
        Assert.Equal(isOfRequest, new OutlineGet(id, []).IsOfRequest());
        Assert.Equal(isOfRequest, new OutlineGetReply(id, [], Failed: false).IsOfRequest());
    }

    [Theory]
    [InlineData(PutReason.Write, true)]
    [InlineData(PutReason.ReadRepair, true)]
    [InlineData(PutReason.Handoff, false)]
    [InlineData(PutReason.AntiEntropy, false)]
    public void A_replica_put_is_classified_by_its_reason(PutReason reason, bool isOfRequest) => Assert.Equal(
        isOfRequest, new ReplicaPut(new RequestId(7), default, Key.Of("b", "k"), Core.Record.Empty, default, reason).IsOfRequest());
}
