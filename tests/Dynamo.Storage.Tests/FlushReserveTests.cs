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

    private SqliteOptions Options =>
        _folder.Options with { FreeBytes = _ => Free, FlushAfterIdle = TimeSpan.FromDays(1), CheckpointPages = 1000 };

    public void Dispose() => _folder.Dispose();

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
