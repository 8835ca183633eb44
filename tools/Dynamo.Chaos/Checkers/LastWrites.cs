using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>Checks that under last-write-wins no earlier write survives a later one.</summary>
internal static class LastWrites
{
    /// <summary>Reports values that survived a later acknowledged put, missing values and siblings.</summary>
    /// <remarks>A put precedes another if it was acknowledged or read before the other began.</remarks>
    public static IEnumerable<string> Outlived(IReadOnlyList<HistoryLine> lines)
    {
        var puts = lines.Where(static l => l.Kind == LoadKind.Put).ToDictionary(static l => l.Id);
        var reads = lines.Where(static l => l is { AtTheEnd: true, Succeeded: true }).ToList();
        if (reads.Count == 0) yield break;
        var present = reads.SelectMany(static l => l.Shown ?? []).Distinct().ToList();
        foreach (var earlier in present.Where(puts.ContainsKey).Select(id => puts[id]))
        {
            var known = lines.Where(l => l.Shown?.Contains(earlier.Id) == true).Select(static l => l.Ended)
                .Append(earlier.Succeeded ? earlier.Ended : long.MaxValue).Min();
            if (puts.Values.FirstOrDefault(l => l.Succeeded && l.Began > known) is { } later)
                yield return $"Put {earlier.Id} of {earlier.Key} has outlived put {later.Id} by {later.Client}, "
                    + $"which began {(later.Began - known) / 1000} ms after it was first acknowledged or read, and was acknowledged.";
        }

        var kept = puts.Values.FirstOrDefault(put => put.Succeeded && !MayBeDeleted(put, lines));
        if (present.Count == 0 && kept is not null)
            yield return $"Put {kept.Id} of {kept.Key} by {kept.Client} was acknowledged and never deleted, but is missing.";
        if (reads.Any(static l => l.Shown is { Count: > 1 }))
            yield return $"{reads[0].Key} has siblings despite last-write-wins.";
    }

    // A delete that failed may take effect at any time.
    private static bool MayBeDeleted(HistoryLine put, IReadOnlyList<HistoryLine> lines) =>
        lines.Any(l => l.Kind == LoadKind.Delete && (!l.Succeeded || l.Ended > put.Began));
}
