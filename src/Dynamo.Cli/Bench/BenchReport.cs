namespace Dynamo.Cli.Bench;

/// <summary>Latency statistics in milliseconds, as printed in JSON.</summary>
internal sealed record Latencies(double Mean, double P50, double P90, double P99, double P999, double Max)
{
    /// <summary>Summarizes a histogram; returns null if it is empty.</summary>
    public static Latencies? Of(LatencyHistogram histogram)
    {
        return histogram.Count == 0 ? null : new Latencies(
            Round(histogram.Mean), At(0.5), At(0.9), At(0.99), At(0.999), Round(histogram.Max));

        double At(double quantile) => Round(histogram.Percentile(quantile));
        static double Round(TimeSpan span) => Math.Round(span.TotalMilliseconds, 3);
    }
}

/// <summary>The outcome counts and latencies of a phase or a second, as printed in JSON.</summary>
internal record OutcomeSummary(
    long Ok, long NotFound, long Refused, long Unavailable, long TimedOut, long Failed, Latencies? Accepted, Latencies? TimeToRefuse)
{
    /// <summary>Summarizes a tally.</summary>
    public static OutcomeSummary Of(Tally tally) => new(
        tally[BenchOutcome.Ok], tally[BenchOutcome.NotFound], tally[BenchOutcome.Refused], tally[BenchOutcome.Unavailable], tally[BenchOutcome.TimedOut],
        tally[BenchOutcome.Failed], Latencies.Of(tally.Accepted), Latencies.Of(tally.Refused));
}

/// <summary>The results of one phase of a run.</summary>
/// <param name="Rate">The operations started per second; null for a closed loop.</param>
/// <param name="Seconds">The duration.</param>
/// <param name="OpsPerSecond">The successful operations per second.</param>
/// <param name="Outcomes">The outcomes of the operations started in the phase.</param>
internal sealed record BenchPhaseReport(double? Rate, double Seconds, double OpsPerSecond, OutcomeSummary Outcomes);

/// <summary>The results of one second of a run.</summary>
/// <param name="Second">The number of seconds since the start.</param>
/// <param name="Rate">The operations started per second; null for a closed loop.</param>
/// <param name="Outcomes">The outcomes of the operations completed in this second.</param>
/// <param name="NodeMebibytes">The memory usage of each local node process.</param>
/// <param name="NodeProcessors">The CPU usage of each local node process, in cores.</param>
internal sealed record SecondReport(
    int Second, double? Rate, OutcomeSummary Outcomes, IReadOnlyList<double> NodeMebibytes, IReadOnlyList<double> NodeProcessors);

/// <summary>The results of a benchmark run.</summary>
/// <param name="Mix">The workload's name.</param>
/// <param name="Keys">The key distribution.</param>
/// <param name="KeyCount">The number of keys.</param>
/// <param name="ValueBytes">The size of each value.</param>
/// <param name="Clients">The clients of a closed loop, or the connections of an open one.</param>
/// <param name="ClientProcessors">The benchmark's own average CPU usage, in cores.</param>
/// <param name="Stretches">The phases, excluding the warm-up.</param>
/// <param name="Timeline">The results of each second, including the warm-up.</param>
internal sealed record BenchReport(
    string Mix, string Keys, long KeyCount, int ValueBytes, int Clients, double ClientProcessors,
    IReadOnlyList<BenchPhaseReport> Stretches, IReadOnlyList<SecondReport> Timeline)
{
    /// <summary>Formats a one-line summary of a phase.</summary>
    public static string Describe(BenchPhaseReport phase)
    {
        var outcomes = phase.Outcomes;
        var load = phase.Rate is { } rate ? $"{rate:0}/s asked for" : "closed loop";
        var line = $"{load}, {phase.Seconds:0} s: {phase.OpsPerSecond:0} ops/s";
        if (outcomes.Accepted is { } latency)
            line += $"; p50 {latency.P50:0.0}, p90 {latency.P90:0.0}, p99 {latency.P99:0.0}, p99.9 {latency.P999:0.0}, max {latency.Max:0.0} ms";
        if (outcomes.TimeToRefuse is { } refused)
            line += $"; {outcomes.Refused} refused in p50 {refused.P50:0.0}, p99 {refused.P99:0.0}, p99.9 {refused.P999:0.0} ms";
        if (outcomes.Unavailable > 0) line += $"; {outcomes.Unavailable} unavailable";
        if (outcomes.TimedOut > 0) line += $"; {outcomes.TimedOut} timed out";
        return outcomes.Failed > 0 ? line + $"; {outcomes.Failed} failed" : line;
    }

    /// <summary>Formats a one-line summary of a second.</summary>
    public static string Describe(int second, Tally tally, string nodes) =>
        $"{second,5} s {tally.Succeeded,8} ok {tally.Accepted.Percentile(0.5).TotalMilliseconds,8:0.0} ms p50 "
        + $"{tally.Accepted.Percentile(0.99).TotalMilliseconds,8:0.0} p99 {tally[BenchOutcome.Refused],8} refused "
        + $"{tally[BenchOutcome.Unavailable] + tally[BenchOutcome.TimedOut] + tally[BenchOutcome.Failed],6} others {nodes}";
}
