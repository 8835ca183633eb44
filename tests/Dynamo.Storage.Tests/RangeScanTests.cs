using System.Text;
using Dynamo.Core;
using Dynamo.Core.Replication;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The scan behind range reads, on rows whose values are stored apart from their keys.</summary>
public sealed class RangeScanTests : IDisposable
{
    private const int ValueBytes = 1000;
    private static readonly RowBounds Bounds = new(KeyOf(1), KeyOf(7));
    private readonly TempFolder _folder = new();

    public RangeScanTests()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.Store([.. Enumerable.Range(0, 9).Select(static i => Put(KeyOf(i), RowOf(i)))]);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Large_values_are_read_with_their_keys_up_to_the_size_limit_or_not_at_all()
    {
        using var engine = SqliteEngine.Open(_folder.Options);

        Assert.Equal(
            [(KeyOf(2), RowOf(2)), (KeyOf(3), RowOf(3)), (KeyOf(4), null), (KeyOf(5), null), (KeyOf(6), null)],
            engine.ScanBetween(P0, Bounds, limit: 99, valueBytes: 2 * ValueBytes));
        Assert.Equal(
            [0L, 0L, 0L],
            engine.ScanBetween(P0, Bounds, limit: 3, valueBytes: null).Select(static row => (long)row.Stored!.Record.BodyBytes));
        Assert.Equal(0, engine.Measures().RowCacheBytes);
    }

    [Fact]
    public void A_corrupt_value_keeps_its_key_in_the_scan()
    {
        var bytes = File.ReadAllBytes(_folder.Database);
        while (bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(TextOf(4))) is >= 0 and var at) bytes[at] ^= 1;
        File.WriteAllBytes(_folder.Database, bytes);
        using var engine = SqliteEngine.Open(_folder.Options);

        var rows = engine.ScanBetween(P0, Bounds, limit: 99, valueBytes: int.MaxValue);

        Assert.Equal(5, rows.Count);
        Assert.Equal(KeyOf(4), Assert.Single(rows, static row => row.Stored is null).Key);
        List<RangeRow> packed = [];
        Assert.True(engine.Pack(P0, Bounds, new RowPacker(packed, 99, int.MaxValue, Accepted)));
        Assert.Equal([true, true, false, true, true], packed.Select(static row => row.Record.Bytes.Count > 0));
        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, KeyOf(4)).Status);
    }

    [Fact]
    public void A_packed_page_ends_with_the_row_that_reaches_its_size_unless_it_lists_all_keys()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        List<RangeRow> page = [], all = [];

        Assert.False(engine.Pack(P0, Bounds, new RowPacker(page, 99, 2 * ValueBytes, Accepted)));
        Assert.True(engine.Pack(P0, Bounds, new RowPacker(all, 99, 2 * ValueBytes, Accepted) { ListsAllKeys = true }));

        Assert.Equal([RowOf(2).Record, RowOf(3).Record], page.Select(static row => row.Record.ToRecord()));
        Assert.Equal([true, true, false, false, false], all.Select(static row => row.Record.Bytes.Count > 0));
        Assert.Equal(0, engine.Measures().RowCacheBytes);
    }

    private static Ballot Accepted(Ballot promised, Ballot accepted) => accepted;

    private static string TextOf(int number) => new((char)('a' + number), ValueBytes);

    private static StoredRecord RowOf(int number) => Stored(1, TextOf(number));
}
