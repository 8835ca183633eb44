using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares the rates and messages of a partitioned global index with those of a colocated one.</summary>
internal static class IndexKindsScenario
{
    private const string Colocated = "colocated", Partitioned = "partitioned", Messages = "messages_per_call";
    private const int DefaultItems = 2_000, InFlight = 32;

    private static readonly string Payload = new('x', 1000);

    public static IEnumerable<Comparison> Comparisons =>
    [
        new($"{Partitioned} put", $"{Colocated} put", Sample.OpsPerSecond, Goal.AtLeast(0.7)),
        new($"{Partitioned} update", $"{Colocated} update", Sample.OpsPerSecond, Goal.AtLeast(0.7)),
        new($"{Partitioned} insert", $"{Colocated} insert", Sample.OpsPerSecond, Goal.AtLeast(0.35)),
        new($"{Partitioned} query", $"{Partitioned} get", Messages, Goal.AtMost(2.5)),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Peers.Keys ?? DefaultItems;
        var inserted = items;
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        string[] kinds = [Colocated, Partitioned];
        foreach (var kind in kinds)
        {
            await calls.Call("CreateTable", $$"""
                'TableName':'{{kind}}','BillingMode':'PAY_PER_REQUEST',
                'Tags':[{'Key':'dynamo:indexes','Value':'{{kind}}'}],
                'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],
                'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'N'},
                  {'AttributeName':'email','AttributeType':'N'}],
                'GlobalSecondaryIndexes':[{'IndexName':'by-email','Projection':{'ProjectionType':'ALL'},
                  'KeySchema':[{'AttributeName':'email','KeyType':'HASH'}]}]
                """);
            await calls.ForEach(items, InFlight, n => calls.Call("PutItem", $"'TableName':'{kind}',{ItemOf(n)}"));
        }

        Workload[] workloads =
        [
            new("get", "GetItem", KeyOf),
            new("query", "Query", static n => $"'IndexName':'by-email','KeyConditionExpression':'email = :v',{Use(n)}"),
            new("put", "PutItem", ItemOf),
            new("update", "UpdateItem", static n => $"{KeyOf(n)},'UpdateExpression':'ADD visits :v',{Use(1)}"),
            new("insert", "PutItem", _ => ItemOf(Interlocked.Increment(ref inserted))),
        ];
        foreach (var workload in workloads)
            foreach (var kind in kinds) await Measure(kind, workload, env.WarmUp / 10.0);
        foreach (var workload in workloads)
            foreach (var kind in Rotation.Of(kinds, env.Turns)) yield return await Measure(kind, workload, env.Seconds);

        async Task<Sample> Measure(string kind, Workload workload, double seconds)
        {
            var before = await CountMessages();
            var sample = await Loop.Closed($"{kind} {workload.Name}", InFlight, seconds, async _ =>
            {
                await calls.Call(workload.Operation, $"'TableName':'{kind}',{workload.Of(Random.Shared.Next(items))}");
                return null;
            });
            return sample.With((Messages, (await CountMessages() - before) / sample.Figures["requests"]));
        }

        async Task<long> CountMessages() =>
            (await fleet.Stats(cancel) ?? throw new BenchException("A node does not report its statistics.")).Messages;
    }

    private static string KeyOf(int n) => $"'Key':{{'pk':{{'N':'{n}'}}}}";

    private static string Use(int n) => $"'ExpressionAttributeValues':{{':v':{{'N':'{n}'}}}}";

    private static string ItemOf(int n) =>
        $"'Item':{{'pk':{{'N':'{n}'}},'email':{{'N':'{n}'}},'payload':{{'S':'{Payload}'}}}}";

    private sealed record Workload(string Name, string Operation, Func<int, string> Of);
}
