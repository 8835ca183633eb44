using Dynamo.DynamoDb;
using Dynamo.Platform;
using Xunit.Abstractions;
using static Dynamo.Simulation.Tables.OffsiteLedger;

namespace Dynamo.Simulation.Tests;

/// <summary>Off-site backups of one healthy node over minutes and hours of virtual time.</summary>
[Trait("Speed", "Slow")]
public sealed class OffsiteTests(ITestOutputHelper output)
{
    private const long Minute = 60_000_000;

    private readonly RunJournal _journal = new();
    private TableCluster _cluster = null!;
    private OffsiteOperator _operator = null!;
    private OffsiteLedger _ledger = null!;

    private SimulatedBucket Bucket => _cluster.Bucket!;

    private DynamoDbService Service => ((TableProcess)_cluster.Simulator.Nodes[0].Layer!).Service;

    [Fact]
    public void A_thousand_idle_tables_upload_under_a_megabyte_an_hour() => Run(async () =>
    {
        foreach (var tables in Enumerable.Range(0, 1000).Chunk(20))
            await Task.WhenAll(tables.Select(number => _operator.Create($"table-{number}")));
        await _cluster.Delay(2 * Minute);
        var before = Bucket.UploadedBytes;
        await _cluster.Delay(Minute);
        var perHour = 60 * (Bucket.UploadedBytes - before);
        output.WriteLine($"{perHour} bytes per hour");
        Assert.InRange(perHour, 1, 1_000_000);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void During_a_storage_outage_writes_succeed_and_only_a_low_disk_trims_the_log(bool isLow) => Run(async () =>
    {
        await _operator.Create(Left);
        await _operator.Protect();
        Service.FreeDiskBytes = () => isLow ? 1 << 20 : null;
        Bucket.DownUntil = _cluster.Now + (8 * Minute);
        await _ledger.AddNew(Left);
        await _cluster.Delay(8 * Minute);
        Assert.Equal(1, _ledger.Acknowledged);
        await _operator.Until(static status => status.Problem!.Contains("unreachable"));
        var log = Service.Histories.LogOf(await Service.Catalog.Describe(Left));
        Assert.Equal(isLow, (await log.ReadExtent()).Bytes == 0);
        await CheckRestore();
    });

    [Fact]
    public void Damage_is_reported_and_replaced_and_a_deleted_table_expires() => Run(async () =>
    {
        await Task.WhenAll(_operator.Create(Left), _operator.Create(Right));
        await Task.WhenAll(_ledger.AddNew(Left), _ledger.AddNew(Right));
        var (left, right) = (await Service.Catalog.Describe(Left), await Service.Catalog.Describe(Right));
        await _cluster.Delay(4 * Minute);
        var damaged = Bucket.Objects.Keys.Single(key => key.Contains(left.Id));
        Assert.Contains(Bucket.Objects.Keys, key => key.Contains(right.Id));
        Bucket.Objects.Remove(damaged);
        await _operator.Until(status => status.Problem?.Contains(damaged) == true);
        await _operator.Protect();
        Assert.Null((await _operator.Start()).Problem);
        await _cluster.Insist("DeleteTable", new Requests(Right).Table());
        await _cluster.Delay(8 * Minute);
        Assert.DoesNotContain(Bucket.Objects.Keys, key => key.Contains(right.Id));
        Assert.Empty(await Service.Catalog.ListArchive());
        await CheckRestore();
    });

    [Fact]
    public void Images_expire_counting_back_from_the_newest() => Run(async () =>
    {
        var timeline = await Service.Offsite.Open((await _operator.Start()).Timeline!, default);
        DateTimeOffset[] days = [.. Enumerable.Range(1, 3).Select(static day => DateTimeOffset.UnixEpoch.AddDays(day))];
        foreach (var day in days)
        {
            await timeline.Put(OffsiteImage.PrefixOf(OffsiteImage.Chunks, day), "{}"u8.ToArray());
            var index = await timeline.Put(OffsiteImage.PrefixOf(OffsiteImage.Indexes, day), "{}"u8.ToArray());
            await new OffsiteImage(day, index).PutReceipt(timeline);
        }

        // An image whose index is lost does not make the others expire.
        var lost = days[^1].AddDays(9);
        await new OffsiteImage(lost, OffsiteImage.PrefixOf(OffsiteImage.Indexes, lost)).PutReceipt(timeline);
        await _cluster.Delay(4 * Minute);
        Assert.Equal([.. days[1..], lost], (await OffsiteImage.List(timeline)).Select(static image => image.Time));
        Assert.Equal(2, await timeline.List(OffsiteImage.Chunks).CountAsync());
    });

    [Fact]
    public void A_node_with_a_shorter_retention_deletes_nothing_early() => Run(async () =>
    {
        var state = await Service.Offsite.ReadState();
        await state!.Change(Service.Store, static old => old with { Retention = TimeSpan.FromDays(90) });
        await _cluster.Delay(8 * Minute);
        Assert.Contains(Bucket.Objects.Keys, static key => key.Contains(OffsiteCommit.PrefixOf(1)));
    });

    [Fact]
    public void One_of_two_starts_replaces_an_ended_timeline_on_slow_storage() => Run(async () =>
    {
        Service.Store.Limits = Service.Store.Limits with { OffsiteRoundEvery = TimeSpan.FromMilliseconds(250) };
        var ended = (await Service.Offsite.ReadState())!;
        await ended.Change(Service.Store, static old => old with { Generation = old.Generation + 1 });
        await _operator.Until(static status => status.Error is not null);
        Bucket.ExtraLatency = TimeSpan.FromMilliseconds(500);

        var starts = await Task.WhenAll(_cluster.Call("StartOffsite", new { }), _cluster.Call("StartOffsite", new { }));

        var winner = Assert.Single(starts, static response => response.IsOk);
        Bucket.ExtraLatency = TimeSpan.Zero;
        var running = (await _operator.Start()).Timeline!;
        Assert.NotEqual(ended.Timeline, running);
        Assert.Contains(running, $"{winner.Body}");
    });

    private async Task CheckRestore()
    {
        await _operator.Protect();
        var timeline = (await _operator.Start()).Timeline!;
        await _cluster.Insist("StopOffsite", new { });
        await _cluster.Delay(2 * Minute);
        Assert.False((await Service.Catalog.Describe(Left)).IsCapturing);
        await _cluster.Insist("DeleteTable", new Requests(Left).Table());
        Assert.Null((await _operator.Restore(timeline, DateTimeOffset.MaxValue)).Error);
        await _ledger.Check(_cluster, [Left], _cluster.Now, _cluster.Now);
        Assert.Empty(_journal.Verdict.Findings);
    }

    private void Run(Func<Task> test) => Assert.True(SimulatedRuntime.OnOwnThread(() =>
    {
        _cluster = new TableCluster(ScaleCluster.EnvironmentOf(seed: 1, nodes: 1) with { Partitions = 8 });
        _cluster.Bucket = new SimulatedBucket(_cluster)
        {
            Settings = new OffsiteSettings(ObjectLocation.Parse(SimulatedBucket.Location)!)
            {
                BaseEvery = TimeSpan.FromMinutes(2),
                Retention = TimeSpan.FromMinutes(2),
            },
        };
        _operator = new OffsiteOperator(_cluster, _journal);
        _ledger = new OffsiteLedger(_cluster, _journal);
        _cluster.Simulator.StartAll();
        var running = StartAndTest();
        _cluster.Simulator.Run(60 * Minute, () => running.IsCompleted);
        return running.Exception is { } failure ? throw failure : running.IsCompleted;

        async Task StartAndTest()
        {
            await _operator.Start();
            await test();
        }
    }));
}
