using System.Diagnostics;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Loads;

/// <summary>The load generator of the scenarios that send their own requests. A request returns its error.</summary>
internal static class Loop
{
    /// <summary>Starts requests at a fixed rate until a task ends, and waits for them.</summary>
    /// <remarks>Each gets its number, and the <see cref="Stopwatch"/> timestamp at which it was due.</remarks>
    public static Task Open(int perSecond, Task until, Func<int, long, Task> request) => Task.Factory.StartNew(
        () =>
        {
            List<Task> sent = [];
            for (var due = Stopwatch.GetTimestamp(); !until.IsCompleted; due += Stopwatch.Frequency / perSecond)
            {
                var early = -Stopwatch.GetElapsedTime(due).TotalMilliseconds;
                if (early > 0) Thread.Sleep((int)Math.Ceiling(early));
                sent.Add(request(sent.Count, due));
            }

            return Task.WhenAll([until, .. sent]);
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();

    /// <summary>Runs numbered clients that each send their next request as soon as they have a response.</summary>
    /// <remarks>In an overload, throttling is no error, and the rate counts only successes within a second.</remarks>
    public static async Task<Sample> Closed(
        string name, int clients, double seconds, Func<int, Task<string?>> request, bool isOverload = false)
    {
        var (record, throttled, clock, timely) = (new EventRecord(), new EventRecord(), Stopwatch.StartNew(), 0);
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            while (clock.Elapsed.TotalSeconds < seconds)
            {
                var outcome = await RequestOutcome.Of(() => request(client));
                var isThrottled = outcome.Error?.Contains("ThrottlingException", StringComparison.Ordinal) == true;
                (isOverload && isThrottled ? throttled : record).Add(outcome);
                if (outcome.Error is null && clock.Elapsed.TotalSeconds < seconds
                    && (!isOverload || outcome.Latency.TotalSeconds <= 1)) Interlocked.Increment(ref timely);
            }
        }));
        var sample = record.ToSample(name).With((Sample.OpsPerSecond, timely / seconds));
        return throttled.Count == 0 ? sample
            : sample.With(("throttled", throttled.Count), ("throttled_p50_ms", throttled.Permille(500)));
    }
}
