using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Dynamo.Simulation.Tests;

/// <summary>Helpers that run a simulation by profile name and seed.</summary>
public static class Runs
{
    // Runs are deterministic, so tests that need the same one share its report. The key is its command line.
    private static readonly ConcurrentDictionary<string, Lazy<SimulationReport>> Reports = new();

    // A report does not distinguish an explicit option from the same value chosen at random, but the runs differ.
    private static readonly ConditionalWeakTable<SimulationReport, string> Commands = [];

    /// <summary>Returns the report of a run, which is simulated at most once per process.</summary>
    public static SimulationReport Of(
        string profile, ulong seed, int? nodes = null, int? ops = null, string? mutant = null, int longValues = 0,
        int roundTrip = 0)
    {
        var command = $"dynamo simulate --profile {profile} --seed {seed}"
            + $"{Option("nodes", nodes)}{Option("ops", ops)}{Option("mutant", mutant)}"
            + $" --seeds 1 --long-values {longValues} --round-trip {roundTrip} --trace";
        return Reports.GetOrAdd(command, new Lazy<SimulationReport>(Simulate)).Value;

        SimulationReport Simulate()
        {
            var environment = SimulationEnvironment.Draw(seed, FaultProfile.Find(profile)!, nodes, ops) with
            {
                LongValues = longValues,
                RoundTrip = TimeSpan.FromMilliseconds(roundTrip),
            };
            var report = SimulationRun.CarryOut(environment, mutant);
            Commands.Add(report, command);
            return report;
        }
    }

    /// <summary>Asserts that a run is clean; on failure, prints the command that reproduces it.</summary>
    public static void AssertClean(SimulationReport report)
    {
        var command = Commands.TryGetValue(report, out var known) ? known : $"seed {report.Environment.Seed}";
        Assert.True(
            report.ExitCode == SimulationReport.Clean, string.Join('\n', [command, .. report.Findings.Take(10)]));
    }

    /// <summary>Asserts that a checker reports a planted bug in one of 200 consecutive seeds.</summary>
    public static void AssertCaught(string checker, string bug, string profile, ulong firstSeed) => Assert.True(
        Enumerable.Range(0, 200)
            .SelectMany(i => Of(profile, firstSeed + (ulong)i, mutant: bug).Verdict.Findings)
            .Any(finding => finding.Checker == checker),
        $"The checker \"{checker}\" did not catch {bug}.");

    private static string Option(string name, object? value) => value is null ? "" : $" --{name} {value}";
}
