using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Figure 5: the p99.9 write latency over a day, with and without a write buffer.</summary>
/// <remarks>
/// With a buffer a replica responds twice: applied, which counts for W, and durable, which counts for DW. The paper's
/// coordinator requests one durable write and does not wait for it (DW = 0 here); DW = 1 waits for it. Here all three
/// copies become durable, and no node restarts, so no buffered write is lost.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.1.
/// </remarks>
internal sealed class WriteBuffer
{
    private const int Hours = 24, Partitions = 64;
    private const double MinLoad = 1.0 / 8;

    // A disk of the paper's era, in microseconds: the sync time, the cost per row, and occasional stalls.
    private const int MinSync = 2_000, SyncSpread = 6_000, RowCost = 400, MinStall = 20_000, StallSpread = 120_000;
    private const double StallProbability = 0.005;

    // Unbuffered, buffered with dw = 1, and buffered with dw = 0.
    private static readonly Mode[] Modes = [new(0, 2), new(1_000, 1), new(1_000, 0)];

    public required ulong Seed { get; init; }

    public int Nodes { get; init; } = 12;

    /// <summary>The number of writes per second at peak load.</summary>
    public int PeakPerSecond { get; init; } = 1_500;

    /// <summary>The number of writes measured in each hour.</summary>
    public int Writes { get; init; } = 8_000;

    public PaperReport Run()
    {
        double[][] tails = [.. Modes.Select(MeasureDay)];
        // The four busiest hours, centered on noon.
        double AtPeak(int mode) => tails[mode][10..14].Average();
        var (speedupDw1, speedupDw0) = (AtPeak(0) / AtPeak(1), AtPeak(0) / AtPeak(2));
        string Range(int mode) => $"{tails[mode].Min():F0} to {tails[mode].Max():F0}";
        return new PaperReport
        {
            Name = "fig5",
            Seed = Seed,
            Setting =
            [
                $"{Nodes} nodes, (N, R, W) = (3, 2, 2), a buffer of 1,000 writes; {Writes} writes in each of 24 hours, "
                    + $"at 1/8 of {PeakPerSecond} a second at midnight and all of it at noon.",
                $"A sync takes {MinSync / 1000} to {(MinSync + SyncSpread) / 1000} ms and {RowCost / 1000.0} ms for each row, "
                    + $"and includes all queued writes; {StallProbability:P1} of them stall {MinStall / 1000} to "
                    + $"{(MinStall + StallSpread) / 1000} ms longer: chosen for a disk whose p99.9 is near the paper's.",
                "A link takes 0.1 to 0.3 ms, and a write goes through any node.",
                "dw = 0 is nearest to the paper, which does not wait for its one durable write; dw = 1 waits for the first of the three.",
            ],
            Columns = ["hour", "load", "p999_unbuffered_ms", "p999_buffered_dw1_ms", "p999_buffered_dw0_ms"],
            Rows =
            [
                .. Enumerable.Range(0, Hours).Select(hour => ImmutableArray.Create(
                    $"{hour}", $"{Load(hour):F4}", $"{tails[0][hour]:F3}", $"{tails[1][hour]:F3}", $"{tails[2][hour]:F3}")),
            ],
            Comparisons =
            [
                new("p99.9 of writes over the day, unbuffered, ms", "140 to 190", Range(0)),
                new("p99.9 of writes over the day, buffered, dw = 1, ms", "55 to 90", Range(1)),
                new("p99.9 of writes over the day, buffered, dw = 0, ms", "55 to 90", $"{tails[2].Min():F1} to {tails[2].Max():F1}"),
                new("times faster at the peak, dw = 1", "up to 5", $"{speedupDw1:F1}"),
                new("times faster at the peak, dw = 0", "up to 5", $"{speedupDw0:F0}"),
            ],
            Sentence = $"At the peak the buffer lowers p99.9 of writes {speedupDw1:F1} times with one durable copy waited for "
                + $"and {speedupDw0:F0} times with none; the paper has up to 5 times.",
            Holds = speedupDw1 > 2 && speedupDw0 > speedupDw1,
            Chart = Chart(tails),
        };
    }

    private static CurveChart Chart(double[][] tails)
    {
        ImmutableArray<(double X, double Y)> Points(double[] of) => [.. of.Select(static (ms, hour) => (hour + 0.5, ms))];
        return new CurveChart(
            "The slowest writes of a day with and without an object buffer (figure 5)",
            new ChartAxis("hour of the day", 0, Hours),
            new ChartAxis("p99.9 of writes, ms", 0, 50 * Math.Ceiling(Math.Max(200, tails[0].Max()) / 50)),
            [
                new("published, unbuffered: from", SeriesStyle.Broken, 3, [(0, 140), (Hours, 140)]),
                new("published, unbuffered: to", SeriesStyle.Broken, 3, [(0, 190), (Hours, 190)]),
                new("published, buffered: from", SeriesStyle.Broken, 4, [(0, 55), (Hours, 55)]),
                new("published, buffered: to", SeriesStyle.Broken, 4, [(0, 90), (Hours, 90)]),
                new("unbuffered", SeriesStyle.Line, 0, Points(tails[0])),
                new("buffered, dw = 1", SeriesStyle.Line, 2, Points(tails[1])),
                new("buffered, dw = 0", SeriesStyle.Line, 1, Points(tails[2])),
            ]);
    }

    private static double Load(int hour) =>
        MinLoad + ((1 - MinLoad) * (1 - Math.Cos(2 * Math.PI * (hour + 0.5) / Hours)) / 2);

    // Returns each hour's p99.9 in milliseconds. The cluster drains between hours.
    private double[] MeasureDay(Mode mode)
    {
        var random = new Prng(Seed);
        var times = new Prng(random.Next());
        var world = new PaperWorld(
            Nodes, Partitions, new PaperTiming { Link = _ => 100 + times.Below(200), Sync = rows => Sync(rows, times) },
            random.Next(), NodeSettings.Standard, mode.Buffer);
        // Warm up: every replica needs its first lease before its buffer may acknowledge writes.
        for (var i = 0; i < Partitions * 10; i++)
            foreach (var owner in world.OwnersOf(KeyOf($"first{i}"))) Put(world, owner, $"first{i}", mode.DW, null);
        world.Run();
        return [.. Enumerable.Range(0, Hours).Select(hour => MeasureHour(world, random, hour, mode))];
    }

    private double MeasureHour(PaperWorld world, Prng random, int hour, Mode mode)
    {
        var latencies = new List<long>();
        var at = 0.0;
        for (var i = 0; i < Writes; i++)
        {
            at += RandomDistributions.Exponential(random, 1e6 / (PeakPerSecond * Load(hour)));
            var name = $"{hour}.{i}";
            var any = world.Nodes[random.Below(Nodes)];
            world.After((long)at, () => Put(world, any, name, mode.DW, latencies));
        }

        world.Run();
        return CoordinationCost.P999(latencies);
    }

    private static Key KeyOf(string name) => Key.Of("carts", name);

    private static void Put(PaperWorld world, NodeId at, string name, int durable, List<long>? latencies)
    {
        var options = new PutOptions { W = QuorumSize.Of(2), DW = QuorumSize.Of(durable) };
        world.Measure(at, new PutRequest(KeyOf(name), default, new Value { Body = new byte[100] }, options), latencies);
    }

    private static long Sync(int rows, Prng random)
    {
        var time = MinSync + random.Below(SyncSpread) + (rows * RowCost);
        return random.Chance(StallProbability) ? time + MinStall + random.Below(StallSpread) : time;
    }

    private sealed record Mode(int Buffer, int DW);
}
