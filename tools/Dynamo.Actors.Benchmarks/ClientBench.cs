using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks;

/// <summary>A measured load through <see cref="DynamoClient"/>, with results sent directly to an actor.</summary>
internal static class ClientBench
{
    public const string Usage = "client-bench --contacts HOST:PORT,... [--http URL] [--bucket bench] [--host 127.0.0.1] "
        + "[--coordinate-gets true] [--routing Owners|AnyNode] [--elements 0: sets of so many are read instead of values] "
        + "[--extra nothing|metadata|index: what values have beside their bytes] "
        + "[--session true: runs a load for each line of input]";

    public static async Task<int> Run(Arguments arguments)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = ERROR, actor.provider = local }
            akka.remote.dot-netty.tcp.hostname = "{{arguments.Text("--host", "127.0.0.1")}}"
            """);
        using var system = ActorSystem.Create("load", config.WithFallback(DynamoClient.DefaultConfig()));
        await using var client = DynamoClient.Start(system, new DynamoClientOptions
        {
            Contacts = arguments.List("--contacts"),
            CoordinateGets = arguments.Text("--coordinate-gets", "false") == "true",
            Routing = Enum.TryParse<RequestRouting>(arguments.Text("--routing", "Owners"), out var routing)
                ? routing : throw new UsageException($"Unknown --routing value {arguments.Text("--routing")}."),
        });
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

            return await Drive(system, client.Actor, plan, keys, values);
        }
    }

    private static Task<LoadReport> Drive(
        ActorSystem system, IActorRef client, LoadPlan plan, BenchKeys keys, BenchValues values)
    {
        var done = new TaskCompletionSource<LoadReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        var driver = Props.Create(() => new Driver(plan, done, client, keys, values));
        // An open loop measures latency, so it should take as little CPU from the nodes as possible. A closed loop uses
        // Akka's default dispatcher, like the baselines that it is compared with.
        system.ActorOf(plan.Rate > 0 ? driver.WithDispatcher(ClientProtocol.Dispatcher) : driver);
        return done.Task;
    }

    private static async Task DisableSiblings(string node, string bucket)
    {
        using var http = new HttpClient();
        using var props = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
        using var answer = await http.PutAsync(new Uri(new Uri(node), $"/buckets/{bucket}/props"), props);
        answer.EnsureSuccessStatusCode();
    }

    private sealed class Driver(LoadPlan plan, TaskCompletionSource<LoadReport> done, IActorRef client, BenchKeys keys, BenchValues values)
        : LoadActor(plan, "client-bench", done)
    {
        protected override void Send(Operation operation)
        {
            var key = keys.At(operation.Key);
            client.Tell(operation.IsPut
                ? new Put(key, values.Of(operation.Key, Value)) { Context = operation.Context, Tag = operation }
                : new Get(key) { Tag = operation });
        }

        protected override void OnResponse(object message)
        {
            if (message is not DynamoReply reply) return;
            var operation = (Operation)reply.Command.Tag!;
            if (reply.Outcome is Found found) operation.Context = found.Context;
            Ended(operation, reply.Outcome.IsSuccess ? null : reply.Outcome.GetType().Name);
        }
    }
}
