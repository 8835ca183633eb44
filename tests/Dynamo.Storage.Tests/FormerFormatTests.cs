using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Online migration from format 1, which stored every value inline in its row.</summary>
public sealed class FirstFormatTests() : FormerFormatTests(1);

/// <summary>Online migration from format 2, which had no index and kept no index fields for large values.</summary>
public sealed class SecondFormatTests() : FormerFormatTests(2);

public abstract class FormerFormatTests : IDisposable
{
    private const int Rows = 40;
    private static readonly IndexRange All = RangeOf("number_int", "0", $"{Rows}");

    private readonly int _format;
    private readonly TempFolder _folder = new();

    protected FormerFormatTests(int format)
    {
        _format = format;
        CreateLegacyStore();
    }

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void All_data_is_readable_immediately_while_large_values_migrate_in_the_background()
    {
        using (var engine = SqliteEngine.Open(_folder.Options))
        {
            Check(engine);
            BlockUntil(() => engine.Measures().KeysToMigrate == 0, WaitTimeout);
            Check(engine);
            CheckIndex(engine, RowOf);
        }

        AssertMigrated();
        using var again = SqliteEngine.Open(_folder.Options);
        Assert.Equal((0, 0), (again.Measures().KeysToMigrate, again.KeysToIndex));
        Check(again);
        CheckIndex(again, RowOf);
    }

    [Fact]
    public void An_interrupted_migration_resumes_where_it_stopped()
    {
        // Counts the keys that the migration has not reached.
        const string Left = "SELECT COUNT(*) FROM record WHERE (p, b, n) > (SELECT p, b, n FROM unmoved)";
        var (runs, left) = (0, (long)Rows);
        do
        {
            // Two steps, and whatever follows fails as on a full disk.
            var steps = 0;
            using (var engine = SqliteEngine.Open(_folder.Options with
            {
                RetryInterval = TimeSpan.FromDays(1),
                BeforeTransaction = connection =>
                {
                    if (++steps > 2) TransactionGate.FullDisk(connection);
                },
            }))
            {
                BlockUntil(() => steps > 2 || engine.Measures().KeysToMigrate == 0, WaitTimeout);
                Check(engine);
            }

            runs++;
            if (QueryNumber("SELECT COUNT(*) FROM sqlite_master WHERE name = 'unmoved'") == 0) break;
            var now = QueryNumber(Left);
            Assert.True(now < left || now == 0);
            left = now;
        }
        while (true);

        Assert.InRange(runs, 2, Rows);
        AssertMigrated();
        using var moved = SqliteEngine.Open(_folder.Options);
        CheckIndex(moved, RowOf);
    }

    [Fact]
    public void Writes_and_removals_during_the_migration_are_preserved()
    {
        using (var engine = SqliteEngine.Open(_folder.Options))
        {
            for (var i = 0; i < Rows; i += 2) engine.Store(Put(KeyOf(i), NewRow(i)), Remove(KeyOf(i + 1)));
            BlockUntil(() => engine.Measures().KeysToMigrate == 0, WaitTimeout);
            Assert.Equal(new StoreCounts(Rows / 2, 0, 1), engine.Counts());
            for (var i = 0; i < Rows; i += 2) Assert.Equal(NewRow(i), engine.Read(P0, KeyOf(i)).Stored);
            CheckIndex(engine, static i => i % 2 == 0 ? NewRow(i) : null);
        }

        AssertMigrated();

        static StoredRecord NewRow(int i) => WithNumber(100 + i, i * 100, i % 3);
    }

    // Half of the records, including large ones, have an index term, and some have two siblings.
    private static StoredRecord RowOf(int i) => i % 4 < 2 ? WithNumber(i, i % 4 == 0 ? 200_000 : i, i) : StoredBytes((ulong)i + 1, new byte[i % 8 == 2 ? 3000 : i]);

    private static StoredRecord WithNumber(int i, int length, int number) => Siblings(
        (ulong)i + 10, [.. Enumerable.Range(0, 1 + (i / 4 % 2)).Select(more => (new Value { Body = new byte[length] }.WithIndex("number_int", number + more), 0L))]);

    private static void CheckIndex(SqliteEngine engine, Func<int, StoredRecord?> rowOf)
    {
        var rows = Enumerable.Range(0, Rows).Where(i => rowOf(i) is not null).Select(i => (P0, KeyOf(i), rowOf(i)!));
        var expected = IndexOf(rows, All).ToList();
        Assert.InRange(expected.Count, Rows / 4, Rows);
        Assert.Equal(expected, engine.ScanIndex(All, 1000));
    }

    private static void Check(SqliteEngine engine)
    {
        Assert.Equal(Enumerable.Range(0, Rows).Select(i => (KeyOf(i), RowOf(i))), ScanAll(engine));
        for (var i = 0; i < Rows; i++) Assert.Equal(RowOf(i), engine.Read(P0, KeyOf(i)).Stored);
        Assert.Equal([LongHint], engine.HintsFor(KeyOf(1)));
        Assert.Equal(new StoreCounts(Rows, 0, 1), engine.Counts());
        Assert.Equal(Rows, engine.Sizes()[P0].Keys);
    }

    private static Hint LongHint => HintOf(Ann, KeyOf(1), 7, new string('h', 5000));

    [Fact]
    public void A_backup_in_an_old_format_is_read_without_being_modified()
    {
        var before = File.ReadAllBytes(_folder.Database);
        using (var backup = new ReaderConnection(_folder.Database, _folder.Options with { IsBackup = true }))
        {
            Assert.Equal(RowOf(3).Record, backup.Record(P0, KeyOf(3), longerThan: null, longest: 0, out _).Stored!.Record);
            Assert.Equal(Rows, backup.Keys(P0, new KeyRange("b", null)).Count());
            Assert.Equal(LongHint.Stored.Record, Assert.Single(backup.Hints(Ann, null)).Item.Hint!.Stored.Record);
        }

        Assert.Equal(before, File.ReadAllBytes(_folder.Database));
    }

    private static IEnumerable<(Key, StoredRecord)> ScanAll(SqliteEngine engine)
    {
        for (Key? after = null; engine.Scan(P0, after, 7) is { Count: > 0 } page; after = page[^1].Key)
            foreach (var row in page) yield return row;
    }

    private void AssertMigrated()
    {
        Assert.Equal(0, QueryNumber("SELECT COUNT(*) FROM record WHERE LENGTH(body) > 1000"));
        Assert.Equal(0, QueryNumber("SELECT COUNT(*) FROM sqlite_master WHERE name = 'unmoved'"));
        Assert.Equal(QueryNumber("SELECT COUNT(large) FROM record"), QueryNumber("SELECT COUNT(*) FROM large"));
        Assert.Equal(3, QueryNumber("PRAGMA user_version"));
    }

    private long QueryNumber(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        return connection.Number(sql);
    }

    // Creates the store as the released version wrote it.
    private void CreateLegacyStore()
    {
        var large = _format == 1 ? "" : ", large INTEGER";
        using var store = new Connection(_folder.Database, _folder.Options, readOnly: false);
        store.Execute($"""
            CREATE TABLE record (p INTEGER NOT NULL, b BLOB NOT NULL, n BLOB NOT NULL, deleted INTEGER NOT NULL,
                sum INTEGER NOT NULL, generation INTEGER NOT NULL, floor INTEGER NOT NULL, body BLOB NOT NULL{large},
                PRIMARY KEY (p, b, n)) WITHOUT ROWID;
            CREATE TABLE hint (owner TEXT NOT NULL, b BLOB NOT NULL, n BLOB NOT NULL, stamp INTEGER NOT NULL,
                p INTEGER NOT NULL, sum INTEGER NOT NULL, generation INTEGER NOT NULL, floor INTEGER NOT NULL,
                body BLOB NOT NULL{large}, PRIMARY KEY (owner, b, n)) WITHOUT ROWID;
            CREATE TABLE lease (p INTEGER PRIMARY KEY, sum INTEGER NOT NULL, generation INTEGER NOT NULL,
                upto INTEGER NOT NULL);
            CREATE TABLE cell (name TEXT PRIMARY KEY, sum INTEGER NOT NULL, bytes BLOB NOT NULL) WITHOUT ROWID;
            CREATE TABLE tally (id INTEGER PRIMARY KEY, opened INTEGER NOT NULL, records INTEGER NOT NULL,
                tombstones INTEGER NOT NULL);
            CREATE TABLE size (p INTEGER PRIMARY KEY, records INTEGER NOT NULL, bytes INTEGER NOT NULL);
            PRAGMA application_id = 0x44594E4F;
            PRAGMA user_version = {_format};
            {(_format == 1 ? "" : "CREATE TABLE large (id INTEGER PRIMARY KEY, sum INTEGER NOT NULL, bytes BLOB NOT NULL);")}
            """);
        store.Execute($"INSERT INTO tally VALUES (0, 3, {Rows}, 0)");
        using var put = new Statement(store.Handle, $"INSERT INTO record VALUES (0, ?1, ?2, 0, ?3, ?4, ?5, ?6{(_format == 1 ? "" : ", ?7")})");
        for (var i = 0; i < Rows; i++)
        {
            var (key, stored) = (KeyOf(i), RowOf(i));
            var body = RecordCodec.ToBytes(stored.Record);
            long? largeId = _format > 1 && body.Length > LargeBodies.MaxInlineBytes ? 1000 + i : null;
            if (largeId is { } id)
            {
                new LargeBodies(store).Put(id, body);
                body = RecordCodec.ToBytes(LegacyVersionMetadata(stored));
            }

            var sum = Storage.Rows.RecordChecksum(
                P0, key.BucketUtf8, key.Name, RowKind.Plain, stored.Generation, stored.Floor, body, largeId);
            put.Bind(1, key.BucketUtf8).Bind(2, key.Name).Bind(3, sum).Bind(4, stored.Generation)
                .Bind(5, stored.Floor).Bind(6, body);
            if (_format > 1) put.Bind(7, largeId);
            put.Run();
        }

        using var keep = new Statement(store.Handle, $"INSERT INTO hint VALUES ('ann', ?1, ?2, ?3, 0, ?4, ?5, ?6, ?7{(_format == 1 ? "" : ", NULL")})");
        var (where, kept) = (LongHint.Key, LongHint.Stored);
        var hint = RecordCodec.ToBytes(kept.Record);
        var sumOfHint = Storage.Rows.HintChecksum(
            Ann, P0, where.BucketUtf8, where.Name, LongHint.Stamp, kept.Generation, kept.Floor, hint, null);
        keep.Bind(1, where.BucketUtf8).Bind(2, where.Name).Bind(3, LongHint.Stamp).Bind(4, sumOfHint)
            .Bind(5, kept.Generation).Bind(6, kept.Floor).Bind(7, hint).Run();
    }
    // The old formats stored version metadata without index fields.
    private static Core.Record LegacyVersionMetadata(StoredRecord stored)
    {
        var versions = stored.Record.Siblings;
        var nothing = versions.Select(static _ => ((Value?)new Value { ContentType = "" }, 0L));
        var outline = Siblings(versions.Max(static version => version.Dot.Counter), [.. nothing]).Record;
        Assert.Equal(VersionsHash.Of(stored.Record), VersionsHash.Of(outline));
        return outline;
    }
}
