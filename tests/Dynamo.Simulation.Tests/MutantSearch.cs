namespace Dynamo.Simulation.Tests;

/// <summary>Finds a run that exposes a planted bug, starting with the one in <see cref="MutantSeeds"/>.</summary>
internal static class MutantSearch
{
    private const int MaxRuns = 3_000, MaxCrashes = 50;

    /// <summary>Asserts that a checker reports a planted bug in some run of a profile.</summary>
    public static void AssertCaughtBy(Checker checker, string bug, string profile) => AssertCaught(
        $"{bug}/{checker.GetType().Name}", bug, profile,
        report => report.Verdict.Findings.Any(finding => finding.Checker == checker.Name));

    /// <summary>Asserts that some run satisfies a condition with a planted bug, and is clean without it.</summary>
    public static void AssertCaught(string entry, string bug, string profile, Func<SimulationReport, bool> isCaught)
    {
        var crashes = 0;
        foreach (var (seeds, report) in Simulate(MutantSeeds.Of(entry), bug, Simulations.FindProfile(profile)!))
        {
            // A crash ends the run before the checkers see it.
            if (report.Crash is not null && ++crashes == MaxCrashes)
                Assert.Fail($"{bug} crashed {crashes} runs before a checker caught it: {report.Crash}");
            if (!isCaught(report)) continue;

            // A run that also fails without the planted bug proves nothing.
            var control = seeds.Schedule == seeds.Environment
                ? Runs.Of(profile, seeds.Schedule)
                : Simulations.Run(seeds.Generate(Simulations.FindProfile(profile)!));
            if (control.ExitCode != SimulationReport.Clean) continue;
            MutantSeeds.Record(entry, seeds);
            return;
        }

        Assert.Fail($"{entry} survived {MaxRuns} runs of {profile}.");
    }

    // The results are in a fixed order, so the outcome does not depend on the number of cores.
    private static IEnumerable<(RunSeeds, SimulationReport)> Simulate(RunSeeds known, string bug, FaultProfile profile)
    {
        yield return Run(known);
        foreach (var chunk in Alternatives(known).Take(MaxRuns - 1).Chunk(Environment.ProcessorCount))
        {
            foreach (var result in chunk.AsParallel().AsOrdered().Select(Run).ToList()) yield return result;
        }

        (RunSeeds, SimulationReport) Run(RunSeeds seeds) =>
            (seeds, Simulations.Run(seeds.Generate(profile), bug));
    }

    // A change to the protocol alters the schedule of a run, but its environment still has the faults and settings
    // that the bug needs. Other environments are tried in turn, in case it was only a lucky hit.
    private static IEnumerable<RunSeeds> Alternatives(RunSeeds known)
    {
        for (var seed = 1UL; ; seed++)
        {
            yield return known with { Schedule = known.Schedule + seed };
            yield return new RunSeeds(seed, seed);
        }
    }
}
