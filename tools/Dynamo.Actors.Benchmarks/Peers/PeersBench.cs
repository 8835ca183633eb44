using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>A session that runs the same gets and puts on Dynamo, etcd, MongoDB or Valkey.</summary>
internal sealed class PeersBench(IStoreDriver store) : IAsyncDisposable
{
    public const string Usage = """
        peers (--contacts HOST:PORT,... --bucket NAME | --etcd URL,...
                | --mongodb HOST:PORT,... --replica-set NAME | --valkey HOST:PORT); its loads take
                [--count N: stop after N operations] [--insert true: put new keys] [--retry true: repeat failed puts]
                [--checkpoint true: force one afterwards] [--trickle true: then put once a second] [--to leader|all]
                [--r N: the read quorum of Dynamo.Akka]
        """;

    private static readonly TimeSpan TrickleInterval = TimeSpan.FromSeconds(1);
    private readonly KeySpace _keys = new();
    private PeriodicTimer? _trickleTimer;
    private Task _trickle = Task.CompletedTask;

    public static async Task<int> Run(Arguments arguments)
    {
        await using var store = await Connect(arguments);
        await using var bench = new PeersBench(store);
        return await Session.Serve(bench.Measure);
    }

    public async ValueTask DisposeAsync() => await StopTrickle();

    private static async Task<IStoreDriver> Connect(Arguments arguments)
    {
        if (arguments.Has("--etcd")) return new EtcdDriver(arguments.List("--etcd"));
        if (arguments.Has("--valkey")) return new ValkeyDriver(arguments.Text("--valkey"));
        if (arguments.Has("--mongodb"))
            return await MongoDriver.Initiate(arguments.List("--mongodb"), arguments.Text("--replica-set"));
        return new DynamoDriver(arguments.List("--contacts"), arguments.Text("--bucket"));
    }

    // Every value is different, so that no store can compress its pages or skip an unchanged document.
    private static byte[] RandomValue(int bytes)
    {
        var value = GC.AllocateUninitializedArray<byte>(bytes);
        Random.Shared.NextBytes(value);
        return value;
    }

    private async Task<LoadReport> Measure(Arguments options)
    {
        await StopTrickle();
        await store.Prepare(options);
        var plan = LoadPlan.Read(options);
        var (inserts, retries) = (IsSet("--insert"), IsSet("--retry"));
        var report = await new LoadGenerator(plan, Send).Run("peers", options.Number("--count", long.MaxValue));
        if (IsSet("--checkpoint")) await store.Checkpoint();
        if (IsSet("--trickle")) _trickle = Trickle(_trickleTimer = new PeriodicTimer(TrickleInterval));
        return report;

        bool IsSet(string option) => options.Text(option, "false") == "true";

        async Task<string?> Send(BenchOperation step, long key, int worker)
        {
            await (step == BenchOperation.Get ? Get(worker, KeySpace.NameOf(key)) : Put(worker, key));
            return null;
        }

        Task Put(int worker, long chosen)
        {
            var (key, value) = (inserts ? _keys.Add() : KeySpace.NameOf(chosen), RandomValue(plan.ValueBytes));
            return retries ? Retry.Run(() => store.Put(worker, key, value)) : store.Put(worker, key, value);
        }

        async Task Get(int worker, string key)
        {
            if (await store.Get(worker, key) is var length && length != plan.ValueBytes)
                throw new InvalidDataException($"Key {key} has {length} bytes instead of {plan.ValueBytes}.");
        }
    }

    private async Task Trickle(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync()) await Retry.Run(() => store.Put(0, "trickle", RandomValue(8)));
    }

    private Task StopTrickle()
    {
        _trickleTimer?.Dispose();
        return _trickle;
    }
}
