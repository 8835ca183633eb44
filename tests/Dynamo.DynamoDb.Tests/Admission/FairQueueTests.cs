using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Runs the queue before a first-come, first-served cluster that does one unit of work per ms.</summary>
public class FairQueueTests
{
    private const int PageWork = 130, SearchWork = 1500;

    private readonly FairQueue _queue = new(NodeSettings.Standard, maxWaiting: 896);
    private readonly Dictionary<Ticket, Call> _calls = [];
    private readonly PriorityQueue<Ticket, double> _running = new();
    private double _busyUntil;
    private int _now, _speed = 1;

    private TimeSpan Now => TimeSpan.FromMilliseconds(_now);

    [Fact]
    public void A_burst_is_served_without_throttling()
    {
        for (var i = 0; i < 1000; i++) Send("t", cost: 2);
        Run(seconds: 3, static () => { });

        Assert.Equal(1000, Calls("t").Count(static call => call.IsServed));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_long_but_small_excess_is_throttled_only_without_a_disruption(bool isDisrupted)
    {
        if (isDisrupted) _queue.OnDisruption(Now);
        Run(seconds: 15, () => Every(5, "t", cost: 6));
        Run(seconds: 5, static () => { });

        Assert.Equal(isDisrupted, Calls("t").All(static call => call.IsServed));
    }

    [Fact]
    public void An_overload_keeps_the_peak_rate_throttles_the_rest_at_once_and_ends_with_its_cause()
    {
        Run(seconds: 20, () => Send("t", cost: 3));
        Run(seconds: 3, () => Every(6, "t", cost: 3));
        Run(seconds: 1, static () => { });

        var during = Calls("t").Where(static call => call.SentAt is >= 10_000 and < 20_000).ToList();
        Assert.InRange(during.Count(static call => call is { IsServed: true, Took: <= 1000 }), 3100, 3500);
        Assert.Equal(0, during.Where(static call => !call.IsServed).Max(static call => call.Took));
        var after = Calls("t").Where(static call => call.SentAt >= 22_000).ToList();
        Assert.DoesNotContain(after, static call => !call.IsServed);
        Assert.Equal(3, after.Max(static call => call.Took));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(25)]
    public void A_busy_table_neither_throttles_nor_starves_its_neighbour(int cost)
    {
        Run(seconds: 10, () =>
        {
            Every(10, "quiet", cost: 1);
            Send("busy", cost);
        });
        Run(seconds: 1, static () => { });

        Assert.Contains(Calls("busy"), static call => !call.IsServed);
        Assert.Equal(1000, Calls("quiet").Count(static call => call is { IsServed: true, Took: < 150 }));
    }

    [Fact]
    public void Sixty_four_scanners_neither_stall_a_neighbour_nor_keep_the_cluster_busy()
    {
        Run(seconds: 1, () => Every(5, "quiet", cost: 1));
        Run(seconds: 10, () =>
        {
            Every(5, "quiet", cost: 1);
            for (var i = 0; i < 64 && _now % 5000 == 1000; i++) Send("scanned", CallCost.Page);
        });
        Run(seconds: 1, static () => { });

        Assert.InRange(Calls("quiet").Max(static call => call.Took), 0, 300);
        Assert.InRange(Calls("quiet").Count(static call => call is { IsServed: true, Took: < 50 }), 1400, 2200);
        Assert.InRange(Calls("scanned").Count(static call => call.IsServed), 10, 128);
    }

    [Fact]
    public void A_limit_that_writes_have_raised_does_not_let_a_burst_of_scans_stall_a_neighbour()
    {
        _speed = 8;
        Run(seconds: 10, () =>
        {
            Every(5, "quiet", cost: 1);
            Every(3, "busy", cost: 25);
        });
        Run(seconds: 1, () => Every(5, "quiet", cost: 1));
        for (var i = 0; i < 64; i++) Send("busy", CallCost.Page);
        Run(seconds: 2, () => Every(5, "quiet", cost: 1));

        var worst = Calls("quiet").Max(static call => call.Took);
        Assert.InRange(worst, 0, 2 * NodeSettings.Standard.QueueTarget.TotalMilliseconds);
    }

    [Fact]
    public void Scans_without_a_neighbour_run_back_to_back()
    {
        for (var i = 0; i < 20; i++) Send("scanned", CallCost.Page);
        Run(seconds: 3, static () => { });

        Assert.Equal(20, Calls("scanned").Count(static call => call is { IsServed: true, Took: <= 20 * PageWork }));
    }

    [Fact]
    public void Slow_searches_are_throttled_before_they_time_out()
    {
        Run(seconds: 60, () =>
        {
            Every(100, "quiet", cost: 1);
            Every(100, "searched", CallCost.Search);
        });

        var served = Calls("searched").Where(static call => call.IsServed).ToList();
        Assert.InRange(served.Max(static call => call.Took), 0, NodeSettings.Standard.RequestTimeout.TotalMilliseconds);
        Assert.InRange(served.Count, 20, 40);
    }

    [Fact]
    public void A_search_that_hangs_does_not_hold_back_the_calls_on_items()
    {
        for (var i = 0; i < 20; i++) Send("t", CallCost.Search, hangs: true);
        Run(seconds: 4, static () => { });
        Run(seconds: 1, () => Every(100, "t", cost: 1));

        Assert.Equal(10, Calls("t").Count(static call => call is { IsServed: true, Took: 1 }));
    }

    [Fact]
    public void Calls_that_hang_in_an_outage_throttle_no_others()
    {
        Run(seconds: 20, () =>
        {
            Every(10, "t", cost: 2);
            if (_now % 10 == 5) Send("t", cost: 2, hangs: true);
        });
        Run(seconds: 1, static () => { });

        Assert.Equal(2000, Calls("t").Count(static call => call is { IsServed: true, Took: < 300 }));
    }

    private IEnumerable<Call> Calls(string table) => _calls.Values.Where(call => call.Table == table);

    private void Every(int milliseconds, string table, int cost)
    {
        if (_now % milliseconds == 0) Send(table, cost);
    }

    private void Send(string table, int cost, bool hangs = false)
    {
        var ticket = _queue.Enter(table, cost, Now);
        if (ticket.IsPage)
            ticket.PageCost = ticket.IsSearch ? CallCost.OfSearch(10, 8000, 0) : CallCost.OfPage(1000, 1 << 20);
        _calls[ticket] = new Call(table, _now, hangs);
        if (ticket.State != TicketState.Waiting) OnDecided(ticket);
    }

    private void OnDecided(Ticket ticket)
    {
        var work = ticket.PageCost is null ? ticket.Estimate : ticket.IsSearch ? SearchWork : PageWork;
        if (ticket.State == TicketState.Throttled) End(ticket, isServed: false);
        else if (!_calls[ticket].Hangs)
            _running.Enqueue(ticket, _busyUntil = Math.Max(_busyUntil, _now) + ((double)work / _speed));
    }

    private void End(Ticket ticket, bool isServed) =>
        _calls[ticket] = _calls[ticket] with { IsServed = isServed, Took = _now - _calls[ticket].SentAt };

    private void Run(int seconds, Action eachMillisecond)
    {
        for (var end = _now + (seconds * 1000); _now < end; _now++)
        {
            while (_running.TryPeek(out var ticket, out var doneAt) && doneAt <= _now)
            {
                _queue.Leave(_running.Dequeue(), hasSucceeded: true, TimeSpan.Zero, Now);
                End(ticket, isServed: true);
            }

            eachMillisecond();
            _queue.Advance(Now);
            while (_queue.TakeDecided() is { } decided) OnDecided(decided);
        }
    }

    private sealed record Call(string Table, int SentAt, bool Hangs, bool IsServed = false, int Took = 0);
}
