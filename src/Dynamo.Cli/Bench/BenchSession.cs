using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Dynamo.Platform;
using Spectre.Console;

namespace Dynamo.Cli.Bench;

/// <summary>A benchmark of one cluster: prepares the bucket, loads the keys, and runs and reports plans.</summary>
internal sealed class BenchSession(
    Terminal terminal, IBenchTarget target, int valueBytes, NodeUsageSampler watch, bool json) : IAsyncDisposable
{
    private const int LoadClients = 64;
    private static readonly int[] ClientCounts = [8, 16, 32, 64, 128, 256, 512];
    /// <summary>Starts an in-process cluster. Its memory and CPU figures include the benchmark itself.</summary>
    public static async Task<BenchSession> OpenEmbedded(Terminal terminal, string bucket, int valueBytes, bool json, CancellationToken cancel) => new(
        terminal, await EmbeddedTarget.Start(bucket, HttpTarget.MakeValue(valueBytes), cancel), valueBytes, NodeUsageSampler.OfThisProcess(), json);

    /// <summary>Prepares the bucket on running nodes, and finds their processes.</summary>
    /// <exception cref="CommandFailure">A node does not respond, or rejects the request.</exception>
    public static async Task<BenchSession> Open(
        Terminal terminal, IReadOnlyList<Uri> nodes, string bucket, int valueBytes, string? token, bool speaksRiak, bool json,
        CancellationToken cancel)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        if (token is not null) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        try
        {
            using var props = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
            using var response = await http.PutAsync(new Uri(nodes[0], $"/buckets/{bucket}/props"), props, cancel);
            if (!response.IsSuccessStatusCode)
                throw Failure((await response.Content.ReadAsStringAsync(cancel)).Trim());
            List<(EndPoint, string)> endpoints = [];
            foreach (var node in nodes)
                endpoints.Add((new IPEndPoint((await Dns.GetHostAddressesAsync(node.Host, cancel))[0], node.Port), node.Authority));
            var target = new HttpTarget(endpoints, bucket, valueBytes, token) { UsesProtocolBuffers = speaksRiak };
            return new BenchSession(terminal, target, valueBytes, await NodeUsageSampler.Find(nodes, http, cancel), json);
        }
        catch (Exception fault) when (fault is HttpRequestException or System.Net.Sockets.SocketException)
        {
            throw new CommandFailure(ExitCode.Unreachable, $"A node of {string.Join(' ', nodes)} did not respond: {fault.Message}.");
        }
    }

    /// <summary>Writes each key once, retrying failed writes.</summary>
    public Task Load(long keys, CancellationToken cancel) => terminal.IsInteractive && !json
        ? terminal.Pretty.Progress().StartAsync(context =>
        {
            var task = context.AddTask($"loading {keys} keys", maxValue: keys);
            return Load(keys, () => task.Increment(1), cancel);
        })
        : Load(keys, static () => { }, cancel);

    /// <summary>Runs a plan and prints its report. Succeeds if some operations completed and none failed.</summary>
    public async Task<int> Run(BenchPlan plan, CancellationToken cancel)
    {
        var report = await Measure(plan, printProgress: !json, cancel);
        if (json) terminal.Json(report);
        else Print(report);
        return report.Stretches.All(static s => s.Outcomes is { Failed: 0, TimedOut: 0, Accepted: not null })
            ? ExitCode.Success : ExitCode.Failure;
    }

    /// <summary>Doubles the clients until throughput rises by less than 5%, and reports the best run.</summary>
    public async Task<int> FindLimit(BenchPlan plan, CancellationToken cancel)
    {
        List<BenchReport> runs = [];
        foreach (var clients in ClientCounts)
        {
            var run = await Measure(
                plan with { Clients = clients, Phases = [.. plan.Phases.Select(static s => new BenchPhase(s.Rate, s.Length, s.IsWarmUp))] },
                printProgress: false, cancel);
            if (!json) terminal.Text.WriteLine($"{clients,4} clients: {BenchReport.Describe(run.Stretches[0])}");
            runs.Add(run with { Timeline = [] });
            if (runs.Count > 1 && Throughput(run) < Throughput(runs[^2]) * 1.05) break;
        }

        var best = runs.MaxBy(Throughput)!;
        if (json) terminal.Json(new { Limit = Throughput(best), best.Clients, Runs = runs });
        else terminal.Text.WriteLine($"limit: {Throughput(best):0} ops/s, with {best.Clients} clients");
        return Throughput(best) > 0 ? ExitCode.Success : ExitCode.Failure;

        static double Throughput(BenchReport run) => run.Stretches[0].OpsPerSecond;
    }

    public async ValueTask DisposeAsync()
    {
        watch.Dispose();
        if (target is IAsyncDisposable owned) await owned.DisposeAsync();
    }

    private void Print(BenchReport report)
    {
        foreach (var phase in report.Stretches)
        {
            terminal.Text.WriteLine(BenchReport.Describe(phase));
            LatencyPlot.Draw(terminal, phase);
        }

        terminal.Text.WriteLine($"the benchmark itself used {report.ClientProcessors:0.00} CPU cores");
    }

    private async Task<BenchReport> Measure(BenchPlan plan, bool printProgress, CancellationToken cancel)
    {
        List<SecondReport> timeline = [];
        var run = new BenchRun(target, plan);
        await run.Execute(OnSecond, cancel);
        // An operation that ends just before a second does can be counted after that second has been reported.
        foreach (var (second, tally) in run.Seconds.Take(timeline.Count).Index())
            timeline[second] = timeline[second] with { Outcomes = OutcomeSummary.Of(tally) };
        return new BenchReport(
            plan.Mix.Name, plan.Keys, plan.KeyCount, valueBytes, plan.Clients, Math.Round(run.OwnCpuCores, 2),
            [.. plan.Phases.Where(static s => !s.IsWarmUp).Select(Report)], timeline);

        void OnSecond(int second, Tally tally, BenchPhase phase)
        {
            var (memory, cores) = watch.Read();
            timeline.Add(new SecondReport(second, RateOf(phase), OutcomeSummary.Of(tally), memory, cores));
            if (printProgress) terminal.Text.WriteLine(
                BenchReport.Describe(second, tally, $"{string.Join(' ', memory.Select(static m => $"{m:0}"))} MiB"));
        }

        static double? RateOf(BenchPhase phase) => phase.Rate > 0 ? phase.Rate : null;
        static BenchPhaseReport Report(BenchPhase s) => new(
            RateOf(s), s.Length.TotalSeconds, Math.Round(s.Tally.Succeeded / s.Length.TotalSeconds, 1), OutcomeSummary.Of(s.Tally));
    }

    private async Task Load(long keys, Action onKey, CancellationToken cancel)
    {
        var next = -1L;
        await Task.WhenAll(Enumerable.Range(0, LoadClients).Select(number => Task.Run(() => Client(number), cancel)));

        async Task Client(int number)
        {
            using var connection = target.Connect(number);
            for (var key = Interlocked.Increment(ref next); key < keys; key = Interlocked.Increment(ref next))
            {
                for (var tries = 0; await connection.Put(key, withContext: false) != BenchOutcome.Ok; tries++)
                {
                    if (tries == 100) throw new CommandFailure(ExitCode.Unavailable, $"Key {key} could not be stored in 100 tries.");
                    await Task.Delay(50, cancel);
                }

                onKey();
            }
        }
    }
}

/// <summary>Runs a Dynamo.Client benchmark in a separate process, since this tool does not use Akka.NET.</summary>
/// <remarks>The program is tools/Dynamo.Actors.Benchmarks. Its last line of output is its report.</remarks>
internal sealed class ClientLoad(string program, Terminal terminal, bool isJson)
{
    /// <summary>The file name of the program.</summary>
    public const string ProgramName = "Dynamo.Actors.Benchmarks.dll";

    /// <summary>Runs the program and prints its report. Succeeds if operations completed and none failed.</summary>
    /// <exception cref="CommandFailure">The program ended without a report.</exception>
    public async Task<int> Run(IReadOnlyList<string> arguments, CancellationToken cancel)
    {
        var command = ProgramCommand.Of(program);
        var start = new ProcessStartInfo(command.Executable, [.. command.Arguments, "client-bench", .. arguments])
        {
            RedirectStandardOutput = true,
        };
        // As in this tool, disable thread pool spinning, which would take CPU time from the nodes.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        using var process = Process.Start(start)!;
        using var stop = cancel.Register(() => Signals.Terminate(process));
        string? report = null;
        while (await process.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line)
            if (line.StartsWith('{')) report = line;
        await process.WaitForExitAsync(CancellationToken.None);
        cancel.ThrowIfCancellationRequested();
        if (report is null)
            throw Failure($"{program} exited with code {process.ExitCode} without a report.");
        using var json = JsonDocument.Parse(report);
        if (isJson) terminal.Text.WriteLine(report);
        else Print(json.RootElement);
        var measured = json.RootElement.GetProperty("measured");
        var hasFailed = measured.GetProperty("errors").EnumerateObject().Any();
        return measured.TryGetProperty("all", out _) && !hasFailed ? ExitCode.Success : ExitCode.Failure;
    }

    private void Print(JsonElement report)
    {
        var measured = report.GetProperty("measured");
        var (seconds, ops) = (measured.GetProperty("seconds").GetDouble(), measured.GetProperty("ops_per_second").GetDouble());
        var line = FormattableString.Invariant($"over Dynamo.Client, {seconds:0} s: {ops:0} ops/s");
        foreach (var error in measured.GetProperty("errors").EnumerateObject()) line += $"; {error.Value} {error.Name}";
        terminal.Text.WriteLine(line);
        foreach (var kind in (string[])["gets", "puts"])
        {
            if (!measured.TryGetProperty(kind, out var latency)) continue;
            LatencyPlot.Draw(terminal, kind, ("p50", At("p50_ms")), ("p99", At("p99_ms")), ("p99.9", At("p999_ms")), ("max", At("max_ms")));

            double At(string name) => latency.GetProperty(name).GetDouble();
        }

        var cpuSeconds = report.GetProperty("client_cpu_seconds").GetDouble();
        terminal.Text.WriteLine(FormattableString.Invariant($"the client's process used {cpuSeconds:0.00} s of CPU time"));
    }
}
