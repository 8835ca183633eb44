using Dynamo.Core;
using Dynamo.Core.Consensus;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The sweep yields to clients, and runs at full speed without them.</summary>
public sealed class JobPaceTests
{
    private readonly FakeTimeProvider _time = new();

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
    public void The_share_of_background_work_falls_while_requests_are_delayed_and_then_recovers()
    {
        var headroom = new Headroom(_time, TimeSpan.FromMilliseconds(50));
        Assert.Equal([1, 0.05, 1], [After(latency: 5), After(latency: 80), After(latency: 5)]);

        double After(int latency)
        {
            for (var i = 0; i < 600; i++)
            {
                _time.Advance(TimeSpan.FromMilliseconds(5));
                headroom.OnRequest(TimeSpan.FromMilliseconds(latency));
            }

            return headroom.ShareOf(isBackfill: false);
        }
    }

    [Theory]
    [InlineData(80, 0)]
    [InlineData(120, 19)]
    public void A_backfill_yields_only_to_requests_that_take_twice_the_target(int latency, int pausedPages)
    {
        var (headroom, page) = (new Headroom(_time, TimeSpan.FromMilliseconds(50)), TimeSpan.FromMilliseconds(100));
        for (var i = 0; i < 600; i++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(5));
            headroom.OnRequest(TimeSpan.FromMilliseconds(latency));
        }

        var pause = headroom.PauseAfter(page, workers: 1, minShare: 0.05, isBackingUp: false, isBackfill: true);

        Assert.Equal(pausedPages, pause / page, precision: 3);
    }

    [Fact]
    public void Jobs_pause_only_beside_a_backup_while_no_request_is_delayed_and_then_wait_for_each_other()
    {
        var (headroom, page) = (new Headroom(_time, TimeSpan.FromMilliseconds(50)), TimeSpan.FromMilliseconds(100));

        Assert.Equal([0, 0, 3, 7], [Pause(false), Pause(false), Pause(true), Pause(true)]);

        double Pause(bool isBackingUp) => headroom.PauseAfter(page, workers: 1, minShare: 0.05, isBackingUp) / page;
    }

    [Fact]
    public void The_share_does_not_recover_while_a_job_pauses()
    {
        var headroom = new Headroom(_time, TimeSpan.FromMilliseconds(50));
        Serve(seconds: 2, latency: 80);
        var pause = headroom.PauseAfter(TimeSpan.FromSeconds(1), workers: 1, minShare: 0.05, isBackingUp: false);
        Assert.Equal(Headroom.MaxPause, pause);

        Assert.Equal(0.15, Serve(seconds: 4, latency: 5), precision: 9);
        Assert.Equal(1, Serve(seconds: 4, latency: 5));

        double Serve(int seconds, int latency)
        {
            for (var i = 0; i < 4 * seconds; i++)
            {
                _time.Advance(TimeSpan.FromMilliseconds(250));
                headroom.OnRequest(TimeSpan.FromMilliseconds(latency));
            }

            return headroom.ShareOf(isBackfill: false);
        }
    }

    private bool Pauses(TableStore store)
    {
        var pace = new JobPace(store, JobPace.Prompt);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        return !pace.EndPage(default).IsCompleted;
    }
}
