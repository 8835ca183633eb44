using System.Diagnostics;
using System.Text;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Cli.Bench;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks;

/// <summary>A measured load through <see cref="DynamoClient"/>.</summary>
internal static class ClientBench
{
    public const string Usage = "client-bench --contacts HOST:PORT,... [--http URL] [--bucket bench] [--host 127.0.0.1] "
        + "[--elements 0: sets of so many are read instead of values] [--extra index: values have two index fields] "
        + "[--session true: runs a load for each line of input]";

    public static async Task<int> Run(Arguments arguments)
    {
        await using var connected = new ConnectedClient(
            new DynamoClientOptions { Contacts = arguments.List("--contacts") }, "127.0.0.1");
        var client = connected.Client;
        Dictionary<string, (BenchKeys, BenchValues)> buckets = [];
        if (arguments.Text("--session", "false") == "true") return await Session.Serve(Measure);
        Console.WriteLine((await Measure(arguments)).ToJson());
        return 0;

        async Task<LoadReport> Measure(Arguments options)
        {
            var (plan, bucket) = (LoadPlan.Read(options), options.Text("--bucket", "bench"));
            var isNew = buckets.TryAdd(bucket, (BenchKeys.Read(options, bucket), BenchValues.Read(options)));
            var (keys, values) = buckets[bucket];
            if (keys.Elements > 0)
            {
                if (plan.Loads) await keys.Fill(client, plan.Keys);
                plan = plan with { Loads = false };
            }
            else if (isNew && arguments.Has("--http"))
            {
                // Puts without a context are concurrent, so siblings would accumulate unless they are disabled.
                await DisableSiblings(arguments.Text("--http"), bucket);
            }

            return await Drive(client, plan, keys, values);
        }
    }

    private static async Task<LoadReport> Drive(DynamoClient client, LoadPlan plan, BenchKeys keys, BenchValues values)
    {
        // Varied bytes cannot be compressed.
        var body = new byte[plan.ValueBytes];
        new Random(plan.ValueBytes).NextBytes(body);
        var clock = Stopwatch.StartNew();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = plan.InFlight };
        if (plan.Loads)
            await Parallel.ForAsync(0, plan.Keys, parallel, async (key, _) => await Retry.Run(() => Store(key)));
        double? loadSeconds = plan.Loads ? Math.Round(clock.Elapsed.TotalSeconds, 3) : null;
        return await new LoadGenerator(plan, Send).Run("client-bench") with { LoadSeconds = loadSeconds };

        async Task Store(long key)
        {
            if (await Send(BenchOperation.Put, key, worker: 0) is { } error)
                throw new InvalidOperationException($"Keys could not be stored: {error}");
        }

        async Task<string?> Send(BenchOperation step, long key, int worker)
        {
            ReadOnlyMemory<byte> context = default;
            if (step != BenchOperation.Put)
            {
                var read = (await client.Get(keys.At(key))).Outcome;
                if (step == BenchOperation.Get || !read.IsSuccess) return ErrorOf(read);
                if (read is Found found) context = found.Context;
            }

            return ErrorOf((await client.Put(keys.At(key), values.Of(key, body), context)).Outcome);
        }
    }

    private static string? ErrorOf(Outcome outcome) => outcome.IsSuccess ? null : outcome.GetType().Name;

    private static async Task DisableSiblings(string node, string bucket)
    {
        using var http = new HttpClient();
        using var props = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
        using var answer = await http.PutAsync(new Uri(new Uri(node), $"/buckets/{bucket}/props"), props);
        answer.EnsureSuccessStatusCode();
    }
}
