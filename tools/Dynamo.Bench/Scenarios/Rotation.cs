namespace Dynamo.Bench.Scenarios;

/// <summary>The order in which subjects that run side by side are measured.</summary>
internal static class Rotation
{
    /// <summary>
    /// Returns every subject once per turn. The order rotates with each turn and reverses after a full rotation, so
    /// that no subject always has the same position or predecessor.
    /// </summary>
    public static IEnumerable<T> Of<T>(IReadOnlyList<T> subjects, int turns)
    {
        var count = subjects.Count;
        for (var turn = 0; turn < turns && count > 0; turn++)
        {
            var isReversed = turn / count % 2 == 1;
            for (var i = 0; i < count; i++) yield return subjects[(turn + (isReversed ? count - 1 - i : i)) % count];
        }
    }
}
