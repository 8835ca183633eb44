using System.Data.Common;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <content>The order of imported events across entities.</content>
public sealed partial class JournalImportTests
{
    private const string OrderKey = "queries/order";

    // With such long IDs, the notes of a few events need several writes.
    private static readonly string[] Ids = [.. "abcd".Select(static letter => new string(letter, 500))];

    [Theory]
    [InlineData("on")]
    [InlineData("off")]
    public async Task Queries_keep_the_sources_order_whatever_its_timestamps_and_also_in_a_new_log(string queries)
    {
        await Restart($"dynamo.persistence.global-queries = {queries}");
        var events = await PersistInterleaved();
        await ReverseTimestamps();

        await Import(Ids);
        await Restart("");

        Assert.Equal(events, await Queried());
        var tagged = await _app.Collect(_app.Queries.CurrentEventsByTag("tag-e", Offset.NoOffset()));
        Assert.Equal(events, tagged.Select(static e => e.Event));
        Assert.Equal(events[21..], await Queried(tagged[20].Offset));
        await (await _app.Start(Ids[0])).Persist("next");
        Assert.Equal(["next"], await Queried(tagged[^1].Offset));
        await (await _app.Start("z")).Persist("last");
        Assert.Equal([.. Ids, "z"], (await _app.Collect(_app.Queries.PersistenceIds().Take(5))).Order());
        await _client.DeleteAsync(BucketName.Sorted(JournalCluster.Type, _label), "queries/log");
        Assert.Equal([.. events, "next", "last"], await Queried());
    }

    [Fact]
    public async Task Without_a_read_journal_the_timestamps_determine_the_order()
    {
        var events = await PersistInterleaved();

        await new JournalImport { SourceJournal = SqlJournal, SourceSnapshotStore = null, SourceReadJournal = null }
            .RunAsync(_app.System, Ids);

        Assert.Equal(events, await Queried());
    }

    [Fact]
    public async Task An_import_that_fails_while_it_logs_is_completed_by_a_run_with_fewer_ids()
    {
        var events = await PersistInterleaved();
        // The first write of this key creates it, and the second has the first notes.
        _app.InterceptWrite(OrderKey, create =>
        {
            _app.InterceptWrite(OrderKey, static async send =>
            {
                await send();
                throw new IOException("The process has crashed.");
            });
            return create();
        });
        await Assert.ThrowsAsync<IOException>(() => Import(Ids));
        var logged = await _app.Collect(_app.Queries.CurrentAllEvents(Offset.NoOffset()));
        Assert.InRange(logged.Count, 1, events.Count - 1);
        await Fails(PersistenceFault.ImportFailed, (await _app.Start(Ids[1])).Persist("early"));
        await Fails(PersistenceFault.ImportFailed, _app.Queries.TrimLogAsync(logged[^1].Offset));

        await Import(Ids[0]);

        await (await _app.Start(Ids[1])).Persist("next");
        Assert.Equal([.. events, "next"], await Queried());
        await _app.Queries.TrimLogAsync(logged[^1].Offset);
    }

    private async Task<List<string>> PersistInterleaved()
    {
        var (entities, random) = (Ids.Select(OnSql).ToArray(), new Random(1));
        var events = Enumerable.Range(0, 36).Select(static number => $"e{number}").ToList();
        foreach (var three in events.Chunk(3)) await entities[random.Next(entities.Length)].Persist(three);
        return events;
    }

    private async Task ReverseTimestamps()
    {
        var type = Type.GetType("Microsoft.Data.Sqlite.SqliteConnection, Microsoft.Data.Sqlite", throwOnError: true)!;
        await using var connection = (DbConnection)Activator.CreateInstance(type)!;
        connection.ConnectionString = $"Data Source={Path.Combine(_directory.FullName, "events")};Pooling=false";
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = "UPDATE journal SET created = 1000 - ordering";
        await command.ExecuteNonQueryAsync();
    }

    private async Task<List<string>> Queried(Offset? offset = null) =>
        (await _app.Collect(_app.Queries.CurrentAllEvents(offset))).ConvertAll(static e => (string)e.Event);
}
