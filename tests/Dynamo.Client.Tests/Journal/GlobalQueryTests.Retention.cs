using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Dynamo.Core;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <content>The cost of idle projections, and trimming.</content>
public sealed partial class GlobalQueryTests
{
    [Fact]
    public async Task Backfills_become_rare_once_one_finds_nothing()
    {
        await using var app = Start(isOn: true);
        await (await app.Start("a")).Persist("r1");
        await All(app);
        Assert.InRange(await ReadNextBackfill(), 2, DateTime.MaxValue.Ticks);

        var began = DateTime.UtcNow;
        await SetNextBackfill(1);
        await All(app);

        await Eventually("the backfill has ended", async () => await ReadNextBackfill() != 1);
        Assert.InRange(await ReadNextBackfill(), began.AddHours(1).Ticks, DateTime.MaxValue.Ticks);
    }

    [Fact]
    public async Task A_log_whose_backfills_an_older_version_has_ended_still_gets_an_unlogged_entity()
    {
        await using var old = Start(isOn: false, label: $"{_label}.old");
        await (await old.Start("a")).Persist("r1");
        await using var app = Start(isOn: true);
        Assert.Empty(await All(app));
        await Copy($"{_label}.old", _label);

        await SetNextBackfill(long.MaxValue);

        await Eventually("the entity is logged", async () => (await All(app)).Count == 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_log_is_freed_after_its_marker_is_deleted(bool startsNewLog)
    {
        await using var app = Start(isOn: true);
        // One request deletes at most 32 pages.
        await AddPages(await app.Start("a"), startsNewLog ? 2 : 33);
        var (old, marker) = (await ReadLogId(), await Read(Marker));

        await shared.Client.DeleteAsync(Bucket, Marker);
        await using var next = Start(isOn: startsNewLog);
        if (startsNewLog) Assert.Equal(2, (await All(next)).Count);
        else await (await next.Start("a")).Persist("r");

        await Eventually("the old log is freed", () => IsFreed(shared.Client, old));
        // Another copy of the bucket can bring the marker back.
        await shared.Client.WriteAsync(Bucket, Marker, marker);
        await using var later = Start(isOn: true);
        Assert.Equal(startsNewLog ? 2 : 34, (await All(later)).Count);
    }

    [Fact]
    public async Task A_backfill_frees_a_log_whose_removal_was_interrupted()
    {
        await using var app = Start(isOn: true);
        await AddPages(await app.Start("a"), 1);
        var old = await ReadLogId();
        await shared.Client.DeleteAsync(Bucket, Marker);
        await using var crashing = Start(isOn: true);
        var crashed = new TaskCompletionSource();
        crashing.InterceptWrite("/obsolete-", async send =>
        {
            await send();
            crashed.SetResult();
            return await new TaskCompletionSource<ConditionalResult>().Task;
        });
        await (await crashing.Start("a")).Persist("r");
        await crashed.Task.WaitAsync(DefaultLimit);

        Assert.Equal(2, (await All(app)).Count);

        await Eventually("the old log is freed", () => IsFreed(shared.Client, old));
    }

    [Fact]
    public async Task Between_backfills_an_unlogged_entity_is_found_by_its_recovery_or_on_request()
    {
        await using var old = Start(isOn: false, label: $"{_label}.old");
        foreach (var id in (string[])["a", "b"]) await (await old.Start(id)).Persist("r1");
        await using var app = Start(isOn: true);
        Assert.Empty(await All(app));
        await SetNextBackfill(DateTime.MaxValue.Ticks);
        await Copy($"{_label}.old", _label);

        await using var writer = Start(isOn: false);
        await writer.Start("b");
        await Eventually("the recovered entity is logged", async () => (await All(app)).Count == 1);
        await app.Queries.BackfillAsync();

        Assert.Equal(["b 1 r1", "a 1 r1"], (await All(app)).Select(Name));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restarted_query_for_a_rare_tag_does_not_read_the_same_pages_again(bool isLive)
    {
        await using var app = Start(isOn: true);
        var entity = await app.Start("a");
        await entity.Persist("r1");
        var offset = Assert.Single(await All(app)).Offset;
        var middle = await AddPages(entity, 3);
        await AddPages(entity, isLive ? 32 : 1);
        if (isLive)
        {
            Follow(app, app.Queries.EventsByTag("tag-r", offset));
            var gaps = new RangeQuery("queries") { StartsWith = "tag-" };
            await Eventually("the query has stored its progress", async () =>
                await shared.Client.ReadRangeAsync<byte[]>(Bucket, gaps).AnyAsync());
        }
        else
        {
            Assert.Empty(await Red(app, offset));
        }

        // A query that reads these pages now fails.
        var trim = new TrimLogRequest(Key.Of(Bucket, Marker).Bucket, await ReadLogId(), middle.Ends);
        Assert.IsType<LogExtent>(await shared.Cluster["node1"].Port.Execute(trim));
        await entity.Persist("r2");

        await using var restarted = Start(isOn: true);
        Assert.Equal(["r2"], (await Red(restarted, offset)).Select(static e => e.Event));
        await Fails(PersistenceFault.OffsetTrimmed, Red(restarted, Offset.NoOffset()));
    }

    [Fact]
    public async Task Skipped_ranges_hide_no_event_from_any_offset_or_in_a_new_log()
    {
        await using var app = Start(isOn: true);
        var entity = await app.Start("a");
        for (var i = 0; i < 3; i++)
        {
            await entity.Persist($"r{i}", "g", $"r{i}+r");
            await AddPages(entity, 3);
            await Red(app, Offset.FromEnd(1));
        }

        var all = await All(app);
        foreach (var from in all.AsEnumerable().Reverse())
            Assert.Equal(
                (await All(app, from.Offset)).Where(static e => e.Tags is ["tag-r"]).Select(Place),
                (await Red(app, from.Offset)).Select(Place));
        await shared.Client.DeleteAsync(Bucket, Marker);
        Assert.Equal(9, (await Red(app, Offset.NoOffset())).Count);
    }

    [Fact]
    public async Task Trimming_deletes_old_pages_keeps_later_offsets_and_fails_earlier_ones()
    {
        await using var app = Start(isOn: true);
        var entity = await app.Start("a");
        // One request deletes at most 32 pages.
        var trimmed = await AddPages(entity, 34);
        await AddPages(entity, 3);
        var all = await All(app);
        await Fails(PersistenceFault.InvalidOffset, app.Queries.TrimLogAsync(Offset.Sequence(7)));

        await app.Queries.TrimLogAsync(all[34].Offset);
        await app.Queries.TrimLogAsync(all[3].Offset);

        var extent = await Drain();
        Assert.Equal((trimmed.Ends[0], true), (extent.Starts[0], extent.IsPurged));
        Assert.Equal(all[35..].Select(Place), (await All(app, all[34].Offset)).Select(Place));
        Assert.Equal(all[34..].Select(Place), (await All(app, Offset.FromEnd(3))).Select(Place));
        var earliest = OffsetOf(all[34]) - 1;
        Assert.Equal(3, (await All(app, Offset.Sequence(earliest))).Count);
        foreach (var offset in (Offset[])[Offset.NoOffset(), all[32].Offset, Offset.FromEnd(4)])
            Assert.Contains($"{earliest}", await Fails(PersistenceFault.OffsetTrimmed, All(app, offset)));
        var ids = app.Collect(app.Queries.PersistenceIds().Take(2));
        await (await app.Start("b")).Persist("r");
        Assert.Equal(["a", "b"], (await ids).Order());
        await shared.Client.DeleteAsync(Bucket, Marker);
        Assert.Equal(38, (await All(app)).Count);
    }

    private static Task<List<EventEnvelope>> Red(Application app, Offset offset) =>
        app.Collect(app.Queries.CurrentEventsByTag("tag-r", offset));

    private async Task<LogExtent> AddPages(EntityRef entity, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await entity.Persist("g");
            await Drain();
        }

        return await Drain();
    }

    private async Task<LogExtent> Drain()
    {
        var drain = new LogExtentRequest(Key.Of(Bucket, Marker).Bucket, await ReadLogId(), Drains: true);
        return await shared.Client.ReadLog<LogExtent>(drain with { Timeout = DefaultLimit });
    }

    private async Task<bool> IsFreed(DynamoClient client, LogId log)
    {
        var read = new LogExtentRequest(Key.Of(Bucket, Marker).Bucket, log, Drains: false) { Timeout = DefaultLimit };
        return await client.ReadLog<LogExtent>(read) is { IsPurged: true, Bytes: 0, Ends: [{ Page: > 0 }] };
    }

    private async Task<LogId> ReadLogId() => new(BitConverter.ToUInt64(await Read(Marker), 1), Shards: 1);

    // The marker ends with the time of the next backfill.
    private async Task<long> ReadNextBackfill() => BitConverter.ToInt64((await Read(Marker)).AsSpan(^sizeof(long)..));

    private async Task SetNextBackfill(long ticks)
    {
        byte[] marker = [.. (await Read(Marker))[..^sizeof(long)], .. BitConverter.GetBytes(ticks)];
        await shared.Client.WriteAsync(Bucket, Marker, marker);
    }
}
