using System.Collections.Immutable;

namespace Dynamo.Telemetry;

/// <summary>The DynamoDB tables of the cluster, for one node's status, console and gauges. It is thread-safe.</summary>
/// <remarks>The catalog is read only on demand, so a node that is not being monitored sends nothing.</remarks>
internal sealed class TableDirectory(TimeProvider time)
{
    private static readonly TimeSpan GaugeLifetime = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task _refresh = Task.CompletedTask;
    private long? _refreshedAt;
    private volatile TableListing? _recent;

    /// <summary>The function that reads the catalog, set by the runtime. It reports failures in its result.</summary>
    public Func<Task<TableListing>>? Source { private get; set; }

    /// <summary>Reads the current tables.</summary>
    public Task<TableListing> Read() => Source?.Invoke() ?? Task.FromResult(new TableListing([]));

    /// <summary>Returns the result of the last refresh, or null if there is none, and starts the next.</summary>
    public ImmutableArray<TableSummary>? Recent()
    {
        _ = Refresh();
        return _recent is { Error: null } listing ? listing.Tables : null;
    }

    /// <summary>Reads the tables for <see cref="Recent"/>, unless a read is in flight or has just been made.</summary>
    public Task Refresh()
    {
        lock (_lock)
        {
            if (!_refresh.IsCompleted || (_refreshedAt is { } at && time.GetElapsedTime(at) < GaugeLifetime))
                return _refresh;
            _refreshedAt = time.GetTimestamp();
            return _refresh = Task.Run(async () => _recent = await Read().ConfigureAwait(false));
        }
    }
}

/// <summary>The tables by name, or the reason why they cannot be read.</summary>
internal sealed record TableListing(ImmutableArray<TableSummary> Tables, string? Error = null);

/// <summary>One DynamoDB table.</summary>
/// <param name="Name">The table's name.</param>
/// <param name="Id">The table's id, which is the name of its sorted bucket.</param>
/// <param name="Status">ACTIVE or DELETING.</param>
/// <param name="Keys">The names of its key attributes.</param>
/// <param name="Items">The number of items at the last sweep, or null if that cannot be read.</param>
/// <param name="Bytes">The size of the items at the last sweep, or null if that cannot be read.</param>
/// <param name="TtlAttribute">The TTL attribute, or null if TTL is disabled.</param>
/// <param name="Indexes">Its secondary indexes.</param>
internal sealed record TableSummary(
    string Name, string Id, string Status, ImmutableArray<string> Keys, long? Items, long? Bytes, string? TtlAttribute,
    ImmutableArray<IndexSummary> Indexes);

/// <summary>A secondary index of a <see cref="TableSummary"/>.</summary>
internal sealed record IndexSummary(string Name, bool IsLocal, bool IsBackfilling);
