using Akka.Configuration;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>A configuration for Akka.Persistence.Sqlite, on a file in which that plugin has its tables.</summary>
public sealed class SqlitePluginTests : IDisposable
{
    private const string File = "shop.db";
    private readonly PersistenceFixture _store = new();
    private readonly List<string> _logged = [];

    public SqlitePluginTests()
    {
        Sql("""
            CREATE TABLE event_journal (ordering INTEGER, persistence_id TEXT, sequence_nr INT, payload BLOB);
            CREATE TABLE snapshot (persistence_id TEXT, sequence_nr INT, payload BLOB);
            INSERT INTO event_journal VALUES (1, 'cart', 1, x'01');
            INSERT INTO snapshot VALUES ('cart', 1, x'02');
            """);
        var connection = SqliteFile.ConnectionTo(_store.Folder, File);
        _store.Options = _store.Options with
        {
            OnPluginMapped = _logged.Add,
            Hocon = ConfigurationFactory.ParseString($$""""
                akka.persistence {
                  journal.plugin = "akka.persistence.journal.sqlite"
                  journal.sqlite {
                    class = "Akka.Persistence.Sqlite.Journal.SqliteJournal, Akka.Persistence.Sqlite"
                    connection-string = """{{connection}}"""
                    table-name = event_journal
                    auto-initialize = off
                  }
                  snapshot-store.plugin = "akka.persistence.snapshot-store.sqlite"
                  snapshot-store.sqlite { connection-string = """{{connection}}""", table-name = snapshot }
                }
                """"),
        };
    }

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task The_engine_uses_the_file_and_leaves_the_old_tables_alone()
    {
        const string OldSchema = "SELECT SUM(LENGTH(sql)) FROM sqlite_master WHERE tbl_name NOT LIKE 'dynamo_%' "
            + "AND name != 'sqlite_sequence'";
        var before = Sql(OldSchema);
        using (var engine = _store.Open())
        {
            engine.Store(Put(KeyOf(1), Stored(1, "kept")));
            await engine.Snapshot();
        }

        Assert.Contains(Path.Combine(_store.Folder, File), Assert.Single(_logged));
        using (var engine = _store.Open()) Assert.Equal("kept", TextOf(engine.Read(P0, KeyOf(1))));
        Assert.NotEqual(0, Sql("SELECT COUNT(*) FROM dynamo_journal, dynamo_snapshot"));
        Assert.Equal((before, 1), (Sql(OldSchema), Sql("SELECT COUNT(*) FROM event_journal, snapshot")));
    }

    [Fact]
    public async Task An_old_table_with_one_of_the_engines_names_is_rejected_by_the_start_and_by_the_check()
    {
        Sql("ALTER TABLE event_journal RENAME TO dynamo_journal");
        var version = Sql("PRAGMA schema_version");
        const string Error = "belongs to Akka.Persistence.Sqlite";
        Assert.Contains(Error, Assert.Throws<StorageOpenException>(_store.Open).Message);
        var check = await Assert.ThrowsAsync<StorageOpenException>(() => PersistenceCheck.Run(_store.Options));
        Assert.Contains(Error, check.Message);
        Assert.Equal(version, Sql("PRAGMA schema_version"));
    }

    private long Sql(string sql) => _store.Sql(File, sql);
}
