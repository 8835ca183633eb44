namespace Dynamo.Simulation.Tests;

/// <summary>A checker that never caught a planted bug is not known to work.</summary>
[Trait("Speed", "Slow")]
public class MutantTests
{
    public static TheoryData<string> Bugs => [.. Simulations.Bugs.Select(static bug => bug.Name)];

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Schedule", "Nightly")]
    public void Every_planted_bug_is_caught_in_its_profile(string name)
    {
        var profile = Simulations.FindBug(name)!.Profile;
        MutantSearch.AssertCaught(name, name, profile, report =>
            ExitCodeWithoutInvariants(report) is SimulationReport.Wrong or SimulationReport.NotAlive
            && (profile != FaultProfile.Consistent || report.Verdict.Findings.Any(IsInvariant)));
    }

    [Fact]
    public void Queries_often_depend_on_hints() => Assert.InRange(
        Enumerable.Range(1, 20).Count(static seed =>
            Runs.Of(FaultProfile.Indexes, (ulong)seed, mutant: "conceal-hints").ExitCode == SimulationReport.Wrong),
        3, 20);

    [Fact]
    public void There_are_at_least_twelve_and_each_has_a_profile()
    {
        Assert.True(Simulations.Bugs.Length >= 12, $"There are only {Simulations.Bugs.Length} planted bugs.");
        Assert.All(Simulations.Bugs, static bug => Assert.NotNull(Simulations.FindProfile(bug.Profile)));
    }

    private static bool IsInvariant(Finding finding) => finding.Checker == ConsensusInvariants.Name;

    // The invariants share the protocol's concepts, so the checkers must catch each bug without them.
    private static int ExitCodeWithoutInvariants(SimulationReport report) =>
        report.ExitCode == SimulationReport.Wrong && report.Verdict.Findings.All(IsInvariant)
            ? SimulationReport.Clean
            : report.ExitCode;
}
