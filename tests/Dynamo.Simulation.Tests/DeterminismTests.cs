using System.Diagnostics;

namespace Dynamo.Simulation.Tests;

/// <summary>The same seed is the same run, in every process.</summary>
public class DeterminismTests
{
    [Theory]
    [InlineData("calm", 3)]
    [InlineData("swarm", 7)]
    [InlineData("disk", 7)]
    public void The_same_seed_gives_the_same_hash_and_another_seed_another(string profile, ulong seed)
    {
        var first = Runs.Of(profile, seed);
        // Runs.Of would return the cached report.
        var second = Simulations.Run(Simulations.Generate(seed, Simulations.FindProfile(profile)!));
        Assert.Equal(first.Hash, second.Hash);
        Assert.Equal(first.Events, second.Events);
        Assert.NotEqual(first.Hash, Runs.Of(profile, seed + 1).Hash);
    }

    [Theory]
    [InlineData(Simulations.Tables)]
    [InlineData(Simulations.Regions)]
    [InlineData(Simulations.Offsite)]
    public void Tables_are_deterministic_too(string profile) => Another_process_gives_the_same_hash(profile, 1);

    [Theory]
    [InlineData("swarm", 11)]
    public void Another_process_gives_the_same_hash(string profile, ulong seed)
    {
        var start = new ProcessStartInfo("dotnet") { RedirectStandardOutput = true };
        foreach (var argument in new[] { typeof(DeterminismTests).Assembly.Location, profile, $"{seed}" })
            start.ArgumentList.Add(argument);
        using var process = Process.Start(start)!;
        var hash = process.StandardOutput.ReadToEnd().Trim();
        process.WaitForExit();
        Assert.Equal(Runs.Of(profile, seed).Hash, hash);
    }

    [Fact]
    public void Tracing_does_not_change_the_hash()
    {
        using var story = new StringWriter();
        var environment = Simulations.Generate(5, Simulations.FindProfile("partition")!);
        var traced = Simulations.Run(environment, story: story);
        Assert.Equal(Runs.Of("partition", 5).Hash, traced.Hash);
        Assert.Contains("the network splits", story.ToString(), StringComparison.Ordinal);
    }
}
