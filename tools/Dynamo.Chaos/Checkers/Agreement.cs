using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>
/// Checks that owners converge, that final reads match them, and that no read returns an unwritten value.
/// </summary>
internal static class Agreement
{
    /// <summary>A sentence when the owners of a key differ or one cannot read its row.</summary>
    public static IEnumerable<string> Diverged(KeyEnding ending)
    {
        if (ending.Owners.All(owner => owner.Record is { } record && record.Equals(ending.Merged))) yield break;
        yield return $"The owners of {ending.Key} differ: "
            + string.Join(" | ", ending.Owners.Select(static owner => $"{owner.Owner} {owner.Record?.ToString() ?? "a damaged row"}"));
    }

    /// <summary>Gets after everything had healed that failed or showed something else than the owners hold.</summary>
    public static IEnumerable<string> WrongLastReads(IReadOnlyList<HistoryLine> lines, KeyEnding ending)
    {
        var there = ending.Puts;
        foreach (var read in lines.Where(static l => l is { AtTheEnd: true, Kind: LoadKind.Get }))
        {
            if (!read.Succeeded) yield return $"{read.Key} cannot be read at {read.Client} when everything has healed: {read.Error}";
            else if (!there.SetEquals(read.Shown ?? []))
                yield return $"At the end {read.Client} was shown [{string.Join(", ", read.Shown ?? [])}] of {read.Key}, "
                    + $"where [{string.Join(", ", there.Order())}] is.";
        }
    }

    /// <summary>Gets after everything had healed that failed, or of which one showed something else than the others.</summary>
    public static IEnumerable<string> DifferingLastReads(IReadOnlyList<HistoryLine> lines)
    {
        var last = lines.Where(static l => l.AtTheEnd is true).ToList();
        foreach (var read in last.Where(static l => !l.Succeeded))
            yield return $"{read.Key} cannot be read at {read.Client} when everything has healed: {read.Error}";
        var answers = last.Where(static l => l.Succeeded).GroupBy(static l => string.Join(' ', (l.Shown ?? []).Order())).ToList();
        if (answers.Count > 1)
            yield return $"{last[0].Key} at the end: " + string.Join(" | ", answers.Select(static a => $"{a.First().Client} shows [{a.Key}]"));
    }

    /// <summary>Values that nobody had written under the key before they were seen.</summary>
    /// <param name="lines">The history of a key.</param>
    /// <param name="there">The puts whose values are there.</param>
    public static IEnumerable<string> Phantoms(IReadOnlyList<HistoryLine> lines, IEnumerable<long> there)
    {
        var began = lines.Where(static l => l.Kind == LoadKind.Put).ToDictionary(static l => l.Id, static l => l.Began);
        foreach (var line in lines)
            foreach (var shown in line.Shown ?? [])
                if (began.GetValueOrDefault(shown, long.MaxValue) > line.Ended)
                    yield return $"{line.Kind} {line.Id} of {line.Key} returned {shown}, which had not been written.";
        foreach (var one in there)
            if (!began.ContainsKey(one)) yield return $"{one} is stored under {lines[0].Key} but was never written.";
    }
}
