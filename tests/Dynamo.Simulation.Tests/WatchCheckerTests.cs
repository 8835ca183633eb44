namespace Dynamo.Simulation.Tests;

/// <summary>The checker that compares watch-fed mirrors with the store.</summary>
public class WatchCheckerTests
{
    [Theory]
    [InlineData("1 2", "1 2", 0, true, 0)]
    [InlineData("1", "1", 3, false, 0)]
    [InlineData("1", "1", 1, true, 1)]
    [InlineData("1", "1 2", 0, false, 1)]
    [InlineData("1", null, 0, false, 1)]
    [InlineData(null, "1", 0, false, 1)]
    public void A_difference_or_a_reset_without_faults_is_a_finding(
        string? mirrored, string? stored, int resets, bool isCalm, int findings)
    {
        var (history, verdict) = (new RunHistory { IsCalm = isCalm }, new Verdict());
        history.Mirrors.Add(new MirrorSeen("w1", resets, ValuesOf(mirrored), ValuesOf(stored)));
        new MirrorsEqualTheStore().Check(history, verdict);
        Assert.Equal(findings, verdict.Findings.Count);

        static Dictionary<string, string> ValuesOf(string? puts) => puts is null ? [] : new() { ["k"] = puts };
    }
}
