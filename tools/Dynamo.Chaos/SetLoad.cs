using Dynamo.Chaos.Beds;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Clients that share a few sets. Each adds unique elements and removes some that it has read.</summary>
internal sealed class SetLoad : ClientGroup
{
    private const int Sets = 5, PauseMilliseconds = 100;
    private readonly Fleet _fleet;
    private readonly History _history;
    private readonly SharedLoadState _state;

    /// <summary>Prepares the load, which writes its history to <paramref name="path"/>.</summary>
    public SetLoad(Fleet fleet, string path)
    {
        _fleet = fleet;
        _history = new History(path);
        _state = new SharedLoadState(first: 1, step: 1, Sets, _history.Note);
    }

    /// <summary>The operations completed so far.</summary>
    public IReadOnlyCollection<HistoryLine> History => _history.Lines;

    /// <summary>Starts one client per node.</summary>
    public void Start(ulong seed)
    {
        for (var node = 0; node < _fleet.Count; node++)
            Running.Add(Act(Client($"sets{node + 1}")[node], new Prng(seed ^ (ulong)(0x5E7 + node))));
    }

    /// <summary>Creates a caller-driven client for each node, all with the same name in the history.</summary>
    public SetClient[] Client(string name) =>
        [.. _fleet.Nodes.Select(i => new SetClient(name, _fleet.ClientHttp, _fleet.Testbed.Url(i), i, _state))];

    /// <summary>Reads every set at every node, when everything has healed.</summary>
    public async Task ReadEverything()
    {
        var sets = History.Select(static l => l.Key).Distinct().ToList();
        await Task.WhenAll(_fleet.Nodes.Select(async node =>
        {
            var reader = Client(Testbed.NameOf(node))[node];
            foreach (var set in sets) await reader.Read(set, atTheEnd: true);
        }));
    }

    public override void Dispose()
    {
        base.Dispose();
        _history.Dispose();
    }

    private async Task Act(SetClient client, Prng random)
    {
        while (!Stopping.IsCancellationRequested)
        {
            var set = SharedLoadState.KeyName(random.Below(Sets));
            if (random.Chance(0.7)) await client.Add(set);
            else if (await client.Read(set) is { Elements: { Count: > 0 } elements } shown)
                await client.Remove(set, elements[random.Below(elements.Count)], shown.Context);
            await Task.Delay(1 + random.Below(2 * PauseMilliseconds));
        }
    }
}
