using Dynamo.Core;

namespace Dynamo.Bench.Scenarios.Large;

/// <summary>The steps and the shape of the data in the scenarios of large nodes.</summary>
/// <param name="Steps">The selected steps, which run in the order of <see cref="AllSteps"/>.</param>
/// <param name="ValueBytes">The size of an item's payload.</param>
/// <param name="Partitions">The number of partitions of the ring.</param>
/// <param name="Rate">The requests per second that clients send during a step.</param>
internal sealed record LargeOptions(
    IReadOnlyList<string> Steps, int ValueBytes = 1000, int Partitions = 256, int Rate = 200)
{
    public static readonly IReadOnlyList<string> AllSteps =
    [
        "restart", "kill", "missed", "rebuild", "backup", "restore", "join", "join-far", "verify",
    ];

    /// <summary>Returns a usage error, or null if the options are valid.</summary>
    public string? Validate() => ValueBytes is < 1 or > 100_000 ? "--value-bytes must be 1 to 100000."
        : !PartitionId.IsValidCount(Partitions) ? "--partitions must be a power of two, 8 to 65536."
        : Rate is < 1 or > 100_000 ? "--rate must be 1 to 100000."
        : null;
}
