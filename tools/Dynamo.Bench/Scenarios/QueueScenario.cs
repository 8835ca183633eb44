using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the Query for the first item of a partition key whose earlier items have been deleted.</summary>
/// <remarks>--keys sets the number of deletes in the burst, and the steady phase has five times as many.</remarks>
internal static class QueueScenario
{
    private const int DefaultDeletes = 30_000, PerSecond = 500, Batch = 25, FastMilliseconds = 20, MaxWaitSeconds = 120;
    private const string Burst = "queue after a burst", Middle = "queue second third", End = "queue last third";
    private const string Query = "query_ms", UntilFast = "seconds_until_20_ms";

    private static readonly string Payload = new('x', 1000);

    public static Comparison Comparison => new(End, Middle, Query, Goal.AtMost(1.25));

    public static Limit Limit => new(Burst, UntilFast, 90);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var batches = (env.Keys ?? DefaultDeletes) / Batch;
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        await calls.Call("CreateTable", """
            'TableName':'queue','BillingMode':'PAY_PER_REQUEST',
            'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'},{'AttributeName':'sk','KeyType':'RANGE'}],
            'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'},
              {'AttributeName':'sk','AttributeType':'N'}]
            """);
        await calls.ForEach(batches + 1, inFlight: 6, batch => Write(batch, isPut: true));
        await calls.ForEach(batches, inFlight: 6, batch => Write(batch, isPut: false));
        var (clock, first) = (Stopwatch.StartNew(), await TimeQuery());
        while (await TimeQuery() >= FastMilliseconds && clock.Elapsed.TotalSeconds < MaxWaitSeconds)
            await Task.Delay(TimeSpan.FromSeconds(1), cancel);
        yield return new Sample(Burst, (Query, first), (UntilFast, clock.Elapsed.TotalSeconds));

        using var timer = new PeriodicTimer(TimeSpan.FromSeconds((double)Batch / PerSecond));
        var head = batches;
        foreach (var name in (string[])["queue first third", Middle, End])
        {
            List<Task<double>> queries = [];
            clock.Restart();
            for (var i = 0; i < 5 * batches / 3 && await timer.WaitForNextTickAsync(cancel); i++, head++)
            {
                await Task.WhenAll(Write(head + 1, isPut: true), Write(head, isPut: false));
                if (i % (PerSecond / Batch) == 0) queries.Add(TimeQuery());
            }

            var rate = 5 * batches / 3 * Batch / clock.Elapsed.TotalSeconds;
            yield return new Sample(name, (Query, Median(await Task.WhenAll(queries))), ("deletes_per_second", rate));
        }

        Task Write(int batch, bool isPut)
        {
            var writes = Enumerable.Range(batch * Batch, Batch)
                .Select(static number => $"'pk':{{'S':'jobs'}},'sk':{{'N':'{number}'}}")
                .Select(key => isPut
                    ? $"{{'PutRequest':{{'Item':{{{key},'payload':{{'S':'{Payload}'}}}}}}}}"
                    : $"{{'DeleteRequest':{{'Key':{{{key}}}}}}}");
            return calls.Call("BatchWriteItem", $"'RequestItems':{{'queue':[{string.Join(',', writes)}]}}");
        }

        async Task<double> TimeQuery()
        {
            var times = new double[3];
            for (var i = 0; i < times.Length; i++)
            {
                var began = Stopwatch.GetTimestamp();
                await calls.Call("Query", """
                    'TableName':'queue','Limit':1,'KeyConditionExpression':'pk = :k',
                    'ExpressionAttributeValues':{':k':{'S':'jobs'}}
                    """);
                times[i] = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
            }

            return Median(times);
        }
    }

    private static double Median(double[] values) => values.Order().ElementAt(values.Length / 2);
}
