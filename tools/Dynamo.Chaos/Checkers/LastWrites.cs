using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>Where the last write wins, no earlier one outlives it.</summary>
internal static class LastWrites
{
    /// <summary>What is left at the end, although a put that began later was acknowledged; or that nothing is.</summary>
    /// <remarks>
    /// A put is earlier than another one when it had been acknowledged, or shown to somebody, before that began.
    /// </remarks>
    public static IEnumerable<string> Outlived(IReadOnlyList<HistoryLine> lines)
    {
        var puts = lines.Where(static l => l.Kind == LoadKind.Put).ToDictionary(static l => l.Id);
        var reads = lines.Where(static l => l is { AtTheEnd: true, Succeeded: true }).ToList();
        if (reads.Count == 0) yield break;
        var there = reads.SelectMany(static l => l.Shown ?? []).Distinct().ToList();
        foreach (var earlier in there.Where(puts.ContainsKey).Select(id => puts[id]))
        {
            var known = lines.Where(l => l.Shown?.Contains(earlier.Id) == true).Select(static l => l.Ended)
                .Append(earlier.Succeeded ? earlier.Ended : long.MaxValue).Min();
            if (puts.Values.FirstOrDefault(l => l.Succeeded && l.Began > known) is { } later)
                yield return $"Put {earlier.Id} of {earlier.Key} has outlived put {later.Id} by {later.Client}, "
                    + $"which began {(later.Began - known) / 1000} ms after it was known to be there, and was acknowledged.";
        }

        var kept = puts.Values.FirstOrDefault(put => put.Succeeded && !MayBeDeleted(put, lines));
        if (there.Count == 0 && kept is not null)
            yield return $"Put {kept.Id} of {kept.Key} by {kept.Client} was acknowledged, nobody deleted it, and nothing is there.";
        if (reads.Any(static l => l.Shown is { Count: > 1 }))
            yield return $"{reads[0].Key} has siblings, where the last write wins.";
    }

    // A delete that failed may take effect at any time.
    private static bool MayBeDeleted(HistoryLine put, IReadOnlyList<HistoryLine> lines) =>
        lines.Any(l => l.Kind == LoadKind.Delete && (!l.Succeeded || l.Ended > put.Began));
}
