using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>One node's reads for a backfill, behind which no write with older terms takes effect.</summary>
/// <remarks>
/// No cache may have an earlier definition when it reads its first page. It is thread-safe. See
/// docs/design/late-writes.md.
/// </remarks>
internal sealed class ConclusiveScan(TableStore store)
{
    // Each new era costs the partition's writers a retry, so the pages of a partition share one.
    private ImmutableSortedDictionary<int, Ballot> _eras = ImmutableSortedDictionary<int, Ballot>.Empty;

    /// <summary>Returns whether writes may be in flight that lack some of the terms of a table's definition.</summary>
    public static bool IsNeeded(TableDefinition table, ClusterView? view) => table.ConclusiveAfter is { } id
        ? table.LastIndexId > id
        : table.SchemaVersion > 1 && view?.FormatLevel >= Eras.Level;

    /// <inheritdoc cref="TableStore.Scan"/>
    public async Task<ScanPage> Read(string bucket, ScanCursor from, PartitionId? through)
    {
        var page = await store.Scan(bucket, from, through: through, eras: _eras);
        ImmutableInterlocked.Update(ref _eras, eras => eras.SetItems(page.Eras ?? eras));
        return page;
    }
}
