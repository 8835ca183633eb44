using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Partition size estimates stay accurate across restarts.</summary>
public sealed class SqliteSizesTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Sizes_survive_a_clean_restart()
    {
        var before = Fill();
        using var again = SqliteEngine.Open(_folder.Options);
        Assert.Equal(before, again.Sizes());
    }

    [Fact]
    public void A_store_without_a_size_table_is_measured_once()
    {
        var before = Fill();
        Sql("DROP TABLE size");
        for (var run = 0; run < 2; run++)
        {
            using var again = SqliteEngine.Open(_folder.Options);
            Assert.Equal(before, again.Sizes());
        }

        // Later runs read the sizes that the first run saved instead of measuring again.
        Sql("UPDATE record SET body = x'00'");
        using var third = SqliteEngine.Open(_folder.Options);
        Assert.Equal(before, third.Sizes());
    }

    [Fact]
    public void Sizes_that_are_stale_after_a_crash_are_scaled_to_the_record_count()
    {
        var before = Fill();
        Sql("UPDATE size SET records = records / 2, bytes = bytes / 2");
        using var again = SqliteEngine.Open(_folder.Options);
        Assert.Equal(before.Keys, again.Sizes().Keys);
        foreach (var (partition, size) in before)
        {
            Assert.Equal(size.Keys, again.Sizes()[partition].Keys);
            Assert.InRange(again.Sizes()[partition].Bytes, size.Bytes - 2, size.Bytes);
        }
    }

    [Fact]
    public async Task A_failed_write_does_not_change_the_sizes()
    {
        using var engine = SqliteEngine.Open(_folder.Options with { BeforeTransaction = static _ => throw new IOException("no") });
        Assert.False((await engine.Start(Put(KeyOf(1), Stored(1))).WaitAsync(WaitTimeout)).Ok);
        Assert.Empty(engine.Sizes());
    }

    private System.Collections.Immutable.ImmutableSortedDictionary<PartitionId, PartitionSize> Fill()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        for (var i = 0; i < 40; i++)
            engine.Store(Put(KeyOf(i), Stored(1, new string('x', 100 * (i % 7))), i % 4 == 0 ? P1 : P0));
        Assert.Equal([30L, 10L], engine.Sizes().Values.Select(size => size.Keys));
        return engine.Sizes();
    }

    private void Sql(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        connection.Execute(sql);
    }
}
