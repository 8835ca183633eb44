using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>What a write changes in an index.</summary>
/// <remarks>
/// An index says which record has which term, and nothing else of the record. So a write that changes no term leaves it alone, and whoever scans it
/// looks into the records that it finds.
/// </remarks>
internal static class TermChanges
{
    /// <summary>The terms that only one of two records of a key has, and whether that is the later one.</summary>
    /// <param name="before">The terms of the earlier record, in order.</param>
    /// <param name="after">Those of the later one.</param>
    public static IEnumerable<(IndexedTerm Term, bool IsNew)> Between(IReadOnlyList<IndexedTerm> before, IReadOnlyList<IndexedTerm> after)
    {
        var (i, j) = (0, 0);
        while (i < before.Count || j < after.Count)
        {
            var order = i == before.Count ? 1 : j == after.Count ? -1 : IndexedTerm.Compare(before[i], after[j]);
            if (order < 0) yield return (before[i], false);
            if (order > 0) yield return (after[j], true);
            if (order <= 0) i++;
            if (order >= 0) j++;
        }
    }
}
