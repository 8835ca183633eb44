using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Checkers;
using Dynamo.Chaos.Transactions;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Tables;

/// <summary>Accounts in an indexed table, accessed through the AWS SDK, beside single-item writes.</summary>
internal sealed class TableBank : Bank
{
    private static readonly TimeSpan TouchPause = TimeSpan.FromMilliseconds(100), RetryPause = TimeSpan.FromSeconds(1);

    private readonly SdkConnections _sdk;
    private readonly ItemClients _items;
    private readonly HotItemClients _hotItem;
    private readonly StreamMirror _mirror = new();
    private readonly RestoreCheck _restores;

    public TableBank(Fleet fleet)
    {
        _sdk = new SdkConnections(fleet.Testbed, fleet.Count);
        _items = new ItemClients(_sdk, () => Now);
        _hotItem = new HotItemClients(_sdk, () => Now);
        _restores = new RestoreCheck(_sdk, fleet, () => Now);
    }

    public override IEnumerable<string> UnexpectedResponses => _sdk.UnexpectedResponses;

    public override async Task Create(CancellationToken cancel)
    {
        await _sdk.Repeat(0, CreateIfMissing, "the table cannot be created", cancel);
        await RestoreCheck.Enable(_sdk, ChaosTable.Name, cancel);
        await _mirror.Open(_sdk, cancel);
    }

    public override Task RunOtherClients(ChaosOptions options, CancellationToken stop) => Task.WhenAll(
        _items.Run(options.Seed + 4_000, stop),
        _hotItem.Run(stop),
        _mirror.Run(_sdk.Count, options.Seed + 7_000, stop),
        _restores.Run(stop),
        ConvertIndex(TimeSpan.FromMinutes(options.Minutes / 6), new Prng(options.Seed + 8_000), stop),
        Touch(new Prng(options.Seed + 5_000), stop),
        AddIndex(TimeSpan.FromMinutes(options.Minutes / 2), new Prng(options.Seed + 6_000), stop));

    public override async Task<IReadOnlyList<string>> CheckOtherClients(
        ChaosOptions options, IReadOnlyList<FaultWindow> faults, Action<string> log, CancellationToken cancel)
    {
        await _items.UseEveryItem(cancel);
        var hotItem = await _hotItem.Finish(log, cancel);
        await Chaos.History.Save(options, "registers.jsonl", _items.History, cancel);
        log("items      " + string.Join(", ", _items.History.CountBy(static operation => operation.Outcome)
            .Select(static count => $"{count.Value} {count.Key}")));
        await Fleet.Until(
            async () => (await _sdk.Send(0, AddIndexIfMissing)).Response?.GlobalSecondaryIndexes
                .TrueForAll(static index => index.IndexStatus == IndexStatus.ACTIVE) == true,
            "without faults, an index is still not active", cancel);
        var indexes = new IndexCheck(_sdk, ChaosTable.Name, [.. Enumerable.Range(0, _sdk.Count)]);
        return
        [
            .. ItemClients.Check(_items.History), .. hotItem, .. await indexes.Run(log, cancel),
            .. await _mirror.Finish(() => indexes.ReadTable(cancel), log, cancel),
            .. await _restores.Finish(new RestorePoint(History, _items.History, _hotItem.History), faults, log, cancel),
        ];
    }

    public override void Dispose()
    {
        _sdk.Dispose();
        base.Dispose();
    }

    protected override async Task<(MapOperation Read, string[] Contexts)> SendRead(int node, MapOperation read)
    {
        var request = new TransactGetItemsRequest
        {
            TransactItems = [.. read.Accesses.Select(static get =>
                new TransactGetItem { Get = new() { TableName = ChaosTable.Name, Key = ChaosTable.KeyOf(get.Key) } })],
        };
        var (outcome, response, _) = await _sdk.Send(node, client => client.TransactGetItemsAsync(request));
        if (response is null) return (read with { Outcome = outcome }, []);
        var values = read.Accesses.Select((get, i) => WithValue(get, response.Responses[i]?.Item));
        return (read with { Outcome = outcome, Accesses = [.. values] }, []);
    }

    // Without a token the SDK generates one, which is never used again.
    protected override async Task<MapOperation> SendCommit(
        int node, MapOperation commit, string[] contexts, string? token)
    {
        var request = new TransactWriteItemsRequest
        {
            ClientRequestToken = token,
            TransactItems = [.. commit.Accesses.Select(put =>
                new TransactWriteItem { Update = UpdateOf(put, commit.Transaction) })],
        };
        var (outcome, _, error) = await _sdk.Send(node, client => client.TransactWriteItemsAsync(request));
        var failed = SdkConnections.FailedConditions(error).ToList();
        var puts = commit.Accesses.Select((put, i) => put with { HasFailed = failed.Contains(i) });
        return commit with { Outcome = outcome, Accesses = [.. puts] };
    }

    private static KeyAccess WithValue(KeyAccess get, SdkItem? item) => get with
    {
        Value = ChaosTable.NumberOf(item, ChaosTable.Writer),
        Balance = ChaosTable.NumberOf(item, ChaosTable.Balance),
    };

    private static Update UpdateOf(KeyAccess put, long writer)
    {
        var parameters = ChaosTable.Parameters(writer);
        parameters[":balance"] = ChaosTable.Number(put.Balance);
        return new Update
        {
            TableName = ChaosTable.Name,
            Key = ChaosTable.KeyOf(put.Key),
            UpdateExpression = $"{ChaosTable.SetValue}, {ChaosTable.Balance} = :balance",
            ConditionExpression = ChaosTable.Condition(put.Condition, put.Expected, parameters),
            ExpressionAttributeValues = parameters,
        };
    }

    private static async Task<TableDescription> CreateIfMissing(IAmazonDynamoDB client)
    {
        try
        {
            return (await client.CreateTableAsync(ChaosTable.Create())).TableDescription;
        }
        catch (ResourceInUseException)
        {
            return (await client.DescribeTableAsync(ChaosTable.Name)).Table;
        }
    }

    private static async Task<TableDescription> AddIndexIfMissing(IAmazonDynamoDB client)
    {
        var table = (await client.DescribeTableAsync(ChaosTable.Name)).Table;
        return table.GlobalSecondaryIndexes.Exists(static index => index.IndexName == ChaosTable.Added.Name)
            ? table
            : (await client.UpdateTableAsync(ChaosTable.AddIndex())).TableDescription;
    }

    private async Task AddIndex(TimeSpan after, Prng random, CancellationToken stop)
    {
        await Task.Delay(after, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!stop.IsCancellationRequested)
        {
            if ((await _sdk.Send(random.Below(_sdk.Count), AddIndexIfMissing)).Response is not null) return;
            await Task.Delay(RetryPause, CancellationToken.None);
        }
    }

    // It ends early in the run, so that the final check reads entries that were kept under faults.
    private async Task ConvertIndex(TimeSpan every, Prng random, CancellationToken stop)
    {
        foreach (var request in new[] { ChaosTable.Convert(isPartitioned: false), ChaosTable.Convert(true) })
        {
            await Task.Delay(every, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (!stop.IsCancellationRequested
                && (await _sdk.Send(random.Below(_sdk.Count), db => db.TagResourceAsync(request))).Response is null)
                await Task.Delay(RetryPause, CancellationToken.None);
        }
    }

    // Rewrites accounts with their own balance, so that GetItem and UpdateItem meet the locks of transactions.
    private async Task Touch(Prng random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(TouchPause, CancellationToken.None);
            var get = new KeyAccess(Accounts[random.Below(Accounts.Length)], AccessKind.Get);
            var read = Begin([get]);
            var (outcome, found, _) = await _sdk.Send(
                random.Below(_sdk.Count),
                client => client.GetItemAsync(ChaosTable.Name, ChaosTable.KeyOf(get.Key), consistentRead: true));
            var seen = WithValue(get, found?.Item);
            Record(read with { Outcome = outcome, Accesses = [seen] });
            if (seen.Value != 0) await Rewrite(random.Below(_sdk.Count), seen);
        }
    }

    private async Task Rewrite(int node, KeyAccess seen)
    {
        var put = new KeyAccess(seen.Key, AccessKind.Put)
        {
            Condition = RegisterCondition.Unchanged,
            Expected = seen.Value,
            Balance = seen.Balance,
        };
        var write = Begin([put]);
        var update = UpdateOf(put, write.Id);
        var (outcome, _, _) = await _sdk.Send(node, client => client.UpdateItemAsync(new UpdateItemRequest
        {
            TableName = update.TableName,
            Key = update.Key,
            UpdateExpression = update.UpdateExpression,
            ConditionExpression = update.ConditionExpression,
            ExpressionAttributeValues = update.ExpressionAttributeValues,
        }));
        var hasFailed = outcome == RegisterOutcome.ConditionFailed;
        Record(write with { Outcome = outcome, Accesses = [put with { HasFailed = hasFailed }] });
    }
}
