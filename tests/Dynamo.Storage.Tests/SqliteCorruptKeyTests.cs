using System.Text;
using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Rows whose key is corrupt, and the counts of a store with an unreadable page.</summary>
public sealed class SqliteCorruptKeyTests : IDisposable
{
    private const int Count = 200;
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    // The keys fill several pages, so the flips hit first, middle and last cells, and those of the interior page.
    [Theory]
    [InlineData(0, 0x10)]
    [InlineData(0, 0x80)]
    [InlineData(1, 0x10)]
    [InlineData(1, 0x08)]
    [InlineData(5, 0x01)]
    public void A_row_with_a_flipped_bit_in_its_key_is_discarded_and_its_neighbors_stay_readable(int offset, byte bit)
    {
        FillSeveralPages();
        var intact = File.ReadAllBytes(_folder.Database);
        for (var victim = offset; victim < Count; victim += 13)
        {
            File.WriteAllBytes(_folder.Database, intact);
            Corrupt($"bk{victim:d4}", offset, bit);
            using var engine = SqliteEngine.Open(_folder.Options with { Sync = SyncMode.Process });
            var others = Enumerable.Range(0, Count).Where(i => i != victim).Select(static i => KeyOf(i)).ToList();

            var descending = engine.ScanKeysDescending(P0, KeyOf(Count), 999);
            Assert.Equal(others, descending.Select(static row => row.Key).Reverse());
            Assert.Equal(others, engine.ScanKeys(P0, null, null, 999).Select(static row => row.Key));
            Assert.Equal([(P0, KeyOf(victim))], engine.TakeDiscardedRows());
            Assert.Equal(Count - 1, engine.Counts().Records);
            Assert.All(others, key => Assert.Equal(StoreReadStatus.Found, engine.Read(P0, key).Status));
            engine.Store(Put(KeyOf(victim), Stored(2)));
            Assert.Equal(Count, engine.Scan(P0, null, 999).Count);
            Assert.Empty(engine.TakeDiscardedRows());
            Assert.Null(engine.Error);
        }
    }

    [Fact]
    public void A_corrupt_bucket_name_does_not_end_the_scan_of_its_bucket()
    {
        Fill(engine => engine.Store([.. Enumerable.Range(0, 9).Select(i => Put(KeyOf(i), Stored(1)))]));
        Corrupt("bk0002", 0, 0x10);
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(8, engine.ScanKeys(P0, "b", null, 99).Count);
    }

    [Fact]
    public void A_corrupt_partition_number_does_not_end_the_scan_of_its_partition()
    {
        Fill(engine => engine.Store([.. Enumerable.Range(0, 9).Select(i => Put(KeyOf(i), Stored(1), P7))]));
        Corrupt("\abk0002", 0, 0x10);
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(8, engine.Scan(P7, null, 99).Count);
        Assert.Equal([(P7, KeyOf(2))], engine.TakeDiscardedRows());
    }

    [Fact]
    public void A_key_with_several_flipped_bits_is_recognized_by_its_partition()
    {
        var partition = PartitionId.Of(KeyOf(2).Position, 256);
        Fill(engine => engine.Store(Put(KeyOf(2), Stored(1), partition)));
        Corrupt("bk0002", 1, 0x13);
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.SetPartitionCount(256);
        Assert.Empty(engine.ScanKeys(partition, "b", null, 9));
        Assert.Empty(engine.Partitions());
    }

    [Fact]
    public void A_row_with_a_corrupt_value_keeps_its_key()
    {
        var partition = PartitionId.Of(KeyOf(2).Position, 256);
        Fill(engine => engine.Store(Put(KeyOf(2), Stored(1, "needle"), partition)));
        Corrupt("needle", 1, 0x10);
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.SetPartitionCount(256);
        Assert.Equal([(KeyOf(2), false)], engine.ScanKeys(partition, "b", null, 9));
        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(partition, KeyOf(2)).Status);
        Assert.Empty(engine.TakeDiscardedRows());
    }

    [Fact]
    public void A_hint_with_a_corrupt_key_does_not_stay_pending()
    {
        Fill(engine => engine.Store([.. Enumerable.Range(1, 9).Select(i => Put(HintOf(Ann, KeyOf(i), (ulong)i)))]));
        Corrupt("bk0002", 1, 0x10);
        using var engine = SqliteEngine.Open(_folder.Options);
        var hints = engine.ScanHints(Ann, null, 99);
        Assert.Equal(8, hints.Count);
        engine.Store([.. hints.Select(Remove)]);
        Assert.Equal(0, engine.HintCount(Ann));
        Assert.Empty(engine.ScanHints(Ann, null, 99));
    }

    [Fact]
    public void Counts_are_available_although_a_page_is_unreadable()
    {
        FillSeveralPages();
        var bytes = File.ReadAllBytes(_folder.Database);
        bytes.AsSpan(bytes.AsSpan().LastIndexOf("bk0000"u8) / 4096 * 4096, 4096).Clear();
        File.WriteAllBytes(_folder.Database, bytes);
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(new StoreCounts(Count, 0, 1), engine.Counts());
        Assert.True(engine.IsDamaged);
        Assert.Throws<StoreFailedException>(engine.Partitions);
    }

    private void FillSeveralPages() => Fill(engine => engine.Store(
        [.. Enumerable.Range(0, Count).Select(static i => Put(KeyOf(i), Stored(1, new string('v', 100))))]));

    private void Fill(Action<SqliteEngine> fill)
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        fill(engine);
    }

    // Every occurrence, because page splits leave stale copies in free space.
    private void Corrupt(string text, int offset, byte bits)
    {
        var (bytes, needle) = (File.ReadAllBytes(_folder.Database), Encoding.UTF8.GetBytes(text));
        Assert.True(bytes.AsSpan().IndexOf(needle) > 0);
        while (bytes.AsSpan().IndexOf(needle) is >= 0 and var at) bytes[at + offset] ^= bits;
        File.WriteAllBytes(_folder.Database, bytes);
    }
}
