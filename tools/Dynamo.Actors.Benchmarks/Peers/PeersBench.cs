using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Cli.Bench;
using Dynamo.Client;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>A session that runs the same gets and puts on Dynamo, etcd, MongoDB or Valkey.</summary>
internal sealed class PeersBench(IStoreDriver store) : IAsyncDisposable
{
    public const string Usage = """
        peers (--contacts HOST:PORT,... --bucket NAME [--authority CA_FILE] | --etcd URL,...
                | --mongodb HOST:PORT,... --replica-set NAME | --valkey HOST:PORT); its loads take
                [--count N: stop after N operations] [--insert true: put new keys] [--retry true: repeat failed puts]
                [--checkpoint true: force one afterwards] [--trickle true: then put once a second] [--to leader|all]
                [--r N: the read quorum of Dynamo.Akka]
        """;

    private static readonly TimeSpan TrickleInterval = TimeSpan.FromSeconds(1);
    private readonly Dictionary<int, KeySpace> _keysBySize = [];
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
        var authority = arguments.Text("--authority", "");
        var tls = authority.Length > 0 ? new DynamoClientTls { Authority = authority } : null;
        return new DynamoDriver(arguments.List("--contacts"), arguments.Text("--bucket"), tls);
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
        _keysBySize.TryAdd(plan.ValueBytes, new KeySpace(plan.ValueBytes));
        var (keys, inserts, retries) = (_keysBySize[plan.ValueBytes], IsSet("--insert"), IsSet("--retry"));
        var load = new TaskLoad(plan, "peers");
        await load.RunWorkers(
            options.Number("--count", long.MaxValue),
            (step, worker) => step == BenchOperation.Get ? Get(worker) : Put(worker));
        if (IsSet("--checkpoint")) await store.Checkpoint();
        if (IsSet("--trickle")) _trickle = Trickle(_trickleTimer = new PeriodicTimer(TrickleInterval));
        var report = load.Report();
        Session.PrintFigures(new() { ["puts"] = report.Measured.Puts?.Count ?? 0 });
        return report;

        bool IsSet(string option) => options.Text(option, "false") == "true";

        Task Put(int worker)
        {
            var (key, value) = (inserts ? keys.Add() : keys.Choose(plan.Keys), RandomValue(plan.ValueBytes));
            return retries ? Retry.Run(() => store.Put(worker, key, value)) : store.Put(worker, key, value);
        }

        async Task Get(int worker)
        {
            var key = keys.Choose(plan.Keys);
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
