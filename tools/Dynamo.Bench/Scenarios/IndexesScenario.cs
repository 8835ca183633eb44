using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Cli.Bench;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the put overhead of two secondary index fields, and query latency by key count.</summary>
internal static class IndexesScenario
{
    /// <summary>The names of figures.</summary>
    public const string FindP50 = "find_p50_ms", FindP99 = "find_p99_ms";

    /// <summary>The load generator's names for the data written in addition to a value's body.</summary>
    public const string Nothing = "nothing", Metadata = "metadata", Index = "index";

    private const int Nodes = 3, InFlight = 64, Turns = 2, Hits = 10, Range = 100_000, SlowReaders = 30, SlowBytes = 1024, SegmentBytes = 536;

    // TCP_MAXSEG.
    private const int LinuxMaxSegment = 2;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100), Watched = TimeSpan.FromSeconds(10);

    /// <summary>Returns the sample name for puts with the given additional data.</summary>
    public static string PutsWith(string extra) => $"indexes puts with {extra}";

    /// <summary>Returns the sample name for queries at a key count.</summary>
    public static string Among(int keys) => $"indexes {Hits} among {keys}";

    /// <summary>Measures durable puts without index fields, with the same strings as metadata, and indexed.</summary>
    public static async IAsyncEnumerable<Sample> Puts(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        string[] extras = [Nothing, Metadata, Index];
        // Warm up every variant, so that JIT compilation does not penalize the first one.
        foreach (var extra in extras) await Load.Run(env, OurScenarios.Client(fleet), Options(extra, true, Math.Max(1, env.WarmUp / extras.Length)), cancel);
        for (var turn = 0; turn < Turns; turn++)
        {
            foreach (var extra in extras)
                yield return await Load.Measure(env, PutsWith(extra), fleet, OurScenarios.Client(fleet), Options(extra, false, env.Seconds), cancel);

            // Alternate the order, because earlier loads affect the disk for later ones.
            Array.Reverse(extras);
        }

        static string[] Options(string extra, bool isFirst, int seconds) =>
        [
            "--bucket", $"bench-{extra}", "--extra", extra, "--mix", "put", "--in-flight", $"{InFlight}", "--no-load", isFirst ? "false" : "true",
            "--warm-up", "1", "--seconds", $"{seconds}",
        ];
    }

    /// <summary>Measures ten-hit queries at growing key counts, and slow readers of a 100,000-key range.</summary>
    public static async IAsyncEnumerable<Sample> Queries(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        foreach (var keys in env.IndexedKeys)
        {
            await Load.Run(
                env, OurScenarios.Client(fleet),
                ["--keys", $"{keys}", "--extra", Index, "--mix", "get", "--in-flight", "256", "--seconds", "1", "--warm-up", "0"], cancel);
            await GrowthScenario.WhenQuiet(fleet, cancel);
            yield return await Find(env, fleet, keys, cancel);
            if (keys == Range) yield return await ReadSlowly(fleet, cancel);
        }
    }

    // Sends queries sequentially, round-robin over the nodes.
    private static async Task<Sample> Find(BenchEnvironment env, NodeFleet fleet, int keys, CancellationToken cancel)
    {
        var (took, random) = (new LatencyHistogram(), new Random(keys));
        var length = TimeSpan.FromSeconds(env.WarmUp + env.Seconds);
        for (var (began, i) = (Stopwatch.GetTimestamp(), 0); Stopwatch.GetElapsedTime(began) is var passed && passed < length; i++)
        {
            var from = Stopwatch.GetTimestamp();
            var found = await fleet.Get(i % Nodes, $"/buckets/bench/index/group_bin/g{random.Next(keys / Hits)}", cancel);
            if (passed.TotalSeconds >= env.WarmUp) took.Record(Stopwatch.GetElapsedTime(from));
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
        // Loopback sockets buffer several MB with 64 KB segments. The whole range would fit, and slow readers would
        // cause no backpressure.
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
        // All readers use the same node.
        var range = new Uri($"{fleet.UrlOf(0)}/buckets/bench/index/number_int/0/{long.MaxValue}?stream=true");
        // Warm up with one reader, so that JIT and heap growth are not attributed to the slow readers.
        var (_, alone) = await Read();
        var before = await Memory(fleet, cancel);
        var slow = Enumerable.Range(0, SlowReaders).Select(_ => CountKeys(slowly, range, SlowBytes, Pause, stop.Token)).ToList();
        var (began, most, fast) = (Stopwatch.GetTimestamp(), 0L, Read());
        for (; !fast.IsCompleted || Stopwatch.GetElapsedTime(began) < Watched; await Task.Delay(Pause, cancel)) most = Math.Max(most, await Memory(fleet, cancel));
        var (found, took) = await fast;
        var left = slow.Count(static reader => !reader.IsCompleted);
        await stop.CancelAsync();
        await Task.WhenAll(slow);
        fleet.CheckAlive();
        if (found != Range) throw new BenchException($"A range of {Range} keys returned {found}.");
        return new Sample(
            "indexes range", ("mib_of_node_before", before), ("mib_of_node_with_slow_readers", most), ("slow_readers_left", left),
            ("seconds_alone", Math.Round(alone.TotalSeconds, 2)), ("seconds_beside_slow_readers", Math.Round(took.TotalSeconds, 2)));

        async Task<(long Found, TimeSpan Took)> Read()
        {
            var from = Stopwatch.GetTimestamp();
            return (await CountKeys(quickly, range, 64 * 1024, TimeSpan.Zero, cancel), Stopwatch.GetElapsedTime(from));
        }
    }

    private static async Task<long> Memory(NodeFleet fleet, CancellationToken cancel) =>
        (await fleet.Get(0, "/stats", cancel))?.GetProperty("memory_total").GetInt64() >> 20 ?? 0;

    /// <summary>
    /// Reads a streamed key listing in chunks of <paramref name="bytes"/>, pausing after each, and returns the key
    /// count. It counts quoted strings and subtracts the JSON field name of each page.
    /// </summary>
    private static async Task<long> CountKeys(HttpClient http, Uri list, int bytes, TimeSpan pause, CancellationToken cancel)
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
