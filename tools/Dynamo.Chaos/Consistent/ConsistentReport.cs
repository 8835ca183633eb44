using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Consistent;

/// <summary>The result of a run on a consistent bucket type.</summary>
/// <param name="Seed">The seed of the faults and the load.</param>
/// <param name="Where">The description of the testbed.</param>
/// <param name="Faults">The kinds of the injected faults, in order.</param>
/// <param name="Outcomes">The number of requests with each outcome.</param>
/// <param name="CounterWithoutFaults">The counter test before the first fault.</param>
/// <param name="CounterUnderFaults">The counter test during the faults.</param>
/// <param name="Violations">The first violation of linearizability on each key.</param>
/// <param name="Findings">Other failures, such as a key that stayed unavailable.</param>
internal sealed record ConsistentReport(
    ulong Seed, string Where, IReadOnlyList<string> Faults, IReadOnlyDictionary<RegisterOutcome, int> Outcomes,
    CounterResult CounterWithoutFaults, CounterResult CounterUnderFaults, IReadOnlyList<string> Violations,
    IReadOnlyList<string> Findings) : IReport
{
    public bool IsClean =>
        CounterWithoutFaults.IsExact && CounterUnderFaults.IsWithinBounds && Violations.Count == 0 && Findings.Count == 0;

    public IEnumerable<string> Describe() =>
    [
        $"seed {Seed}, {Faults.Count} faults: {string.Join(", ", Faults)}",
        $"requests: {Count(RegisterOutcome.Ok)} succeeded, {Count(RegisterOutcome.ConditionFailed)} failed their condition, "
            + $"{Count(RegisterOutcome.NotApplied)} were rejected, {Count(RegisterOutcome.Unknown)} have an unknown outcome",
        $"counter without faults: {CounterWithoutFaults}: {(CounterWithoutFaults.IsExact ? "exact" : "not exact")}",
        $"counter under faults: {CounterUnderFaults}: {(CounterUnderFaults.IsWithinBounds ? "within" : "out of")} bounds",
        .. Violations.Select(static violation => $"not linearizable: {violation}"),
        .. Findings,
        IsClean ? "clean" : "wrong",
    ];

    private int Count(RegisterOutcome outcome) => Outcomes.GetValueOrDefault(outcome);
}
