using SQLitePCL;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Writing and syncing of the write-ahead log.</summary>
public sealed class LogShimTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public void Each_commit_syncs_the_log_once_and_its_data_is_kept_after_the_shim_is_detached()
    {
        using var connection = Open();
        using (var shim = LogShim.TryAttach(connection.Handle, Database + LogShim.Suffix))
        {
            Assert.NotNull(shim);
            for (var i = 1; i <= 5; i++)
            {
                Put(connection, i);
                // The first commit also syncs the log header.
                Assert.Equal(i + 1, shim.Syncs);
            }
        }

        Put(connection, 6);
        Assert.Equal(6, connection.Number("SELECT COUNT(*) FROM t"));
    }

    [LinuxFact]
    public void A_failed_sync_fails_the_commit_and_leaves_no_data_visible()
    {
        using var connection = Open();
        using (var shim = LogShim.TryAttach(connection.Handle, "/dev/null"))
        {
            Assert.NotNull(shim);
            // SQLite performs the first sync itself, so the second commit checks that the shim's failure is reported.
            Assert.Throws<SqliteFailure>(() => Put(connection, 1));
            _ = raw.sqlite3_exec(connection.Handle, "ROLLBACK");
            Assert.Throws<SqliteFailure>(() => Put(connection, 2));
            _ = raw.sqlite3_exec(connection.Handle, "ROLLBACK");
        }

        Assert.Equal(0, connection.Number("SELECT COUNT(*) FROM t"));
        Put(connection, 3);
        Assert.Equal(3, connection.Number("SELECT SUM(x) FROM t"));
    }

    [LinuxFact]
    public void A_commit_that_changes_a_dozen_pages_uses_one_write_call()
    {
        using var connection = Open();
        using var shim = LogShim.TryAttach(connection.Handle, Database + LogShim.Suffix);
        Assert.NotNull(shim);
        Put(connection, 1);
        var before = shim.Writes;
        Fill(connection, from: 2, rows: 10);
        Assert.InRange(connection.Number("PRAGMA page_count"), 11, 14);
        Assert.Equal(1, shim.Writes - before);
    }

    // With a 16-page cache, an open transaction spills most pages to the log, reads them back and rewrites some.
    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(400)]
    public void A_commit_is_fully_written_to_the_files(int rows)
    {
        using var connection = Open();
        using var shim = LogShim.TryAttach(connection.Handle, Database + LogShim.Suffix);
        connection.Execute("PRAGMA cache_size = 16");
        for (var round = 0; round < 5; round++)
        {
            Fill(connection, from: round * rows, rows);
            connection.Execute("BEGIN; UPDATE t SET x = x + 1; UPDATE t SET x = x - 1; DELETE FROM t WHERE x < 0; COMMIT");
            if (round == 2) connection.Execute("PRAGMA wal_checkpoint(PASSIVE)");
            // What a crash would leave now.
            var copy = Path.Combine(_folder.Path, $"copy{round}.db");
            File.Copy(Database, copy);
            File.Copy(Database + LogShim.Suffix, copy + LogShim.Suffix);
            using var found = new Connection(copy, _folder.Options, readOnly: false);
            Assert.Equal((round + 1) * rows, found.Number("SELECT COUNT(DISTINCT x) FROM t"));
            Assert.Equal(1, found.Number("SELECT COUNT(*) = 1 AND integrity_check = 'ok' FROM pragma_integrity_check"));
        }
    }

    [Fact]
    public async Task Another_connection_sees_only_complete_transactions()
    {
        using var connection = Open();
        using var shim = LogShim.TryAttach(connection.Handle, Database + LogShim.Suffix);
        using var reader = new Connection(Database, _folder.Options, readOnly: true);
        var (isDone, seen) = (false, new HashSet<long>());
        var reading = Task.Run(() =>
        {
            while (!Volatile.Read(ref isDone)) seen.Add(reader.Number("SELECT COUNT(*) FROM t"));
        });
        for (var round = 0; round < 100; round++) Fill(connection, from: round * 20, rows: 20);
        Volatile.Write(ref isDone, true);
        await reading;
        Assert.All(seen, static rows => Assert.Equal(0, rows % 20));
        Assert.Equal(2000, reader.Number("SELECT COUNT(*) FROM t"));
    }

    [Theory]
    [InlineData(SyncMode.Full)]
    [InlineData(SyncMode.Process)]
    public void Only_full_sync_mode_syncs_the_log_on_each_commit(SyncMode mode)
    {
        var options = _folder.Options with { Sync = mode };
        using (var engine = SqliteEngine.Open(options)) engine.Store(Engines.Put(KeyOf(1), Stored(1, "text")));
        using (var writer = new WriterConnection(_folder.Database, options, new RowCache(0), new Memtable(), static () => 1))
        {
            for (var i = 2; i <= 6; i++)
            {
                var before = writer.LogSyncs;
                writer.Begin();
                writer.Apply(Engines.Put(KeyOf(i), Stored(1, $"text {i}")));
                writer.Commit();
                if (i > 2) Assert.Equal(OperatingSystem.IsLinux() && mode == SyncMode.Full ? 1 : 0, writer.LogSyncs - before);
            }
        }

        using var again = SqliteEngine.Open(options);
        Assert.Equal("text 6", TextOf(again.Read(P0, KeyOf(6))));
    }

    private string Database => Path.Combine(_folder.Path, "log-shim.db");

    private Connection Open()
    {
        var connection = new Connection(Database, _folder.Options, readOnly: false);
        connection.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE t (x, body)");
        // Checkpoint everything, so that the next transaction restarts the log.
        connection.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        return connection;
    }

    // Each row fills most of a page.
    private static void Fill(Connection connection, int from, int rows) => connection.Execute($"""
        BEGIN;
        WITH RECURSIVE n(i) AS (SELECT {from} UNION ALL SELECT i + 1 FROM n WHERE i + 1 < {from + rows})
        INSERT INTO t(x, body) SELECT i, randomblob(3000) FROM n;
        COMMIT
        """);

    private static void Put(Connection connection, int number) => connection.Execute($"BEGIN; INSERT INTO t(x) VALUES ({number}); COMMIT");
}
