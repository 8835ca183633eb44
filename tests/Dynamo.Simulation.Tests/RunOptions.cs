namespace Dynamo.Simulation.Tests;

/// <summary>The options of <c>dynamo simulate</c> that determine a run.</summary>
internal sealed record RunOptions(
    string Profile, ulong Seed = 1, int? Nodes = null, int? Ops = null, string? Mutant = null, int LongValues = 0,
    int RoundTrip = 0)
{
    /// <summary>The command that reproduces the run.</summary>
    public string Command => $"dynamo simulate --profile {Profile} --seed {Seed}"
        + $"{Option("nodes", Nodes)}{Option("ops", Ops)}{Option("mutant", Mutant)}"
        + $" --seeds 1 --long-values {LongValues} --round-trip {RoundTrip} --trace";

    public SimulationReport Simulate()
    {
        var environment = Simulations.Generate(Seed, Simulations.FindProfile(Profile)!, Nodes, Ops) with
        {
            LongValues = LongValues,
            RoundTrip = TimeSpan.FromMilliseconds(RoundTrip),
        };
        return Simulations.Run(environment, Mutant);
    }

    private static string Option(string name, object? value) => value is null ? "" : $" --{name} {value}";
}
