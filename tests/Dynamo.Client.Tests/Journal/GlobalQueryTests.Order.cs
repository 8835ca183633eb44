using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Dynamo.Core;

namespace Dynamo.Client.Tests.Journal;

/// <content>Causal order, ordered backfills, and offsets from the end.</content>
public sealed partial class GlobalQueryTests
{
    [Fact]
    public async Task With_causal_order_an_event_is_in_the_log_before_it_is_acknowledged()
    {
        await using var app = Start(isOn: true, isCausal: true);
        Assert.Empty(await All(app));
        var request = new ReadLogRequest(Key.Of(Bucket, Marker).Bucket, await ReadLogId(), Shard: 0, Page: 0);

        await Task.WhenAll(Numbers(8).Select(async id =>
        {
            var entity = await app.Start(id);
            for (var count = 1; count <= 3; count++)
            {
                await entity.Persist("r");
                var slice = Assert.IsType<LogSlice>(await shared.Cluster["node1"].Port.Execute(request));
                var entries = slice.Pages.SelectMany(static page => page.Entries);
                Assert.Equal(count, entries.Count(entry => entry.KeyIn(request.Bucket).NameText == $"{id}/head"));
            }
        }));
    }

    [Theory]
    [InlineData("lost request")]
    [InlineData("lost response")]
    [InlineData("second backfill")]
    public async Task An_ordered_backfill_logs_each_event_once_while_entities_write(string fault)
    {
        await using var writer = Start(isOn: false);
        var (a, b, empty) = (await writer.Start("a"), await writer.Start("#b"), await writer.Start("empty"));
        foreach (var (index, entity) in new[] { a, b, b, a, b, empty }.Index()) await entity.Persist($"{index + 1}");
        await empty.Delete(1);
        await using var app = Start(isOn: true, isCausal: true);
        await using var other = Start(isOn: true);
        app.InterceptWrite("queries/order", async send =>
        {
            await a.Persist("6");
            if (fault == "second backfill") Assert.Equal(Numbers(6), (await All(other)).Select(static e => e.Event));
            if (fault != "lost request") await send();
            throw Application.Unknown();
        });

        Assert.Equal(Numbers(6), (await All(app)).Select(static e => e.Event));
        Assert.Equal(["a", "#b", "empty"], await app.Collect(app.Queries.PersistenceIds().Take(3)));
        Assert.Equal(2, (await Read("a/head"))[0]);
    }

    [Fact]
    public async Task FromEnd_counts_only_matching_events_that_are_not_deleted()
    {
        await using var app = Start(isOn: true);
        Assert.Empty(await All(app, Offset.FromEnd(2)));
        var (a, deleted) = (await app.Start("a"), await app.Start("deleted"));
        for (var i = 0; i < 4; i++)
        {
            await a.Persist($"r{i}", $"g{i}");
            await deleted.Persist("r");
            await Drain();
        }

        await deleted.Delete(4);
        var (all, red) = (await All(app), await Red(app, Offset.NoOffset()));

        foreach (var count in (int[])[1, 2, 3, 4, 7, 8, int.MaxValue])
        {
            Assert.Equal(all.TakeLast(count).Select(Place), (await All(app, Offset.FromEnd(count))).Select(Place));
            Assert.Equal(red.TakeLast(count).Select(Place), (await Red(app, Offset.FromEnd(count))).Select(Place));
        }

        var (seen, _) = Follow(app, app.Queries.EventsByTag("tag-r", Offset.FromEnd(2)));
        await Eventually(() => seen.Count >= 2);
        await a.Persist("g", "r4");
        await Eventually(() => seen.Count >= 3);
        Assert.Equal(["r2", "r3", "r4"], seen.Select(static e => e.Event));
    }
}
