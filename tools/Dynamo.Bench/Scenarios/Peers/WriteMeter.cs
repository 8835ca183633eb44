using System.Diagnostics;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>
/// Counts the bytes that a store writes to its block device from one settled state to the next, so that deferred writes
/// are charged to the load that caused them.
/// </summary>
internal sealed class WriteMeter(BlockDevice device, PeerStore store)
{
    /// <summary>The name of the metric: KB (1,024 bytes) written per put and replica.</summary>
    public const string KilobytesPerPut = "kb_per_put_and_replica";

    /// <summary>The name of the metric for the part of <see cref="KilobytesPerPut"/> that follows the load.</summary>
    public const string DeferredKilobytesPerPut = "deferred_kb_per_put_and_replica";

    /// <summary>The time without writes after which a Dynamo.Akka node has begun to checkpoint its log.</summary>
    public static readonly TimeSpan IdleCheckpointDelay = TimeSpan.FromSeconds(11);

    private const long QuietBytes = 256 << 10;
    private static readonly TimeSpan QuietTimeout = TimeSpan.FromMinutes(1);

    // Null until the first load has shown whether the store writes anything once it has been idle for that long.
    private bool? _checkpointsWhenIdle = store.IsDynamo ? null : false;

    /// <summary>Returns the device that holds the run's data, or null if its writes cannot be counted.</summary>
    public static BlockDevice? DeviceOf(BenchEnvironment env) =>
        BlockDevice.Of(Directory.CreateDirectory(env.Data).FullName);

    /// <summary>Returns a message if bytes cannot be counted.</summary>
    public static IEnumerable<string> SkippedParts(BenchEnvironment env) => DeviceOf(env) is null
        ? [$"bytes written, because counting them requires Linux and a --data directory on a block device."]
        : [];

    /// <summary>Lets stores write everything that they have deferred, before the first measurement.</summary>
    public static async Task Settle(IReadOnlyList<PeerStore> stores, CancellationToken cancel)
    {
        foreach (var store in stores.OrderByDescending(static s => s.IsDynamo)) await store.Checkpoint(cancel);
        if (stores.Any(static s => s.IsDynamo)) await Task.Delay(IdleCheckpointDelay, cancel);
        foreach (var store in stores) await store.Servers.WhenIdle(cancel);
    }

    /// <summary>Runs a load of puts on a settled store, settles it again, and adds the bytes to the sample.</summary>
    /// <exception cref="BenchException">The device does not become quiet.</exception>
    public async Task<Sample> Measure(Func<Task<Sample>> load, CancellationToken cancel)
    {
        var before = await CountWhenQuiet(cancel);
        var sample = await load();
        var ended = Stopwatch.GetTimestamp();
        var afterLoad = device.SyncAndCount();
        await store.Checkpoint(cancel);
        var after = await CountWhenQuiet(cancel);
        if (_checkpointsWhenIdle is not false)
        {
            var remaining = IdleCheckpointDelay - Stopwatch.GetElapsedTime(ended);
            if (remaining > TimeSpan.Zero) await Task.Delay(remaining, cancel);
            var late = await CountWhenQuiet(cancel) - after;
            after += late;
            // If the first count took long, it may already have included the idle checkpoint.
            _checkpointsWhenIdle ??= remaining < IdleCheckpointDelay / 2 || late > (after - before) / 100;
        }

        var puts = sample.Figures["puts"];
        return puts == 0 ? sample : sample.With(
            (KilobytesPerPut, PerPut(after - before)), (DeferredKilobytesPerPut, PerPut(after - afterLoad)));

        double PerPut(long bytes) => bytes / 1024.0 / puts / PeerStore.Replicas;
    }

    private async Task<long> CountWhenQuiet(CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        var count = device.SyncAndCount();
        while (Stopwatch.GetElapsedTime(began) < QuietTimeout)
        {
            var isBusy = await store.Servers.IsBusy(cancel);
            (var previous, count) = (count, device.SyncAndCount());
            if (!isBusy && count - previous < QuietBytes) return count;
        }

        throw new BenchException(
            $"{store.Name} or its disk was still busy a minute after the load. Stop other programs that use the disk.");
    }
}
