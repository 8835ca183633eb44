using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Records of the redo log that refer to the value of an earlier record instead of repeating it.</summary>
public class BackReferenceTests : IDisposable
{
    private const int ValueBytes = 4000;

    private static readonly Key Item = TypedKeyOf(0), Other = TypedKeyOf(1);

    private readonly TempFolder _folder;

    public BackReferenceTests()
        : this(isEncrypted: false)
    {
    }

    protected BackReferenceTests(bool isEncrypted) => _folder = new TempFolder(isEncrypted);

    private SqliteOptions Options => _folder.Options with { RowCacheBytes = 0, FlushAfterIdle = TimeSpan.FromDays(1) };

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void A_promise_a_captured_write_and_its_clear_log_the_value_once()
    {
        const int writes = 4;
        using var engine = SqliteEngine.Open(Options);
        engine.Store(Put(Item, Row(1)));
        for (var version = 2; version <= writes; version++)
        {
            foreach (var row in (StoredRecord[])[Promised(version - 1), Captured(version), Row(version)])
            {
                engine.Store(Put(Item, row));
                Assert.Equal(row, engine.Read(P0, Item).Stored);
                AssertSurvivesCrash(engine, row);
            }
        }

        using var crashed = _folder.AfterCrashOf(engine);
        var logged = FileDamage.UsedLength(RedoFile.PathOf(crashed.Database, 0));
        Assert.InRange(logged, writes * ValueBytes, writes * ValueBytes * 1.2);
    }

    [Theory]
    [InlineData(1, false, true)]
    [InlineData(1, true, false)]
    [InlineData(2, false, false)]
    public void A_bulk_promise_keeps_the_value_in_the_database_only_if_it_has_the_same_accepted_ballot(
        int version, bool isLogged, bool isKept)
    {
        using var engine = SqliteEngine.Open(Options);
        engine.Store(new StoreChange.PutRecord(P0, Item, Row(1)) { IsBulk = true });
        if (isLogged) engine.Store(Put(Item, Row(1)));
        var (before, promised) = (IdOfValue(), Promised(version) with { Floor = (ulong)version });

        engine.Store(new StoreChange.PutRecord(P0, Item, promised) { IsBulk = true, IsPromise = true });

        Assert.Equal((isKept, promised), (before == IdOfValue(), engine.Read(P0, Item).Stored));
        AssertSurvivesCrash(engine, promised);

        long IdOfValue()
        {
            using var database = new Connection(_folder.Database, engine.Options, readOnly: true);
            return database.Number("SELECT id FROM large");
        }
    }

    [Fact]
    public void A_record_outlives_the_segment_of_its_previous_version()
    {
        // The first write fills its segment, and the second is committed before the flush has reached its row.
        using var engine = SqliteEngine.Open(Options with { RedoLogBytes = 8 << 20 });
        var promised = new TaskCompletionSource<WriteResult>();
        engine.Enqueue(
            [.. Enumerable.Range(0, 4100).Select(static i => Put(KeyOf(i), Stored(1))), Put(Item, Row(1), P7)],
            _ => engine.Enqueue([Put(Item, Promised(1), P7)], promised.SetResult));
        BlockUntil(() => promised.Task.IsCompleted, WaitTimeout);

        Assert.Equal(Promised(1), engine.Read(P7, Item).Stored);
    }

    [Fact]
    public void Damage_to_a_shared_value_is_detected_and_a_repair_does_not_refer_to_it()
    {
        using var engine = SqliteEngine.Open(Options);
        engine.Store(Put(Item, Row(1)));
        engine.Store(Put(Item, Promised(1)));
        DamageFirstValue(_folder);
        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, Item).Status);

        engine.Store(Put(Item, Promised(1)));

        Assert.Equal(Promised(1), engine.Read(P0, Item).Stored);
    }

    [Fact]
    public void A_salvage_reports_and_omits_the_records_that_refer_to_a_damaged_value()
    {
        using var engine = SqliteEngine.Open(Options);
        engine.Store(Put(Item, Row(1)));
        engine.Store(Put(Item, Promised(1)), Put(Other, Row(2)));
        engine.Store(Put(Other, Promised(2)));
        using var crashed = _folder.AfterCrashOf(engine);
        DamageFirstValue(crashed);

        Assert.Throws<StorageOpenException>(() => SqliteEngine.Open(crashed.Options));
        Assert.Contains("1 later records of the redo log refer to values that are lost.", crashed.Salvage()!.Lost);

        using var salvaged = SqliteEngine.Open(crashed.Options);
        Assert.Equal([(Other, Promised(2))], salvaged.Scan(P0, null, 2));
    }

    [Fact]
    public void Omitted_bytes_fill_a_segment_so_that_a_recovery_reads_a_bounded_amount()
    {
        var flushed = new TaskCompletionSource();
        using var engine = SqliteEngine.Open(
            Options with { RedoLogBytes = 64 << 10, BeforeFlush = _ => flushed.TrySetResult() });

        for (var i = 0; i < 40; i++) engine.Store(Put(Item, Row(1)));

        Assert.True(flushed.Task.IsCompleted);
    }

    [Theory]
    [InlineData(5, 11, 3)]
    [InlineData(8, 12, 7)]
    [InlineData(10, 13, 9)]
    public void Earlier_releases_are_locked_out_only_while_the_log_may_have_references(
        int crashedFormat, int runningFormat, int stoppedFormat)
    {
        using var engine = SqliteEngine.Open(Options);
        engine.Store(Put(Other, Row(2)));
        using var crashed = _folder.AfterCrashOf(engine);
        using (var database = new Connection(crashed.Database, crashed.Options, readOnly: false))
            database.Execute($"PRAGMA user_version = {crashedFormat}");

        using (var upgraded = SqliteEngine.Open(Options with { Folder = crashed.Path }))
        {
            upgraded.Store(Put(Item, Row(1)));
            Assert.Equal(Row(2), upgraded.Read(P0, Other).Stored);
            Assert.Equal(runningFormat, FormatOf(crashed));
        }

        Assert.Equal(stoppedFormat, FormatOf(crashed));
    }

    // All values end alike, as the versions of an item usually do.
    private static Value ValueOf(int version)
    {
        var body = new byte[ValueBytes];
        new Random(version).NextBytes(body.AsSpan(..^100));
        "end"u8.CopyTo(body.AsSpan(^3));
        return new Value { Body = body };
    }

    private static StoredRecord Row(int version) => new(
        ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(version), version, ValueOf(version))), 2, 1);

    private static StoredRecord Promised(int version) => Row(version) with { Generation = 3 };

    private static StoredRecord Captured(int version)
    {
        var change = new CapturedChange(new LogId(7, 1), version, version, ValueOf(version - 1), ValueOf(version));
        return Row(version) with { Record = Row(version).Record.With(null, [change]) };
    }

    private static void DamageFirstValue(TempFolder folder)
    {
        using var log = new RedoFile(folder.Database, 0);
        log.Write("damaged"u8, ValueBytes / 2);
    }

    private static long FormatOf(TempFolder folder)
    {
        using var database = new Connection(folder.Database, folder.Options, readOnly: true);
        return database.Number("PRAGMA user_version");
    }

    // The first start replays the record, and the second reads the result of its flush.
    private void AssertSurvivesCrash(SqliteEngine engine, StoredRecord expected)
    {
        using var crashed = _folder.AfterCrashOf(engine);
        for (var start = 0; start < 2; start++)
        {
            using var recovered = SqliteEngine.Open(crashed.Options);
            Assert.Equal(expected, recovered.Read(P0, Item).Stored);
        }
    }
}

/// <summary>The same records in an encrypted store.</summary>
public sealed class EncryptedBackReferenceTests() : BackReferenceTests(isEncrypted: true);
