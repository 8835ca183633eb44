using System.Text.Json;

namespace Dynamo.Simulation.Tables;

/// <summary>Checks that no command loses items, and that no index or restore passes off a part as the whole.</summary>
/// <remarks>
/// It knows only the clients' calls, and when disks were destroyed. That excuses the loss of earlier items from their
/// table, but not a restore that lacks items of its backup, nor an index that lacks items of its table.
/// </remarks>
internal sealed class PromiseChecker(TableCluster cluster, RunJournal journal)
{
    public const string Name = "a command is rejected or keeps its promise";

    // Until the upgrade is finalized, an index may lack a write that was never acknowledged.
    private readonly bool _indexesEveryWrite = !cluster.IsUpgradePending;

    public List<PromisedTable> Tables { get; } = [];

    /// <summary>The number of times that stored data has been destroyed.</summary>
    public int Damages { get; private set; }

    public void OnDamage()
    {
        Damages++;
        foreach (var table in Tables)
        {
            table.Expected.Clear();
            table.HasServed = false;
        }
    }

    public Task CheckAny() => Check(cluster.Pick(Tables), ItemNames.GroupOf(cluster.Random.Below(2)));

    /// <summary>Waits until each table is gone, or has readable indexes and no expired items.</summary>
    public Task Finish() => Task.WhenAll(Tables.Select(table => cluster.Until(async () =>
    {
        var name = table.Requests.Table();
        var description = await cluster.Insist("DescribeTable", name, ApiResponse.NotFound);
        if (await Scan(table) is not { } items) return !description.IsOk;
        var expiry = await cluster.Insist("DescribeTimeToLive", name, ApiResponse.NotFound);
        if (expiry.Body.Text("TimeToLiveDescription", "TimeToLiveStatus") == "ENABLED" && items.Exists(Expires))
            return false;
        return description.Body.List("Table", "GlobalSecondaryIndexes") is []
            || (await Check(table, "even") && await Check(table, "odd"));
    })));

    private static bool Expires(JsonElement item) => item.Find("expiry") is not null;

    private static IEnumerable<long> LastingValues(List<JsonElement> items) =>
        items.Where(static item => !Expires(item)).Select(static item => Requests.ValueOf(item));

    // An item that was written before the query, and is in the table after it, was there all along.
    private async Task<bool> Check(PromisedTable table, string group)
    {
        var (began, damages, written) = (cluster.Now, Damages, table.Acknowledged.ToList());
        if (_indexesEveryWrite) written.AddRange(table.Expected);
        var (response, indexed) = await table.Requests.QueryIndex(group)
            .ReadAll((operation, page) => cluster.Call(operation, page));
        if (!response.IsOk) return false;
        var mayBeDeleted = table.IndexDeletions.Exists(deletion => deletion.Ended >= began);
        if (await Scan(table) is not { } items || mayBeDeleted || damages != Damages) return true;
        var due = LastingValues(items).Intersect(written).Where(value => ItemNames.GroupOf(value) == group).ToList();
        if (due.Count > 0 && damages > 0) journal.Situations.Add("an index query after a disaster");
        ReportMissing(table, "index query", began, due.Except(LastingValues(indexed)));
        return true;
    }

    // Returns null if the table does not serve calls.
    private async Task<List<JsonElement>?> Scan(PromisedTable table)
    {
        var (began, damages, expected, hasServed) = (cluster.Now, Damages, table.Expected.ToList(), table.HasServed);
        var (response, items) = await table.Requests.Scan()
            .ReadAll((operation, page) => cluster.Insist(operation, page, ApiResponse.NotFound));
        if (damages == Damages && table.Deletions == 0 && (response.IsOk || hasServed))
        {
            ReportMissing(table, "scan", began, expected.Except(LastingValues(items)));
            table.Expected.UnionWith(LastingValues(items));
            table.HasServed = true;
        }

        return response.IsOk ? items : null;
    }

    private void ReportMissing(PromisedTable table, string read, long began, IEnumerable<long> missing)
    {
        if (string.Join(", ", missing) is not "" and var values)
            journal.Report(Name, $"The {read} of {table.Requests.TableName} at {began / 1e6:F6} s lacks {values}.");
    }
}

/// <summary>The promises about a table whose name is never reused. Items that can expire are left out.</summary>
internal sealed class PromisedTable(Requests requests)
{
    public Requests Requests => requests;

    /// <summary>The items that were ever written to the table, or restored into it.</summary>
    public SortedSet<long> Acknowledged { get; } = [];

    /// <summary>The items that were written, restored or read since data was last destroyed.</summary>
    public SortedSet<long> Expected { get; } = [];

    /// <summary>Whether it has been read since then. Until that, it may be lost, or its restore abandoned.</summary>
    public bool HasServed { get; set; }

    /// <summary>The number of DeleteTable calls that have not been rejected.</summary>
    public int Deletions { get; set; }

    /// <summary>The calls that delete the index. One with an unknown outcome never ends.</summary>
    public List<Lifetime> IndexDeletions { get; } = [];
}
