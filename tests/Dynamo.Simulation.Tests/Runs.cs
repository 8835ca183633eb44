using System.Runtime.CompilerServices;

namespace Dynamo.Simulation.Tests;

/// <summary>Runs by name and seed, as the tests want them.</summary>
public static class Runs
{
    // A report does not tell a number that was given from the same number drawn, and those are different runs.
    private static readonly ConditionalWeakTable<SimulationReport, string> Commands = [];

    public static SimulationReport Of(string profile, ulong seed, int? nodes = null, int? ops = null, string? mutant = null, int longValues = 0, int roundTrip = 0)
    {
        var report = SimulationRun.CarryOut(
            SimulationEnvironment.Draw(seed, FaultProfile.Find(profile)!, nodes, ops) with { LongValues = longValues, RoundTrip = TimeSpan.FromMilliseconds(roundTrip) },
            mutant);
        Commands.Add(
            report,
            $"dynamo simulate --profile {profile} --seed {seed}{Option("nodes", nodes)}{Option("ops", ops)}{Option("mutant", mutant)}"
                + $" --seeds 1 --long-values {longValues} --round-trip {roundTrip} --trace");
        return report;
    }

    /// <summary>Fails with what a person needs in order to see it happen again.</summary>
    public static void AssertClean(SimulationReport report) => Assert.True(
        report.ExitCode == SimulationReport.Clean,
        string.Join('\n', [Commands.TryGetValue(report, out var command) ? command : $"seed {report.Environment.Seed}", .. report.Findings.Take(10)]));

    private static string Option(string name, object? value) => value is null ? "" : $" --{name} {value}";
}
