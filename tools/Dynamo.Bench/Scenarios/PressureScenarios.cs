using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures loads that exhaust one shared resource: the catalog, the CPU or the memory.</summary>
internal static class PressureScenarios
{
    private const string BesideScans = "beside 64 scanners";

    private static readonly Schedule Schedule = new(Rounds: 1, Turns: 3, Seconds: 10, WarmUp: 30);

    public static IEnumerable<Scenario> All =>
    [
        new("pressure-catalog", false, "changes of 300 tables at once", Catalog) { Schedule = Schedule },
        new("pressure-scans", false, "a table's latency while 64 clients scan another", Scans) { Schedule = Schedule },
        new("pressure-memory", false, "150 clients with batches of 7.5 MB, on nodes with 512 MiB", Memory)
        {
            Schedule = Schedule,
            SkipReason = static () => OperatingSystem.IsWindows() ? "pressure-memory requires the env command." : null,
        },
    ];

    public static Limit Limit => new(BesideScans, EventRecord.P999, 300);

    private static async IAsyncEnumerable<Sample> Catalog(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        const int tables = 300;
        await using var fleet = await Start(env, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        await calls.ForEach(tables, 8, n => new TableWorkload(hasStream: false) { Name = $"table{n}" }.Create(calls));
        await Task.Delay(TimeSpan.FromSeconds(env.WarmUp / 2.0), cancel);
        for (var turn = 0; turn < env.Turns; turn++)
        {
            yield return await ChangeAll("TagResource", n => $$"""
                { "ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/table{{n}}",
                  "Tags":[{"Key":"turn","Value":"{{turn}}"}] }
                """);
        }

        yield return await ChangeAll(
            "UpdateTable", static n => $$"""{"TableName":"table{{n}}","DeletionProtectionEnabled":true}""");

        async Task<Sample> ChangeAll(string operation, Func<int, string> json)
        {
            await fleet.WhenIdle(cancel);
            var (record, before) = (new EventRecord(), fleet.Processor);
            await calls.ForEach(tables, tables, n =>
                record.Add(RequestOutcome.Of(() => calls.Send(RawRequest.Call(calls.AnyNode, operation, json(n))))));
            return record.ToSample($"{operation} on {tables} tables")
                .With((Sample.NodesMicroseconds, (fleet.Processor - before).TotalMicroseconds / tables));
        }
    }

    private static async IAsyncEnumerable<Sample> Scans(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        const int items = 2_000;
        await using var fleet = await Start(env, cancel);
        var (nodes, scanned) = (fleet.TableNodes, new TableWorkload(hasStream: false) { Name = "scanned" });
        using var calls = new HttpCalls(nodes, cancel);
        await scanned.Create(calls, env.Peers.Keys ?? 10_000);
        await TableWorkload.Full.Create(calls, items);
        await using var load = new BalancedLoad(TableWorkload.Full, nodes, items) { PerSecond = 200 }.Begin(env.Nodes);
        await Scan(env.Nodes, env.WarmUp);
        for (var turn = 0; turn < env.Turns; turn++)
        {
            // Within 20 seconds, the nodes forget what the pages cost.
            await Task.Delay(TimeSpan.FromSeconds(2.1 * env.Seconds), cancel);
            var (before, scans) = (fleet.Processor, Scan(64, env.Seconds));
            var record = await load.Record(() => scans, cancel);
            await record.Save(env.Logs, BesideScans, cancel);
            yield return record.ToSample(BesideScans);
            yield return (await scans).With(("cpu_seconds", (fleet.Processor - before).TotalSeconds));
        }

        Task<Sample> Scan(int clients, int seconds) => Loop.Closed(
            "64 scanners", clients, seconds, n => calls.Send(scanned.Scan(nodes[n % nodes.Length])), isOverload: true);
    }

    // Any error but throttling fails the run.
    private static async IAsyncEnumerable<Sample> Memory(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        const int items = 100, batch = 25, clients = 150;

        // In a container, .NET limits its heap to three quarters of the memory.
        await using var fleet = await Start(env, cancel, "env", $"DOTNET_GCHeapHardLimit={384 << 20:X}");
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        TableWorkload small = new(hasStream: false), large = new(false) { Name = "large", ValueBytes = 300_000 };
        await small.Create(calls, items);
        await large.Create(calls);
        await calls.ForEach(items, 2, n => calls.Insist(node => large.Put(node, n)));
        yield return await Read("large reads");
        await using var load = new BalancedLoad(small, fleet.TableNodes, items) { PerSecond = 20 }.Begin(env.Nodes);
        var reads = Read("large reads with a neighbour");
        yield return (await load.Record(() => reads, cancel)).ToSample("beside large reads");
        yield return await reads;
        fleet.CheckAlive();

        Task<Sample> Read(string name) => Loop.Closed(name, clients, env.Seconds, ReadBatch, isOverload: true);

        Task<string?> ReadBatch(int client)
        {
            var keys = Enumerable.Range(client % (items - batch), batch).Select(n => $$"""{"pk":{"S":"k{{n}}"} }""");
            var json = $$"""{"RequestItems":{"{{large.Name}}":{"Keys":[{{string.Join(',', keys)}}]} } }""";
            return calls.Send(RawRequest.Call(calls.AnyNode, "BatchGetItem", json), HttpWorkload.HasItem);
        }
    }

    private static Task<NodeFleet> Start(BenchEnvironment env, CancellationToken cancel, params string[] launcher) =>
        NodeFleet.Start(env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel, launcher: launcher);
}
