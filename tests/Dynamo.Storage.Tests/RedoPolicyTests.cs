using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The choice between the redo log and a write-through.</summary>
public sealed class RedoPolicyTests
{
    [Fact]
    public void A_bulk_write_bypasses_the_log_and_a_crash_does_not_bring_back_the_logged_row()
    {
        using var folder = new TempFolder();
        using var engine = SqliteEngine.Open(folder.Options with { FlushAfterIdle = TimeSpan.FromDays(1) });
        engine.Store(new StoreChange.PutRecord(P0, KeyOf(0), Stored(1)) { IsBulk = true });
        Assert.False(File.Exists(RedoFile.PathOf(folder.Database, 0)));

        engine.Store(Put(KeyOf(0), Stored(2)));
        engine.Store(new StoreChange.PutRecord(P0, KeyOf(0), Stored(3)) { IsBulk = true });
        Assert.Equal(Stored(3), engine.Read(P0, KeyOf(0)).Stored);

        using var crashed = folder.AfterCrashOf(engine);
        using var reopened = SqliteEngine.Open(crashed.Options);
        Assert.Equal(Stored(3), reopened.Read(P0, KeyOf(0)).Stored);
    }

    [Theory]
    [InlineData(10_000, 0, 0, true)]
    [InlineData(100_000, 0, 10, true)]
    [InlineData(100_000, 25, 0, true)]
    [InlineData(100_000, 0, 1, false)]
    [InlineData(RedoPolicy.MaxBodyBytes, 0, 100, false)]
    public void A_batch_is_logged_unless_large_values_dominate_it(int bytes, int terms, int smallRows, bool isLogged)
    {
        var value = IndexedValue.Create([.. Enumerable.Range(0, terms).Select(BitConverter.GetBytes)], new byte[bytes]);
        var large = new StoredRecord(ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(2), 1, value)), 1, 1);
        using var folder = new TempFolder();
        using var engine = SqliteEngine.Open(folder.Options with { FlushAfterIdle = TimeSpan.FromDays(1) });

        engine.Store([Put(KeyOf(0), large), .. Enumerable.Range(1, smallRows).Select(i => Put(KeyOf(i), Stored(1)))]);

        Assert.Equal(isLogged, File.Exists(RedoFile.PathOf(folder.Database, 0)));
        using var crashed = folder.AfterCrashOf(engine);

        // The first start recovers the log, and the second finds the record in the database.
        for (var start = 0; start < 2; start++)
        {
            using var reopened = SqliteEngine.Open(crashed.Options);
            Assert.Equal(value, reopened.Read(P0, KeyOf(0)).Stored!.Record.Siblings[0].Value);
        }
    }
}
