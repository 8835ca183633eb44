using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>What was acknowledged is there or was replaced by who had read it, and what was replaced stays away.</summary>
internal static class Survival
{
    /// <summary>Acknowledged puts and shown values that nobody can account for.</summary>
    /// <remarks>
    /// Back from what is there: a value that is there accounts for all that its writer had read, and so on. A delete leaves nothing
    /// to see after a while, so each that may have taken effect accounts for what it had read; whether it was right to
    /// go is the question of <see cref="Resurrected"/> and <see cref="Removal"/>. What was shown and never acknowledged may have
    /// lain on one disk alone, and gone with it.
    /// </remarks>
    /// <param name="lines">The history of a key.</param>
    /// <param name="there">The puts whose values are there.</param>
    /// <param name="windows">Every fault.</param>
    public static IEnumerable<string> Lost(IReadOnlyList<HistoryLine> lines, IReadOnlySet<long> there, IReadOnlyList<FaultWindow> windows)
    {
        var survivors = AccountedFor(
            lines, there.Concat(lines.Where(static l => l.Kind == LoadKind.Delete && l.Nothing is not true).SelectMany(static l => l.Given ?? [])));
        foreach (var put in lines.Where(l => l is { Kind: LoadKind.Put, Succeeded: true } && !survivors.Contains(l.Id)))
            yield return $"Put {put.Id} of {put.Key} by {put.Client} was acknowledged and is neither there nor replaced.";
        var acknowledged = lines.Where(static l => l is { Kind: LoadKind.Put, Succeeded: true }).Select(static l => l.Id).ToHashSet();
        foreach (var shown in lines.SelectMany(static l => l.Shown ?? []).Distinct().Where(id => !survivors.Contains(id) && !acknowledged.Contains(id)))
            if (!windows.Any(w => w.TookDisk && lines.All(l => l.Began < w.Happened || l.Shown?.Contains(shown) != true)))
                yield return $"Put {shown} of {lines[0].Key} was shown to a client and is neither there nor replaced.";
    }

    /// <summary>Some puts, all that their writers had read, what the writers of that had read, and so on.</summary>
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

    /// <summary>Versions that are there although an acknowledged write had been given a context that covers them.</summary>
    /// <remarks>This looks into contexts, and so sees more than <see cref="Removal"/> and shares what nodes take for granted.</remarks>
    public static IEnumerable<string> Resurrected(IReadOnlyList<HistoryLine> lines, KeyEnding ending, ContextCodec contexts)
    {
        var there = ending.Merged.Siblings;
        if (there.IsEmpty) yield break;
        var key = Key.Of(SharedLoadState.Bucket, ending.Key);
        foreach (var write in lines.Where(static l => l.IsAcknowledgedWrite && l.Nothing is not true && l.Context is not null))
        {
            if (!contexts.TryDecode(key, Convert.FromBase64String(write.Context!), out var context, out var error))
            {
                yield return $"{write.Kind} {write.Id} of {ending.Key} was acknowledged with a context that is none: {error}";
                continue;
            }

            foreach (var sibling in there)
                if (!sibling.IsTombstone && context.Vector.Covers(sibling.Dot))
                    yield return $"Put {KeyEnding.PutOf(sibling)} of {ending.Key} is there, though {write.Kind} {write.Id} by {write.Client} had replaced it.";
        }
    }
}
