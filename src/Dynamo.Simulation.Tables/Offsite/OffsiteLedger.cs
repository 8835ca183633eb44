namespace Dynamo.Simulation.Tables;

/// <summary>Writes that each add their id to the sets of some items, and the check of restored tables.</summary>
internal sealed class OffsiteLedger(TableCluster cluster, RunJournal journal)
{
    public const string CheckerName = "OffsiteChecker";

    /// <summary>The two tables of the transfers, one that never changes, and a restored copy of that.</summary>
    public const string Left = "left", Right = "right", Idle = "idle", Twin = "twin";

    private readonly List<Write> _writes = [];

    public int Acknowledged => _writes.Count(static write => write.Acknowledged is not null);

    /// <summary>Returns the start of a random acknowledged write.</summary>
    public DateTimeOffset PickTime() => DateTimeOffset.UnixEpoch.AddMicroseconds(
        Epoch + cluster.Pick(_writes.FindAll(static write => write.Acknowledged is not null)).Began);

    /// <summary>Runs a transaction across the tables, or a write to a hot item or to a new one.</summary>
    public Task RunOne()
    {
        var table = cluster.Pick([Left, Right]);
        return cluster.Random.Below(5) switch
        {
            0 => Add((table, Hot())),
            1 => AddNew(table, deletes: cluster.Random.Chance(0.3)),
            _ => Add((Left, Hot()), (Right, Hot())),
        };

        string Hot() => $"hot{cluster.Random.Below(8)}";
    }

    public async Task AddNew(string table, bool deletes = false)
    {
        var key = $"new{journal.NextId()}";
        if (await Add((table, key)) is not { Acknowledged: not null } write || !deletes) return;
        await cluster.Delay(cluster.Random.Jitter(2 * Second));
        write.DeleteBegan = cluster.Now;
        if ((await cluster.Call("DeleteItem", new { TableName = table, Key = KeyOf(key) })).IsOk)
            write.Deleted = cluster.Now;
    }

    /// <summary>
    /// Checks that tables have the writes before one time, none after another, and whole transactions.
    /// </summary>
    public async Task Check(TableCluster restored, List<string> tables, long from, long until)
    {
        HashSet<(string Table, string Key, string Id)> found = [];
        foreach (var table in tables)
            foreach (var item in (await new PageQuery(table).ReadAll((op, page) => restored.Insist(op, page))).Items)
                found.UnionWith(item.List("ids", "SS").Select(id => (table, item.Text("pk", "S")!, $"{id}")));
        foreach (var write in _writes)
        {
            var items = write.Items is [(Idle, var key)] ? [(Idle, key), (Twin, key)] : write.Items;
            var present = items.Where(item => tables.Contains(item.Table))
                .Select(item => found.Remove((item.Table, item.Key, write.Id))).ToList();
            var fault = (present.Contains(true), present.Contains(false)) switch
            {
                (true, true) => "is in only one of its tables",
                (_, true) when write.Acknowledged < from && !(write.DeleteBegan < until) => "is missing",
                (true, _) when write.HasFailed || write.Began > until || write.Deleted < from => "must not be there",
                _ => null,
            };
            if (fault is not null)
                journal.Report(CheckerName, $"In the restore to {from / 1e6:F3} s, write {write.Id} {fault}.");
        }

        if (found.Count > 0) journal.Report(CheckerName, $"No client has written {found.First()}.");
    }

    private static object KeyOf(string key) => new { pk = new { S = key }, sk = new { S = key } };

    private async Task<Write> Add(params (string Table, string Key)[] items)
    {
        var write = new Write($"{journal.NextId()}", items, cluster.Now);
        _writes.Add(write);
        var updates = Array.ConvertAll(items, item => new
        {
            TableName = item.Table,
            Key = KeyOf(item.Key),
            UpdateExpression = "ADD ids :id",
            ExpressionAttributeValues = new Dictionary<string, object> { [":id"] = new { SS = new[] { write.Id } } },
        });
        var response = await (updates is [var only] ? cluster.Call("UpdateItem", only)
            : cluster.Call("TransactWriteItems", new { TransactItems = updates.Select(u => new { Update = u }) }));
        if (response.IsOk) write.Acknowledged = cluster.Now;
        else write.HasFailed = !response.IsUnknown;
        return write;
    }

    private sealed record Write(string Id, (string Table, string Key)[] Items, long Began)
    {
        public long? Acknowledged { get; set; }

        public bool HasFailed { get; set; }

        public long? DeleteBegan { get; set; }

        public long? Deleted { get; set; }
    }
}
