using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation;

/// <summary>Runs <see cref="TransactionClient"/>s, sends their operations, and records what they observe.</summary>
internal sealed class TransactionWorkload
{
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly TransactionRequests _requests;
    private readonly List<MapOperation> _history = [];
    private int _limit, _running, _clients;

    public TransactionWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0x7A45);
        Keys = new TransactionKeys(simulator.Ring, _random);
        _requests = new TransactionRequests(Keys, simulator.Environment.LongValues);
    }

    public TransactionKeys Keys { get; }

    /// <summary>Every operation that has begun, in the order of the ids, which start at 1.</summary>
    public IReadOnlyList<MapOperation> History => _history;

    /// <inheritdoc cref="ConsistentWorkload.LastPauseEnd"/>
    public long LastPauseEnd { get; private set; }

    private long RequestTimeout => (long)_simulator.Environment.Settings.RequestTimeout.TotalMicroseconds;

    /// <summary>Runs new clients for about this many operations; returns false if they never end.</summary>
    public bool Run(int operations)
    {
        Start(operations);
        return AwaitClients();
    }

    /// <summary>Starts new clients, which stop after about this many operations.</summary>
    public void Start(int operations)
    {
        _limit = _history.Count + operations;
        _running = _simulator.Environment.Clients;
        for (var i = 0; i < _running; i++) Continue(new TransactionClient($"c{++_clients}", _simulator, this, _random));
    }

    /// <summary>Runs until the clients have stopped; returns false if they never do.</summary>
    public bool AwaitClients() => _simulator.Run(SafetyLimit, () =>
    {
        foreach (var node in _simulator.Nodes) LastPauseEnd = Math.Max(LastPauseEnd, node.PausedUntil);
        return _running == 0;
    });

    /// <summary>Repeats an operation without a token until it succeeds; returns null if it never does.</summary>
    public MapOperation? Insist(IEnumerable<KeyAccess> accesses, RangeBounds? range = null)
    {
        for (var limit = _simulator.Now + LivenessLimit; _simulator.Now < limit; _simulator.Run(Second / 2))
        {
            MapOperation? ended = null;
            Send("end", RandomNode(), Begin(accesses) with { Range = range }, token: null, result => ended = result);
            _simulator.Run(LivenessLimit, () => ended is not null);
            if (ended is { Outcome: RegisterOutcome.Ok, Range: null or { IsComplete: true } }) return ended;
        }

        return null;
    }

    /// <summary>Returns the next operation, which must be passed to <see cref="Send"/> at once.</summary>
    public MapOperation Begin(IEnumerable<KeyAccess> accesses) =>
        new() { Id = _history.Count + 1, Accesses = [.. accesses], Began = _simulator.Now };

    /// <summary>Returns a node for a request, preferring those that are up.</summary>
    public SimulatedNode RandomNode()
    {
        var nodes = _simulator.ResponsiveTargets.Where(static node => node.Machine is not null).ToList();
        if (nodes.Count == 0) nodes = [.. _simulator.Nodes];
        return nodes[_random.Below(nodes.Count)];
    }

    /// <summary>Sends an operation and records it. A range read continues through its pages, on random nodes.</summary>
    public void Send(string client, SimulatedNode node, MapOperation operation, TransactionToken? token, Action<MapOperation> done)
    {
        _history.Add(operation);
        if (_simulator.Trace.Tells) _simulator.Log(client, $"sends to {node.Name}: {operation} {token}");
        if (operation.Range is { IsDescending: false } && operation.Id % 2 == 0) Scan(node, operation, ScanOfItems());
        else if (operation.Range is { } range) ReadPage(node, operation, TransactionKeys.RangeOf(range));
        else Request(node, _requests.RequestOf(operation, token), outcome => End(_requests.ResultOf(operation, outcome), outcome));

        void ReadPage(SimulatedNode at, MapOperation read, SortRange rest)
        {
            var limit = _random.Chance(0.5) ? RangeReadRequest.MaxLimit : 1 + _random.Below(3);
            Request(at, new RangeReadRequest(Keys[TransactionKeys.Items[0]], rest, limit), outcome =>
            {
                var result = _requests.ResultOf(read, outcome);
                // A read that returns more items than exist has already failed the check.
                if (outcome is RangePage { ContinueAfter: { } last } && result.Accesses.Length <= TransactionKeys.All.Length)
                    ReadPage(RandomNode(), result, rest.After(last.Span));
                else
                    End(result, outcome);
            });
        }

        // A scan covers the whole bucket, so it is judged by the items that it returns within the operation's bounds.
        void Scan(SimulatedNode at, MapOperation read, ScanRequest scan)
        {
            var limit = _random.Chance(0.5) ? RangeReadRequest.MaxLimit : 1 + _random.Below(3);
            Request(at, scan with { Limit = limit }, outcome =>
            {
                var result = _requests.ResultOf(read, outcome);
                if (outcome is ScanPage { Next: { } next } && result.Accesses.Length <= TransactionKeys.All.Length)
                    Scan(RandomNode(), result, scan with { From = next });
                else
                    End(result, outcome);
            });
        }

        void End(MapOperation result, Outcome? outcome)
        {
            _history[(int)result.Id - 1] = result = result with { Ended = _simulator.Now };
            if (_simulator.Trace.Tells) _simulator.Log(client, $"{result} {outcome?.Sentence}");
            done(result);
        }
    }

    // Starts up to two partitions before that of the items, and ends at most one after it.
    private ScanRequest ScanOfItems()
    {
        var item = Keys[TransactionKeys.Items[0]];
        var partition = _simulator.Ring.PartitionOf(item).Index;
        var first = new PartitionId(Math.Max(0, partition - _random.Below(3)));
        var last = new PartitionId(Math.Min(_simulator.Ring.PartitionCount - 1, partition + _random.Below(2)));
        return new ScanRequest(item.Bucket, new ScanCursor(first), last, Limit: 1);
    }

    // Calls back once, outside the node's step. A client that gives up on a paused node leaves its request running.
    private void Request(SimulatedNode node, ClientRequest request, Action<Outcome?> done)
    {
        var (wasRefused, hasEnded) = (node.Machine is null, false);
        _simulator.After(_random.Chance(0.05) ? _random.Jitter(Second / 10) : RequestTimeout * 3 / 2, () => End(null));
        _simulator.Request(node, request, outcome => _simulator.After(1, () =>
            End(wasRefused ? new NotReady("The connection was refused.") : outcome)));

        void End(Outcome? outcome)
        {
            if (hasEnded) return;
            hasEnded = true;
            done(outcome);
        }
    }

    // Clients work in bursts, so that their operations often overlap.
    private void Continue(TransactionClient client) =>
        _simulator.After(_random.Delay(_random.Chance(0.5) ? TimeSpan.FromMilliseconds(5) : _simulator.Environment.Think * 3), () =>
        {
            if (_history.Count >= _limit) _running--;
            else client.RunTask(() => Continue(client));
        });
}
