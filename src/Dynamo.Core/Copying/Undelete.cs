using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Computes the write that restores a key from a backup of the same cluster.</summary>
/// <remarks>
/// A tombstone covers the backup's dots, so merging them would change nothing. Deleted values are written again under
/// new dots, with a clock that covers the tombstone. Values that were overwritten since the backup stay overwritten.
/// </remarks>
/// <param name="stamp">A positive number above that of every earlier run.</param>
/// <param name="now">The current time.</param>
internal sealed class Undelete(ulong stamp, Instant now)
{
    private static readonly NodeId Node = new("restore");

    /// <summary>Returns the record to merge; empty if the cluster lacks nothing.</summary>
    /// <param name="backup">The key's record in the backup.</param>
    /// <param name="held">The cluster's record, including tombstones.</param>
    /// <param name="isVisible">Whether readers of the cluster find the key.</param>
    public Record Change(Record backup, Record held, bool isVisible) => backup.Rows is null
        ? Restore(backup, held, isVisible)
        : CopiedVersions.CombineRows(backup, held, (saved, row) => Restore(saved, row, CopiedVersions.HasLiveValue(row)));

    private Record Restore(Record backup, Record held, bool isVisible)
    {
        var values = backup.Siblings.RemoveAll(sibling => sibling.IsHidden(now));
        if (values.IsEmpty) return Record.Empty;
        if (isVisible || held.IsEmpty)
            return values.All(value => held.Clock.Covers(value.Dot)) ? Record.Empty : backup;

        // Last-write-wins must prefer the values to the tombstone, and keep their order.
        var timestamp = Math.Max(now.Microseconds, held.LatestTimestamp + 1);
        var written = values.OrderBy(static value => value.Timestamp).ThenBy(static value => value.Dot)
            .Select((value, i) => value with { Dot = new Dot(WriterOf(value.Dot), stamp), Timestamp = timestamp + i })
            .OrderBy(static value => value.Dot).ToImmutableArray();
        var clock = written.Aggregate(
            held.Clock.Merge(backup.Clock),
            (all, value) => all.With(new DotRange(value.Dot.Replica, 1, stamp)));
        return CopiedVersions.Of(clock, written);
    }

    // A writer derived from the old dot makes concurrent runs converge on one version. A counter entry from Riak
    // keeps its writer, so that the next entry from Riak replaces it instead of adding to it.
    private static ReplicaId WriterOf(Dot dot) => ForeignVersions.IsForeign(dot) ? dot.Replica
        : new ReplicaId(Node, Math.Max(1, StableHash.Of($"{dot.Replica.Node}/{dot.Replica.Generation}/{dot.Counter}")));
}
