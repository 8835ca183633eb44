using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>One node's reads for a backfill, behind which no write by an older definition takes effect.</summary>
/// <remarks>
/// No cache may have an earlier definition when it reads its first page. It is thread-safe. See
/// docs/design/late-writes.md.
/// </remarks>
internal sealed class ConclusiveScan(TableStore store, TableDefinition table)
{
    private const int MaxRemembered = 256;

    // Each new era costs the partition's writers a retry, so the pages of a partition share one.
    private ImmutableSortedDictionary<int, Ballot> _eras = ImmutableSortedDictionary<int, Ballot>.Empty;

    private TableDefinition Table => table;

    /// <summary>Returns the node's scan for a backfill. A failed attempt must not cost the next one new eras.</summary>
    public static ConclusiveScan For(TableStore store, TableDefinition table)
    {
        var scans = store.ConclusiveScans;
        if (scans.TryGetValue(table.Id, out var known) && known.Table.HasTermsOf(table)) return known;
        if (scans.Count >= MaxRemembered) scans.Clear();
        return scans[table.Id] = new ConclusiveScan(store, table);
    }

    /// <summary>Returns whether writes may be in flight that lack some of the terms of a table's definition.</summary>
    public static bool IsNeeded(TableDefinition table, ClusterView? view) => table.ConclusiveAfter is { } id
        ? table.LastIndexId > id
        : table.SchemaVersion > 1 && view?.FormatLevel >= Eras.Level;

    /// <summary>Returns whether a table's latest conclusive backfill has yet to end the writes in flight.</summary>
    public static async Task<bool> IsPending(TableStore store, TableDefinition table) =>
        table is { IsServing: true, Archived: null } && table.LastIndexId > table.ConclusiveAfter
        && (await store.ReadState(table.Id).ConfigureAwait(false)).LastIndexId < table.LastIndexId;

    /// <inheritdoc cref="TableStore.Scan"/>
    public async Task<ScanPage> Read(string bucket, ScanCursor from, PartitionId? through)
    {
        var page = await store.Scan(bucket, from, through: through, eras: _eras).ConfigureAwait(false);
        ImmutableInterlocked.Update(ref _eras, eras => eras.SetItems(page.Eras ?? eras));
        return page;
    }
}
