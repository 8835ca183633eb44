using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Cli.Bench;

namespace Dynamo.Bench.Scenarios;

/// <summary>What two index fields cost a put, and what a query costs among few keys and many.</summary>
internal static class IndexesScenario
{
    /// <summary>The names of figures.</summary>
    public const string FindP50 = "find_p50_ms", FindP99 = "find_p99_ms";

    /// <summary>What is written beside a value's body, as the load calls it.</summary>
    public const string Nothing = "nothing", Metadata = "metadata", Index = "index";

    private const int Nodes = 3, InFlight = 64, Turns = 2, Hits = 10, Range = 100_000, SlowReaders = 30, SlowBytes = 1024, SegmentBytes = 536;

    // TCP_MAXSEG.
    private const int LinuxMaxSegment = 2;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100), Watched = TimeSpan.FromSeconds(10);

    /// <summary>The name of the sample about puts with something beside the body.</summary>
    public static string PutsWith(string extra) => $"indexes puts with {extra}";

    /// <summary>The name of the sample about queries among so many keys.</summary>
    public static string Among(int keys) => $"indexes {Hits} among {keys}";

    /// <summary>Durable puts without index fields, with their texts as metadata, and with the fields.</summary>
    public static async IAsyncEnumerable<Sample> Puts(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(place, Nodes, "sqlite", cancel);
        string[] extras = [Nothing, Metadata, Index];
        // Nodes become quicker for a while, whoever is measured first.
        foreach (var extra in extras) await Load.Run(place, OurScenarios.Client(fleet), Options(extra, true, Math.Max(1, place.WarmUp / extras.Length)), cancel);
        for (var turn = 0; turn < Turns; turn++)
        {
            foreach (var extra in extras)
                yield return await Load.Measure(place, PutsWith(extra), fleet, OurScenarios.Client(fleet), Options(extra, false, place.Seconds), cancel);

            // What comes last finds the disk as the others have left it.
            Array.Reverse(extras);
        }

        static string[] Options(string extra, bool isFirst, int seconds) =>
        [
            "--bucket", $"bench-{extra}", "--extra", extra, "--mix", "put", "--in-flight", $"{InFlight}", "--no-load", isFirst ? "false" : "true",
            "--warm-up", "1", "--seconds", $"{seconds}",
        ];
    }

    /// <summary>Queries with ten hits among more and more keys, and a range of 100,000 that slow readers take.</summary>
    public static async IAsyncEnumerable<Sample> Queries(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(place, Nodes, "sqlite", cancel);
        foreach (var keys in place.IndexedKeys)
        {
            await Load.Run(
                place, OurScenarios.Client(fleet),
                ["--keys", $"{keys}", "--extra", Index, "--mix", "get", "--in-flight", "256", "--seconds", "1", "--warm-up", "0"], cancel);
            await GrowthScenario.WhenQuiet(fleet, cancel);
            yield return await Find(place, fleet, keys, cancel);
            if (keys == Range) yield return await ReadSlowly(fleet, cancel);
        }
    }

    // One after the other, each at the next node.
    private static async Task<Sample> Find(BenchEnvironment place, NodeFleet fleet, int keys, CancellationToken cancel)
    {
        var (took, random) = (new LatencyHistogram(), new Random(keys));
        var length = TimeSpan.FromSeconds(place.WarmUp + place.Seconds);
        for (var (began, i) = (Stopwatch.GetTimestamp(), 0); Stopwatch.GetElapsedTime(began) is var passed && passed < length; i++)
        {
            var from = Stopwatch.GetTimestamp();
            var found = await fleet.Ask(i % Nodes, $"/buckets/bench/index/group_bin/g{random.Next(keys / Hits)}", cancel);
            if (passed.TotalSeconds >= place.WarmUp) took.Record(Stopwatch.GetElapsedTime(from));
            if (found?.GetProperty("keys").GetArrayLength() is var hits && hits != Hits)
                throw new BenchException($"A query among {keys} keys found {hits?.ToString(CultureInfo.InvariantCulture) ?? "no answer"}, not {Hits}.");
        }

        fleet.CheckAlive();
        return new Sample(
            Among(keys), ("find_mean_ms", took.Mean.TotalMilliseconds), (FindP50, took.Percentile(0.5).TotalMilliseconds),
            (FindP99, took.Percentile(0.99).TotalMilliseconds));
    }

    private static async Task<Sample> ReadSlowly(NodeFleet fleet, CancellationToken cancel)
    {
        // The system keeps several MB for a connection on 127.0.0.1, where a segment has 64 KB: the whole range would fit, and nobody be slow.
        using var handler = new SocketsHttpHandler
        {
            ConnectCallback = static async (context, cancel) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = SlowBytes };
                if (OperatingSystem.IsLinux()) socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, LinuxMaxSegment, BitConverter.GetBytes(SegmentBytes));
                await socket.ConnectAsync(context.DnsEndPoint, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        using var slowly = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        using var quickly = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        // All at one node, which has to bear them.
        var range = new Uri($"{fleet.UrlOf(0)}/buckets/bench/index/number_int/0/{long.MaxValue}?stream=true");
        // What the first reader makes the node compile, and its heap grow to, is not the slow ones'.
        var (_, alone) = await Read();
        var before = await Memory(fleet, cancel);
        var slow = Enumerable.Range(0, SlowReaders).Select(_ => ListsScenario.Read(slowly, range, SlowBytes, Pause, stop.Token)).ToList();
        var (began, most, fast) = (Stopwatch.GetTimestamp(), 0L, Read());
        for (; !fast.IsCompleted || Stopwatch.GetElapsedTime(began) < Watched; await Task.Delay(Pause, cancel)) most = Math.Max(most, await Memory(fleet, cancel));
        var (found, took) = await fast;
        var left = slow.Count(static reader => !reader.IsCompleted);
        await stop.CancelAsync();
        await Task.WhenAll(slow);
        fleet.CheckAlive();
        if (found != Range) throw new BenchException($"A range of {Range} keys has shown {found}.");
        return new Sample(
            "indexes range", ("mib_of_node_before", before), ("mib_of_node_with_slow_readers", most), ("slow_readers_left", left),
            ("seconds_alone", Math.Round(alone.TotalSeconds, 2)), ("seconds_beside_slow_readers", Math.Round(took.TotalSeconds, 2)));

        async Task<(long Found, TimeSpan Took)> Read()
        {
            var from = Stopwatch.GetTimestamp();
            return (await ListsScenario.Read(quickly, range, 64 * 1024, TimeSpan.Zero, cancel), Stopwatch.GetElapsedTime(from));
        }
    }

    private static async Task<long> Memory(NodeFleet fleet, CancellationToken cancel) =>
        (await fleet.Ask(0, "/stats", cancel))?.GetProperty("memory_total").GetInt64() >> 20 ?? 0;
}
