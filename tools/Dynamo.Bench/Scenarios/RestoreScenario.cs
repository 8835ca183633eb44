using System.Diagnostics;
using System.Runtime.CompilerServices;
using Amazon.DynamoDBv2.Model;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the time and peak memory to restore, export and import a table with items of 1 KB.</summary>
internal static class RestoreScenario
{
    private const int DefaultItems = 100_000;
    private const string Source = "bench", Restored = "restored", Imported = "imported";
    private static readonly TimeSpan SamplePeriod = TimeSpan.FromMilliseconds(100);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Peers.Keys ?? DefaultItems;
        var options = $"--table {Source} --keys {items} --value-bytes 1000";
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        await using var session = new LoadSession(
            env, "restore", fleet, ["dynamodb", "--endpoints", fleet.DynamoDbUrls]);
        using var sdk = new SdkConnections(new SocketsHttpHandler(), [fleet.DynamoDbUrlOf(0)]);
        await session.Preload($"{options} --workload get --in-flight 1", cancel);
        var request = new RestoreTableToPointInTimeRequest
        {
            SourceTableName = Source,
            TargetTableName = Restored,
            RestoreDateTime = await RestoreCheck.Enable(sdk, Source, cancel),
        };

        // The restore has to remove these items again.
        await session.Run("", $"{options} --workload insert --mix put --in-flight 8", env.Seconds, cancel);
        yield return await Measure("restore", fleet.Until(
            async () => await RestoreCheck.TryRestore(sdk, 0, request) || Fail(), "the restore has not finished",
            cancel, Load.MaxWait));
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        await calls.CheckCount($"'TableName':'{Restored}'", items);

        var files = Path.Combine(env.Data, "export");
        yield return await MeasureTool("export", "--table", Restored, "--to", files);
        yield return await MeasureTool("import", "--table", Imported, "--from", files);
        await calls.CheckCount($"'TableName':'{Imported}'", items);

        bool Fail() => sdk.UnexpectedResponses.FirstOrDefault() is { } error ? throw new BenchException(error) : false;

        async Task<Sample> MeasureTool(params string[] arguments)
        {
            await using var tool = ChildProcess.Start(
                arguments[0], env, [env.Programs.Tool, .. arguments, "--url", fleet.UrlOf(0)], isQuiet: true);
            var sample = await Measure(arguments[0], tool.Exited, tool);
            return await tool.Exited == 0 ? sample : throw tool.Lost();
        }

        async Task<Sample> Measure(string name, Task work, ChildProcess? tool = null)
        {
            var (began, before) = (Stopwatch.GetTimestamp(), LargestNode());
            var (nodePeak, toolPeak) = (before, 0.0);
            while (await Task.WhenAny(work, Task.Delay(SamplePeriod, cancel)) != work)
            {
                cancel.ThrowIfCancellationRequested();
                nodePeak = Math.Max(nodePeak, LargestNode());
                toolPeak = Math.Max(toolPeak, tool is null ? 0 : MebibytesOf(tool));
            }

            await work;
            var sample = new Sample(
                $"{name} of {items} items", ("seconds", Stopwatch.GetElapsedTime(began).TotalSeconds),
                ("node_before_mib", before), ("node_peak_mib", nodePeak));
            return tool is null ? sample : sample.With(("tool_peak_mib", toolPeak));
        }

        double LargestNode() => Enumerable.Range(0, env.Nodes).Max(node => MebibytesOf(fleet.ProcessOf(node)));
    }

    // Returns the resident memory, or 0 after the process has exited.
    private static double MebibytesOf(ChildProcess child)
    {
        try
        {
            using var process = Process.GetProcessById(child.Id);
            return process.WorkingSet64 / (double)(1 << 20);
        }
        catch (Exception exited) when (exited is ArgumentException or InvalidOperationException)
        {
            return 0;
        }
    }
}
