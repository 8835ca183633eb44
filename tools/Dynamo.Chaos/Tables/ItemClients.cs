using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Tables;

/// <summary>Clients that read and conditionally write single items, and their history.</summary>
/// <remarks>
/// An item whose name starts with <c>u</c> is changed by <c>UpdateItem</c>, which also adds 1 to its version, so an
/// update that is applied twice shows as one value with two versions. The others use <c>PutItem</c> and
/// <c>DeleteItem</c>, and have no version.
/// </remarks>
internal sealed class ItemClients(SdkConnections sdk, Func<long> now)
{
    private const int Clients = 4, MaxPauseMilliseconds = 60;
    private const string Version = "revision";
    private static readonly string[] Shared = ["u0", "u1", "u2", "u3", "u4", "p5", "p6", "p7", "p8", "p9"];

    private readonly List<RegisterOperation> _history = [];
    private long _lastId;

    /// <summary>The operations that have ended. Read it only while no request is in flight.</summary>
    public IReadOnlyList<RegisterOperation> History => _history;

    /// <summary>Returns the first violation of linearizability on each item.</summary>
    public static IEnumerable<string> Check(IReadOnlyList<RegisterOperation> history) =>
        // The linearizability checker needs versions. On one key, strict serializability is the same property.
        LinearizabilityChecker.Check(history.Where(HasVersion))
            .Concat(history.Where(static operation => !HasVersion(operation)).GroupBy(static operation => operation.Key)
                .Select(static item => SerializabilityChecker.Check([.. item.Select(AsMapOperation)])).OfType<string>())
            .Select(static violation => $"Not linearizable: {violation}");

    public Task Run(ulong seed, CancellationToken stop) => Task.WhenAll(
        Enumerable.Range(1, Clients).Select(client => UseSharedItems(new Prng(seed + (ulong)client), stop))
            .Append(UseNewItems(new Prng(seed), stop)));

    /// <summary>Reads every item, and writes the shared ones through every node.</summary>
    /// <exception cref="ChaosException">A request keeps failing.</exception>
    public async Task UseEveryItem(CancellationToken cancel)
    {
        var reads = _history.Select(static operation => operation.Key).Distinct()
            .Select((key, i) => (Key: key, Node: i % sdk.Count, Action: RegisterAction.Get));
        var writes = from key in Shared
                     from node in Enumerable.Range(0, sdk.Count)
                     select (key, node, RegisterAction.Put);
        foreach (var (key, node, action) in reads.Concat(writes).ToList())
        {
            await Fleet.Until(
                async () => (await Send(node, Begin(action, key))).Outcome == RegisterOutcome.Ok,
                $"without faults, {action} of {key} still fails at {Beds.Testbed.NameOf(node)}", cancel);
        }
    }

    private static bool HasVersion(RegisterOperation operation) => operation.Key[0] == 'u';

    private static MapOperation AsMapOperation(RegisterOperation operation)
    {
        var kind = operation.Action switch
        {
            RegisterAction.Get => AccessKind.Get,
            RegisterAction.Put => AccessKind.Put,
            _ => AccessKind.Delete,
        };
        var access = new KeyAccess(operation.Key, kind)
        {
            Condition = operation.Condition,
            Expected = operation.Expected,
            Value = operation.Value,
            HasFailed = operation.Outcome == RegisterOutcome.ConditionFailed,
        };
        return new MapOperation
        {
            Id = operation.Id,
            Accesses = [access],
            Began = operation.Began,
            Ended = operation.Ended,
            Outcome = operation.Outcome,
        };
    }

    // Returns the item that was read or the result of an update; otherwise an empty item.
    private static async Task<SdkItem> Execute(IAmazonDynamoDB client, RegisterOperation operation)
    {
        var key = ChaosTable.KeyOf(operation.Key);
        if (operation.Action == RegisterAction.Get)
            return (await client.GetItemAsync(ChaosTable.Name, key, consistentRead: true)).Item ?? [];

        var isPut = operation.Action == RegisterAction.Put;
        var parameters = isPut && HasVersion(operation) ? ChaosTable.Parameters(operation.Id) : [];
        var condition = ChaosTable.Condition(operation.Condition, operation.Expected, parameters);
        if (HasVersion(operation))
        {
            parameters[":one"] = ChaosTable.Number(1);
            return (await client.UpdateItemAsync(new UpdateItemRequest(ChaosTable.Name, key, null, ReturnValue.ALL_NEW)
            {
                UpdateExpression = $"{(isPut ? ChaosTable.SetValue : ChaosTable.RemoveValue)} ADD {Version} :one",
                ConditionExpression = condition,
                ExpressionAttributeValues = parameters,
            })).Attributes;
        }

        var values = parameters.Count > 0 ? parameters : null;
        Task write = isPut
            ? client.PutItemAsync(new PutItemRequest(ChaosTable.Name, ChaosTable.ItemOf(operation.Key, operation.Id))
            {
                ConditionExpression = condition,
                ExpressionAttributeValues = values,
            })
            : client.DeleteItemAsync(new DeleteItemRequest(ChaosTable.Name, key)
            {
                ConditionExpression = condition,
                ExpressionAttributeValues = values,
            });
        await write;
        return [];
    }

    private async Task UseSharedItems(Prng random, CancellationToken stop)
    {
        var client = new RegisterClient(random);
        while (!stop.IsCancellationRequested)
        {
            var key = Shared[random.Below(Shared.Length)];
            var (operation, _) = client.Next(Interlocked.Increment(ref _lastId), key, now());
            client.OnResponse(await Send(random.Below(sdk.Count), operation), default);
            await Task.Delay(random.Below(MaxPauseMilliseconds), CancellationToken.None);
        }
    }

    // Each item is abandoned after at most three writes, so that no later write can repair its index entries.
    private async Task UseNewItems(Prng random, CancellationToken stop)
    {
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            for (var writes = 1 + random.Below(3); writes > 0; writes--)
            {
                var action = random.Chance(0.8) ? RegisterAction.Put : RegisterAction.Delete;
                await Send(random.Below(sdk.Count), Begin(action, $"n{number}"));
                await Task.Delay(random.Below(MaxPauseMilliseconds), CancellationToken.None);
            }
        }
    }

    private RegisterOperation Begin(RegisterAction action, string key) =>
        new() { Id = Interlocked.Increment(ref _lastId), Key = key, Action = action, Began = now() };

    private async Task<RegisterOperation> Send(int node, RegisterOperation operation)
    {
        var (outcome, item, _) = await sdk.Send(node, client => Execute(client, operation));
        var ended = operation with
        {
            Ended = now(),
            Outcome = outcome,
            Value = operation.Action == RegisterAction.Get ? ChaosTable.NumberOf(item, ChaosTable.Writer) : 0,
            Version = ChaosTable.NumberOf(item, Version),
        };
        lock (_history) _history.Add(ended);
        return ended;
    }
}
