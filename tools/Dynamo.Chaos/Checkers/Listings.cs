using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>Checks that successful key listings are complete.</summary>
internal static class Listings
{
    /// <summary>
    /// Reports listings that omit a key acknowledged before they began and not deleted before they ended.
    /// </summary>
    /// <remarks>
    /// A listing has the same guarantees as a get. During a partition, fallbacks replace unreachable owners, so a
    /// listing may omit keys that were written on the other side.
    /// </remarks>
    /// <param name="lists">Every list.</param>
    /// <param name="history">The operations on the keys.</param>
    /// <param name="windows">Every fault.</param>
    public static IEnumerable<string> Lacking(
        IReadOnlyCollection<ListLine> lists, IReadOnlyCollection<HistoryLine> history,
        IReadOnlyList<FaultWindow> windows)
    {
        var cuts = windows.Where(static w => w.Apart.Count > 0).ToList();
        var writes = history.Where(static l => l.Kind != LoadKind.Get).ToLookup(static l => l.Key);
        foreach (var list in lists.Where(static l => l.Names is not null).OrderBy(static l => l.Began))
        {
            var missing = writes.Where(key => !list.Names!.Contains(key.Key))
                .Select(key => Kept([.. key], list).FirstOrDefault(put => !cuts.Any(cut => AreApart(put, list, cut))))
                .OfType<HistoryLine>().ToList();
            if (missing.Count == 0) continue;
            var ago = (list.Began - missing[0].Ended) / 1000;
            yield return $"A list by node{list.Node + 1} with {list.Names!.Count} keys claimed to be complete and "
                + $"lacks {missing.Count}: {missing[0].Key}, where put {missing[0].Id} was acknowledged {ago} ms before.";
        }
    }

    /// <summary>Reports final listings that failed or contain a key that has no value.</summary>
    public static IEnumerable<string> WrongAtTheEnd(
        IReadOnlyCollection<ListLine> lists, IReadOnlyCollection<HistoryLine> history)
    {
        var present = history.Where(static l => l is { AtTheEnd: true, Shown.Count: > 0 })
            .Select(static l => l.Key).ToHashSet();
        foreach (var list in lists.Where(static l => l.AtTheEnd))
        {
            if (list.Names is null) yield return $"node{list.Node + 1} cannot list keys after healing: {list.Error}";
            else if (list.Names.FirstOrDefault(name => !present.Contains(name)) is { } ghost)
                yield return $"At the end node{list.Node + 1} lists {ghost}, which has no value.";
        }
    }

    // Returns acknowledged puts that no delete can have removed, directly or through a value that replaced them.
    private static IEnumerable<HistoryLine> Kept(IReadOnlyList<HistoryLine> writes, ListLine list)
    {
        var before = writes.Where(l => l is { Kind: LoadKind.Put, Succeeded: true } && l.Ended < list.Began).ToList();
        if (before.Count == 0) return before;
        var deletes = writes.Where(l => l.Kind == LoadKind.Delete && l.Began <= list.Ended);
        var deleted = Survival.AccountedFor(writes, deletes.SelectMany(static l => l.Given ?? []));
        return before.Where(put => !deleted.Contains(put.Id));
    }

    private static bool AreApart(HistoryLine put, ListLine list, FaultWindow cut) =>
        put.Ended >= cut.Began && list.Ended >= cut.Began && list.Began <= cut.Healed
        && (put.Node is not { } node || cut.Apart.Contains(node) != cut.Apart.Contains(list.Node));
}
