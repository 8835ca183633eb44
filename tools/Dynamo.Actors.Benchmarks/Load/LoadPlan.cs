using Dynamo.Cli.Bench;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>The parameters of a load, shared by all systems under test.</summary>
internal sealed record LoadPlan
{
    public const string Usage = """
        [--mix a|b|c|f|get|put] [--in-flight 64 | --rate PER_SECOND] [--seconds 10] [--warm-up 3] [--key-choice uniform|zipfian|latest]
        [--keys 10000] [--value-bytes 100] [--no-load true] [--seed 1]
        """;

    /// <summary>The proportions of the operation types.</summary>
    public required Mix Mix { get; init; }

    /// <summary>One of <see cref="BenchKeyDistribution.Names"/>.</summary>
    public required string KeyChoice { get; init; }

    /// <summary>The number of keys.</summary>
    public required long Keys { get; init; }

    /// <summary>The size of values.</summary>
    public required int ValueBytes { get; init; }

    /// <summary>The number of operations in flight in a closed loop.</summary>
    public required int InFlight { get; init; }

    /// <summary>Operations begun per second in an open loop; 0 for a closed one.</summary>
    public required long Rate { get; init; }

    /// <summary>The duration of the measurement.</summary>
    public required TimeSpan Length { get; init; }

    /// <summary>The duration of the warm-up, which is not counted.</summary>
    public required TimeSpan WarmUp { get; init; }

    /// <summary>Whether every key is written once before the load starts.</summary>
    public required bool Loads { get; init; }

    /// <summary>The random seed for operations.</summary>
    public required int Seed { get; init; }

    /// <summary>Parses a plan from the command line.</summary>
    /// <exception cref="UsageException">An option is invalid.</exception>
    public static LoadPlan Read(Arguments arguments)
    {
        var choice = arguments.Text("--key-choice", "uniform");
        return new LoadPlan
        {
            Mix = Mix.Find(arguments.Text("--mix", "a")) ?? throw new UsageException($"Unknown --mix value {arguments.Text("--mix")}."),
            KeyChoice = Cli.Bench.BenchKeyDistribution.Names.Contains(choice) ? choice : throw new UsageException($"Unknown --key-choice value {choice}."),
            Keys = InRange("--keys", 10_000, 1, 1_000_000_000),
            ValueBytes = (int)InRange("--value-bytes", 100, 0, 16 << 20),
            InFlight = (int)InRange("--in-flight", 64, 1, 100_000),
            Rate = InRange("--rate", 0, 0, 1_000_000),
            Length = TimeSpan.FromSeconds(InRange("--seconds", 10, 1, 86_400)),
            WarmUp = TimeSpan.FromSeconds(InRange("--warm-up", 3, 0, 3600)),
            Loads = arguments.Text("--no-load", "false") != "true",
            Seed = (int)InRange("--seed", 1, 0, int.MaxValue),
        };

        long InRange(string name, long defaultValue, long least, long most) => arguments.Number(name, defaultValue) is var n && n >= least && n <= most
            ? n : throw new UsageException($"{name} is {n}; it must be {least} to {most}.");
    }
}
