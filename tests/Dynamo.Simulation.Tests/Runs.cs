using System.Runtime.CompilerServices;

namespace Dynamo.Simulation.Tests;

/// <summary>Helpers that run a simulation by profile name and seed.</summary>
public static class Runs
{
    // A report does not distinguish an explicit option from the same value chosen at random, but the runs differ.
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

    /// <summary>Asserts that a run is clean; on failure, prints the command that reproduces it.</summary>
    public static void AssertClean(SimulationReport report) => Assert.True(
        report.ExitCode == SimulationReport.Clean,
        string.Join('\n', [Commands.TryGetValue(report, out var command) ? command : $"seed {report.Environment.Seed}", .. report.Findings.Take(10)]));

    private static string Option(string name, object? value) => value is null ? "" : $" --{name} {value}";
}
