using Akka.Configuration;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Schema creation and timeouts when the akka-persistence engine opens.</summary>
public sealed class PersistenceStartupTests : IDisposable
{
    private readonly PersistenceFixture _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public void A_start_creates_only_the_missing_parts_of_the_schema_and_never_runs_the_plugins_DDL()
    {
        using (var engine = _store.Open()) engine.Store(Put(KeyOf(1), Stored(1, "kept")));
        var version = Sql("PRAGMA schema_version");
        _store.Open().Dispose();
        Assert.Equal(version, Sql("PRAGMA schema_version"));

        // As if the first start had been killed after it created the journal's table.
        Sql("DROP INDEX journal_uq; DROP TABLE tags");
        using (var engine = _store.Open()) Assert.Equal("kept", TextOf(engine.Read(P0, KeyOf(1))));
        Assert.Equal(2, Sql("SELECT COUNT(*) FROM sqlite_master WHERE name IN ('journal_uq', 'tags')"));

        // The statements that lock PostgreSQL's journal and need PROCESS on MySQL also create these indexes.
        const string PluginIndexes = "SELECT COUNT(*) FROM sqlite_master WHERE name LIKE '%idx'";
        Assert.Equal((0, 0), (Sql(PluginIndexes), _store.Sql(SqliteFile.SnapshotsName, PluginIndexes)));
    }

    [Fact]
    public void No_table_is_created_if_the_configuration_forbids_it()
    {
        _store.Options = _store.Options with
        {
            Hocon = ConfigurationFactory.ParseString("akka.persistence.journal.sql.auto-initialize = false"),
        };
        Assert.Contains("no such table", Assert.Throws<StorageOpenException>(_store.Open).Message);
    }

    [Fact]
    public async Task Startup_waits_beyond_the_timeout_while_there_is_progress_and_then_names_the_cause()
    {
        var (polls, progresses) = (0L, true);
        var options = _store.Options with
        {
            ResponseTimeout = TimeSpan.FromMilliseconds(70),
            CompiledMethods = () => Volatile.Read(ref progresses) ? 1000 * Interlocked.Increment(ref polls) : 0,
        };
        using var gate = new JournalGate(_store.Faults);
        var opening = Task.Run(() => PersistenceStartup.Open(options));
        gate.AwaitArrival();
        var before = Interlocked.Read(ref polls);
        await Eventually(
            "the timeout has passed three times", () => Interlocked.Read(ref polls) > before + 105 || opening.IsCompleted);
        Assert.False(opening.IsCompleted);

        Volatile.Write(ref progresses, false);
        var error = await Assert.ThrowsAsync<StorageOpenException>(() => opening.WaitAsync(WaitTimeout));
        Assert.Contains("the database did not respond", error.Message);
    }

    private long Sql(string sql) => _store.Sql(SqliteFile.JournalName, sql);
}
