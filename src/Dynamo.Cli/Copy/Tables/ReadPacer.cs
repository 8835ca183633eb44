using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The response to a paced read, the number of items that it covers, and its cost in read units.</summary>
internal sealed record PacedRead<T>(T Response, int Items, double Units);

/// <summary>Keeps the reads of each source table within its <see cref="ReadBudget"/>. Thread-safe.</summary>
internal sealed class ReadPacer(CopyOptions options, CopyReport report)
{
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, ReadBudget> _budgets = [];
    private readonly HashSet<string> _exempt = [];
    private long? _warnedAt;

    /// <summary>The maximum number of items to scan per second; null for no limit.</summary>
    public int? ItemRate => options.Rate;

    /// <summary>Lifts the default budget of a table, until the source throttles a read of it.</summary>
    public void Exempt(string table)
    {
        lock (_lock) _exempt.Add(table);
    }

    /// <summary>Returns whether the reads of a table have a budget.</summary>
    public bool IsPaced(TableDefinition table)
    {
        lock (_lock)
            return options.ReadUnits is not null || !_exempt.Contains(table.Name) || _budgets.ContainsKey(table.Name);
    }

    /// <summary>Returns the number of segments for a new scan, which is at most the wanted one.</summary>
    public int Segments(TableDefinition table, int wanted) =>
        IsPaced(table) ? Math.Min(wanted, BudgetOf(table).MaxSegments) : wanted;

    /// <summary>Reads when the budget allows it, and repeats a throttled read for as long as it takes.</summary>
    /// <param name="table">The table.</param>
    /// <param name="maxItems">The number of items that the caller wants.</param>
    /// <param name="isScan">Whether they are scanned, and not read by key.</param>
    /// <param name="read">Reads at most a given number of items, and returns null if it was throttled.</param>
    /// <param name="cancel">Cancels the waiting.</param>
    public async Task<T> Read<T>(
        TableDefinition table, int maxItems, bool isScan, Func<int, Task<PacedRead<T>?>> read, CancellationToken cancel)
    {
        if (!IsPaced(table))
        {
            if (await read(maxItems) is { } unpaced) return unpaced.Response;
            SlowDown(table);
        }

        var budget = BudgetOf(table);
        while (true)
        {
            var grant = await budget.Take(maxItems, isScan, cancel);
            var result = await read(grant.Items);
            budget.Settle(grant, result?.Items ?? 0, result?.Units ?? 0);
            if (result is not null) return result.Response;
            SlowDown(table);
        }
    }

    /// <summary>Records that the source has throttled a read.</summary>
    public void SlowDown(TableDefinition table)
    {
        var budget = BudgetOf(table);
        budget.SlowDown();
        lock (_lock)
        {
            if (_warnedAt is { } last && Time.GetElapsedTime(last) < WarningInterval) return;
            _warnedAt = Time.GetTimestamp();
        }

        report.Warn(
            $"{TableSelection.Subject(table.Name)}: the source throttles reads. "
            + $"Slowing down to {budget.Rate:0.#} read units per second.");
    }

    private ReadBudget BudgetOf(TableDefinition table)
    {
        lock (_lock)
        {
            if (_budgets.TryGetValue(table.Name, out var budget)) return budget;
            var limit = options.ReadUnits ?? ReadBudget.DefaultFor(table.Settings.Throughput);
            report.Print(
                $"{TableSelection.Subject(table.Name)}: using at most {limit:0.#} read units per second. "
                + "To read faster, raise --read-units.");
            return _budgets[table.Name] = new ReadBudget(limit, Time);
        }
    }
}
