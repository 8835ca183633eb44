using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using static Dynamo.Bench.Scenarios.Peers.PeersOptions;
using static Dynamo.Bench.Scenarios.Peers.PeersScenario;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>Measures the cost of writes to a plain table and to one with all features, in each build.</summary>
internal static partial class PeersTablesScenario
{
    public const string Name = "peers-tables";

    private const string Plain = "plain-table", Full = "full-table", Cores = "cores";
    private const int DefaultItems = 20_000, InFlight = 64, SlaRate = 500, LowRate = 60;
    private const string LoopbackPackets = "/sys/class/net/lo/statistics/tx_packets";

    private static readonly TableWorkload[] Tables =
        [new(hasStream: false) { Name = Plain }, new(hasStream: true) { Name = Full, HasFeatures = true }];

    public static Limit Limit => new(SampleName($"{Full} peak", Ours), WriteMeter.KilobytesPerPut, 10);

    public static IEnumerable<Comparison> Comparisons(int otherBuilds) =>
        from build in Enumerable.Range(1, otherBuilds)
        from table in Tables
        from load in ((string Name, string Figure)[])[("peak", Sample.NodesMicroseconds), ("paced", Cores)]
        let row = $"{table.Name} {load.Name}"
        select new Comparison(SampleName(row, Ours), SampleName(row, Beside(build)), load.Figure, null);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<Subject> subjects = [];
        try
        {
            foreach (var (build, node) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var own = env with { Programs = env.Programs with { Node = node }, ServesDynamoDb = true };
                var store = await PeerStore.Start(own, build == 0 ? Ours : Beside(build), cancel);
                subjects.Add(new Subject(store, env.Peers.Keys ?? DefaultItems, cancel));
                yield return await subjects[^1].Prepare(env.WarmUp);
            }

            var device = WriteMeter.DeviceOf(env);
            foreach (var table in Tables)
            {
                await WriteMeter.Settle([.. subjects.Select(static subject => subject.Store)], cancel);
                foreach (var subject in Rotation.Of(subjects, env.Turns))
                {
                    var meter = device is null ? null : new WriteMeter(device, subject.Store);
                    yield return await (meter?.Measure(Peak, cancel) ?? Peak());

                    Task<Sample> Peak() => subject.Peak(table, env.Seconds);
                }

                foreach (var subject in Rotation.Of(subjects, env.Turns))
                    yield return await subject.Paced(table, env.Seconds);
            }

            if (!File.Exists(LoopbackPackets)) yield break;

            // A count does not depend on the machine's speed, so one turn is enough.
            foreach (var subject in subjects)
            {
                yield return await subject.Packets(new(hasStream: false) { Name = "no-stream" }, env.Seconds);
                yield return await subject.Packets(new(hasStream: true) { Name = "only-stream" }, env.Seconds);
            }
        }
        finally
        {
            foreach (var subject in subjects) await subject.DisposeAsync();
        }
    }

    [GeneratedRegex("""^dynamo_stage_busy_seconds_total\{.*stage="(\w+)".*\} (\S+)""", RegexOptions.Multiline)]
    private static partial Regex BusySeconds();

    private sealed class Subject(PeerStore store, int items, CancellationToken cancel) : IAsyncDisposable
    {
        public PeerStore Store => store;

        private NodeFleet Fleet => (NodeFleet)store.Servers;

        private HttpCalls Calls => field ??= new(
            [.. Enumerable.Range(0, PeerStore.Replicas).Select(node => new Uri(Fleet.DynamoDbUrlOf(node)))], cancel);

        // The first writes are the same work in every build, so their CPU time shows the cost of compiling.
        public async Task<Sample> Prepare(int warmUp)
        {
            foreach (var table in Tables) await table.Create(Calls, items);
            var sample = new Sample(SampleName("start-and-fill", store.Name), ("cpu_s", Fleet.Processor.TotalSeconds));
            await Loop.Closed("", InFlight, warmUp, client => Send(Tables[client % 2], isGet: client % 4 < 2));
            return sample;
        }

        public async Task<Sample> Peak(TableWorkload table, int seconds)
        {
            var (busy, cpu) = (await Stages(), Fleet.Processor);
            var sample = await Loop.Closed(
                SampleName($"{table.Name} peak", store.Name), InFlight, seconds, _ => Send(table, isGet: false));

            // Publishing the last changes is part of their cost.
            await Fleet.WhenIdle(cancel);
            var puts = sample.Figures["requests"] - sample.Figures["failed"];
            if (puts == 0) return sample;
            sample = sample.With(
                ("puts", puts), (Sample.NodesMicroseconds, (Fleet.Processor - cpu).TotalMicroseconds / puts));
            var after = await Stages();
            return sample.With([.. after.Select(s => ($"{s.Key}_us", (s.Value - busy[s.Key]) * 1e6 / puts))]);
        }

        public async Task<Sample> Paced(TableWorkload table, int seconds)
        {
            var (record, time, cpu) = (new EventRecord(), TimeSpan.FromSeconds(seconds), Fleet.Processor);
            await Loop.Open(SlaRate, Task.Delay(time, cancel), (i, due) =>
                record.Add(RequestOutcome.Of(() => Send(table, isGet: i % 2 == 0), due)));
            var cores = (Fleet.Processor - cpu) / time;
            await Fleet.WhenIdle(cancel);
            return record.ToSample(SampleName($"{table.Name} paced", store.Name)).With((Cores, cores));
        }

        // The counter includes the client's packets, and the idle traffic of all clusters, which is subtracted.
        public async Task<Sample> Packets(TableWorkload table, int seconds)
        {
            var (record, time, puts) = (new EventRecord(), TimeSpan.FromSeconds(seconds), 0);
            await table.Create(Calls, LowRate * seconds);
            await Task.Delay(TimeSpan.FromSeconds(2), cancel);
            await Fleet.WhenIdle(cancel);
            var idle = await Count(() => Task.Delay(time, cancel));
            var loaded = await Count(() => Loop.Open(LowRate, Task.Delay(time, cancel), (i, due) =>
            {
                puts++;
                return record.Add(RequestOutcome.Of(() => table.Send(Calls, Calls.AnyNode, i, isGet: false), due));
            }));
            return record.ToSample(SampleName($"{table.Name} packets", store.Name))
                .With(("packets_per_put", (loaded - idle) / puts), ("idle_packets_per_s", idle / seconds));

            static async Task<double> Count(Func<Task> work)
            {
                var before = Sent();
                await work();
                return Sent() - before;
            }

            static long Sent() => long.Parse(File.ReadAllText(LoopbackPackets), CultureInfo.InvariantCulture);
        }

        public ValueTask DisposeAsync()
        {
            Calls.Dispose();
            return store.DisposeAsync();
        }

        private Task<string?> Send(TableWorkload table, bool isGet) =>
            table.Send(Calls, Calls.AnyNode, Random.Shared.Next(items), isGet);

        // Returns the busy seconds of the first node's stages. Releases before 0.8.0 report none.
        private async Task<Dictionary<string, double>> Stages()
        {
            var metrics = await Calls.Insist(_ => new(HttpMethod.Get, new Uri(new Uri(Fleet.UrlOf(0)), "/metrics")));
            return BusySeconds().Matches(Encoding.UTF8.GetString(metrics)).ToDictionary(
                static line => line.Groups[1].Value,
                static line => double.Parse(line.Groups[2].ValueSpan, CultureInfo.InvariantCulture));
        }
    }
}
