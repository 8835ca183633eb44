using System.Collections.Immutable;

namespace Dynamo.Telemetry;

/// <summary>The gauges of DynamoDB tables. They have no samples while the catalog cannot be read.</summary>
internal static class TableMetrics
{
    public static ImmutableArray<Metric> All =>
    [
        new("dynamo_dynamodb_tables", MetricKind.Gauge, "", "DynamoDB tables in the cluster.",
            static node => node.Tables?.Recent() is { } tables ? [new Sample(tables.Length)] : []),
        PerTable("dynamo_dynamodb_table_items", "", "Items of a table at its last sweep.", static table => table.Items),
        PerTable("dynamo_dynamodb_table_bytes", "By", "Size of a table's items at its last sweep.",
            static table => table.Bytes),
        PerTable("dynamo_dynamodb_indexes_backfilling", "", "Global secondary indexes of a table that are being built.",
            static table => table.Indexes.Count(static index => index.IsBackfilling)),
    ];

    private static Metric PerTable(string name, string unit, string help, Func<TableSummary, long?> value) => new(
        name, MetricKind.Gauge, unit, help,
        node => (node.Tables?.Recent() ?? []).Where(table => value(table) is not null)
            .Select(table => new Sample(value(table)!.Value, "table", table.Name)));
}
