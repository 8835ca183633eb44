using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>Checks that removed values never reappear and that each put creates one version.</summary>
/// <remarks>
/// Contexts are opaque here, as they are to clients. A write with the context of a response replaces every value in
/// that response, even if the context fails to cover one of its versions.
/// </remarks>
internal static class Removal
{
    /// <summary>Reports values in final reads that an acknowledged write had replaced or deleted.</summary>
    /// <param name="lines">The history of a key.</param>
    public static IEnumerable<string> Returned(IReadOnlyList<HistoryLine> lines)
    {
        var removers = new Dictionary<long, HistoryLine>();
        foreach (var write in lines.Where(static l => l.IsAcknowledgedWrite && l.Nothing is not true))
            foreach (var given in write.Given ?? []) removers.TryAdd(given, write);
        foreach (var (value, client) in LastShown(lines))
            if (removers.TryGetValue(value, out var remover))
                yield return $"Put {value} of {remover.Key} reappeared: the final read at {client} returned it, but {remover.Kind} {remover.Id} by "
                    + $"{remover.Client} had read and replaced it, and was acknowledged.";
    }

    /// <summary>Reports puts that appear more than once in a single response.</summary>
    /// <inheritdoc cref="Returned"/>
    public static IEnumerable<string> Doubled(IReadOnlyList<HistoryLine> lines)
    {
        var found = new HashSet<long>();
        foreach (var read in lines.Where(static l => l.Shown is { Count: > 1 }))
            foreach (var twice in read.Shown!.GroupBy(static id => id).Where(static g => g.Count() > 1))
                if (found.Add(twice.Key))
                    yield return $"Put {twice.Key} of {read.Key} was one request, but {read.Client} received {twice.Count()} versions of it.";
    }

    private static IEnumerable<(long Value, string Client)> LastShown(IEnumerable<HistoryLine> lines) => lines
        .Where(static l => l.AtTheEnd is true)
        .SelectMany(static l => (l.Shown ?? []).Select(id => (Value: id, l.Client))).DistinctBy(static s => s.Value);
}
