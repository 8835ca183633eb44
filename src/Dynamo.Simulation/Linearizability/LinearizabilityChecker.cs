namespace Dynamo.Simulation.Linearizability;

/// <summary>Checks that each key of a history behaves as one register whose versions grow.</summary>
/// <remarks>It knows only what clients sent and received, and when.</remarks>
internal static class LinearizabilityChecker
{
    /// <summary>Returns a message for the first violation on each key. Keys start absent.</summary>
    /// <param name="history">The operations on all keys, in any order.</param>
    /// <param name="clockSkew">The microseconds by which a value may expire early or late.</param>
    public static IReadOnlyList<string> Check(IEnumerable<RegisterOperation> history, long clockSkew = 0) =>
    [
        .. history.GroupBy(static operation => operation.Key, StringComparer.Ordinal)
            .OrderBy(static key => key.Key, StringComparer.Ordinal)
            .Select(key => CheckKey([.. key], clockSkew))
            .OfType<string>(),
    ];

    private static string? CheckKey(List<RegisterOperation> history, long clockSkew)
    {
        var puts = history.Where(static o => o.Action == RegisterAction.Put).ToDictionary(static put => put.Id);
        foreach (var get in history.Where(static o => o is { Action: RegisterAction.Get, Outcome: RegisterOutcome.Ok }))
        {
            if (get.Value == 0) continue;
            if (!puts.TryGetValue(get.Value, out var put)) return $"{get} returned a value that no client wrote.";
            if (Contradiction(get, put) is { } contradiction) return $"{get} returned the value of {put}, {contradiction}.";
            // A put whose value was read took effect before that read ended, whatever its own client was told.
            var ended = put.Outcome == RegisterOutcome.Ok ? Math.Min(put.Ended, get.Ended) : get.Ended;
            puts[put.Id] = put with { Outcome = RegisterOutcome.Ok, Version = get.Version, Ended = ended };
        }

        List<RegisterOperation> applied =
            [.. puts.Values.Where(static put => put.Outcome == RegisterOutcome.Ok).OrderBy(static put => put.Version)];
        foreach (var (earlier, later) in applied.Zip(applied.Skip(1)))
        {
            if (earlier.Version == later.Version) return $"{earlier} and {later} have the same version.";
            if (later.Ended < earlier.Began) return $"{earlier} has a lower version than the earlier {later}.";
        }

        var resolved = history.Select(operation => puts.GetValueOrDefault(operation.Id, operation));
        return new LinearizationSearch(applied, clockSkew).Run(resolved.Where(IsInformative));
    }

    private static string? Contradiction(RegisterOperation get, RegisterOperation put) => put.Outcome switch
    {
        RegisterOutcome.NotApplied or RegisterOutcome.ConditionFailed => "which must never take effect",
        RegisterOutcome.Ok when put.Version != get.Version => "but with another version",
        _ => get.Ended < put.Began ? "which had not begun" : null,
    };

    private static bool IsInformative(RegisterOperation operation) => operation.Action == RegisterAction.Get
        ? operation.Outcome == RegisterOutcome.Ok
        : operation.Outcome != RegisterOutcome.NotApplied;
}
