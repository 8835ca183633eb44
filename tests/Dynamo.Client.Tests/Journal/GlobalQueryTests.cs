using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>The queries across entities. Each event is tagged with its first character.</summary>
[Collection(nameof(JournalCluster))]
public sealed partial class GlobalQueryTests(JournalCluster shared)
{
    private const string Marker = "queries/log";
    private readonly string _label = Guid.NewGuid().ToString();

    private string Bucket => BucketName.Sorted(JournalCluster.Type, _label);

    [Fact]
    public async Task Every_offset_is_followed_by_the_same_events_in_each_entitys_order()
    {
        await using var app = Start(isOn: true);
        var (a, b) = (await app.Start("a"), await app.Start("#hashed"));
        await a.Persist("r1", "g2", "r3");
        await b.Persist("g1");
        await Fails(PersistenceFault.TooLarge, a.Persist(new string('r', 1 << 20)));
        await a.Persist("g5");
        await b.Persist("r2", "r3");

        var all = await All(app);

        Assert.Equal(["1 r1", "2 g2", "3 r3", "5 g5"], all.Where(static e => e.PersistenceId == "a").Select(Show));
        Assert.Equal(["1 g1", "2 r2", "3 r3"], all.Where(static e => e.PersistenceId == "#hashed").Select(Show));
        Assert.Equal(all.Select(OffsetOf).Distinct().Order(), all.Select(OffsetOf));
        foreach (var (index, envelope) in all.Index())
        {
            var rest = all[(index + 1)..];
            Assert.Equal(rest.Select(Place), (await All(app, envelope.Offset)).Select(Place));
            var red = await app.Collect(app.Queries.CurrentEventsByTag("tag-r", envelope.Offset));
            Assert.Equal(rest.Where(static e => e.Tags is ["tag-r"]).Select(Place), red.Select(Place));
        }
    }

    [Fact]
    public async Task Live_queries_return_old_and_new_events_and_each_id_once()
    {
        await using var app = Start(isOn: true);
        var a = await app.Start("a");
        await a.Persist("r1", "g2");
        var red = app.Collect(app.Queries.EventsByTag("tag-r", Offset.NoOffset()).Take(3));
        var ids = app.Collect(app.Queries.PersistenceIds().Take(3));
        var (seen, _) = Follow(app);
        await Eventually(() => seen.Count == 2);

        await a.Persist("r3");
        await (await app.Start("#b")).Persist("g1");
        await (await app.Start("c")).Persist("r1");

        Assert.Equal(["a 1 r1", "a 3 r3", "c 1 r1"], (await red).Select(Name).Order());
        Assert.Equal(["#b", "a", "c"], (await ids).Order(StringComparer.Ordinal));
        await Eventually(() => seen.Count == 5);
        Assert.Equal((await All(app)).Select(Place), seen.Select(Place));
    }

    [Fact]
    public async Task Long_writes_large_events_and_many_entities_are_returned_completely()
    {
        await using var app = Start(isOn: true);
        Assert.Empty(await All(app));
        var (many, large) = (await app.Start("many"), await app.Start("large"));
        await many.Persist(Numbers(2_500));
        for (var i = 0; i < 4; i++) await large.Persist($"{i}".PadRight(100_000), $"{i}");
        await Parallel.ForAsync(0, 300, async (i, _) => await (await app.Start($"{i}")).Persist("r"));

        var all = await All(app);

        Assert.Equal(Numbers(2_500), all.Where(static e => e.PersistenceId == "many").Select(static e => e.Event));
        Assert.Equal(
            [1, 2, 3, 4, 5, 6, 7, 8],
            all.Where(static e => e.PersistenceId == "large").Select(static e => e.SequenceNr));
        Assert.Equal(2_808, all.Select(OffsetOf).Distinct().Count());
        Assert.Equal(all[1_501..].Select(Place), (await All(app, all[1_500].Offset)).Select(Place));
    }

    [Fact]
    public async Task The_backfill_adds_older_events_and_tags_but_not_deleted_ones()
    {
        await using var old = Start(isOn: false);
        var (first, second) = (await old.Start("long"), await old.Start("deleted"));
        await first.Persist(Numbers(2_500));
        await first.Persist("r");
        await first.Delete(100);
        await second.Persist("r");
        await second.Delete(1);
        await (await old.Start("written")).Persist("r1");
        Assert.Equal(1, (await Read("long/head"))[0]);

        await using var app = Start(isOn: true);
        await (await app.Start("written")).Persist("r2");
        var red = await app.Collect(app.Queries.CurrentEventsByTag("tag-r", Offset.NoOffset()));

        Assert.Equal(["written 1 r1", "written 2 r2", "long 2501 r"], red.Select(Name));
        Assert.Equal(["r1", "r2", .. Numbers(2_500)[100..], "r"], (await All(app)).Select(static e => e.Event));
        Assert.Equal(["deleted", "long", "written"], (await app.Collect(app.Queries.PersistenceIds().Take(3))).Order());
        Assert.Equal(2, (await Read("long/head"))[0]);
    }

    [Fact]
    public async Task A_running_writer_without_the_setting_leaves_no_gap()
    {
        await using var writer = Start(isOn: false);
        await using var late = Start(isOn: false);
        var running = await writer.Start("running");
        await running.Persist("r1");
        await (await late.Start("earlier")).Persist("r1");
        await using var app = Start(isOn: true);
        var offset = (await All(app))[^1].Offset;

        await running.Persist("r2");
        await (await late.Start("new")).Persist("r1");

        Assert.Equal(["new 1 r1", "running 2 r2"], (await All(app, offset)).Select(Name).Order());
    }

    [Fact]
    public async Task A_later_backfill_finds_an_entity_that_an_older_version_has_created()
    {
        await using var old = Start(isOn: false, label: $"{_label}.old");
        await (await old.Start("a")).Persist("r1");
        await using var app = Start(isOn: true);
        Assert.Empty(await All(app));
        var (seen, _) = Follow(app);

        await Copy($"{_label}.old", _label);
        await SetNextBackfill(1);

        await Eventually(() => !seen.IsEmpty);
        Assert.Equal(["a 1 r1"], seen.Select(Name));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_with_an_unknown_outcome_is_returned_once(bool isSent)
    {
        await using var app = Start(isOn: true);
        var entity = await app.Start("a");
        await entity.Persist("r1");
        app.InterceptWrite("/head", async send =>
        {
            if (isSent) await send();
            throw Application.Unknown();
        });

        await entity.Persist("r2");

        Assert.Equal(["1 r1", "2 r2"], (await All(app)).Select(Show));
    }

    [Fact]
    public async Task A_query_that_resumes_within_a_split_event_loses_no_part()
    {
        await using var app = Start(isOn: true);
        await (await app.Start("a")).Persist("a+b", "c");
        var all = await All(app);

        Assert.Equal(["1 a", "1 b", "2 c"], (await All(app, all[0].Offset)).Select(Show));
        Assert.Equal(["2 c"], (await All(app, all[1].Offset)).Select(Show));
    }

    [Fact]
    public async Task A_copy_of_the_bucket_has_all_events_and_rejects_the_offsets_of_its_source()
    {
        await using var source = Start(isOn: true, label: $"{_label}.source");
        await (await source.Start("a")).Persist("r1");
        await (await source.Start("b")).Persist("r1");
        var offset = (await All(source))[0].Offset;
        await Copy($"{_label}.source", _label);

        await using var app = Start(isOn: true);
        await (await app.Start("a")).Persist("r2");

        Assert.Equal(["a 1 r1", "a 2 r2", "b 1 r1"], (await All(app)).Select(Name));
        await Fails(PersistenceFault.InvalidOffset, All(app, offset));
    }

    [Fact]
    public async Task An_accepted_loss_fails_running_queries_and_old_offsets_and_a_new_query_has_all_events()
    {
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Partitions = 8 });
        await using var client = cluster.Connect();
        await using var app = Start(isOn: true, client: client);
        var entity = await app.Start("a");
        await entity.Persist("r1", "r2");
        var (seen, live) = Follow(app);
        await Eventually(() => seen.Count == 2);
        var old = new LogId(BitConverter.ToUInt64((await client.ReadAsync<byte[]>(Bucket, Marker))!, 1), Shards: 1);

        foreach (var node in (string[])["node2", "node3"]) cluster.Kill(node);
        foreach (var node in (string[])["node2", "node3"]) cluster.Restart(node, wipe: true);
        await cluster.WhenConnected();
        await Eventually("the loss is accepted", async () =>
            await cluster["node1"].Port.Execute(new AcceptLossRequest(JournalCluster.Type)) is Stored);

        await Fails(PersistenceFault.InvalidOffset, live.WaitAsync(DefaultLimit));
        Assert.Contains("Rebuild", await Fails(PersistenceFault.InvalidOffset, All(app, seen.First().Offset)));
        var recovered = await app.Recover("a");
        Assert.Equal(recovered.Events, (await All(app)).Select(static e => e.Event));
        await (await app.Start("a")).Persist("r3");
        Assert.Equal([.. recovered.Events, "r3"], (await All(app)).Select(static e => e.Event));
        await Eventually("the old log is freed", () => IsFreed(client, old));
    }

    [Fact]
    public async Task Without_the_setting_and_the_marker_a_head_returns_to_the_first_format()
    {
        await using var app = Start(isOn: true);
        await (await app.Start("a")).Persist("r1");
        var (seen, live) = Follow(app);
        await Eventually(() => !seen.IsEmpty);

        await shared.Client.DeleteAsync(Bucket, Marker);
        await using var writer = Start(isOn: false);
        await (await writer.Start("a")).Persist("r2");

        Assert.Equal(1, (await Read("a/head"))[0]);
        await Fails(PersistenceFault.InvalidOffset, live.WaitAsync(DefaultLimit));
    }

    [Fact]
    public async Task Foreign_offsets_and_invalid_settings_are_rejected()
    {
        await using var app = Start(isOn: true);
        await (await app.Start("a")).Persist("r1");
        var last = OffsetOf(Assert.Single(await All(app, Offset.Sequence(0))));

        foreach (var offset in (long[])[7, -1, last + (1L << 30)])
            await Fails(PersistenceFault.InvalidOffset, All(app, Offset.Sequence(offset)));
        Assert.Throws<ArgumentException>(() => app.Queries.AllEvents(Offset.TimeBasedUuid(Guid.NewGuid())));
        foreach (var setting in (string[])["global-queries = maybe", "global-queries = on, max-value-bytes = 8MiB"])
        {
            await using var invalid = new Application(shared.Client, $"dynamo.persistence {{ {setting} }}");
            var failure = Assert.ThrowsAny<Exception>(() => invalid.Queries).GetBaseException();
            Assert.Contains("global-queries", Assert.IsType<ConfigurationException>(failure).Message);
        }
    }

    private static string[] Numbers(int count) => [.. Enumerable.Range(1, count).Select(static number => $"{number}")];

    private static long OffsetOf(EventEnvelope envelope) => ((Sequence)envelope.Offset).Value;

    private static string Show(EventEnvelope envelope) => $"{envelope.SequenceNr} {envelope.Event}";

    private static string Name(EventEnvelope envelope) => $"{envelope.PersistenceId} {Show(envelope)}";

    private static string Place(EventEnvelope envelope) => $"{OffsetOf(envelope)} {Name(envelope)}";

    private static Task<List<EventEnvelope>> All(Application app, Offset? offset = null) =>
        app.Collect(app.Queries.CurrentAllEvents(offset ?? Offset.NoOffset()));

    private static (ConcurrentQueue<EventEnvelope> Seen, Task Ended) Follow(
        Application app, Source<EventEnvelope, Akka.NotUsed>? query = null)
    {
        ConcurrentQueue<EventEnvelope> seen = [];
        query ??= app.Queries.AllEvents(Offset.NoOffset());
        return (seen, query.RunForeach(seen.Enqueue, app.System.Materializer()));
    }

    private Application Start(bool isOn, string? label = null, IDynamoClient? client = null, bool isCausal = false) =>
        new(client ?? shared.Client, $$"""
            dynamo.persistence { bucket = "{{label ?? _label}}", global-queries = {{isOn}} }
            dynamo.persistence.causal-order = {{isCausal}}
            akka.persistence.journal.dynamo {
              event-adapters.tagger = "{{typeof(Tagger).FullName}}, Dynamo.Client.Tests"
              event-adapter-bindings { "System.String" = tagger }
            }
            """);

    private async Task<byte[]> Read(string key) => (await shared.Client.ReadAsync<byte[]>(Bucket, key))!;

    private async Task Copy(string from, string to)
    {
        var source = BucketName.Sorted(JournalCluster.Type, from);
        var target = BucketName.Sorted(JournalCluster.Type, to);
        foreach (var key in await shared.Client.ListKeysAsync(source).ToListAsync())
            await shared.Client.WriteAsync(target, key, await shared.Client.ReadAsync<byte[]>(source, key));
    }
}
