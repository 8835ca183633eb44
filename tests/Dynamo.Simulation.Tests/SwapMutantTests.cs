namespace Dynamo.Simulation.Tests;

/// <summary>Shows that the tables profile notices a bulk swap that undoes a client's write.</summary>
[Trait("Speed", "Slow")]
public class SwapMutantTests
{
    [Theory]
    [InlineData("swap-any-version")]
    [InlineData("swap-without-digest")]
    [Trait("Schedule", "Nightly")]
    public void The_item_checker_catches_a_planted_bug(string bug) => MutantSearch.AssertCaught(
        $"{bug}/{nameof(TableChecker)}", bug, Simulations.Tables,
        static report => report.Verdict.Findings.Any(static finding => finding.Checker == TableChecker.Items));
}
