using Dynamo.Chaos.Beds;
using Dynamo.Testing;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>
/// Clients that share a set of keys: HTTP clients bound to one node each, and Dynamo.Client users in a separate
/// process.
/// </summary>
internal sealed class LoadDrivers : ClientGroup
{
    private const int OverLibrary = 8, PauseMilliseconds = 60;
    private readonly Fleet _fleet;
    private readonly SharedLoadState _state;
    private readonly History _history;
    private readonly string _type;
    private readonly int _perNode;
    private LaunchedProcess? _library;

    /// <summary>Prepares the load without starting it.</summary>
    /// <param name="fleet">The nodes under test.</param>
    /// <param name="path">The file of the history.</param>
    /// <param name="keys">The number of shared keys.</param>
    /// <param name="perNode">The number of HTTP clients per node.</param>
    /// <param name="type">The type of the keys' bucket; null for none.</param>
    public LoadDrivers(Fleet fleet, string path, int keys, int perNode, string? type = null)
    {
        (_fleet, _perNode, _type) = (fleet, perNode, type is null ? "" : $"/types/{type}");
        _history = new History(path);
        _state = new SharedLoadState(first: 1, step: 2, keys, _history.Note);
    }

    /// <summary>The operations completed so far.</summary>
    public IReadOnlyCollection<HistoryLine> History => _history.Lines;

    /// <summary>Starts the clients.</summary>
    /// <param name="seed">The seed for their operations.</param>
    /// <param name="clientProgram">The DLL that generates load through Dynamo.Client, or null for none.</param>
    /// <param name="run">
    /// The run's data directory, passed on the command line so that a later run can find an orphaned process.
    /// </param>
    /// <param name="longValues">See <see cref="ChaosOptions.LongValues"/>.</param>
    public void Start(ulong seed, string? clientProgram, string run, int longValues = 0)
    {
        for (var node = 0; node < _fleet.Count; node++)
        {
            for (var i = 0; i < _perNode; i++)
            {
                var target = Target(node, longValues);
                var client = new LoadClient(
                    $"http{node + 1}.{i + 1}", target, _state, seed + (ulong)((node * _perNode) + i), TimeSpan.FromMilliseconds(PauseMilliseconds));
                Running.Add(client.Run(Stopping));
            }
        }

        if (clientProgram is not null) StartLibrary(seed + 1000, clientProgram, run);
    }

    public override async Task Stop()
    {
        _library?.Input.Close();
        await base.Stop();
        if (_library is null) return;
        if (await _library.Exited.WaitAsync(TimeSpan.FromMinutes(1)) is not 0 and var exitCode)
            throw new ChaosException($"The Dynamo.Client load exited with code {exitCode}.");
    }

    /// <summary>Creates a caller-driven client for each node, all with the same name in the history.</summary>
    public LoadClient[] Client(string name) =>
        [.. _fleet.Nodes.Select(node => new LoadClient(name, Target(node), _state, 0, TimeSpan.Zero))];

    /// <summary>Reads every key once at every node, when everything has healed.</summary>
    public async Task ReadEverything()
    {
        var keys = History.Select(static l => l.Key).Distinct().ToList();
        await Task.WhenAll(_fleet.Nodes.Select(async node =>
        {
            var reader = new LoadClient(Testbed.NameOf(node), Target(node), _state, 0, TimeSpan.Zero);
            foreach (var key in keys) await reader.Get(key, atTheEnd: true);
        }));
    }

    public override void Dispose()
    {
        base.Dispose();
        _library?.Dispose();
        _history.Dispose();
    }

    private HttpTarget Target(int node, int longValues = 0) =>
        new(_fleet.ClientHttp, _fleet.Testbed.Url(node) + _type, node, longValues: longValues);

    private void StartLibrary(ulong seed, string program, string run)
    {
        string[] contacts = [.. _fleet.Clusters.Select(_fleet.Testbed.Contacts)];
        var host = _fleet.Testbed.Switch is null ? "127.0.0.1" : _fleet.Testbed.Host(_fleet.Count);
        var command = _fleet.Testbed.Command(
            null, "dotnet", program, "client-load", $"--run={run}", "--contacts", contacts[0], "--fallback", string.Join(',', contacts[1..]),
            "--host", host, "--clients", $"{OverLibrary}", "--keys", $"{_state.Keys}", "--pause", $"{PauseMilliseconds}", "--seed", $"{seed}",
            "--first", "2", "--step", "2");
        _library = new LaunchedProcess(command, Record, Console.Error.WriteLine);

        void Record(string line)
        {
            if (HistoryLine.Parse(line) is { } parsed) _history.Note(parsed);
        }
    }
}
