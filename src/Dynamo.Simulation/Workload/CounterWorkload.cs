using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that increment a few counters and occasionally read them.</summary>
/// <remarks>
/// Each increment has its own base-8 digit; see <see cref="IncrementDigits"/> and <see cref="CountersCountOnce"/>.
/// </remarks>
internal sealed class CounterWorkload
{
    private const int MaxIncrements = 20;
    private const int ClientsPerKey = 3;
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly List<Key> _keys = [];
    private readonly Dictionary<Key, int> _begun = [];
    private int _inFlight;

    public CounterWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0xC02D7E2);
        for (var i = 0; i < simulator.Environment.Counters; i++)
        {
            var key = Key.Of("counters", $"n{i}");
            _keys.Add(key);
            _begun.Add(key, 0);
            simulator.Recorder.History.Of(key).IsCounter = true;
        }
    }

    public IReadOnlyList<Key> Keys => _keys;

    /// <summary>Whether every increment has begun and ended.</summary>
    public bool IsOver => _inFlight == 0 && _keys.TrueForAll(key => _begun[key] >= MaxIncrements);

    public void Start()
    {
        // The clients think longer than in the other workloads, so that the few increments span the whole run.
        var loop = new ClientLoop(_simulator, _random, think: 6, () => _simulator.ClientTargets);
        foreach (var key in _keys)
        {
            for (var i = 0; i < ClientsPerKey; i++)
            {
                var client = $"n{_keys.IndexOf(key)}c{i + 1}";
                loop.Start(() => _begun[key] >= MaxIncrements, (nodes, next) => Operate(client, key, nodes, next));
            }
        }
    }

    private void Operate(string client, Key key, IReadOnlyList<SimulatedNode> candidates, Action ended)
    {
        var earlierIncrements = _begun[key];
        var node = candidates[_random.Below(candidates.Count)];
        var isRead = _random.Chance(0.3);
        if (!isRead) _begun[key]++;
        var delta = isRead ? 0 : IncrementDigits.Next(earlierIncrements, down: _random.Chance(0.3));
        var options = isRead ? PutOptions.None : DataWorkload.RandomPutOptions(_random, _simulator);
        var operation = new Operation
        {
            Id = _simulator.Recorder.History.Operations.Count + 1,
            Client = client,
            Kind = isRead ? OperationKind.Get : OperationKind.Increment,
            Key = key,
            Began = _simulator.Now,
            Delta = delta,
            Needed = isRead ? 0 : Math.Min(options.W.Resolve(3), options.DW.Resolve(3)),
        };
        _simulator.Recorder.History.Add(operation);
        _inFlight++;
        if (_simulator.Trace.Tells)
            _simulator.Log(client, $"{operation.Id}: {(isRead ? "get" : $"add {delta} to")} {key} at {node.Name}");
        ClientRequest request = isRead ? new GetRequest(key, GetOptions.None) : new IncrementRequest(key, delta, options);
        _simulator.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            _simulator.Recorder.Ended(operation, outcome, _simulator.Now);
            _inFlight--;
            if (_simulator.Trace.Tells) _simulator.Log(client, $"{operation.Id}: {TraceFormatter.Of(outcome)}");
            ended();
        });
    }
}
