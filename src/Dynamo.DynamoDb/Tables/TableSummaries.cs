using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The source of a node's <see cref="TableDirectory"/>. It needs no DynamoDB port.</summary>
internal static class TableSummaries
{
    private const int MaxParallelReads = 32;

    /// <summary>Makes a node's telemetry read its tables through a port.</summary>
    public static void Attach(NodeTelemetry telemetry, INodePort node)
    {
        var catalog = new Catalog(node, TimeProvider.System);
        telemetry.Tables.Source = withHistories => Read(node, catalog, withHistories);
    }

    /// <summary>Returns a table's counts and sizes, or null if they cannot be read.</summary>
    /// <remarks>They are estimates in another partition, whose failure must not hide the table's definition.</remarks>
    public static async Task<TableStatistics?> TryReadStatistics(INodePort node, TableDefinition table)
    {
        try
        {
            return await TableStatistics.Read(node, table).ConfigureAwait(false);
        }
        catch (ApiException)
        {
            return null;
        }
    }

    private static async Task<TableListing> Read(INodePort node, Catalog catalog, bool withHistories)
    {
        try
        {
            List<TableSummary> summaries = [];
            var all = await catalog.List().ConfigureAwait(false);
            var histories = withHistories ? TryReadHistories(node, catalog, all) : null;
            foreach (var tables in all.Chunk(MaxParallelReads))
                summaries.AddRange(await Task.WhenAll(tables.Select(t => Summarize(node, t))).ConfigureAwait(false));
            return new TableListing([.. summaries])
            {
                Histories = histories is null ? null : await histories.ConfigureAwait(false),
            };
        }
        catch (ApiException error)
        {
            return new TableListing([], error.Message);
        }
    }

    // The logs are in other partitions, whose failure must not hide the tables.
    private static async Task<ImmutableSortedDictionary<string, HistorySummary>?> TryReadHistories(
        INodePort node, Catalog catalog, IEnumerable<TableDefinition> tables)
    {
        try
        {
            var sizes = await Histories.ReadSizes(node, catalog, tables).ConfigureAwait(false);
            return sizes.Where(static size => size.LogBytes + size.BackupBytes > 0).ToImmutableSortedDictionary(
                static size => size.Table, static size => new HistorySummary(size.LogBytes, size.BackupBytes),
                StringComparer.Ordinal);
        }
        catch (ApiException)
        {
            return null;
        }
    }

    private static async Task<TableSummary> Summarize(INodePort node, TableDefinition table)
    {
        var statistics = await TryReadStatistics(node, table).ConfigureAwait(false);
        return new TableSummary(
            table.Name, table.Id, table.Status, [.. table.Keys.Select(static key => key.Name)], statistics?.ItemCount,
            statistics?.SizeBytes, table.TimeToLive?.Attribute,
            [.. table.Indexes.Select(static i => new IndexSummary(i.Name, i.IsLocal, i.IsBackfilling))]);
    }
}
