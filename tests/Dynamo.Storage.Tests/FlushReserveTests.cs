using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The redo log on a small disk, whose free space is its size less that of the store's files.</summary>
public sealed class FlushReserveTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private long _diskBytes = 48 << 20;

    private long Free => Volatile.Read(ref _diskBytes) - DiskSpace.UsedBy(_folder.Database);

    private long LogBytes => RedoFile.PathsOf(_folder.Database).Where(File.Exists).Sum(path => new FileInfo(path).Length);

    private SqliteOptions Options => _folder.Options with
    {
        FreeBytes = _ => Free,
        ReserveBytes = 0,
        FlushAfterIdle = TimeSpan.FromDays(1),
        CheckpointPages = 1000,
    };

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Deletes_restore_the_headroom_although_the_file_does_not_shrink()
    {
        const long reserve = 30 << 20;
        using var engine = SqliteEngine.Open(Options with { ReserveBytes = reserve });
        var rows = 0;
        Assert.False(DiskSpace.IsLow(engine));
        while (rows < 6000)
            engine.Store([.. Enumerable.Range(0, 100).Select(_ => Put(KeyOf(rows++), StoredBytes(1, new byte[3000])))]);
        Assert.True(DiskSpace.IsLow(engine));

        foreach (var batch in Enumerable.Range(0, rows).Chunk(100))
            engine.Store([.. batch.Select(static i => new StoreChange.RemoveRecord(P0, KeyOf(i)))]);

        Assert.InRange(Free, 0, reserve);
        Assert.False(DiskSpace.IsLow(engine));
    }

    [Theory]
    [InlineData(64, 16)]
    [InlineData(1000, 128)]
    [InlineData(10_000, 500)]
    [InlineData(1_000_000, 1024)]
    public void The_default_reserve_depends_on_the_disk(long diskMegabytes, long reserveMegabytes) =>
        Assert.Equal(reserveMegabytes << 20, DiskSpace.DefaultReserve(diskMegabytes << 20));

    [Fact]
    public void Overwrites_do_not_fill_the_disk_with_the_log()
    {
        var largestLog = 0L;
        using (var engine = SqliteEngine.Open(Options))
        {
            for (var batch = 0; batch < 200; batch++)
            {
                engine.Store([.. Enumerable.Range(batch * 100, 100).Select(i => Put(KeyOf(i % 1000), StoredBytes((ulong)i + 1, new byte[3000])))]);
                largestLog = Math.Max(largestLog, LogBytes);
                Assert.True(Free > 0, $"The disk is full after {batch} batches.");
            }
        }

        Assert.True(largestLog > 1 << 20, "The log was hardly used.");
        using var again = SqliteEngine.Open(Options);
        Assert.Equal(20_000UL, again.Read(P0, KeyOf(999)).Stored!.Record.Siblings[0].Dot.Counter);
    }

    [Fact]
    public void The_log_is_flushed_before_a_large_value_takes_the_space_that_it_needs()
    {
        using var engine = SqliteEngine.Open(Options);
        engine.Store([.. Enumerable.Range(0, 300).Select(i => Put(KeyOf(i), StoredBytes(1, new byte[3000])))]);
        Assert.True(LogBytes > 900_000);
        Volatile.Write(ref _diskBytes, 9 << 20);

        engine.Store(Put(KeyOf(300), StoredBytes(1, new byte[1 << 20])));

        Assert.Equal(0, LogBytes);
        Assert.Equal(301, engine.Scan(P0, null, 999).Count);
    }
}
