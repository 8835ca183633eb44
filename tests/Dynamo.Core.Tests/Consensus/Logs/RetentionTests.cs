using Dynamo.Core.Consensus;
using static Dynamo.Core.Tests.LogClient;
using static Dynamo.Core.Tests.Transactions;

namespace Dynamo.Core.Tests;

public class RetentionTests
{
    private readonly ConsistentCluster _c = new();
    private readonly LogClient _log;

    public RetentionTests() => _log = new LogClient(_c);

    [Fact]
    public void Trimming_deletes_the_earlier_pages_in_bounded_steps_and_never_moves_back()
    {
        for (var i = 0; i < 40; i++) _log.Publish(X, $"{i}");
        var checkpoint = _log.Extent();
        _log.Publish(X, "last");

        Assert.False(_log.Trim(checkpoint.Ends).IsPurged);
        var trimmed = _log.Trim([default]);

        Assert.True(trimmed.IsPurged);
        Assert.Equal<LogOffset>(checkpoint.Ends, trimmed.Starts);
        Assert.Equal(_log.Read(40).Pages.Single().Encode().Length, trimmed.Bytes);
        Assert.Equal(new LogSlice([], Start: 40, End: 41, Generation: 0), _log.Read(39));
        Assert.Equal("x:39>last", _log.Text());
        Assert.Equal(2, _log.StoredKeys().Count);
    }

    [Fact]
    public void A_deleted_log_loses_its_pages_and_clears_later_changes_without_publishing()
    {
        _log.Publish(X, "1");

        Assert.True(_log.Trim([]).IsPurged);
        _log.Publish(X, "2");
        _log.Publish(Y, "1");

        Assert.False(_log.HasPendingChanges());
        Assert.Equal("", _log.DrainedText());
        Assert.Equal([_log.FirstShard.HeadKey()], _log.StoredKeys());
    }

    [Fact]
    public void A_trimmed_page_that_a_paused_publisher_recreates_is_never_read_and_is_deleted()
    {
        var page = _log.FirstShard.PageKey(0);
        var reader = _c.Cluster.Nodes.First(node => node != _log.Publisher);
        var held = _log.Drop((from, message) => message is ConsistentCall call && call.Key.Equals(page)
            && (from == _log.Publisher ? Writes(message, page) : call.Operation.Kind != OperationKind.Swap));
        _log.Publish(X, "1");
        _c.Cluster.Deliver(
            reader, reader, new PublishChanges(X, _log.Log, _log.Put(X, "2").Version, 0, IsUrgent: true));
        _c.Run(0.1);
        var read = _c.Cluster.Begin(reader, new ReadLogRequest(Bucket, _log.Log, Shard: 0, Page: 0));
        _c.Run(0.1);
        Assert.True(_log.Trim(_log.Extent().Ends).IsPurged);

        _log.Drop((_, message) => Writes(message, _log.FirstShard.HeadKey()));
        foreach (var (from, to, message) in held) _c.Cluster.Deliver(from, to, message);
        _c.RunUntil(() => read.Count > 0);

        Assert.Contains(page, _log.StoredKeys());
        Assert.Equal(new LogSlice([], Start: 1, End: 1, Generation: 0), read[0]);
        _log.DropNothing();
        _c.Run(3);
        Assert.DoesNotContain(page, _log.StoredKeys());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_recreated_page_is_deleted_although_its_publisher_has_died(bool isLogDeleted)
    {
        var (page, publisher) = (_log.FirstShard.PageKey(0), _log.Publisher);
        var other = _c.Cluster.Nodes.First(node => node != publisher);
        var held = _log.Drop((from, message) =>
            from == publisher && message is ConsistentCall && Writes(message, page));
        _log.Publish(X, "1");
        _c.Cluster.Deliver(other, other, new PublishChanges(X, _log.Log, _log.Put(X, "2").Version, 0, IsUrgent: true));
        _c.Run(0.1);
        Assert.True(_log.Trim(isLogDeleted ? [] : _log.Extent().Ends).IsPurged);
        _log.Drop((_, message) => Writes(message, _log.FirstShard.HeadKey()));
        foreach (var (from, to, message) in held) _c.Cluster.Deliver(from, to, message);
        _c.RunUntil(() => _log.StoredKeys().Contains(page));

        _c.Restart(publisher);
        _log.DropNothing();
        _c.Run(10);
        _log.Publish(X, "3");
        Assert.Contains(page, _log.StoredKeys());
        _c.Run(TimeSpan.FromMinutes(100).TotalSeconds);

        Assert.DoesNotContain(page, _log.StoredKeys());
        Assert.Equal(isLogDeleted ? "" : "x:2>3", _log.DrainedText());
    }

    [Fact]
    public void Each_accepted_loss_has_its_own_generation()
    {
        _log.Publish(X, "1");
        _c.Expect<Stored>(new AcceptLossRequest(ConsistentCluster.Type));
        Assert.Equal(0, _log.Extent().Generation);

        LoseAllBut(_c.Node(0));
        var first = _log.Extent().Generation;
        _c.Expect<Stored>(new AcceptLossRequest(ConsistentCluster.Type));
        Assert.Equal(first, _log.Read(0).Generation);
        LoseAllBut(_c.Node(1));

        Assert.Distinct([0, first, _log.Extent().Generation]);
    }

    [Fact]
    public void A_change_that_a_loss_makes_pending_again_is_cleared_again()
    {
        var writer = _c.Cluster.Nodes.First(node => node != _log.Publisher);
        _c.Cluster.Wire = (_, to, message) => to != _log.Publisher || message is not AcceptClears;
        Assert.IsType<Stored>(_c.Cluster.Execute(writer, _log.Write(X, "1")));
        _c.Run(0.2);
        Assert.Single(_c.RowAt(_log.Publisher, X).Record.Changes);
        _log.DropNothing();

        LoseAllBut(_log.Publisher);

        Assert.Equal("x:->1", _log.DrainedText());
    }

    private void LoseAllBut(NodeId survivor)
    {
        foreach (var node in _c.Cluster.Nodes.Where(node => node != survivor)) _c.Restart(node, wipe: true);
        _c.Run(10);
        _c.Expect<Stored>(new AcceptLossRequest(ConsistentCluster.Type));
        _c.Settle();
    }
}
