using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures latency at the paper's request rate, with and without a node failure, and idle cost.</summary>
internal static class RateScenarios
{
    /// <summary>The number of nodes.</summary>
    public const int Nodes = 5;

    /// <summary>The request rate of the paper's example SLA.</summary>
    public const int PerSecond = 500;

    // The default failure detection time: five pings 500 ms apart, plus the 500 ms replica timeout.
    private static readonly TimeSpan Detection = TimeSpan.FromSeconds(3);

    public static async IAsyncEnumerable<Sample> Calm(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        yield return await Load.Measure(
            env, "latency", fleet, OurScenarios.Client(fleet), AtRate(env, PerSecond), cancel);
    }

    public static async IAsyncEnumerable<Sample> Kill(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        var half = TimeSpan.FromSeconds(env.LongSeconds / 2.0);
        // The window starts a second early to include requests in flight when the node is killed.
        var apart = string.Create(CultureInfo.InvariantCulture, $"{(half - TimeSpan.FromSeconds(1)).TotalSeconds}:{(half + Detection).TotalSeconds}");
        var report = await Load.Run(
            env, OurScenarios.Client(fleet), [.. AtRate(env, PerSecond), "--apart", apart], cancel,
            async () =>
            {
                await Task.Delay(half, cancel);
                await fleet.Kill(Nodes - 1);
            });
        fleet.CheckAlive();
        yield return Sample.Of("kill", report);
        // Failures before the crash is detected are reported but do not fail the run.
        var silent = Sample.Of("kill, until it is noticed", report.Apart!);
        var failed = report.Apart!.Errors.Values.Sum();
        yield return new Sample(silent.Name, [.. silent.Figures.Select(static f => (f.Key, f.Value)), ("errors", failed)]);
    }

    public static async IAsyncEnumerable<Sample> Idle(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, 3, "sqlite", cancel);
        // Wait for tiered compilation and the initial anti-entropy exchanges (about 90 s) to finish.
        await Task.Delay(TimeSpan.FromSeconds(env.LongSeconds * 2), cancel);
        var (before, length) = (fleet.Processor, TimeSpan.FromSeconds(20));
        var watch = System.Diagnostics.Stopwatch.StartNew();
        await Task.Delay(length, cancel);
        fleet.CheckAlive();
        yield return new Sample("idle", (Sample.Processors, Math.Round((fleet.Processor - before) / watch.Elapsed, 4)));
    }

    /// <summary>
    /// Returns the options of a fixed-rate load, measured for <paramref name="times"/> the usual duration. Except in a
    /// quick run, the warm-up outlasts tiered compilation and the initial anti-entropy exchanges.
    /// </summary>
    public static string[] AtRate(BenchEnvironment env, int perSecond, int times = 1) =>
        ["--rate", $"{perSecond}", "--warm-up", $"{env.LongSeconds * 3 / 2}", "--seconds", $"{env.LongSeconds * times}"];
}
