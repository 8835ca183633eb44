using static Dynamo.Core.Tests.LogClient;
using static Dynamo.Core.Tests.Transactions;

namespace Dynamo.Core.Tests;

public class PublishingTests
{
    private readonly ConsistentCluster _c = new();
    private readonly LogClient _log;

    public PublishingTests() => _log = new LogClient(_c);

    private NodeId Other => _c.Cluster.Nodes.First(node => node != _log.Publisher);

    [Fact]
    public void Changes_are_published_and_cleared_without_a_reader_and_every_node_returns_them()
    {
        var before = _c.Cluster.Now.Microseconds;
        var version = _log.Put(X, "1").Version;
        _c.Run(0.1);

        Assert.False(_log.HasPendingChanges());
        Assert.Equal(version, ConsistentRow.VersionOf(_c.RowAt(_c.Node(0), X).Record));
        var slice = Assert.Single(Enumerable.Range(0, 3).Select(node => _log.Read(0, node: node)).Distinct());
        Assert.Equal("x:->1", Show(slice.Pages.Single().Entries.Single()));
        Assert.InRange(slice.Pages[0].Time, before, _c.Cluster.Now.Microseconds);
    }

    [Fact]
    public void Concurrent_writes_share_pages_and_spread_over_the_shards()
    {
        var log = new LogClient(_c, shards: 4);
        for (var i = 0; i < 100; i++) _c.Cluster.Begin(_c.Node(i % 3), log.Write(Item($"k{i}"), "1"));
        _c.Run(1);

        Assert.All(log.Extent().Ends, static end => Assert.InRange(end.Page, 1, 3));
        Assert.Equal(
            Enumerable.Range(0, 100).Select(static i => $"k{i}:->1").Order(StringComparer.Ordinal),
            log.Entries().Select(Show).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reader_or_a_drain_ends_the_long_wait_of_an_unread_shard(bool drains)
    {
        _log.Publish(X, "1");
        _c.Run(3);
        _log.Put(Item("a"), "1");
        _c.Run(0.1);
        _log.Put(Item("b"), "1");
        _log.Publish(Y, "1");
        var (end, start) = (_log.Extent().Ends[0].Page, _c.Cluster.Now);

        if (drains) _log.Drain();
        else _log.Read(0);
        _c.Run(0.02);

        Assert.Equal(end + 1, _log.Extent().Ends[0].Page);
        Assert.InRange((_c.Cluster.Now - start).TotalMilliseconds, 0, 100);
    }

    [Fact]
    public void A_read_stops_at_about_a_megabyte()
    {
        for (var i = 0; i < 6; i++) _log.Publish(Item($"k{i}"), new string('x', 400_000));

        Assert.InRange(_log.Read(0).Pages.Length, 1, 3);
        Assert.Equal(6, _log.Entries().Count);
    }

    [Fact]
    public void Competing_publishers_and_late_announcements_repeat_nothing()
    {
        var announcements = _log.DropAnnouncements();
        for (var i = 1; i <= 20; i++)
        {
            _log.Put(i % 2 == 0 ? X : Y, $"{i}");
            foreach (var (node, late) in _c.Cluster.Nodes.Zip([0, 1, 5]))
                _c.Cluster.DeliverNow(node, node, announcements[^Math.Min(announcements.Count, 1 + late)].Message);
            _c.Run(0.003 * (i % 5));
        }

        _log.DropNothing();
        _log.Drain();

        var expected =
            Enumerable.Range(1, 20).Select(static i => $"{(i % 2 == 0 ? 'x' : 'y')}:{(i < 3 ? "-" : $"{i - 2}")}>{i}");
        Assert.Equal(
            expected.OrderBy(static entry => entry[0]), _log.Entries().Select(Show).OrderBy(static entry => entry[0]));
    }

    [Fact]
    public void A_change_that_cannot_be_cleared_is_not_published_again()
    {
        _log.Drop(static (_, message) => IsClear(message));
        _log.Publish(X, "1");
        _log.Publish(Y, "1");
        _c.Restart(_log.Publisher);
        _c.Run(3);
        _log.Publish(X, "2");
        _c.Run(3);

        Assert.True(_log.HasPendingChanges());
        Assert.Equal("x:->1 y:->1 x:1>2", _log.Text());
    }

    [Fact]
    public void The_page_of_a_dead_publisher_counts_only_once_another_has_added_it()
    {
        _log.Drop((_, message) => Writes(message, _log.FirstShard.HeadKey()));
        _log.Publish(X, "1");
        Assert.Equal([_log.FirstShard.PageKey(0)], _log.StoredKeys());
        Assert.Equal("", _log.Text());

        _c.Cluster.Kill(_log.Publisher);
        _log.DropNothing();
        _c.RunUntil(() => !_log.HasPendingChanges());
        _c.Cluster.Start(_log.Publisher);
        _c.Run(2);

        Assert.Equal("x:->1", _log.DrainedText());
    }

    [Fact]
    public void Voters_announce_again_and_report_the_lag_meanwhile()
    {
        _log.DropAnnouncements();
        _log.Put(X, "1");
        _c.Run(5);
        Assert.Equal(1, Pending().Keys);
        Assert.InRange(Pending().Lag.TotalSeconds, 4, 6);

        _log.DropNothing();
        _c.Run(15);

        Assert.Equal("x:->1", _log.Text());
        Assert.Equal(new Observation.ChangesPending(0, TimeSpan.Zero), Pending());

        Observation.ChangesPending Pending() => _c.Cluster.Observations.Where(seen => seen.Node == Other)
            .Select(static seen => seen.Observation).OfType<Observation.ChangesPending>().Last();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Changes_are_published_after_a_full_restart_and_sooner_for_a_waiting_reader(bool hasReader)
    {
        var c = new ConsistentCluster(configure: static settings =>
            settings with { SyncAfterReturn = TimeSpan.FromSeconds(30) });
        var log = new LogClient(c);
        log.DropAnnouncements();
        log.Put(X, "1");
        log.Put(X, null);
        foreach (var node in c.Cluster.Nodes) c.Cluster.Kill(node);
        log.DropNothing();
        foreach (var node in c.Cluster.Nodes) c.Cluster.Start(node);
        c.Run(3);

        if (hasReader) Assert.Empty(log.Read(0).Pages);
        c.Run(hasReader ? 0.5 : 60);

        Assert.Equal("x:->1 x:1>-", log.Text());
    }
}
