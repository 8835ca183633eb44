using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>What a client took away stays away, and a request is one version, as far as clients can tell.</summary>
/// <remarks>
/// Nobody looks into a context here. Whoever gives the context of an answer back has replaced what that answer showed,
/// and a version that the context happens not to cover is no excuse.
/// </remarks>
internal static class Removal
{
    /// <summary>Values that are shown when everything has healed, although an acknowledged write had taken them away.</summary>
    /// <param name="lines">The history of a key.</param>
    public static IEnumerable<string> Returned(IReadOnlyList<HistoryLine> lines)
    {
        var takers = new Dictionary<long, HistoryLine>();
        foreach (var write in lines.Where(static l => l.IsAcknowledgedWrite && l.Nothing is not true))
            foreach (var given in write.Given ?? []) takers.TryAdd(given, write);
        foreach (var (value, client) in LastShown(lines))
            if (takers.TryGetValue(value, out var taker))
                yield return $"Put {value} of {taker.Key} is back: {client} shows it at the end, and {taker.Kind} {taker.Id} by "
                    + $"{taker.Client} was given the answer that showed it, and was acknowledged.";
    }

    /// <summary>Puts that one answer showed more than once: their request has become several versions.</summary>
    /// <inheritdoc cref="Returned"/>
    public static IEnumerable<string> Doubled(IReadOnlyList<HistoryLine> lines)
    {
        var found = new HashSet<long>();
        foreach (var read in lines.Where(static l => l.Shown is { Count: > 1 }))
            foreach (var twice in read.Shown!.GroupBy(static id => id).Where(static g => g.Count() > 1))
                if (found.Add(twice.Key))
                    yield return $"Put {twice.Key} of {read.Key} was one request, and {read.Client} was shown {twice.Count()} versions of it.";
    }

    private static IEnumerable<(long Value, string Client)> LastShown(IEnumerable<HistoryLine> lines) => lines
        .Where(static l => l.AtTheEnd is true)
        .SelectMany(static l => (l.Shown ?? []).Select(id => (Value: id, l.Client))).DistinctBy(static s => s.Value);
}
