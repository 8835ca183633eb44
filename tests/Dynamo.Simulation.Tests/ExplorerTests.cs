namespace Dynamo.Simulation.Tests;

public class ExplorerTests
{
    [Fact]
    public void Every_profile_runs_and_a_failure_is_reported_with_its_command()
    {
        using var output = new StringWriter();
        var failing = new RunOptions("partition", 3, Mutant: "write-twice");

        Assert.Equal(1, Explorer.Run([new("calm"), failing], TimeSpan.Zero, output));
        Assert.StartsWith($"FAILED {failing.Command}", output.ToString(), StringComparison.Ordinal);
        Assert.EndsWith("2 seeds, 1 failed", output.ToString().TrimEnd(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--minutes")]
    [InlineData("--minutes", "-1")]
    [InlineData("--minutes", "1,5")]
    [InlineData("--seed", "-1")]
    [InlineData("--profile", "calm,storm")]
    public void Invalid_options_are_rejected(params string[] args) =>
        Assert.Equal(2, Explorer.Run(args, TextWriter.Null));
}
