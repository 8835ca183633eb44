using Dynamo.Core;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The in-memory cache of records that are too large for the row cache's pages.</summary>
public sealed class LargeBodyCacheTests : IDisposable
{
    private const int BodyBytes = 300 << 10;
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_least_recently_used_body_is_evicted()
    {
        var cache = new LargeBodyCache(capacity: 400, minBodyBytes: 10);
        for (var id = 1; id <= 4; id++) cache.Add(id, new byte[100]);
        cache.Find(1);

        cache.Add(5, new byte[50]);

        Assert.Equal([1, 3, 4, 5], Enumerable.Range(1, 5).Where(id => cache.Find(id) is not null));
        Assert.Equal(350, cache.Bytes);
    }

    [Theory]
    [InlineData(9, 0)]
    [InlineData(10, 10)]
    [InlineData(100, 100)]
    [InlineData(101, 0)]
    public void A_body_is_cached_once_and_only_within_the_size_limits(int length, long cachedBytes)
    {
        var cache = new LargeBodyCache(capacity: 400, minBodyBytes: 10);

        cache.Add(1, new byte[length]);
        cache.Add(1, new byte[length]);

        Assert.Equal(cachedBytes, cache.Bytes);
    }

    [Fact]
    public void A_read_caches_a_large_record_until_it_is_overwritten_or_removed()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        foreach (var (version, letter) in "ab".Index())
        {
            var text = new string(letter, BodyBytes);
            engine.Store(Engines.Put(KeyOf(1), Stored((ulong)version + 1, text)));
            Assert.Single(engine.Scan(P0, null, 10));
            Assert.Equal(0, engine.Measures().RowCacheBytes);

            for (var again = 0; again < 2; again++) Assert.Equal(text, TextOf(engine.Read(P0, KeyOf(1))));
            Assert.InRange(engine.Measures().RowCacheBytes, BodyBytes, BodyBytes + 1024);
        }

        engine.Store(Engines.Remove(KeyOf(1)));
        Assert.Equal(StoreReadStatus.Missing, engine.Read(P0, KeyOf(1)).Status);
        Assert.Equal(0, engine.Measures().RowCacheBytes);
    }

    [Fact]
    public void A_cached_record_is_served_from_memory_while_a_scan_detects_its_damage()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        var text = new string('a', BodyBytes);
        engine.Store(Engines.Put(KeyOf(1), Stored(1, text)), Engines.Put(KeyOf(2), Stored(2, text)));
        engine.Read(P0, KeyOf(1));

        using (var connection = new Connection(_folder.Database, _folder.Options, readOnly: false))
            connection.Execute("UPDATE large SET sum = sum + 1");

        Assert.Equal(text, TextOf(engine.Read(P0, KeyOf(1))));
        for (var again = 0; again < 2; again++) Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, KeyOf(2)).Status);
        Assert.Empty(engine.Scan(P0, null, 10));
    }
}
