using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures 500 requests/s alone and during long key listings by one fast and 30 slow readers.</summary>
internal static class ListsScenario
{
    private const int Nodes = 3, SlowReaders = 30, SlowBytes = 4096, InFlightWriting = 256;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        var keys = env.GrowthKeys[^1];
        await Load.Run(
            env, OurScenarios.Client(fleet),
            ["--keys", $"{keys}", "--in-flight", $"{InFlightWriting}", "--seconds", "1", "--warm-up", "0"], cancel);
        yield return await Requests("calm before lists", null);

        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var keysOf = new Uri($"{fleet.UrlOf(0)}/buckets/bench/keys?keys=stream");
        var (listed, took, slow) = (0L, TimeSpan.Zero, new List<Task>());
        yield return (await Requests("lists", async () =>
        {
            // All readers use the same node.
            slow.AddRange(Enumerable.Range(0, SlowReaders).Select(_ => Read(http, keysOf, SlowBytes, Pause, stop.Token)));
            var watch = Stopwatch.StartNew();
            listed = await Read(http, keysOf, 64 * 1024, TimeSpan.Zero, cancel);
            took = watch.Elapsed;
        })).With(("keys", keys), ("keys_listed", listed), ("fast_reader_seconds", Math.Round(took.TotalSeconds, 2)));
        await stop.CancelAsync();
        await Task.WhenAll(slow);

        async Task<Sample> Requests(string name, Func<Task>? onMeasuring)
        {
            var report = await Load.Run(
                env, OurScenarios.Client(fleet),
                [
                    "--keys", $"{keys}", "--no-load", "true", "--rate", $"{RateScenarios.PerSecond}",
                    "--warm-up", $"{env.LongSeconds / 2}", "--seconds", $"{env.LongSeconds}",
                ],
                cancel, onMeasuring);
            fleet.CheckAlive();
            var memory = await fleet.Get(0, "/stats", cancel) is { } stats ? stats.GetProperty("memory_total").GetInt64() : 0;
            return Sample.Of(name, report).With(("mib_of_node", memory >> 20));
        }
    }

    /// <summary>
    /// Reads a streamed key listing in chunks of <paramref name="bytes"/>, pausing after each, and returns the key
    /// count. It counts quoted strings and subtracts the JSON field name of each page.
    /// </summary>
    internal static async Task<long> Read(HttpClient http, Uri list, int bytes, TimeSpan pause, CancellationToken cancel)
    {
        var (quotes, pages, buffer) = (0L, 0L, new byte[bytes]);
        try
        {
            await using var body = await http.GetStreamAsync(list, cancel);
            for (int read; (read = await body.ReadAsync(buffer, cancel)) > 0;)
            {
                quotes += buffer.AsSpan(0, read).Count((byte)'"');
                pages += buffer.AsSpan(0, read).Count((byte)'{');
                if (pause > TimeSpan.Zero) await Task.Delay(pause, cancel);
            }
        }
        catch (OperationCanceledException) when (pause > TimeSpan.Zero)
        {
            // Slow readers end by cancellation.
        }

        return (quotes / 2) - pages;
    }
}
