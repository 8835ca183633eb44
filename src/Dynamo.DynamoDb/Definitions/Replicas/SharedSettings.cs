using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The settings on which the replicas of a table converge: keys, indexes, TTL, billing and stream.</summary>
/// <param name="Definition">A stored definition without any local state, so that equal settings are equal.</param>
/// <param name="ViewType">The view type of the enabled stream, or null.</param>
internal sealed record SharedSettings(string Definition, string? ViewType)
{
    public static SharedSettings Of(TableDefinition table)
    {
        var shared = new TableDefinition(table.Name, $"{Guid.Empty}", table.PartitionKey, table.SortKey)
        {
            Indexes = [.. table.Indexes.Select(static index => index.WithoutState())],
            TimeToLive = table.TimeToLive is { } ttl ? ttl with { IndexId = 0 } : null,
            Settings = new() { IsOnDemand = table.Settings.IsOnDemand, Throughput = table.Settings.Throughput },
        };
        return new SharedSettings(
            Encoding.UTF8.GetString(TableCodec.Encode(shared).Body.Span), table.History?.EnabledStream()?.ViewType);
    }

    public TableDefinition Decode() => TableCodec.Decode(new Value { Body = Encoding.UTF8.GetBytes(Definition) });

    /// <summary>Returns an empty table with these settings, but without a stream.</summary>
    public TableDefinition NewTable(string name)
    {
        var shared = Decode();
        var table = ApplyTo(new TableDefinition(name, TableRuntime.NewId(), shared.PartitionKey, shared.SortKey));
        return table with { Indexes = [.. table.Indexes.Select(static index => index with { IsBackfilling = false })] };
    }

    /// <summary>Returns a table with these settings. A stream ends or begins at the given ends of its log.</summary>
    public TableDefinition ApplyTo(TableDefinition table, DateTimeOffset now, long[] ends)
    {
        table = ApplyTo(table);
        if (table.History!.EnabledStream()?.ViewType == ViewType) return table;
        table = table with { History = table.History.WithoutStream(now, ends) };
        return ViewType is null ? table : new StreamRequest(IsEnabled: true, ViewType).Enable(table, now, ends);
    }

    private TableDefinition ApplyTo(TableDefinition table)
    {
        var shared = Decode();
        var (isOnDemand, throughput) = (shared.Settings.IsOnDemand, shared.Settings.Throughput);
        return table.WithIndexesOf(shared) with
        {
            Settings = table.Settings with { IsOnDemand = isOnDemand, Throughput = throughput },
        };
    }
}
