using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>Checks that acknowledged writes are not lost and that replaced values are not resurrected.</summary>
internal static class Survival
{
    /// <summary>Reports acknowledged or observed values that are neither stored nor replaced.</summary>
    /// <remarks>
    /// A stored value accounts, transitively, for every value that its writer had read. Tombstones are reaped, so any
    /// delete that may have taken effect also accounts for the values that it had read; <see cref="Resurrected"/> and
    /// <see cref="Removal"/> check the opposite direction. A value that was read but never acknowledged may have
    /// existed on a single disk, so it may be lost when a disk is wiped.
    /// </remarks>
    /// <param name="lines">The history of a key.</param>
    /// <param name="present">The IDs of the puts whose values are stored.</param>
    /// <param name="windows">Every fault.</param>
    public static IEnumerable<string> Lost(IReadOnlyList<HistoryLine> lines, IReadOnlySet<long> present, IReadOnlyList<FaultWindow> windows)
    {
        var survivors = AccountedFor(
            lines, present.Concat(lines.Where(static l => l.Kind == LoadKind.Delete && l.Nothing is not true).SelectMany(static l => l.Given ?? [])));
        foreach (var put in lines.Where(l => l is { Kind: LoadKind.Put, Succeeded: true } && !survivors.Contains(l.Id)))
            yield return $"Put {put.Id} of {put.Key} by {put.Client} was acknowledged and is neither stored nor replaced.";
        var acknowledged = lines.Where(static l => l is { Kind: LoadKind.Put, Succeeded: true }).Select(static l => l.Id).ToHashSet();
        foreach (var shown in lines.SelectMany(static l => l.Shown ?? []).Distinct().Where(id => !survivors.Contains(id) && !acknowledged.Contains(id)))
            if (!windows.Any(w => w.WipedDisk && lines.All(l => l.Began < w.Happened || l.Shown?.Contains(shown) != true)))
                yield return $"Put {shown} of {lines[0].Key} was read by a client and is neither stored nor replaced.";
    }

    /// <summary>Returns the given puts and, transitively, all puts that their writers had read.</summary>
    public static HashSet<long> AccountedFor(IEnumerable<HistoryLine> lines, IEnumerable<long> puts)
    {
        var given = lines.Where(static l => l.Kind == LoadKind.Put).ToDictionary(static l => l.Id, static l => l.Given ?? []);
        var all = new HashSet<long>(puts);
        var open = new Queue<long>(all);
        while (open.TryDequeue(out var one))
            foreach (var replaced in given.GetValueOrDefault(one, []))
                if (all.Add(replaced)) open.Enqueue(replaced);
        return all;
    }

    /// <summary>Reports stored versions that the context of an acknowledged write covers.</summary>
    /// <remarks>
    /// This decodes contexts, so it detects more than <see cref="Removal"/> but shares the nodes' assumptions.
    /// </remarks>
    public static IEnumerable<string> Resurrected(IReadOnlyList<HistoryLine> lines, KeyEnding ending, ContextCodec contexts)
    {
        var present = ending.Merged.Siblings;
        if (present.IsEmpty) yield break;
        var key = Key.Of(SharedLoadState.Bucket, ending.Key);
        foreach (var write in lines.Where(static l => l.IsAcknowledgedWrite && l.Nothing is not true && l.Context is not null))
        {
            if (!contexts.TryDecode(key, Convert.FromBase64String(write.Context!), out var context, out var error))
            {
                yield return $"{write.Kind} {write.Id} of {ending.Key} was acknowledged with an invalid context: {error}";
                continue;
            }

            foreach (var sibling in present)
                if (!sibling.IsTombstone && context.Vector.Covers(sibling.Dot))
                    yield return $"Put {KeyEnding.PutOf(sibling)} of {ending.Key} is stored although {write.Kind} {write.Id} by {write.Client} had replaced it.";
        }
    }
}
