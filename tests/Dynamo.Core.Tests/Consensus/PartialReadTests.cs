using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Dynamo.Core.Consensus;
using Dynamo.Testing;
using static Dynamo.Core.Tests.ConsistentCluster;

namespace Dynamo.Core.Tests;

/// <summary>Voters copy only a part of a cached row, decode clocks on demand, and reuse their tasks.</summary>
public sealed class PartialReadTests
{
    private static readonly Key Alice = ConsistentCluster.Key;
    private readonly ConsistentCluster _c = new();
    private readonly NodeId _a, _b;

    public PartialReadTests()
    {
        (_a, _b) = (_c.Owners[0], _c.Owners[1]);
        _c.Cluster.WrapStore = static (_, store) => CachingStore.Of(store);
        foreach (var node in _c.Owners) _c.Restart(node);
        _c.Run(10);
        _c.Put(_a, "first");
    }

    [Theory]
    [InlineData(typeof(BallotRequest))]
    [InlineData(typeof(PaxosPrepare))]
    public void A_value_survives_a_blind_write_that_leaves_the_queue_to_a_read(Type delayed)
    {
        var blind = new ConsistentOperation(OperationKind.Write, Value: new Value()) { Yields = true };
        var session = SessionOf(_b);
        Message? request = null;
        List<ConsistentReply> replies = [];
        _c.Cluster.WireAndLoopback = (_, _, message) =>
        {
            if (message is ConsistentReply reply) replies.Add(reply);
            if (message.GetType() == delayed) request ??= message;
            return message is not (BallotRequest or PaxosPrepare);
        };
        Call(1, blind, TimeSpan.FromSeconds(5));
        _c.RunUntil(() => request is not null);
        Call(2, ConsistentOperation.Read, TimeSpan.FromSeconds(5));

        // The write yields to another proposer, and the other voters then grant what was requested for it.
        _c.Cluster.WireAndLoopback = (_, _, message) =>
        {
            if (message is ConsistentReply reply) replies.Add(reply);
            return true;
        };
        var id = request is PaxosPrepare prepare ? prepare.Id : ((BallotRequest)request!).Id;
        _c.Cluster.DeliverNow(_a, _b, new PaxosReply(id, Vote.Preempted, default, default, Record.Empty));
        foreach (var voter in _c.Owners.Where(voter => voter != _a && request is PaxosPrepare))
            _c.Cluster.DeliverNow(_b, voter, request!);
        _c.Run(2);

        Assert.Equal([CallStatus.Busy, CallStatus.Done], replies.Select(static reply => reply.Status));
        Assert.Equal("first", _c.Read(_b));

        void Call(ulong number, ConsistentOperation operation, TimeSpan remaining) => _c.Cluster.DeliverNow(
            _b, _b, new ConsistentCall(new(number), new WriteTicket(session, 1, number), Alice, operation, remaining));
    }

    [Fact]
    public void A_failed_condition_keeps_the_value_on_the_fast_path()
    {
        foreach (var at in (NodeId[])[_a, _b])
        {
            Assert.False(_c.Cluster.Execute(at, Write("second", WriteCondition.Absent)).IsSuccess);
            Assert.Equal("first", _c.Read(at));
        }
    }

    [Fact]
    public void A_late_vote_does_not_count_for_the_next_read()
    {
        var votes = _c.Capture(() => _c.Read(_a)).OfType<PaxosReply>().ToList();
        _c.Cluster.Wire = static (_, _, _) => false;

        var outcomes = _c.Cluster.Begin(_a, new GetRequest(Alice, GetOptions.None));
        _c.Run(0.001);
        foreach (var voter in _c.Owners) _c.Cluster.DeliverNow(voter, _a, votes[^1]);
        _c.Run(0.01);

        Assert.Empty(outcomes);
        _c.Cluster.Wire = static (_, _, _) => true;
        _c.Run(5);
        Assert.Equal(["first"], VirtualCluster.Texts(Assert.Single(outcomes)));
    }

    [Fact]
    public void A_late_vote_does_not_count_for_the_next_write()
    {
        var votes = _c.Capture(() => _c.Put(_a, "second")).OfType<PaxosReply>().ToList();
        _c.Cluster.Wire = static (_, _, _) => false;

        var outcomes = _c.Cluster.Begin(_a, Write("third"));
        _c.Run(0.01);
        foreach (var voter in _c.Owners) _c.Cluster.DeliverNow(voter, _a, votes[^1]);
        _c.Run(0.01);

        Assert.Empty(outcomes);
    }

    [Theory]
    [InlineData(1, 9, true)]
    [InlineData(1, 8, false)]
    [InlineData(0, 9, false)]
    public void The_clock_of_a_consistent_row_is_validated_before_it_is_needed(ulong first, ulong last, bool isValid)
    {
        var dot = ConsistentRow.DotOf(9);
        var to = new WireWriter();
        RecordCodec.Write(to, [new DotRange(dot.Replica, first, last)]);
        RecordCodec.Write(to, [new Sibling(dot, 1, null)]);

        Assert.Equal(isValid, RecordCodec.TryRead(to.ToArray(), out var record));
        Assert.Equal(isValid, record.Clock.Covers(dot));
    }

    [Fact]
    public void A_record_keeps_the_last_write_of_every_voter_of_the_largest_group()
    {
        var voters = Enumerable.Range(1, ConsistentType.MaxNVal)
            .Select(static i => new Voter(new NodeId($"node{i}"), Id: (ulong)i)).ToArray();
        var record = Record.Empty;

        foreach (var voter in voters)
        {
            var written = new Sibling(ConsistentRow.DotOf((long)voter.Id), 1, new Value());
            var next = ConsistentRow.Successor(record, written, [.. voters], voter);
            Assert.True(RecordCodec.TryRead(RecordCodec.ToBytes(next), out record));
        }

        Assert.All(voters, voter => Assert.Equal((long)voter.Id, ConsistentRow.LastWriteOf(record, voter)));
    }

    private ulong SessionOf(NodeId voter)
    {
        var call = new ConsistentCall(new(9), default, Alice, ConsistentOperation.Read, TimeSpan.FromSeconds(1));
        var session = 0UL;
        _c.Cluster.WireAndLoopback = (_, _, message) =>
        {
            if (message is ConsistentReply reply) session = reply.Session;
            return true;
        };
        _c.Cluster.DeliverNow(voter, voter, call);
        _c.RunUntil(() => session != 0);
        return session;
    }

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
    internal class CachingStore : DispatchProxy, IRowCache
    {
        private INodeStore _inner = null!;

        public static INodeStore Of(INodeStore inner)
        {
            var proxy = Create<INodeStore, CachingStore>();
            ((CachingStore)proxy)._inner = inner;
            return proxy;
        }

        public (ulong, ulong)? TryCopy(PartitionId partition, Key key, WireWriter? to)
        {
            if (_inner.Read(partition, key) is not { Queued: false, Stored: { } stored }) return null;
            if (to is not null) RecordCodec.Write(to, stored.Record);
            return (stored.Generation, stored.Floor);
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Invoke(_inner, args);
    }
}
