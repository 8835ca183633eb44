namespace Dynamo.Chaos.Checkers;

/// <summary>The timeline of one fault. Times are microseconds since the Unix epoch, as in the history.</summary>
/// <param name="Kind">The fault's name on the command line.</param>
/// <param name="Description">The fault and the affected nodes, for the report.</param>
/// <param name="Began">The start of the injection.</param>
/// <param name="Happened">The end of the injection.</param>
/// <param name="Healing">The start of healing.</param>
/// <param name="Healed">The time at which all nodes could reach each other again.</param>
/// <param name="Silenced">Zero-based indexes of the nodes that could not serve requests.</param>
internal sealed record FaultWindow(
    string Kind, string Description, long Began, long Happened, long Healing, long Healed, IReadOnlyList<int> Silenced)
{
    /// <summary>Whether every node was unavailable, so that a client library could not fail over.</summary>
    public bool AllNodesUnavailable { get; init; }

    /// <summary>Running nodes that were partitioned from the others.</summary>
    public IReadOnlyList<int> Apart { get; init; } = [];

    /// <summary>Whether a node lost its disk.</summary>
    public bool WipedDisk { get; init; }
}
