using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using static Dynamo.Bench.Scenarios.Peers.PeersNames;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>Measures the cost of reads, and of writes to a plain table and a full one, in each build.</summary>
internal static partial class PeersTablesScenario
{
    public const string Name = "peers-tables";
    private const string Plain = "plain-table", Full = "full-table", Cores = "cores";
    private const string Get = "get-item", Query = "query";
    private const int Nodes = 3, DefaultItems = 20_000, InFlight = 64, SlaRate = 500;

    private static readonly TableWorkload[] Tables =
        [new(hasStream: false) { Name = Plain }, new(hasStream: true) { Name = Full, HasFeatures = true }];

    private static readonly TableWorkload Sorted = new(hasStream: false) { Name = "sorted-table", ItemsPerKey = 10 };

    public static Limit Limit => new(SampleName($"{Full} peak", Ours), WriteMeter.KilobytesPerPut, 10);

    public static IEnumerable<Comparison> Comparisons(int otherBuilds) =>
        from build in Enumerable.Range(1, otherBuilds)
        from row in (string[])[Get, Query, $"{Plain} peak", $"{Full} peak", $"{Plain} paced", $"{Full} paced"]
        let figure = row.EndsWith("paced", StringComparison.Ordinal) ? Cores : Sample.NodesMicroseconds
        select new Comparison(SampleName(row, Ours), SampleName(row, Beside(build)), figure);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<Subject> subjects = [];
        try
        {
            foreach (var (build, node) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var name = build == 0 ? Ours : Beside(build);
                var own = env.Within(name) with { Programs = env.Programs with { Node = node }, ServesDynamoDb = true };
                var fleet = await NodeFleet.Start(own, Nodes, "sqlite", cancel, name: name);
                subjects.Add(new Subject(name, fleet, env.Keys ?? DefaultItems, cancel));
                await subjects[^1].Prepare(env.WarmUp);
            }

            // The reads come first, so that they are not charged for flushing the writes.
            await Settle();
            foreach (var row in (string[])[Get, Query])
                foreach (var subject in Rotation.Of(subjects, env.Turns))
                    yield return await subject.Reads(row, env.Seconds);

            var device = WriteMeter.DeviceOf(env);
            foreach (var table in Tables)
            {
                if (table != Tables[0]) await Settle();
                foreach (var subject in Rotation.Of(subjects, env.Turns))
                {
                    var meter = device is null ? null : new WriteMeter(device, subject.Fleet);
                    yield return await (meter?.Measure(Peak, cancel) ?? Peak());

                    Task<Sample> Peak() => subject.Peak(table, env.Seconds);
                }

                foreach (var subject in Rotation.Of(subjects, env.Turns))
                    yield return await subject.Paced(table, env.Seconds);
            }
        }
        finally
        {
            foreach (var subject in subjects) await subject.DisposeAsync();
        }

        Task Settle() => WriteMeter.Settle(subjects.Select(static subject => subject.Fleet), cancel);
    }

    [GeneratedRegex("""^dynamo_stage_busy_seconds_total\{.*stage="(\w+)".*\} (\S+)""", RegexOptions.Multiline)]
    private static partial Regex BusySeconds();

    private sealed class Subject(string name, NodeFleet fleet, int items, CancellationToken cancel) : IAsyncDisposable
    {
        public NodeFleet Fleet => fleet;

        private HttpCalls Calls { get; } = new(fleet.TableNodes, cancel);

        public async Task Prepare(int warmUp)
        {
            foreach (var table in Tables.Append(Sorted)) await table.Create(Calls, items);
            await Loop.Closed("", InFlight, warmUp, client =>
                client % 8 == 0 ? SendQuery() : Send(Tables[client % 2], isGet: client % 4 < 2));
        }

        public async Task<Sample> Reads(string row, int seconds)
        {
            var cpu = Fleet.Processor;
            var sample = await Loop.Closed(
                SampleName(row, name), InFlight, seconds,
                _ => row == Query ? SendQuery() : Send(Tables[0], isGet: true));
            var used = Fleet.Processor - cpu;
            return sample.With((Sample.NodesMicroseconds, used.TotalMicroseconds / sample.Figures["requests"]));
        }

        public async Task<Sample> Peak(TableWorkload table, int seconds)
        {
            var (busy, cpu) = (await Stages(), Fleet.Processor);
            var sample = await Loop.Closed(
                SampleName($"{table.Name} peak", name), InFlight, seconds, _ => Send(table, isGet: false));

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
            return record.ToSample(SampleName($"{table.Name} paced", name)).With((Cores, cores));
        }

        public ValueTask DisposeAsync()
        {
            Calls.Dispose();
            return Fleet.DisposeAsync();
        }

        private Task<string?> Send(TableWorkload table, bool isGet) =>
            table.Send(Calls, Calls.AnyNode, Random.Shared.Next(items), isGet);

        // The last partition key is left out if it has fewer than ten items.
        private Task<string?> SendQuery() => Calls.Send(
            Sorted.Query(Calls.AnyNode, Random.Shared.Next(items - (items % Sorted.ItemsPerKey)), usesIndex: false),
            static page => page.AsSpan().Count("\"payload\""u8) == Sorted.ItemsPerKey);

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
