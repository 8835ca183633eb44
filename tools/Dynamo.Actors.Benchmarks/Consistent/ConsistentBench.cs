using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Consistent;

/// <summary>A session of linearizable loads on Dynamo or etcd, in which every put is a compare-and-set.</summary>
internal static class ConsistentBench
{
    public const string Usage =
        "consistent (--contacts HOST:PORT,... --type TYPE | --etcd URL,...); etcd loads take [--to leader|all]";

    public static async Task<int> Run(Arguments arguments)
    {
        var plan = LoadPlan.Read(arguments);
        if (arguments.Has("--etcd"))
        {
            using var etcd = new EtcdConnections(arguments.List("--etcd"));
            var registers = new EtcdRegisters(etcd, plan);
            return await Session.Serve(async options =>
            {
                await etcd.Route(toLeader: options.Text("--to", "all") == "leader");
                return await Measure(registers, LoadPlan.Read(options));
            });
        }

        await using var connected = new ConnectedClient(arguments.List("--contacts"));
        var dynamo = new DynamoRegisters(connected.Client, arguments.Text("--type"), plan);
        return await Session.Serve(options => Measure(dynamo, LoadPlan.Read(options)));
    }

    private static async Task<LoadReport> Measure(IRegisters registers, LoadPlan plan)
    {
        if (plan.Loads)
        {
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = plan.InFlight };
            await Parallel.ForAsync(0, (int)plan.Keys, parallel, async (key, _) => await registers.Create(key));
        }

        var load = new TaskLoad(plan, "consistent");
        await load.RunClosedLoop(
            (step, key) => step == BenchOperation.Get ? registers.Read(key) : registers.CompareAndSet(key));
        return load.Report();
    }
}
