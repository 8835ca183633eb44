using System.Diagnostics;
using System.Globalization;

namespace Dynamo.Simulation.Tests;

/// <summary><c>build.sh explore</c>: runs random seeds of every profile on all cores for a given time.</summary>
internal static class Explorer
{
    private const string Usage = """
        Usage: ./build.sh explore [--minutes 10] [--seed N] [--profile NAME,...]
        Simulates random seeds of every profile, or of the given ones, and prints the command for each that fails.
        Each profile runs at least once, and starts with --seed if that is given. The exit code is 1 if a seed failed.
        """;

    /// <summary>Runs the command, and returns its exit code.</summary>
    public static int Run(string[] args, TextWriter output)
    {
        var (minutes, first) = (10.0, (ulong)Random.Shared.Next());
        string[] known = [.. Simulations.Profiles.Select(static profile => profile.Name)];
        var profiles = known;
        foreach (var option in args.SelectMany(static argument => argument.Split('=', 2)).Chunk(2))
        {
            switch (option)
            {
                case ["--minutes", var text]
                    when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out minutes)
                        && minutes is >= 0 and <= 1e6:
                    break;
                case ["--seed", var seed] when ulong.TryParse(seed, CultureInfo.InvariantCulture, out first):
                    break;
                case ["--profile", var names] when names.Split(',').All(known.Contains):
                    profiles = names.Split(',');
                    break;
                default:
                    var isHelp = option[0] is "--help" or "-h" or "-?";
                    if (!isHelp) output.WriteLine($"Invalid option '{string.Join(' ', option)}'.");
                    output.WriteLine($"{Usage}\nProfiles: {string.Join(' ', known)}");
                    return isHelp ? 0 : 2;
            }
        }

        output.WriteLine($"Simulating for {minutes} minutes, from seed {first} ...");
        return Run(profiles.SelectMany(name => VariantsOf(new(name, first))), TimeSpan.FromMinutes(minutes), output);
    }

    /// <summary>Runs consecutive seeds from each of the given runs, and returns 1 if any failed.</summary>
    public static int Run(IEnumerable<RunOptions> firstRuns, TimeSpan duration, TextWriter output)
    {
        var batches = firstRuns.Select(static first => new Batch(first)).ToList();
        var clock = Stopwatch.StartNew();
        Parallel.For(0, Environment.ProcessorCount, _ =>
        {
            while (Next() is var (batch, run))
            {
                var report = run.Simulate();
                lock (batches)
                {
                    batch.Time += report.WallTime;
                    if (IsAcceptable(report)) continue;
                    batch.Failed++;
                    output.WriteLine(string.Join("\n  ", [$"FAILED {run.Command}", .. report.Findings.Take(5)]));
                }
            }
        });

        foreach (var group in batches.GroupBy(static batch => batch.First.Profile))
            output.WriteLine($"{group.Key,-16} {Summary([.. group])}");
        output.WriteLine(Summary(batches));
        return batches.Exists(static batch => batch.Failed > 0) ? 1 : 0;

        (Batch, RunOptions)? Next()
        {
            lock (batches)
            {
                var batch = batches.Find(static batch => batch.Started == 0);
                if (clock.Elapsed < duration) batch ??= batches.MinBy(static batch => batch.Time / batch.Weight);
                if (batch is null) return null;
                return (batch, batch.First with { Seed = batch.First.Seed + (ulong)batch.Started++ });
            }
        }
    }

    private static string Summary(List<Batch> batches) =>
        $"{batches.Sum(static batch => batch.Started)} seeds, {batches.Sum(static batch => batch.Failed)} failed";

    private static RunOptions[] VariantsOf(RunOptions run) => run.Profile switch
    {
        "swarm" => [run, run with { LongValues = 300_000 }, run with { RoundTrip = 80 }],
        FaultProfile.HintStorm => [run with { Ops = HintStormTests.Hints }],
        _ => [run],
    };

    // Truncating vector clocks is expected to resurrect values, but it must not lose any.
    private static bool IsAcceptable(SimulationReport report) =>
        report.Environment.Profile.Name == FaultProfile.TruncatePaper
            ? report is { Crash: null, Verdict.Lost: 0 }
            : report.ExitCode == SimulationReport.Clean;

    private sealed class Batch(RunOptions first)
    {
        public RunOptions First => first;

        /// <summary>The relative share of the time. The profiles that mix all faults get most of it.</summary>
        public int Weight => first is { LongValues: 0, RoundTrip: 0 }
            && first.Profile is "swarm" or FaultProfile.Churn or FaultProfile.Consistent or FaultProfile.Transactions
                or FaultProfile.Streams or Simulations.Tables or Simulations.Regions or Simulations.Offsite
                or Simulations.Vectors
                ? 8
                : 1;

        public int Started { get; set; }

        public int Failed { get; set; }

        public TimeSpan Time { get; set; }
    }
}
