using Dynamo.Chaos.Beds;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Clients that share a few sets: each adds elements of its own, and removes some that it is shown.</summary>
internal sealed class SetLoad : IDisposable
{
    private const int Sets = 5, PauseMilliseconds = 100;
    private readonly Fleet _fleet;
    private readonly HttpClient _http;
    private readonly History _history;
    private readonly SharedLoadState _book;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _clients = [];

    /// <summary>Clients that have not begun.</summary>
    /// <param name="fleet">Whom they ask.</param>
    /// <param name="path">The file of the history.</param>
    public SetLoad(Fleet fleet, string path)
    {
        _fleet = fleet;
        _http = new HttpClient(fleet.Bed.HttpHandler()) { Timeout = LoadDrivers.RequestTimeout };
        _history = new History(path);
        _book = new SharedLoadState(first: 1, step: 1, Sets, _history.Note);
    }

    /// <summary>Everything that has ended so far.</summary>
    public IReadOnlyCollection<HistoryLine> History => _history.Lines;

    /// <summary>Lets one begin at each node.</summary>
    public void Start(ulong seed)
    {
        for (var node = 0; node < _fleet.Count; node++)
            _clients.Add(Act(Client($"sets{node + 1}")[node], new Prng(seed ^ (ulong)(0x5E7 + node))));
    }

    /// <summary>One more client, which is told what to do; for each node by which it may ask.</summary>
    /// <param name="name">What it is called in the history.</param>
    public SetClient[] Client(string name) =>
        [.. Enumerable.Range(0, _fleet.Count).Select(node => new SetClient(name, _http, _fleet.Bed.Url(node), node, _book))];

    /// <summary>Stops them and waits for what is under way.</summary>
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
