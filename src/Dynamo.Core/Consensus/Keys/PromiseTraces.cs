namespace Dynamo.Core.Consensus;

/// <summary>The rules by which a majority has a row for each item of which any voter has accepted a value.</summary>
/// <remarks>
/// A conclusive scan can then find the key, and end a write that only an absent voter has accepted. Each accept follows
/// the promises of a majority, so it is enough to keep every row whose promise may have been used.
/// </remarks>
internal static class PromiseTraces
{
    /// <summary>Returns whether a group has items, and therefore <see cref="Eras"/>.</summary>
    public static bool HasEras(this ConsensusGroup group) => group.Id.Type == TableType.Name;

    /// <summary>Returns whether the promise that came with a row's accept may be used without a prepare.</summary>
    public static bool AllowsFastPath(this ConsensusGroup group, ConsistentRow row) =>
        row.HasContent || !group.HasEras() || IsNewVacancy(row);

    /// <summary>Returns whether a row without content may be reaped as it is. Otherwise it needs a round.</summary>
    public static bool AllowsReaping(this ConsensusGroup group, ConsistentRow row) =>
        !group.HasEras() || (!row.Accepted.IsNone && row.Promised == row.Accepted.Next() && !IsNewVacancy(row));

    // The write for which it was created is about to follow.
    private static bool IsNewVacancy(ConsistentRow row) =>
        row.Record.Siblings is [{ IsTombstone: true, Timestamp: 0 }]
        && ConsistentRow.VersionOf(row.Record) == row.Accepted.Value;
}
