using Dynamo.Chaos.Faults;

namespace Dynamo.Chaos;

/// <summary>What a run is told.</summary>
internal sealed record ChaosOptions
{
    /// <summary>How long clients are at work, in minutes: 0.5 to 240.</summary>
    public required double Minutes { get; init; }

    /// <summary>Nodes, 3 to 9.</summary>
    public required int Nodes { get; init; }

    /// <summary>Nodes of a second cluster that is linked with the first one, 3 to 5; 0 for none.</summary>
    public int Elsewhere { get; init; }

    /// <summary>What faults and load are drawn from.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The kinds of faults that may happen.</summary>
    public required IReadOnlyList<FaultChoice> Faults { get; init; }

    /// <summary>Bytes of the longest of those values that are long, one in sixteen of what is put over HTTP; 0 when all are short.</summary>
    public int LongValues { get; init; }

    /// <summary>The nodes' storage engine: "sqlite" or "akka-persistence".</summary>
    public string Engine { get; init; } = "sqlite";

    /// <summary>Where histories, logs and the report are kept.</summary>
    public required string Histories { get; init; }

    /// <summary>The program of a node, a DLL.</summary>
    public required string NodeProgram { get; init; }

    /// <summary>The program that drives load through the client library, a DLL; null for none.</summary>
    public required string? ClientProgram { get; init; }

    /// <summary>Whether the report is JSON.</summary>
    public required bool Json { get; init; }
}
