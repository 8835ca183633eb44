using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Cli.Bench;
using Dynamo.Platform;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// Measures puts and gets of values from 100 bytes to 1 MiB, and a 100-byte mix, on three SQLite nodes. The baseline is
/// the raw disk under the same write load.
/// </summary>
internal static class SizesScenario
{
    /// <summary>The name of a figure.</summary>
    public const string MebibytesPerSecond = "mib_per_second";

    /// <summary>The number of requests in flight.</summary>
    public const int InFlight = 16;

    private const int Nodes = 3, MostKeys = 10_000, BytesOfKeys = 64 << 20;
    private const long DiskFileBytes = 256 << 20;

    private static readonly (string Name, int Bytes)[] Sizes =
        [("100 B", 100), ("1 KB", 1_000), ("10 KB", 10_000), ("100 KB", 100_000), ("1 MiB", 1 << 20)];

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var (name, bytes) in Sizes)
        {
            var disk = await Disk(env, bytes, cancel);
            yield return WithBytes(disk with { Name = $"disk {name}" }, bytes);
        }

        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        var client = OurScenarios.Client(fleet);
        await Load.Run(env, client, ["--in-flight", $"{InFlight}", "--seconds", "1"], cancel);
        yield return await Load.Measure(
            env, "mixed 100 B", fleet, client, ["--in-flight", $"{InFlight}", "--warm-up", "2"], cancel);
        foreach (var (name, bytes) in Sizes)
        {
            string[] usual =
            [
                "--bucket", $"b{bytes}", "--value-bytes", $"{bytes}", "--in-flight", $"{InFlight}", "--warm-up", "2",
                "--keys", $"{Math.Min(MostKeys, BytesOfKeys / bytes)}",
            ];
            // The put load preloads every key, so all gets find a value.
            foreach (var mix in (string[])["put", "get"])
            {
                var written = mix == "get" ? "true" : "false";
                var sample = await Load.Measure(
                    env, $"{mix} {name}", fleet, client, [.. usual, "--mix", mix, "--no-load", written], cancel);
                yield return WithBytes(sample, bytes);
            }
        }
    }

    private static Sample WithBytes(Sample sample, int bytes) => sample.With(
        (MebibytesPerSecond, Math.Round(sample.Figures[Sample.OpsPerSecond] * bytes / (1 << 20), 2)));

    // Writes one file per node, syncing after each batch of concurrent puts. This is an upper bound on the throughput
    // of any durable store with three replicas.
    private static async Task<Sample> Disk(BenchEnvironment env, int bytes, CancellationToken cancel)
    {
        var folder = env.EmptyFolder();
        var took = new LatencyHistogram();
        var length = TimeSpan.FromSeconds(Math.Max(1, env.Seconds / 2));
        await Task.WhenAll(Enumerable.Range(0, Nodes).Select(i => Task.Factory.StartNew(
            () => Write(Path.Combine(folder, $"{i}"), bytes * InFlight, length, took, cancel),
            cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        env.EmptyFolder();
        return new Sample(
            "disk", (Sample.OpsPerSecond, Math.Round(took.Count * InFlight / (Nodes * length.TotalSeconds), 1)),
            ("put_p50_ms", took.Percentile(0.5).TotalMilliseconds),
            ("put_p99_ms", took.Percentile(0.99).TotalMilliseconds));
    }

    private static void Write(string path, int bytes, TimeSpan length, LatencyHistogram took, CancellationToken cancel)
    {
        using var file = File.OpenHandle(path, FileMode.Create, FileAccess.Write);
        var values = new byte[bytes];
        new Random(bytes).NextBytes(values);
        var start = Stopwatch.GetTimestamp();
        for (var at = 0L; Stopwatch.GetElapsedTime(start) < length; at = at + bytes > DiskFileBytes ? 0 : at + bytes)
        {
            cancel.ThrowIfCancellationRequested();
            var began = Stopwatch.GetTimestamp();
            RandomAccess.Write(file, values, at);
            DiskSync.Data(file, path);
            took.Record(Stopwatch.GetElapsedTime(began));
        }
    }
}
