using System.Diagnostics;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>One load through an asynchronous API. An operation fails by throwing an exception.</summary>
internal sealed class TaskLoad(LoadPlan plan, string program)
{
    private readonly LoadTally _tally = new();
    private readonly LoadTimes _times = new(plan);
    private TimeSpan _processorTime;
    private TimeSpan? _elapsed;

    /// <summary>Runs a closed loop in which each worker has its own keys, and stops at its first failure.</summary>
    /// <param name="operation">Performs an operation on the key with the given index.</param>
    public Task RunClosedLoop(Func<BenchOperation, int, Task> operation) => Run(long.MaxValue, (step, worker, random) =>
    {
        var ownKeys = (int)((plan.Keys - worker + plan.InFlight - 1) / plan.InFlight);
        return operation(step, worker + (random.Next(ownKeys) * plan.InFlight));
    });

    /// <summary>
    /// Runs a closed loop until the plan's time is over or <paramref name="count"/> operations have started. Each
    /// worker stops at its first failure.
    /// </summary>
    /// <param name="count">The maximum number of operations.</param>
    /// <param name="operation">Performs an operation for the worker with the given index.</param>
    public Task RunWorkers(long count, Func<BenchOperation, int, Task> operation) =>
        Run(count, (step, worker, _) => operation(step, worker));

    /// <summary>Records failures that were detected outside of the operations.</summary>
    public void Fail(string error, long count)
    {
        if (count == 0) return;
        lock (_tally) _tally.Fail(error, count);
    }

    /// <summary>Returns the report of the finished load.</summary>
    public LoadReport Report() => new(
        program, plan.Mix.Name, plan.KeyChoice, plan.Keys, plan.ValueBytes, plan.Rate == 0 ? plan.InFlight : null,
        plan.Rate == 0 ? null : plan.Rate, _tally.Over(_elapsed ?? plan.Length), Apart: null,
        _processorTime.TotalSeconds, LoadSeconds: null);

    private async Task Run(long count, Func<BenchOperation, int, Random, Task> operation)
    {
        var (before, started) = (Environment.CpuUsage.TotalTime, 0L);
        _times.Start();
        await Task.WhenAll(Enumerable.Range(0, plan.InFlight).Select(worker => Task.Run(async () =>
        {
            var random = new Random((plan.Seed * plan.InFlight) + worker);
            while (Stopwatch.GetTimestamp() is var now && now < _times.End)
            {
                if (Interlocked.Increment(ref started) > count) return;
                var step = plan.Mix.Next(random);
                if (!await Record(step, now, operation(step, worker, random))) return;
            }
        })));
        if (started > count) _elapsed = _times.Elapsed;
        _processorTime = Environment.CpuUsage.TotalTime - before;
    }

    private async Task<bool> Record(BenchOperation step, long began, Task operation)
    {
        try
        {
            await operation;
            var took = Stopwatch.GetElapsedTime(began);
            lock (_tally) _tally.Record(step, took);
            return true;
        }
        catch (Exception error)
        {
            await Console.Error.WriteLineAsync($"{step} failed: {error.Message}");
            Fail(error.GetType().Name, 1);
            return false;
        }
    }
}
