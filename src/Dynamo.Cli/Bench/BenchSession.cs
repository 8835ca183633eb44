using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Dynamo.Cli.Up;
using Dynamo.Platform;
using Spectre.Console;

namespace Dynamo.Cli.Bench;

/// <summary>A benchmark of one cluster: its bucket is made ready, its keys are loaded, its runs are told.</summary>
internal sealed class BenchSession : IAsyncDisposable
{
    private const int LoadClients = 64;
    private static readonly int[] Ladder = [8, 16, 32, 64, 128, 256, 512];
    private readonly Terminal _terminal;
    private readonly IBenchTarget _target;
    private readonly int _valueBytes;
    private readonly NodeWatch _watch;
    private readonly bool _json;

    private BenchSession(Terminal terminal, IBenchTarget target, int valueBytes, NodeWatch watch, bool json) =>
        (_terminal, _target, _valueBytes, _watch, _json) = (terminal, target, valueBytes, watch, json);

    /// <summary>Starts a cluster in this process, whose memory and processor time are then those of nodes and benchmark together.</summary>
    public static async Task<BenchSession> OpenEmbedded(Terminal terminal, string bucket, int valueBytes, bool json, CancellationToken cancel) => new(
        terminal, await EmbeddedTarget.Start(bucket, HttpTarget.MakeValue(valueBytes), cancel), valueBytes, NodeWatch.OfThisProcess(), json);

    /// <summary>Makes the bucket of nodes over HTTP ready and finds the nodes' processes.</summary>
    /// <exception cref="CommandFailure">A node does not answer, or refuses.</exception>
    public static async Task<BenchSession> Open(
        Terminal terminal, IReadOnlyList<Uri> nodes, string bucket, int valueBytes, string? token, bool speaksRiak, bool json,
        CancellationToken cancel)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        if (token is not null) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        try
        {
            using var props = new StringContent("""{"props":{"allow_mult":false}}""", Encoding.UTF8, "application/json");
            using var answer = await http.PutAsync(new Uri(nodes[0], $"/buckets/{bucket}/props"), props, cancel);
            if (!answer.IsSuccessStatusCode)
                throw new CommandFailure(ExitCode.Failure, (await answer.Content.ReadAsStringAsync(cancel)).Trim());
            List<(EndPoint, string)> ends = [];
            foreach (var node in nodes)
                ends.Add((new IPEndPoint((await Dns.GetHostAddressesAsync(node.Host, cancel))[0], node.Port), node.Authority));
            var target = new HttpTarget(ends, bucket, valueBytes, token) { SpeaksRiak = speaksRiak };
            return new BenchSession(terminal, target, valueBytes, await NodeWatch.Find(nodes, http, cancel), json);
        }
        catch (Exception fault) when (fault is HttpRequestException or System.Net.Sockets.SocketException)
        {
            throw new CommandFailure(ExitCode.Unreachable, $"A node of {string.Join(' ', nodes)} does not answer: {fault.Message}.");
        }
    }

    /// <summary>Writes each key once; one that is refused is written again.</summary>
    public Task Load(long keys, CancellationToken cancel) => _terminal.IsInteractive && !_json
        ? _terminal.Pretty.Progress().StartAsync(context =>
        {
            var task = context.AddTask($"loading {keys} keys", maxValue: keys);
            return Load(keys, () => task.Increment(1), cancel);
        })
        : Load(keys, static () => { }, cancel);

    /// <summary>Carries a plan out and tells how it went; success when anything was answered and nothing failed.</summary>
    public async Task<int> Run(BenchPlan plan, CancellationToken cancel)
    {
        var report = await Measure(plan, isTold: !_json, cancel);
        if (_json) _terminal.Json(report);
        else Tell(report);
        return report.Stretches.All(static s => s.Outcomes is { Failed: 0, TimedOut: 0, Accepted: not null })
            ? ExitCode.Success : ExitCode.Failure;
    }

    /// <summary>Doubles the clients until throughput rises by less than a twentieth, and tells the best.</summary>
    public async Task<int> FindLimit(BenchPlan plan, CancellationToken cancel)
    {
        List<BenchReport> runs = [];
        foreach (var clients in Ladder)
        {
            var run = await Measure(
                plan with { Clients = clients, Stretches = [.. plan.Stretches.Select(static s => new Stretch(s.Rate, s.Length, s.IsWarmUp))] },
                isTold: false, cancel);
            if (!_json) _terminal.Text.WriteLine($"{clients,4} clients: {BenchReport.Describe(run.Stretches[0])}");
            runs.Add(run with { Timeline = [] });
            if (runs.Count > 1 && Throughput(run) < Throughput(runs[^2]) * 1.05) break;
        }

        var best = runs.MaxBy(Throughput)!;
        if (_json) _terminal.Json(new { Limit = Throughput(best), best.Clients, Runs = runs });
        else _terminal.Text.WriteLine($"limit: {Throughput(best):0} ops/s, with {best.Clients} clients");
        return Throughput(best) > 0 ? ExitCode.Success : ExitCode.Failure;

        static double Throughput(BenchReport run) => run.Stretches[0].OpsPerSecond;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _watch.Dispose();
        if (_target is IAsyncDisposable owned) await owned.DisposeAsync();
    }

    private void Tell(BenchReport report)
    {
        foreach (var stretch in report.Stretches)
        {
            _terminal.Text.WriteLine(BenchReport.Describe(stretch));
            LatencyPlot.Draw(_terminal, stretch);
        }

        _terminal.Text.WriteLine($"the benchmark itself kept {report.ClientProcessors:0.00} processors busy");
    }

    private async Task<BenchReport> Measure(BenchPlan plan, bool isTold, CancellationToken cancel)
    {
        List<SecondReport> timeline = [];
        var run = new BenchRun(_target, plan);
        await run.CarryOut(OnSecond, cancel);
        return new BenchReport(
            plan.Mix.Name, plan.Keys, plan.KeyCount, _valueBytes, plan.Clients, Math.Round(run.OwnProcessors, 2),
            [.. plan.Stretches.Where(static s => !s.IsWarmUp).Select(Report)], timeline);

        void OnSecond(int second, Tally tally, Stretch stretch)
        {
            var (memory, busy) = _watch.Read();
            timeline.Add(new SecondReport(second, RateOf(stretch), Ended.Of(tally), memory, busy));
            if (isTold) _terminal.Text.WriteLine(BenchReport.Describe(second, tally, $"{string.Join(' ', memory.Select(static m => $"{m:0}"))} MiB"));
        }

        static double? RateOf(Stretch stretch) => stretch.Rate > 0 ? stretch.Rate : null;
        static StretchReport Report(Stretch s) => new(
            RateOf(s), s.Length.TotalSeconds, Math.Round(s.Tally.Answered / s.Length.TotalSeconds, 1), Ended.Of(s.Tally));
    }

    private async Task Load(long keys, Action onKey, CancellationToken cancel)
    {
        var next = -1L;
        await Task.WhenAll(Enumerable.Range(0, LoadClients).Select(number => Task.Run(() => Client(number), cancel)));

        async Task Client(int number)
        {
            using var connection = _target.Connect(number);
            for (var key = Interlocked.Increment(ref next); key < keys; key = Interlocked.Increment(ref next))
            {
                for (var tries = 0; await connection.Put(key, asRead: false) != Ending.Ok; tries++)
                {
                    if (tries == 100) throw new CommandFailure(ExitCode.Unavailable, $"Key {key} could not be stored in 100 tries.");
                    await Task.Delay(50, cancel);
                }

                onKey();
            }
        }
    }
}

/// <summary>
/// A benchmark over Dynamo.Client, in a process of its own: this tool does without Akka.NET. It is a program of the checkout
/// (tests/Dynamo.Actors.Benchmarks) whose last line of output is its report.
/// </summary>
internal sealed class ClientLoad(string program, Terminal terminal, bool isJson)
{
    /// <summary>What it is called.</summary>
    public const string ProgramName = "Dynamo.Actors.Benchmarks.dll";

    /// <summary>Carries it out; success when anything was answered and nothing failed.</summary>
    /// <exception cref="CommandFailure">The program ended without a report.</exception>
    public async Task<int> Run(IReadOnlyList<string> arguments, CancellationToken cancel)
    {
        var isAssembly = program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase);
        var host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } path ? path : "dotnet";
        string[] command = [.. isAssembly ? [program] : Array.Empty<string>(), "client-bench", .. arguments];
        var start = new ProcessStartInfo(isAssembly ? host : program, command) { RedirectStandardOutput = true };
        // As this tool's own: threads of its pool would look for work on processors that the nodes may need.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        using var process = Process.Start(start)!;
        using var stop = cancel.Register(() => Signals.Terminate(process));
        string? report = null;
        while (await process.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line)
            if (line.StartsWith('{')) report = line;
        await process.WaitForExitAsync(CancellationToken.None);
        cancel.ThrowIfCancellationRequested();
        if (report is null)
            throw new CommandFailure(ExitCode.Failure, $"{program} ended with exit code {process.ExitCode} and without a report.");
        using var json = JsonDocument.Parse(report);
        if (isJson) terminal.Text.WriteLine(report);
        else Tell(json.RootElement);
        var measured = json.RootElement.GetProperty("measured");
        var hasFailed = measured.GetProperty("errors").EnumerateObject().Any();
        return measured.TryGetProperty("all", out _) && !hasFailed ? ExitCode.Success : ExitCode.Failure;
    }

    private void Tell(JsonElement report)
    {
        var measured = report.GetProperty("measured");
        var (seconds, ops) = (measured.GetProperty("seconds").GetDouble(), measured.GetProperty("ops_per_second").GetDouble());
        var line = FormattableString.Invariant($"over Dynamo.Client, {seconds:0} s: {ops:0} ops/s");
        foreach (var error in measured.GetProperty("errors").EnumerateObject()) line += $"; {error.Value} {error.Name}";
        terminal.Text.WriteLine(line);
        foreach (var kind in (string[])["gets", "puts"])
        {
            if (!measured.TryGetProperty(kind, out var took)) continue;
            LatencyPlot.Draw(terminal, kind, ("p50", At("p50_ms")), ("p99", At("p99_ms")), ("p99.9", At("p999_ms")), ("max", At("max_ms")));

            double At(string name) => took.GetProperty(name).GetDouble();
        }

        var processor = report.GetProperty("client_cpu_seconds").GetDouble();
        terminal.Text.WriteLine(FormattableString.Invariant($"the client's process took {processor:0.00} s of a processor"));
    }
}

/// <summary>What the nodes' own processes take, where they run on this machine.</summary>
internal sealed class NodeWatch : IDisposable
{
    private readonly List<Process> _processes = [];
    private TimeSpan[] _before = [];
    private long _at;

    /// <summary>Asks each node for its process's number; one on another machine, or that does not say, is left out.</summary>
    public static async Task<NodeWatch> Find(IEnumerable<Uri> nodes, HttpClient http, CancellationToken cancel)
    {
        var watch = new NodeWatch();
        foreach (var node in nodes.Where(static n => n.IsLoopback))
        {
            using var answer = await http.GetAsync(new Uri(node, "/admin/node"), cancel);
            if (!answer.IsSuccessStatusCode) continue;
            using var said = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancel));
            if (!said.RootElement.TryGetProperty("pid", out var pid)) continue;
            try
            {
                // Nodes of an embedded cluster share one process.
                var number = pid.GetInt32();
                if (watch._processes.All(p => p.Id != number)) watch._processes.Add(Process.GetProcessById(number));
            }
            catch (ArgumentException)
            {
                // Behind a forwarded port, say: no process of this machine has the number.
            }
        }

        return watch.Begin();
    }

    /// <summary>Watches the process that nodes and benchmark share.</summary>
    public static NodeWatch OfThisProcess()
    {
        var watch = new NodeWatch();
        watch._processes.Add(Process.GetCurrentProcess());
        return watch.Begin();
    }

    /// <summary>Memory in MiB, and processors kept busy since the last look, of each process.</summary>
    public (IReadOnlyList<double> MiB, IReadOnlyList<double> Processors) Read()
    {
        foreach (var process in _processes) process.Refresh();
        TimeSpan[] now = [.. _processes.Select(Processor)];
        var passed = Stopwatch.GetElapsedTime(_at);
        _at = Stopwatch.GetTimestamp();
        double[] busy = [.. now.Zip(_before, (n, b) => Math.Round((n - b) / passed, 2))];
        _before = now;
        return ([.. _processes.Select(static p => Math.Round(Memory(p) / 1024.0 / 1024, 1))], busy);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var process in _processes) process.Dispose();
    }

    private NodeWatch Begin()
    {
        _before = [.. _processes.Select(Processor)];
        _at = Stopwatch.GetTimestamp();
        return this;
    }

    private static long Memory(Process process) => Ask(process, static p => p.WorkingSet64);

    private static TimeSpan Processor(Process process) => Ask(process, static p => p.TotalProcessorTime);

    // A process that has ended takes nothing.
    private static T? Ask<T>(Process process, Func<Process, T> question)
    {
        try
        {
            return question(process);
        }
        catch (Exception fault) when (fault is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return default;
        }
    }
}
