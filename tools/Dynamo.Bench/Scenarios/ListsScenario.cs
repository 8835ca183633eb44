using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>500 requests a second, by themselves and while a long list is read: by one fast reader and thirty slow ones.</summary>
internal static class ListsScenario
{
    private const int Nodes = 3, SlowReaders = 30, SlowBytes = 4096, InFlightWriting = 256;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(place, Nodes, "sqlite", cancel);
        var keys = place.GrowthKeys[^1];
        await Load.Run(
            place, OurScenarios.Client(fleet),
            ["--keys", $"{keys}", "--in-flight", $"{InFlightWriting}", "--seconds", "1", "--warm-up", "0"], cancel);
        yield return await Requests("calm before lists", null);

        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var keysOf = new Uri($"{fleet.UrlOf(0)}/buckets/bench/keys?keys=stream");
        var (listed, took, slow) = (0L, TimeSpan.Zero, new List<Task>());
        yield return (await Requests("lists", async () =>
        {
            // All at one node, which has to bear them.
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
                place, OurScenarios.Client(fleet),
                [
                    "--keys", $"{keys}", "--no-load", "true", "--rate", $"{RateScenarios.PerSecond}",
                    "--warm-up", $"{place.LongSeconds / 2}", "--seconds", $"{place.LongSeconds}",
                ],
                cancel, onMeasuring);
            fleet.CheckAlive();
            var memory = await fleet.Ask(0, "/stats", cancel) is { } stats ? stats.GetProperty("memory_total").GetInt64() : 0;
            return Sample.Of(name, report).With(("mib_of_node", memory >> 20));
        }
    }

    /// <summary>Reads a streamed list of names; how many there are.</summary>
    /// <remarks>Each stands between two quotation marks, and so does the word before each page's.</remarks>
    /// <param name="http">The connections.</param>
    /// <param name="list">The list.</param>
    /// <param name="bytes">How much is read at once.</param>
    /// <param name="pause">How long the reader waits then; one who waits may be told to stop.</param>
    /// <param name="cancel">Ends it early.</param>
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
            // A slow reader reads until it is told to stop.
        }

        return (quotes / 2) - pages;
    }
}
