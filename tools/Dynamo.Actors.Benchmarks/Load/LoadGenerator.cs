using System.Diagnostics;
using Dynamo.Chaos.Beds;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>Runs one load through a store's client library.</summary>
/// <remarks>
/// In a closed loop, each worker starts an operation when its previous one ends. In an open loop, operations start on
/// a schedule and latency counts from the scheduled time, which avoids coordinated omission. An operation is
/// attributed to the interval in which it began. All times are <see cref="Stopwatch"/> timestamps.
/// </remarks>
/// <param name="plan">The load.</param>
/// <param name="send">
/// Performs an operation on the key with an index, for the worker with an index, and returns its error or null. An
/// exception counts as an error too, and stops that worker.
/// </param>
internal sealed class LoadGenerator(LoadPlan plan, Func<BenchOperation, long, int, Task<string?>> send)
{
    private readonly BenchKeyDistribution _keys = BenchKeyDistribution.Of(plan.KeyChoice, plan.Keys);
    private readonly LoadTally _measured = new(), _warmingUp = new();
    private readonly Lock _tallying = new();
    private long _measuredFrom, _end, _started;

    /// <summary>Runs until the plan's time is over, or a closed loop has started a number of operations.</summary>
    public async Task<LoadReport> Run(string program, long count = long.MaxValue)
    {
        var start = Stopwatch.GetTimestamp();
        _measuredFrom = start + Ticks(plan.WarmUp.TotalSeconds);
        _end = _measuredFrom + Ticks(plan.Length.TotalSeconds);
        var running = plan.Rate > 0
            ? Task.Factory.StartNew(
                () => OpenLoop(start), default, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()
            : Task.WhenAll(Enumerable.Range(0, plan.InFlight).Select(worker => Task.Run(() => Work(worker, count))));
        await Task.Delay(plan.WarmUp);
        var before = Environment.CpuUsage.TotalTime;
        await running;
        return new LoadReport(
            program, plan.Mix.Name, plan.KeyChoice, plan.Keys, plan.ValueBytes, plan.Rate == 0 ? plan.InFlight : null,
            plan.Rate == 0 ? null : plan.Rate,
            _measured.Over(_started > count ? Stopwatch.GetElapsedTime(start) : plan.Length),
            Math.Round((Environment.CpuUsage.TotalTime - before).TotalSeconds, 3), LoadSeconds: null);
    }

    private static long Ticks(double seconds) => (long)(seconds * Stopwatch.Frequency);

    private async Task Work(int worker, long count)
    {
        var random = new Random((plan.Seed * plan.InFlight) + worker);
        while (Stopwatch.GetTimestamp() is var now && now < _end && Interlocked.Increment(ref _started) <= count)
            if (!await Perform(random, worker, now)) return;
    }

    private Task OpenLoop(long start)
    {
        var random = new Random(plan.Seed);
        List<Task> inFlight = [];
        for (var number = 0L; start + Ticks(number / (double)plan.Rate) is var due && due < _end; number++)
        {
            while (-Stopwatch.GetElapsedTime(due) is { Ticks: > 0 } early)
            {
                // Thread.Sleep counts in milliseconds, which adds an average of 0.5 ms to the measured latency.
                if (OperatingSystem.IsLinux() && plan.Rate <= 1000) Kernel.Sleep(early);
                else Thread.Sleep(1);
            }

            if (number % 1024 == 0) inFlight.RemoveAll(static operation => operation.IsCompleted);
            inFlight.Add(Perform(random, worker: 0, due));
        }

        return Task.WhenAll(inFlight);
    }

    // Returns false if the operation has thrown an exception.
    private async Task<bool> Perform(Random random, int worker, long began)
    {
        var step = plan.Mix.Next(random);
        try
        {
            Record(step, began, await send(step, _keys.Next(random), worker));
            return true;
        }
        catch (Exception error)
        {
            await Console.Error.WriteLineAsync($"{step} failed: {error.Message}");
            // A worker that stops during the warm-up would otherwise lower the rate without a trace.
            Record(step, Math.Max(began, _measuredFrom), error.GetType().Name);
            return false;
        }
    }

    private void Record(BenchOperation step, long began, string? error)
    {
        // Warm-up operations are tallied too, so that this code is compiled before the measurement begins.
        var (tally, took) = (began < _measuredFrom ? _warmingUp : _measured, Stopwatch.GetElapsedTime(began));
        lock (_tallying)
        {
            if (error is null) tally.Record(step, took);
            else tally.Fail(error);
        }
    }
}
