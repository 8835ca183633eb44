using System.Collections.Concurrent;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;
using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Chaos.Journal;

/// <summary>A run in which two application nodes increment persistent counters, and are killed in turn.</summary>
/// <remarks>A third process runs a projection. It is killed each time too, and resumes from its last offset.</remarks>
internal sealed class JournalRun(ChaosOptions options, Fleet fleet, string run, Action<string> log)
{
    private const int Applications = 2, OwnCounters = 4, SharedCounters = 2;
    private const int ShortestLifeSeconds = 15, LongestLifeSeconds = 25;
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromMinutes(2);

    // Both application nodes run the shared counters all the time, as two sides of a partition would.
    private static readonly string[] Shared = [.. Enumerable.Range(1, SharedCounters).Select(static i => $"shared{i}")];

    private readonly ConcurrentQueue<string> _output = [];
    private readonly List<LaunchedProcess> _started = [];
    private readonly LaunchedProcess[] _applications = new LaunchedProcess[Applications];
    private readonly List<string> _findings = [];
    private LaunchedProcess _projection = null!;
    private int _kills;

    /// <inheritdoc cref="ChaosRun.Run"/>
    public static async Task<JournalReport> Run(
        ChaosOptions options, Testbed bed, string run, Action<string> log, CancellationToken cancel)
    {
        if (options.ClientProgram is null)
            throw new ChaosException("No client program was specified; start this with ./build.sh chaos.");
        using var fleet = new Fleet(options, bed, run);
        var journal = new JournalRun(options, fleet, run, log);
        try
        {
            return await journal.Execute(cancel);
        }
        finally
        {
            foreach (var process in journal._started) process.Dispose();
            await File.WriteAllLinesAsync(
                Path.Combine(options.Histories, "journal.log"), journal._output, CancellationToken.None);
        }
    }

    private static string[] CountersOf(int application) =>
        [.. Shared, .. Enumerable.Range(1, OwnCounters).Select(i => $"own{application + 1}.{i}")];

    private async Task<JournalReport> Execute(CancellationToken cancel)
    {
        var nemesis = new Nemesis(fleet, Fault.Possible(options.Faults, fleet, log), options.Seed, log);
        await fleet.StartAll(cancel);
        // The nodes may listen on addresses where a client without a token cannot create the type.
        await fleet.MakeType("journals", """{"consistent":true}""", cancel, needsActivation: false);
        for (var i = 0; i < Applications; i++) _applications[i] = StartWriter(i);
        _projection = StartProjection();
        await Fleet.Until(
            () => Task.FromResult(_output.Any(static l => CounterLine.Parse(l)?.Kind == CounterLineKind.Acknowledged)),
            "no event has been acknowledged", cancel);

        var faults = nemesis.Run(TimeSpan.FromMinutes(options.Minutes), cancel);
        await KillApplications(until: faults, cancel);
        await faults;

        log("rest       load has ended; recovering every counter in a new process");
        foreach (var application in _applications) application.Input.Close();
        foreach (var application in _applications) await WhenExited(application, cancel);
        string[] counters = [.. Enumerable.Range(0, Applications).SelectMany(CountersOf).Distinct()];
        await WhenExited(Start("journal-load", "--role", "read", "--counters", string.Join(',', counters)), cancel);
        _projection.Input.Close();
        await WhenExited(_projection, cancel);

        var report = JournalReport.Of([.. _output.Select(CounterLine.Parse).OfType<CounterLine>()], counters);
        return report with
        {
            Seed = options.Seed,
            Faults = [.. nemesis.Windows.Select(static window => window.Kind)],
            ApplicationKills = _kills,
            Findings = [.. report.Findings, .. _findings, .. nemesis.Findings],
        };
    }

    private async Task KillApplications(Task until, CancellationToken cancel)
    {
        var random = new Prng(options.Seed + 1_000);
        while (true)
        {
            var life = ShortestLifeSeconds + random.Below(LongestLifeSeconds - ShortestLifeSeconds + 1);
            var due = Task.Delay(TimeSpan.FromSeconds(life), cancel);
            if (await Task.WhenAny(until, due) == until) return;
            cancel.ThrowIfCancellationRequested();
            var victim = _kills++ % Applications;
            log($"kill-app   kill -9 of application node {victim + 1} and of the projection");
            if (_applications[victim].HasExited) _findings.Add($"Application node {victim + 1} had crashed.");
            await _applications[victim].Kill();
            _applications[victim] = StartWriter(victim);
            if (_projection.HasExited) _findings.Add("The projection had crashed.");
            await _projection.Kill();
            _projection = StartProjection();
        }
    }

    private async Task WhenExited(LaunchedProcess application, CancellationToken cancel)
    {
        if (await Task.WhenAny(application.Exited, Task.Delay(ExitTimeout, cancel)) != application.Exited)
            _findings.Add($"An application node did not stop within {ExitTimeout.TotalSeconds} s.");
        else if (await application.Exited is not 0 and var code)
            _findings.Add($"An application node ended with exit code {code}.");
        cancel.ThrowIfCancellationRequested();
    }

    // Only the first application has the setting, so the other must detect the log automatically.
    private LaunchedProcess StartWriter(int application) => Start(
        "journal-load", "--counters", string.Join(',', CountersOf(application)),
        "--global-queries", $"{application == 0}");

    private LaunchedProcess StartProjection()
    {
        var last = _output.Reverse().Select(CounterLine.Parse).FirstOrDefault(static line => line?.Offset is not null);
        return Start("journal-projection", "--offset", $"{last?.Offset ?? 0}");
    }

    private LaunchedProcess Start(string program, params string[] arguments)
    {
        var bed = fleet.Testbed;
        var contacts = bed.Contacts(fleet.Nodes);
        var command = bed.Command(
            null, ["dotnet", options.ClientProgram!, program, $"--run={run}", "--contacts", contacts, .. arguments]);
        _started.Add(new LaunchedProcess(command, _output.Enqueue));
        return _started[^1];
    }
}
