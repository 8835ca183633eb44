using System.Collections.Concurrent;
using System.Diagnostics;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Clients that each send their next request as soon as they have a response, even a rejection.</summary>
internal static class ClosedLoop
{
    /// <summary>Runs the clients. The rate counts only the requests that succeed within a second.</summary>
    public static async Task<Sample> Run(
        string name, Uri[] nodes, int clients, double seconds, Func<Uri, HttpRequestMessage> request)
    {
        using var http = BalancedLoad.Client(timeoutSeconds: 30);
        ConcurrentQueue<double> served = [], throttled = [];
        ConcurrentDictionary<string, long> errors = [];
        var (began, timely) = (Stopwatch.GetTimestamp(), 0);
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            while (IsRunning())
            {
                var sent = Stopwatch.GetTimestamp();
                var error = await BalancedLoad.Send(http, request(nodes[client % nodes.Length]), isComplete: null);
                var took = Stopwatch.GetElapsedTime(sent).TotalMilliseconds;
                if (error is null) served.Enqueue(took);
                else if (error.Contains("ThrottlingException", StringComparison.Ordinal)) throttled.Enqueue(took);
                else errors.AddOrUpdate(error, 1, static (_, count) => count + 1);
                if (error is null && took <= 1000 && IsRunning()) Interlocked.Increment(ref timely);
            }
        }));
        var sample = new Sample(
            name, (Sample.OpsPerSecond, timely / seconds), ("p50_ms", At(served, 50)), ("p99_ms", At(served, 99)));
        if (!throttled.IsEmpty)
            sample = sample.With(("throttled", throttled.Count), ("throttled_p50_ms", At(throttled, 50)));
        return sample with { Errors = errors };

        bool IsRunning() => Stopwatch.GetElapsedTime(began).TotalSeconds < seconds;
    }

    private static double At(ConcurrentQueue<double> times, int percent) =>
        times.Order().ElementAtOrDefault(((percent * times.Count) - 1) / 100);
}
