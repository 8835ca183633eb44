using Dynamo.Chaos.Faults;

namespace Dynamo.Chaos;

/// <summary>The validated options of a chaos run.</summary>
internal sealed record ChaosOptions
{
    /// <summary>The duration of the load in minutes: 0.5 to 240.</summary>
    public required double Minutes { get; init; }

    /// <summary>Nodes, 3 to 9.</summary>
    public required int Nodes { get; init; }

    /// <summary>The number of nodes in a second, linked cluster, or 0 for none.</summary>
    public int LinkedNodes { get; init; }

    /// <summary>The seed for faults and load.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The kinds of faults that may happen.</summary>
    public required IReadOnlyList<FaultChoice> Faults { get; init; }

    /// <summary>The maximum size in bytes of large values (one HTTP put in 16), or 0 for none.</summary>
    public int LongValues { get; init; }

    /// <summary>The nodes' storage engine: "sqlite" or "akka-persistence".</summary>
    public string Engine { get; init; } = "sqlite";

    /// <summary>The number of increments in each counter test of a consistent run.</summary>
    public int Increments { get; init; }

    /// <summary>Whether to check that mirrors which are fed by watches equal the store.</summary>
    public bool Watch { get; init; }

    /// <summary>Whether the transfers and other clients use the DynamoDB API.</summary>
    public bool DynamoDb { get; init; }

    /// <summary>The directory for histories, logs and the report.</summary>
    public required string Histories { get; init; }

    /// <summary>The path of the node's DLL.</summary>
    public required string NodeProgram { get; init; }

    /// <summary>The program that drives load through the client library, a DLL; null for none.</summary>
    public required string? ClientProgram { get; init; }

    /// <summary>Whether the report is JSON.</summary>
    public required bool Json { get; init; }
}
