using Dynamo.DynamoDb;
using static Dynamo.Simulation.Tables.GlobalTable;

namespace Dynamo.Simulation.Tables;

/// <summary>Checks the replicas of a global table after its clients have stopped and the faults have healed.</summary>
internal sealed class RegionChecker(RegionClients clients, RunJournal journal)
{
    public const string Writes = "global writes", Convergence = "convergence", Order = "order of versions";

    private List<TableCluster> Regions => clients.Regions;

    public async Task Run()
    {
        await AwaitQuiescence();
        var items = await Task.WhenAll(Regions.Select(static region => region.Read(Table.Scan())));
        List<ILookup<string, long>> streams = [];
        HashSet<bool> hasIndex = [];
        foreach (var (region, own) in Regions.Zip(items))
        {
            Compare(Convergence, $"{region.Region.Name} differs from {Regions[0].Region.Name}", items[0], own);
            foreach (var (key, value) in clients.Expected.Where(pair => own.GetValueOrDefault(pair.Key) != pair.Value))
                journal.Report(Writes, $"{region.Region.Name} has {key} as {own.GetValueOrDefault(key)}, not {value}.");
            hasIndex.Add(await CheckIndex(region, own));
            var table = await region.Insist("DescribeTable", Table.Table());
            if (table.Body.Text("Table", "LatestStreamArn") is not { } arn) continue;
            streams.Add(await ReadStream(region, arn));
            CheckStream(region, streams[^1], own);
        }

        if (hasIndex.Count > 1) journal.Report(Convergence, "Only some regions have the index.");
        foreach (var key in streams.SelectMany(static stream => stream).GroupBy(static values => values.Key))
            CheckOrder(key.Key, key);
    }

    // Returns the number of pages in the log, or null while a marker remains.
    private static async Task<long?> ReadIdleLength(LocalReplica local, TableDefinition table)
    {
        var markers =
            await Candidates.Find(local.Store.Node, IndexTerms.RangeOfMarkers(table), 1000, TableStore.Timeout);
        foreach (var place in markers.Places)
        {
            if (await local.Store.Read(Candidates.KeyOf(table, place)) is { } found && ItemRow.Of(found).IsMarker)
                return null;
        }

        return (await local.Drain()).Sum();
    }

    private static async Task<ILookup<string, long>> ReadStream(TableCluster region, string arn)
    {
        List<(string Key, long Value)> changes = [];
        var description = await region.Insist("DescribeStream", new { StreamArn = arn });
        foreach (var shard in description.Body.List("StreamDescription", "Shards"))
        {
            var seek = new { StreamArn = arn, ShardId = shard.Text("ShardId"), ShardIteratorType = "TRIM_HORIZON" };
            var next = (await region.Insist("GetShardIterator", seek)).Body.Text("ShardIterator");
            for (string? at = null; at != next;)
            {
                var page = (await region.Insist("GetRecords", new { ShardIterator = at = next })).Body;
                changes.AddRange(page.List("Records").Select(static record => (
                    record.Text("dynamodb", "Keys", "sk", "S")!,
                    Requests.ValueOf(record.Find("dynamodb", "NewImage")))));
                next = page.Text("NextShardIterator");
            }
        }

        return changes.ToLookup(static change => change.Key, static change => change.Value);
    }

    // This never ends if a marker stays or a change keeps echoing.
    private async Task AwaitQuiescence()
    {
        long?[] previous = [];
        await Regions[0].Until(async () =>
        {
            await Task.WhenAll(Regions.Select(static region => region.AwaitPeers()));
            var (before, lengths) =
                (previous, await Task.WhenAll(Regions.Select(region => region.Inside(ReadIdleLength))));
            previous = lengths;
            return !lengths.Contains(null) && lengths.SequenceEqual(before);
        });
    }

    private async Task<bool> CheckIndex(TableCluster region, SortedDictionary<string, long> items)
    {
        string? status = null;
        await region.Until(async () => (status = (await region.Insist("DescribeTable", Table.Table())).Body
            .List("Table", "GlobalSecondaryIndexes").FirstOrDefault().Text("IndexStatus")) is null or "ACTIVE");
        if (status is null) return false;
        var indexed = (await region.Read(Table.QueryIndex("even"))).Concat(await region.Read(Table.QueryIndex("odd")));
        Compare(Convergence, $"The index in {region.Region.Name} differs from its table", items, indexed);
        return true;
    }

    private void CheckStream(TableCluster region, ILookup<string, long> stream, SortedDictionary<string, long> items)
    {
        var last = stream.Where(static values => values.Last() != 0)
            .Select(static values => KeyValuePair.Create(values.Key, values.Last()));
        Compare(Order, $"The stream in {region.Region.Name} does not end with its table", items, last);
        foreach (var seen in clients.Observations.Where(seen => seen.Region == region).GroupBy(static seen => seen.Key))
        {
            var values = stream[seen.Key].ToList();
            foreach (var later in seen.Where(later => !values.Contains(later.Value) || seen.Any(earlier =>
                earlier.End < later.Start && values.IndexOf(earlier.Value) > values.IndexOf(later.Value))))
                journal.Report(Order, $"The stream in {region.Region.Name} contradicts {later.Key} = {later.Value}.");
        }
    }

    // One order explains all streams if their puts can be sorted topologically. A version that returns is a cycle.
    private void CheckOrder(string key, IEnumerable<IEnumerable<long>> streams)
    {
        var edges = streams.Select(static values => values.Where(static value => value != 0))
            .SelectMany(static puts => puts.Zip(puts.Skip(1))).ToList();
        while (edges.FindIndex(edge => !edges.Exists(other => other.Second == edge.First)) is >= 0 and var index)
            edges.RemoveAt(index);
        if (edges.Count > 0) journal.Report(Order, $"The versions of {key} form a cycle: {string.Join(' ', edges)}.");
    }

    private void Compare(
        string checker, string message, SortedDictionary<string, long> expected,
        IEnumerable<KeyValuePair<string, long>> actual)
    {
        var found = actual.ToList();
        var (missing, extra) = (string.Join(' ', expected.Except(found)), string.Join(' ', found.Except(expected)));
        if (missing + extra != "") journal.Report(checker, $"{message}. Missing: {missing}. Extra: {extra}.");
    }
}
