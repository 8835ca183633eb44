using System.Diagnostics;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>
/// Counts the bytes that a store writes to its block device from one settled state to the next, so that deferred writes
/// are charged to the load that caused them.
/// </summary>
internal sealed class WriteMeter(BlockDevice device, NodeFleet fleet)
{
    /// <summary>The name of the metric: KB (1,024 bytes) written per put and replica.</summary>
    public const string KilobytesPerPut = "kb_per_put_and_replica";

    /// <summary>The name of the metric for the part of <see cref="KilobytesPerPut"/> that follows the load.</summary>
    public const string DeferredKilobytesPerPut = "deferred_kb_per_put_and_replica";

    /// <summary>The time without writes after which a Dynamo.Akka node has begun to checkpoint its log.</summary>
    private static readonly TimeSpan IdleCheckpointDelay = TimeSpan.FromSeconds(11);

    private const int Replicas = 3;
    private const long QuietBytes = 256 << 10;
    private static readonly TimeSpan QuietTimeout = TimeSpan.FromMinutes(1);

    // Null until the first load has shown whether the store writes anything once it has been idle for that long.
    private bool? _checkpointsWhenIdle;

    /// <summary>Returns the device that holds the run's data, or null if its writes cannot be counted.</summary>
    public static BlockDevice? DeviceOf(BenchEnvironment env) =>
        BlockDevice.Of(Directory.CreateDirectory(env.Data).FullName);

    /// <summary>Returns a message if bytes cannot be counted.</summary>
    public static IEnumerable<string> SkippedParts(BenchEnvironment env) => DeviceOf(env) is null
        ? [$"bytes written, because counting them requires Linux and a --data directory on a block device."]
        : [];

    /// <summary>Lets clusters write everything that they have deferred, before the first measurement.</summary>
    public static async Task Settle(IEnumerable<NodeFleet> fleets, CancellationToken cancel)
    {
        await Task.Delay(IdleCheckpointDelay, cancel);
        foreach (var fleet in fleets) await fleet.WhenIdle(cancel);
    }

    /// <summary>Runs a load of puts on a settled store, settles it again, and adds the bytes to the sample.</summary>
    /// <exception cref="BenchException">The device does not become quiet.</exception>
    public async Task<Sample> Measure(Func<Task<Sample>> load, CancellationToken cancel)
    {
        var before = await CountWhenQuiet(cancel);
        var sample = await load();
        var ended = Stopwatch.GetTimestamp();
        var afterLoad = device.SyncAndCount();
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

        double PerPut(long bytes) => bytes / 1024.0 / puts / Replicas;
    }

    private async Task<long> CountWhenQuiet(CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        var count = device.SyncAndCount();
        while (Stopwatch.GetElapsedTime(began) < QuietTimeout)
        {
            var isBusy = await fleet.IsBusy(cancel);
            (var previous, count) = (count, device.SyncAndCount());
            if (!isBusy && count - previous < QuietBytes) return count;
        }

        throw new BenchException(
            "The nodes or their disk were still busy a minute after the load. Stop other programs that use the disk.");
    }
}
