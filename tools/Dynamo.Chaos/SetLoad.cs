using Dynamo.Chaos.Beds;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Clients that share a few sets. Each adds unique elements and removes some that it has read.</summary>
internal sealed class SetLoad : IDisposable
{
    private const int Sets = 5, PauseMilliseconds = 100;
    private readonly Fleet _fleet;
    private readonly HttpClient _http;
    private readonly History _history;
    private readonly SharedLoadState _state;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _clients = [];

    /// <summary>Prepares the load, which writes its history to <paramref name="path"/>.</summary>
    public SetLoad(Fleet fleet, string path)
    {
        _fleet = fleet;
        _http = new HttpClient(fleet.Testbed.HttpHandler()) { Timeout = LoadDrivers.RequestTimeout };
        _history = new History(path);
        _state = new SharedLoadState(first: 1, step: 1, Sets, _history.Note);
    }

    /// <summary>The operations completed so far.</summary>
    public IReadOnlyCollection<HistoryLine> History => _history.Lines;

    /// <summary>Starts one client per node.</summary>
    public void Start(ulong seed)
    {
        for (var node = 0; node < _fleet.Count; node++)
            _clients.Add(Act(Client($"sets{node + 1}")[node], new Prng(seed ^ (ulong)(0x5E7 + node))));
    }

    /// <summary>Creates a caller-driven client for each node, all with the same name in the history.</summary>
    public SetClient[] Client(string name) =>
        [.. Enumerable.Range(0, _fleet.Count).Select(node => new SetClient(name, _http, _fleet.Testbed.Url(node), node, _state))];

    /// <summary>Stops the clients and waits for requests in flight.</summary>
    public async Task Stop()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
    }

    /// <summary>Reads every set at every node, when everything has healed.</summary>
    public async Task ReadEverything()
    {
        var sets = History.Select(static l => l.Key).Distinct().ToList();
        await Task.WhenAll(Enumerable.Range(0, _fleet.Count).Select(async node =>
        {
            var reader = Client(Testbed.NameOf(node))[node];
            foreach (var set in sets) await reader.Read(set, atTheEnd: true);
        }));
    }

    public void Dispose()
    {
        _stop.Cancel();
        _history.Dispose();
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task Act(SetClient client, Prng random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var set = SharedLoadState.KeyName(random.Below(Sets));
            if (random.Chance(0.7)) await client.Add(set);
            else if (await client.Read(set) is { Elements: { Count: > 0 } elements } shown)
                await client.Remove(set, elements[random.Below(elements.Count)], shown.Context);
            await Task.Delay(1 + random.Below(2 * PauseMilliseconds));
        }
    }
}
