using Dynamo.Core;
using Dynamo.Core.Consensus;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The sweep yields to clients, and runs at full speed without them.</summary>
public sealed class JobPaceTests
{
    private static readonly TimeSpan Page = TimeSpan.FromMilliseconds(100);

    private readonly FakeTimeProvider _time = new();
    private readonly Headroom _headroom;

    public JobPaceTests() => _headroom = new Headroom(_time, TimeSpan.FromMilliseconds(50));

    [Fact]
    public async Task The_sweep_pauses_for_the_clients_of_another_node_but_not_for_its_own_requests()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Partitions = 8 });
        var key = TableType.CatalogKey(await cluster.CreateTable());
        var store = new TableStore(cluster.Embedded.Nodes[0].Port, _time);

        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => store.Read(key)));
        Assert.False(Pauses(store));

        await Eventually("the sweep pauses", async () =>
        {
            var get = new GetRequest(key, GetOptions.None);
            await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => cluster.Embedded.Nodes[1].Port.Execute(get)));
            return Pauses(store);
        });
    }

    [Fact]
    public async Task The_sweep_pauses_for_a_few_calls_only_if_they_take_over_twice_the_queue_target()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Partitions = 8 });
        var port = cluster.Embedded.Nodes[0].Port;
        var (store, settings) = (new TableStore(port, _time), NodeSettings.Standard);
        var admission = new TableAdmission(port, _time, settings, maxCalls: 64);

        Assert.False(await PausesAfterCalls(2 * settings.QueueTarget));
        await Eventually("the sweep pauses", () => PausesAfterCalls(3 * settings.QueueTarget));

        async Task<bool> PausesAfterCalls(TimeSpan latency)
        {
            var tickets = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => admission.Enter("slow", 1).AsTask()));
            _time.Advance(latency);
            foreach (var ticket in tickets) admission.Leave(ticket!, hasSucceeded: true);
            return Pauses(store);
        }
    }

    [Fact]
    public void A_notice_of_active_clients_expires()
    {
        var activity = new ClientActivity(_time, static (_, _) => { });
        activity.OnNotice(new ClientsActive(Seconds: 3));
        Assert.True(activity.IsBusy);

        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.False(activity.IsBusy);
    }

    [Fact]
    public void The_share_of_background_work_falls_while_requests_are_delayed_and_then_recovers() =>
        Assert.Equal([1, 0.05, 1], [Serve(3, latency: 5), Serve(3, latency: 80), Serve(3, latency: 5)]);

    [Theory]
    [InlineData(80, 0)]
    [InlineData(120, 19)]
    public void A_backfill_yields_only_to_requests_that_take_twice_the_target(int latency, int pausedPages)
    {
        var backfill = new PacedWorker(minShare: 0.05, isBackfill: true);
        _headroom.PauseAfter(backfill, Page, isBackingUp: false);
        Serve(seconds: 3, latency);

        Assert.Equal(pausedPages, _headroom.PauseAfter(backfill, Page, isBackingUp: false) / Page, precision: 3);
    }

    [Fact]
    public void The_delays_that_a_backfill_may_cause_stop_no_other_job_until_it_has_ended()
    {
        _headroom.PauseAfter(new PacedWorker(minShare: 0.05, isBackfill: true), Page, isBackingUp: false);

        Assert.Equal([1, 0.05], [Serve(seconds: 4, latency: 80), Serve(seconds: 4, latency: 80)]);
    }

    [Fact]
    public void Jobs_pause_beside_a_backup_although_no_request_is_delayed_and_then_share_its_remainder()
    {
        var (first, second) = (new PacedWorker(minShare: 0.05), new PacedWorker(minShare: 0.05));

        Assert.Equal([0, 0, 3, 7], [Pause(first, false), Pause(first, false), Pause(first, true), Pause(second, true)]);

        double Pause(PacedWorker job, bool isBackingUp) => _headroom.PauseAfter(job, Page, isBackingUp) / Page;
    }

    [Fact]
    public void A_job_with_short_pages_gets_half_of_the_budget_beside_one_with_long_pages_and_several_workers()
    {
        Serve(seconds: 3, latency: 80);
        for (var i = 0; i < 3; i++)
            _headroom.PauseAfter(new PacedWorker(minShare: 0.05, workers: 3), 10 * Page, isBackingUp: false);

        var pause = _headroom.PauseAfter(new PacedWorker(minShare: 0.05), Page / 10, isBackingUp: false);

        Assert.Equal(39, pause / (Page / 10), precision: 3);
    }

    [Fact]
    public void The_budget_grows_to_the_number_of_running_jobs_while_no_request_is_delayed()
    {
        foreach (var job in (PacedWorker[])[new(minShare: 0.05), new(minShare: 0.05)])
            _headroom.PauseAfter(job, TimeSpan.FromSeconds(20), isBackingUp: false);

        Assert.Equal(2, Serve(seconds: 15, latency: 5));

        // Both pages take longer than the last ones.
        Assert.Equal([2, 0.05], [Serve(seconds: 15, latency: 5), Serve(seconds: 2, latency: 80)]);
    }

    [Fact]
    public void The_share_does_not_recover_while_a_job_pauses()
    {
        Serve(seconds: 2, latency: 80);
        var pause = _headroom.PauseAfter(new PacedWorker(minShare: 0.05), 10 * Page, isBackingUp: false);
        Assert.Equal(Headroom.MaxPause, pause);
        _headroom.PauseAfter(new PacedWorker(minShare: 0.05), Page / 100, isBackingUp: false);

        Assert.Equal(0.15, Serve(seconds: 4, latency: 5), precision: 9);
        Assert.Equal(1, Serve(seconds: 4, latency: 5));
    }

    // Returns the budget after 200 requests per second.
    private double Serve(int seconds, int latency)
    {
        for (var i = 0; i < 200 * seconds; i++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(5));
            _headroom.OnRequest(TimeSpan.FromMilliseconds(latency));
        }

        return _headroom.Budget;
    }

    private bool Pauses(TableStore store)
    {
        var pace = new JobPace(store, JobPace.Prompt);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        return !pace.EndPage(default).IsCompleted;
    }
}
