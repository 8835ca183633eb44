using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>Imports from Akka.Persistence.Sql on SQLite.</summary>
[Collection(nameof(JournalCluster))]
public sealed partial class JournalImportTests : IAsyncLifetime
{
    private const string SqlJournal = "akka.persistence.journal.sql";
    private const string SqlSnapshots = "akka.persistence.snapshot-store.sql";
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("import");
    private readonly string _label = Guid.NewGuid().ToString();
    private readonly DynamoClient _client;
    private Application _app;

    public JournalImportTests(JournalCluster shared)
    {
        _client = shared.Client;
        _app = Start("");
    }

    private async Task Restart(string hocon)
    {
        await _app.DisposeAsync();
        _app = Start(hocon);
    }

    private Application Start(string hocon)
    {
        string Database(string name) => $""""
            provider-name = "SQLite.MS"
            connection-string = """Data Source={Path.Combine(_directory.FullName, name)};Pooling=false"""
            auto-initialize = on
            circuit-breaker.call-timeout = 3m
            recovery-event-timeout = 3m
            """";
        var app = new Application(_client, $$"""
            dynamo.persistence { bucket = "{{_label}}", max-value-bytes = 8KiB, global-queries = on }
            {{SqlJournal}} {
              {{Database("events")}}
              event-adapters.tagger = "{{typeof(Tagger).FullName}}, Dynamo.Client.Tests"
              event-adapter-bindings { "System.String" = tagger }
            }
            {{SqlSnapshots}} { {{Database("snapshots")}} }
            akka.persistence.query.journal.sql { {{Database("events")}}, write-plugin = "{{SqlJournal}}" }
            {{hocon}}
            """);
        var plugin = Assembly.Load("Akka.Persistence.Sql");
        foreach (var file in (string[])["Akka.Persistence.Sql.persistence.conf", "Akka.Persistence.Sql.snapshot.conf"])
            app.System.Settings.InjectTopLevelFallback(ConfigurationFactory.FromResource(file, plugin));
        return app;
    }

    private ICurrentEventsByPersistenceIdQuery SqlQueries =>
        _app.System.ReadJournalFor<ICurrentEventsByPersistenceIdQuery>("akka.persistence.query.journal.sql");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Entities_with_deleted_events_and_snapshots_continue_with_their_state_and_numbers()
    {
        var trimmed = OnSql("trimmed");
        await trimmed.Persist(Numbers(1, 100));
        await trimmed.Snapshot();
        await trimmed.Persist(Numbers(101, 10));
        await trimmed.Snapshot();
        await trimmed.Persist(Numbers(111, 500));
        await trimmed.Delete(100);
        var emptied = OnSql("emptied");
        await emptied.Persist("a", "b");
        await emptied.Snapshot();
        await emptied.Persist("c");
        await emptied.Delete(3);
        await OnSql("split").Persist("a+b", "c");
        await OnSql("snapshot").Run(static e =>
            e.SnapshotStore.Tell(new SaveSnapshot(new("snapshot", 7, DateTime.UtcNow), "a"), e.Reference));

        var result = await Import("trimmed", "emptied", "split", "snapshot");

        Assert.Equal((4, 513, 4), (result.Entities, result.Events, result.Snapshots));
        var originals = await _app.Collect(SqlQueries.CurrentEventsByPersistenceId("trimmed", 0, long.MaxValue));
        var copies = await _app.Collect(_app.Queries.CurrentEventsByPersistenceId("trimmed", 0, long.MaxValue));
        Assert.Equal(
            originals.Select(static e => (e.SequenceNr, e.Event, e.Timestamp, $"tag-{((string)e.Event)[0]}")),
            copies.Select(static e => (e.SequenceNr, e.Event, e.Timestamp, e.Tags.Single())));
        var tagged = await _app.Collect(_app.Queries.CurrentEventsByTag("tag-1", Offset.NoOffset()));
        Assert.Equal(Numbers(101, 99), tagged.Select(static e => e.Event));
        await AssertContinues("trimmed", Numbers(1, 610), 610);
        await AssertContinues("emptied", ["a", "b"], 3);
        await AssertContinues("split", ["a", "b", "c"], 2);
        await AssertContinues("snapshot", ["a"], 7);
    }

    [Fact]
    public async Task An_interrupted_import_resumes_and_a_later_run_adds_what_has_changed()
    {
        var entity = OnSql("a");
        await entity.PersistLarge(1, 12);
        _app.InterceptWrite("head", static async send =>
        {
            await send();
            throw new IOException("The process has crashed.");
        });
        await Fails(PersistenceFault.ImportFailed, Import("a"));
        Assert.InRange((await _app.Recover("a")).SequenceNr, 1, 11);

        Assert.Equal(12, (await Import("a")).Events);
        await entity.Snapshot();
        await entity.PersistLarge(13, 13);
        await entity.Delete(11);
        await Import("a");

        var copies = await _app.Collect(_app.Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue));
        Assert.Equal([12, 13], copies.Select(static e => e.SequenceNr));
        await AssertContinues("a", [.. Enumerable.Range(1, 13).Select(Large)], 13);
    }

    [Fact]
    public async Task An_entity_that_is_in_use_unknown_too_large_or_incomplete_fails_the_import()
    {
        await OnSql("used").Persist("a", "b");
        await (await _app.Start("used")).Persist("x");
        await OnSql("large").Persist(new string('x', 9_000));
        await OnSql("lost").Persist("a");

        Assert.Contains("not from this source", await Fails(PersistenceFault.ImportFailed, Import("used")));
        Assert.Contains("no events", await Fails(PersistenceFault.ImportFailed, Import("unknown")));
        Assert.Contains("'large'", await Fails(PersistenceFault.TooLarge, Import("large")));
        _app.InterceptWrite("head", static _ => Task.FromResult(new ConditionalResult("never sent", 1)));
        Assert.Contains("event 1 differs", await Fails(PersistenceFault.ImportFailed, Import("lost")));
        await AssertContinues("used", ["x"], 1);
    }

    private static string[] Numbers(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(static number => $"{number}")];

    private EntityRef OnSql(string id) =>
        new(_app.System.ActorOf(Props.Create(() => new Entity(id, SqlJournal, SqlSnapshots))));

    private Task<JournalImportResult> Import(params string[] ids) => new JournalImport
    {
        SourceJournal = SqlJournal,
        SourceSnapshotStore = SqlSnapshots,
        SourceReadJournal = SqlQueries,
    }.RunAsync(_app.System, ids);

    private async Task AssertContinues(string id, string[] events, long sequenceNr)
    {
        await (await _app.Start(id)).Persist("next");
        var state = await _app.Recover(id);
        Assert.Equal([.. events, "next"], state.Events);
        Assert.Equal(sequenceNr + 1, state.SequenceNr);
    }
}
