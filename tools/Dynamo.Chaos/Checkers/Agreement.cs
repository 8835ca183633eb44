using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>
/// Checks that owners converge, that final reads match them, and that no read returns an unwritten value.
/// </summary>
internal static class Agreement
{
    /// <summary>Reports a key whose owners differ or have a corrupt row.</summary>
    public static IEnumerable<string> Diverged(KeyEnding ending)
    {
        if (ending.Owners.All(owner => owner.Record is { } record && record.Equals(ending.Merged))) yield break;
        yield return $"The owners of {ending.Key} differ: "
            + string.Join(" | ", ending.Owners.Select(static owner => $"{owner.Owner} {owner.Record?.ToString() ?? "a damaged row"}"));
    }

    /// <summary>Reports final reads that failed or differ from the owners' stores.</summary>
    public static IEnumerable<string> WrongLastReads(IReadOnlyList<HistoryLine> lines, KeyEnding ending)
    {
        var present = ending.Puts;
        foreach (var read in lines.Where(static l => l is { AtTheEnd: true, Kind: LoadKind.Get }))
        {
            if (!read.Succeeded) yield return $"{read.Key} cannot be read at {read.Client} after healing: {read.Error}";
            else if (!present.SetEquals(read.Shown ?? []))
                yield return $"The final read at {read.Client} returned [{string.Join(", ", read.Shown ?? [])}] of {read.Key}, "
                    + $"but the owners store [{string.Join(", ", present.Order())}].";
        }
    }

    /// <summary>Reports final reads that failed or differ from each other.</summary>
    public static IEnumerable<string> DifferingLastReads(IReadOnlyList<HistoryLine> lines)
    {
        var last = lines.Where(static l => l.AtTheEnd is true).ToList();
        foreach (var read in last.Where(static l => !l.Succeeded))
            yield return $"{read.Key} cannot be read at {read.Client} after healing: {read.Error}";
        var answers = last.Where(static l => l.Succeeded).GroupBy(static l => string.Join(' ', (l.Shown ?? []).Order())).ToList();
        if (answers.Count > 1)
            yield return $"{last[0].Key} at the end: " + string.Join(" | ", answers.Select(static a => $"{a.First().Client} shows [{a.Key}]"));
    }

    /// <summary>Reports values that were read or stored without having been written to the key.</summary>
    /// <param name="lines">The history of a key.</param>
    /// <param name="present">The IDs of the puts whose values are stored.</param>
    public static IEnumerable<string> Phantoms(IReadOnlyList<HistoryLine> lines, IEnumerable<long> present)
    {
        var began = lines.Where(static l => l.Kind == LoadKind.Put).ToDictionary(static l => l.Id, static l => l.Began);
        foreach (var line in lines)
            foreach (var shown in line.Shown ?? [])
                if (began.GetValueOrDefault(shown, long.MaxValue) > line.Ended)
                    yield return $"{line.Kind} {line.Id} of {line.Key} returned {shown}, which had not been written.";
        foreach (var one in present)
            if (!began.ContainsKey(one)) yield return $"{one} is stored under {lines[0].Key} but was never written.";
    }
}
