using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

public class LaggingCheckpointTests
{
    private const int MiB = 1 << 20;

    [Fact]
    public void On_a_low_disk_the_write_ahead_log_stays_small_although_the_checkpoint_thread_stalls()
    {
        using var folder = new TempFolder();
        using var mayCheckpoint = new ManualResetEventSlim();
        using var engine = SqliteEngine.Open(folder.Options with
        {
            FreeBytes = static _ => 24 * MiB,
            BeforeCheckpoint = _ => mayCheckpoint.Wait(WaitTimeout),
        });

        for (var version = 1UL; version <= 32; version++)
            engine.Store(Put(KeyOf(1), StoredBytes(version, new byte[MiB])));
        var logBytes = new FileInfo(folder.Database + "-wal").Length;
        mayCheckpoint.Set();

        Assert.InRange(logBytes, 1, 8 * MiB);
    }
}
