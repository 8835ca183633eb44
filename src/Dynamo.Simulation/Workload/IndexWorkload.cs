using System.Globalization;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that put, replace and delete indexed values, and query the secondary indexes.</summary>
/// <remarks>Each value is indexed by its put's id and by a color, so query results identify the puts.</remarks>
internal sealed class IndexWorkload
{
    /// <summary>The names of the index fields for the put's id and for its color.</summary>
    public const string Number = "put_int", Colour = "colour_bin";

    private const string Bucket = "orders", LastWriteWinsBucket = "latest-orders";
    private const int Clients = 4, OperationsPerKey = 6, MaxResults = 1000;
    private static readonly string[] Colours = ["blue", "green", "red"];
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly List<Key> _keys = [];
    private readonly Dictionary<Key, ReadOnlyMemory<byte>> _contexts = [];
    private int _begun, _inFlight;

    public IndexWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0x1D0E);
        for (var i = 0; i < simulator.Environment.Indexed; i++)
        {
            var key = Key.Of(i % 4 == 3 ? LastWriteWinsBucket : Bucket, $"k{i:00}");
            _keys.Add(key);
            simulator.Recorder.History.Of(key).LastWriteWins = key.Bucket == LastWriteWinsBucket;
        }
    }

    public IReadOnlyList<Key> Keys => _keys;

    /// <summary>Whether every operation has begun and ended.</summary>
    public bool IsOver => _inFlight == 0 && _begun >= _keys.Count * OperationsPerKey;

    /// <summary>Returns the color that a put assigns to its value.</summary>
    public static string ColourOf(int put) => Colours[put % Colours.Length];

    /// <summary>Configures the last-write-wins bucket.</summary>
    public void Prepare()
    {
        if (_keys.Count > 0) _simulator.SetProperties(_simulator.Nodes[0], LastWriteWinsBucket, new BucketProperties { LastWriteWins = true });
    }

    /// <summary>Writes every key while two of its owners may be down, and queries as soon as they are back.</summary>
    /// <remarks>Only a hint then has the latest value. Random faults rarely leave all nodes reachable at that time.</remarks>
    public void QueryDuringHandoff()
    {
        var ring = _simulator.Ring;
        var stopped = ring.PreferenceList(ring.PartitionOf(_keys[0]), 2).Select(_simulator.NodeOf).ToList();
        foreach (var node in stopped) _simulator.Stop(node);
        var (running, left) = (_simulator.ResponsiveTargets.ToList(), _keys.Count);
        foreach (var key in _keys) Write("handoff", running[_random.Below(running.Count)], key, isDelete: false, () => left--);
        _simulator.Run(LivenessLimit, () => left == 0);

        stopped.ForEach(_simulator.Start);
        _simulator.Run(10 * Second, () => _simulator.AllMembersReachable);
        foreach (var node in _simulator.Members.ToList())
        {
            left++;
            Search("handoff", () => node, new Query(Bucket, Number, "0", "999999"), atTheEnd: false, () => left--);
        }

        _simulator.Run(LivenessLimit, () => left == 0);
    }

    public void Start()
    {
        var loop = new ClientLoop(_simulator, _random, think: 1, () => _simulator.ResponsiveTargets);
        for (var i = 0; i < Clients && _keys.Count > 0; i++)
        {
            var client = $"i{i + 1}";
            loop.Start(() => _begun >= _keys.Count * OperationsPerKey, (nodes, next) => Operate(client, nodes, next));
        }
    }

    /// <summary>Runs full-range queries on every member. Call it after healing.</summary>
    public void RunFinalReads()
    {
        if (_keys.Count == 0) return;
        var left = 0;
        foreach (var node in _simulator.Members.ToList())
            foreach (var bucket in (string[])[Bucket, LastWriteWinsBucket])
                foreach (var field in (string[])[Number, Colour])
                {
                    left++;
                    Search("end", () => node, new Query(bucket, field, field == Number ? "0" : "a", field == Number ? "999999" : "z"), atTheEnd: true, () => left--);
                }

        _simulator.Run(600_000_000, () => left == 0);
    }

    private void Operate(string client, IReadOnlyList<SimulatedNode> candidates, Action next)
    {
        _begun++;
        _inFlight++;
        var node = candidates[_random.Below(candidates.Count)];
        var key = _keys[_random.Below(_keys.Count)];
        var roll = _random.Below(100);
        if (roll < 45) Write(client, node, key, isDelete: roll < 8, Ended);
        else if (roll < 60) Get(client, node, key, Ended);
        else Search(client, AnyNode, RandomQuery(), atTheEnd: false, Ended);

        void Ended()
        {
            _inFlight--;
            next();
        }

        SimulatedNode AnyNode() => _simulator.ResponsiveTargets is { Count: > 0 } all ? all[_random.Below(all.Count)] : node;
    }

    private void Write(string client, SimulatedNode node, Key key, bool isDelete, Action ended)
    {
        // One write in five is blind.
        var context = _random.Chance(0.2) ? default : _contexts.GetValueOrDefault(key);
        var owners = 2 + _random.Below(2);
        var size = QuorumSize.Of(owners);
        // Half of the writes accept acknowledgments from fallbacks.
        var isStrict = _random.Chance(0.5);
        var options = new PutOptions { W = size, PW = isStrict ? size : QuorumSize.Default, DW = size };
        // With clock faults, expiry times cannot be predicted.
        if (!isDelete && _random.Chance(0.15) && (_simulator.Environment.Troubles & Trouble.Clock) == 0) options = options with { Ttl = TimeSpan.FromMilliseconds(500 + _random.Below(20_000)) };
        isDelete &= !context.IsEmpty;
        var write = _simulator.Begin(
            client, isDelete ? OperationKind.Delete : OperationKind.Put, key, context, needed: owners,
            owners: isStrict ? owners : 0, ttl: options.Ttl);
        var value = Operation.ValueOf(write.Id).WithIndex(Number, write.Id).WithIndex(Colour, ColourOf(write.Id));
        Send(client, node, write, isDelete ? new DeleteRequest(key, context, options, GetOptions.None) : new PutRequest(key, context, value, options), ended);
    }

    private void Get(string client, SimulatedNode node, Key key, Action ended)
    {
        var get = _simulator.Begin(client, OperationKind.Get, key);
        Send(client, node, get, new GetRequest(key, GetOptions.None), ended);
    }

    private void Send(string client, SimulatedNode node, Operation operation, ClientRequest request, Action ended)
    {
        if (_simulator.Trace.Tells) _simulator.Log(client, $"{operation} at {node.Name}");
        _simulator.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            operation.FastestClock = _simulator.Clocks.Fastest;
            _simulator.Recorder.Ended(operation, outcome, _simulator.Now);
            if (WorkloadClient.TokenOf(outcome) is { IsEmpty: false } token) _contexts[operation.Key] = token;
            if (_simulator.Trace.Tells) _simulator.Log(client, $"{operation.Id}: {TraceFormatter.Of(outcome)}");
            ended();
        });
    }

    private Query RandomQuery()
    {
        var bucket = _random.Chance(0.25) ? LastWriteWinsBucket : Bucket;
        if (_random.Chance(0.5)) return new Query(bucket, Number, "0", "999999");
        var colour = Colours[_random.Below(Colours.Length)];
        return new Query(bucket, Colour, colour, _random.Chance(0.3) ? "z" : colour);
    }

    // Each page may be requested from a different node.
    private void Search(string client, Func<SimulatedNode> nodes, Query query, bool atTheEnd, Action ended)
    {
        var found = new List<(string, string)>();
        var (began, slowest, pages, isUndisturbed) = (_simulator.Now, _simulator.Clocks.Slowest, 0, _simulator.IsUndisturbed);
        var limit = 1 + _random.Below(20);
        Send(null);

        void Send(IndexPlace? after)
        {
            var range = new IndexRange(query.Bucket, query.Field, TermOf(query.Field, query.From), TermOf(query.Field, query.To)) { After = after };
            var node = nodes();
            if (_simulator.Trace.Tells) _simulator.Log(client, $"queries {query} at {node.Name}, page {++pages}");
            _simulator.Request(node, new FindRequest(range, limit), outcome =>
            {
                if (_simulator.Trace.Tells) _simulator.Log(client, $"{query}: {TraceFormatter.Of(outcome)}");
                isUndisturbed &= _simulator.IsUndisturbed;
                if (outcome is not Matches page)
                {
                    ended();
                    return;
                }

                foreach (var place in page.Places)
                    found.Add((Encoding.UTF8.GetString(IndexField.Write(query.Field, place.Term.Span)), Encoding.UTF8.GetString(place.Name.Span)));
                if (!page.Last && found.Count < MaxResults)
                {
                    _simulator.After(1 + _random.Below(10_000), () => Send(page.Places.Length > 0 ? page.Places[^1] : after));
                    return;
                }

                _simulator.Recorder.History.Searches.Add(new SearchSeen(query.Bucket, query.Field, query.From, query.To)
                {
                    Began = began,
                    Ended = _simulator.Now,
                    SlowestClock = slowest,
                    FastestClock = _simulator.Clocks.Fastest,
                    AtTheEnd = atTheEnd,
                    IsUndisturbed = isUndisturbed,
                    Found = found,
                });
                ended();
            });
        }
    }

    private static byte[] TermOf(string field, string text) =>
        IndexField.TryRead(field, Encoding.UTF8.GetBytes(text), out var term) ? term : throw new ArgumentException(text);

    private sealed record Query(string Bucket, string Field, string From, string To)
    {
        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Field} {From}..{To} in {Bucket}");
    }
}
