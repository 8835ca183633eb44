using Dynamo.Core;
using Dynamo.Core.Safety;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Disks that fail reads, hang, or report their size in an unusual way.</summary>
public sealed class SickDiskTests
{
    private static volatile Predicate<SystemCall> _fails = static _ => false;

    [InterceptingTheory]
    [InlineData("plain")]
    [InlineData("encrypted")]
    public void A_store_recovers_when_its_reads_work_again(string form) => SystemCalls.Run(FailReads, form);

    [InterceptingFact]
    public void A_bad_sector_keeps_the_store_failed_and_counts_as_damage() => SystemCalls.Run(FailOneSector);

    [InterceptingFact]
    public void The_reserve_applies_on_a_bind_mount_with_a_large_transfer_size() => SystemCalls.Run(MeasureBindMount);

    [Theory]
    [InlineData(256 << 20)]
    [InlineData(1 << 20)]
    public void Large_writes_behind_a_hung_disk_reach_the_limit_of_the_backlog(int maxQueuedBytes)
    {
        using var folder = new TempFolder();
        var gate = new TransactionGate();
        using var engine = SqliteEngine.Open(
            folder.Options with { MaxQueuedBytes = maxQueuedBytes, BeforeTransaction = gate.Pass });
        var (item, waitingBytes) = (StoredBytes(1, new byte[100_000]), 0L);

        // A writer that starts late would take many of the writes out of the backlog as its first batch.
        gate.Enqueue(engine, [Put(KeyOf(0), item)], static _ => { });
        gate.AwaitArrival();

        for (var i = 0; engine.Backlog < NodeSettings.Standard.MaxStoreBacklog && i < 10_000; i++)
        {
            engine.Enqueue([Put(KeyOf(0), item)], static _ => { });
            waitingBytes += 100_000;
        }

        gate.Open();
        Assert.InRange(waitingBytes, 100 << 20, 200 << 20);
        BlockUntil(() => engine.Backlog == 0, WaitTimeout);
    }

    private static void FailReads(string form)
    {
        using var engine = OpenFilled(form == "encrypted" ? KeyFile.SharedDataKey : null);
        // On an open connection, SQLite reports the error as corruption.
        Assert.Equal(StoreReadStatus.Found, engine.Read(P0, KeyOf(0)).Status);
        _fails = static call => call.Kind == CallKind.Read;

        Assert.Equal(StoreReadStatus.Failed, engine.Read(P0, KeyOf(1)).Status);
        Assert.StartsWith($"I/O error on the disk that holds {engine.Options.Database}", engine.Error);
        Assert.False(engine.IsDamaged);
        Assert.Equal(new StoreInfo(null, IsRefilling: true), NodeData.InfoOf(null, engine));
        Assert.Equal(40, engine.Counts().Records);
        Assert.NotEqual(0, engine.Measures().DiskBytes);

        _fails = static _ => false;
        BlockUntil(() => engine.Error is null, WaitTimeout);
        Assert.Equal(StoreReadStatus.Found, engine.Read(P0, KeyOf(1)).Status);
        Assert.NotEqual(0, ((IDiskErrors)engine).DiskErrors.Errors);
    }

    private static void FailOneSector()
    {
        using var engine = OpenFilled(key: null, retryMilliseconds: 1);
        var sector = new FileInfo(engine.Options.Database).Length / 2;
        _fails = call => call.Kind == CallKind.Read && call.Offset <= sector && sector < call.Offset + call.Count;

        Assert.Contains(Enumerable.Range(0, 40), i => engine.Read(P0, KeyOf(i)).Status == StoreReadStatus.Failed);

        BlockUntil(() => engine.IsDamaged, WaitTimeout);
        Assert.StartsWith("I/O error", engine.Error);
        _fails = static _ => false;
        BlockUntil(() => engine is { Error: null, IsDamaged: false }, WaitTimeout);
    }

    private static void MeasureBindMount()
    {
        var folder = Path.Combine(SystemCalls.Root, "bind-mount");
        using var engine = SqliteEngine.Open(new SqliteOptions { Folder = folder });

        Assert.Equal(100 << 20, engine.Measures().FreeBytes);
        Assert.True(DiskSpace.IsLow(engine));
        Assert.Equal(-1900L << 20, ((IDiskUsage)engine).MeasureRoom(80));
    }

    private static SqliteEngine OpenFilled(DataKey? key, int retryMilliseconds = 200)
    {
        var options = new SqliteOptions
        {
            Folder = SystemCalls.NewFolder(),
            DataKey = key,
            RetryInterval = TimeSpan.FromMilliseconds(retryMilliseconds),
        };
        using (var engine = SqliteEngine.Open(options))
            for (var i = 0; i < 40; i++) engine.Store(Put(KeyOf(i), StoredBytes(1, new byte[20_000])));
        SystemCalls.Handler = static call => _fails(call) ? SystemCall.IoError : call.Count;
        return SqliteEngine.Open(options);
    }
}
