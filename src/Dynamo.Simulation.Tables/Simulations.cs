using System.Collections.Immutable;

namespace Dynamo.Simulation.Tables;

/// <summary>The profiles, mutants and experiments of the simulator, including those of the table layer.</summary>
internal static class Simulations
{
    /// <summary>The name of the profile that runs the table layer.</summary>
    public const string Tables = "tables";

    /// <summary>The name of the profile that runs a global table in three clusters.</summary>
    public const string Regions = "regions";

    /// <summary>The name of the profile that destroys a cluster, and restores its off-site backups.</summary>
    public const string Offsite = "offsite";

    /// <summary>The name of the profile that searches a vector index.</summary>
    public const string Vectors = "vectors";

    /// <summary>The name of the profile that delivers a stream to a handler with bad records and outages.</summary>
    public const string Triggers = "triggers";

    public static ImmutableArray<FaultProfile> Profiles { get; } =
    [
        .. FaultProfile.All,
        new(Tables, "DynamoDB tables stay correct under faults, and available during an outage", Trouble.None),
        new(Regions, "the replicas of a global table converge, and no deleted item returns", Trouble.None),
        new(Offsite, "a new cluster restores whole transactions from off-site backups", Trouble.None),
        new(Vectors, "a vector search returns current items, and misses no nearer one", Trouble.None),
        new(Triggers, "a trigger loses no record, and only bad records become dead letters", Trouble.None),
    ];

    public static ImmutableArray<PlantedBug> Bugs { get; } =
    [
        .. PlantedBug.All, .. TableMutant.All, .. StaleReadMutants.All, .. SwapMutants.All, .. RegionHooks.Bugs,
        .. OffsiteMutant.Bugs, .. VectorMutants.All, .. HealthMutants.OfVoters(Tables), FailingJobDrill.Bug,
        .. EraMutants.All,
    ];

    public static IReadOnlyList<PaperExperiment> Experiments { get; } =
    [
        .. PaperExperiment.All,
        new("scale", "how the traffic of tables grows with the number of nodes and tables (not in the paper)",
            static seed => new ScaleExperiment(seed).Run()),
    ];

    public static FaultProfile? FindProfile(string name) => Profiles.FirstOrDefault(profile => profile.Name == name);

    public static PlantedBug? FindBug(string name) => Bugs.FirstOrDefault(bug => bug.Name == name);

    public static PaperExperiment? FindExperiment(string name) =>
        Experiments.FirstOrDefault(experiment => experiment.Name == name);

    /// <inheritdoc cref="SimulationEnvironment.Draw"/>
    public static SimulationEnvironment Generate(
        ulong seed, FaultProfile profile, int? nodes = null, int? operations = null) => profile.Name == Tables
        ? TableEnvironment.Generate(seed, profile, nodes, operations)
        : profile.Name == Vectors ? VectorRun.Generate(seed, profile, nodes, operations)
        : profile.Name == Triggers ? TriggerRun.Generate(seed, profile, nodes, operations)
        : profile.Name is Regions or Offsite
            ? TableEnvironment.Generate(seed, profile, nodes ?? 3, operations) with { Newcomers = 1 }
        : SimulationEnvironment.Draw(seed, profile, nodes, operations);

    /// <inheritdoc cref="SimulationRun.CarryOut"/>
    public static SimulationReport Run(
        SimulationEnvironment environment, string? mutant = null, TextWriter? story = null)
    {
        if (environment.Profile.Name is not (Tables or Regions or Offsite or Vectors or Triggers))
            return SimulationRun.CarryOut(environment, mutant, story);
        var bug = mutant is null ? null
            : FindBug(mutant) ?? throw new ArgumentException($"There is no mutant {mutant}.", nameof(mutant));
        var planted = bug?.Make(new Prng(environment.Seed ^ 0xB06));
        if (environment.Profile.Name == Offsite) return OffsiteRun.Run(environment, planted, story);
        if (environment.Profile.Name == Vectors) return VectorRun.Run(environment, planted, story);
        if (environment.Profile.Name == Triggers) return TriggerRun.Run(environment, planted, story);
        return environment.Profile.Name == Tables
            ? TableRun.Run(environment, planted, story)
            : RegionRun.Run(environment, planted, story);
    }
}
