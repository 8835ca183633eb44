using System.Diagnostics;
using Dynamo.Chaos.Beds;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Clients that share some keys: some ask one node each over HTTP, some a process of their own over the client library.</summary>
internal sealed class LoadDrivers : IDisposable
{
    /// <summary>How long an HTTP client waits: longer than a node takes to say that it cannot.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(12);

    private const int OverLibrary = 8, PauseMilliseconds = 60;
    private readonly Fleet _fleet;
    private readonly HttpClient _http;
    private readonly SharedLoadState _book;
    private readonly History _history;
    private readonly string _type;
    private readonly int _perNode;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _clients = [];
    private Process? _library;

    /// <summary>Clients that have not begun.</summary>
    /// <param name="fleet">Whom they ask.</param>
    /// <param name="path">The file of the history.</param>
    /// <param name="keys">How many keys they share.</param>
    /// <param name="perNode">How many ask each node over HTTP.</param>
    /// <param name="type">The type of the keys' bucket; null for none.</param>
    public LoadDrivers(Fleet fleet, string path, int keys, int perNode, string? type = null)
    {
        (_fleet, _perNode, _type) = (fleet, perNode, type is null ? "" : $"/types/{type}");
        _http = new HttpClient(fleet.Bed.HttpHandler()) { Timeout = RequestTimeout };
        _history = new History(path);
        _book = new SharedLoadState(first: 1, step: 2, keys, _history.Note);
    }

    /// <summary>Everything that has ended so far.</summary>
    public IReadOnlyCollection<HistoryLine> History => _history.Lines;

    /// <summary>Lets them begin.</summary>
    /// <param name="seed">What they draw from.</param>
    /// <param name="clientProgram">The program over the client library; null for none.</param>
    /// <param name="run">The folder of the run, which its command line names so that a later run can remove it.</param>
    /// <param name="longValues">See <see cref="ChaosOptions.LongValues"/>.</param>
    public void Start(ulong seed, string? clientProgram, string run, int longValues = 0)
    {
        for (var node = 0; node < _fleet.Count; node++)
        {
            for (var i = 0; i < _perNode; i++)
            {
                var target = Target(node, longValues);
                var client = new LoadClient(
                    $"http{node + 1}.{i + 1}", target, _book, seed + (ulong)((node * _perNode) + i), TimeSpan.FromMilliseconds(PauseMilliseconds));
                _clients.Add(client.Run(_stop.Token));
            }
        }

        if (clientProgram is not null) StartLibrary(seed + 1000, clientProgram, run);
    }

    /// <summary>Stops them and waits for what is under way.</summary>
    public async Task Stop()
    {
        await _stop.CancelAsync();
        _library?.StandardInput.Close();
        await Task.WhenAll(_clients);
        if (_library is null) return;
        await _library.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(1));
        if (_library.ExitCode != 0) throw new ChaosException($"The clients over Dynamo.Client ended with exit code {_library.ExitCode}.");
    }

    /// <summary>One more client, which is told what to do; for each node by which it may ask.</summary>
    /// <param name="name">What it is called in the history.</param>
    public LoadClient[] Client(string name) =>
        [.. Enumerable.Range(0, _fleet.Count).Select(node => new LoadClient(name, Target(node), _book, 0, TimeSpan.Zero))];

    /// <summary>Reads every key once at every node, when everything has healed.</summary>
    public async Task ReadEverything()
    {
        var keys = History.Select(static l => l.Key).Distinct().ToList();
        await Task.WhenAll(Enumerable.Range(0, _fleet.Count).Select(async node =>
        {
            var reader = new LoadClient(Testbed.NameOf(node), Target(node), _book, 0, TimeSpan.Zero);
            foreach (var key in keys) await reader.Get(key, atTheEnd: true);
        }));
    }

    public void Dispose()
    {
        _stop.Cancel();
        if (_library is { HasExited: false }) _library.Kill();
        _library?.Dispose();
        _history.Dispose();
        _http.Dispose();
        _stop.Dispose();
    }

    private HttpTarget Target(int node, int longValues = 0) => new(_http, _fleet.Bed.Url(node) + _type, node, longValues: longValues);

    private void StartLibrary(ulong seed, string program, string run)
    {
        string[] contacts = [.. _fleet.Clusters.Select(cluster => string.Join(',', cluster.Select(i => $"{_fleet.Bed.Host(i)}:{_fleet.Bed.RemotePort(i)}")))];
        var host = _fleet.Bed.Switch is null ? "127.0.0.1" : _fleet.Bed.Host(_fleet.Count);
        var command = _fleet.Bed.Command(
            null, "dotnet", program, "client-load", $"--run={run}", "--contacts", contacts[0], "--fallback", string.Join(',', contacts[1..]),
            "--host", host, "--clients", $"{OverLibrary}", "--keys", $"{_book.Keys}", "--pause", $"{PauseMilliseconds}", "--seed", $"{seed}",
            "--first", "2", "--step", "2");
        _library = new Process
        {
            StartInfo = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true },
        };
        _library.OutputDataReceived += (_, line) =>
        {
            if (line.Data is { } text && HistoryLine.Parse(text) is { } parsed) _history.Note(parsed);
        };
        _library.Start();
        _library.BeginOutputReadLine();
    }
}
