using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that write keys and set elements once, never remove them, and get and list them.</summary>
internal sealed class WriteOnceWorkload
{
    private const string Bucket = "shelf";
    private const int Clients = 4, QueriesPerItem = 3;
    private static readonly DataPath Members = DataPath.Root(DataKind.Set);
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(10);
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly DataHistory _set = new(Key.OfData(TypedBucket.Default, "shelves", "members"));
    private readonly List<Key> _keys = [];
    private readonly int _itemCount;
    private int _elements, _queries, _inFlight;

    public WriteOnceWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0x57A4);
        _itemCount = simulator.Environment.Staying;
        if (_itemCount > 0) simulator.Recorder.History.DataTypes.Add(_set);
    }

    /// <summary>Every key that was put.</summary>
    public IReadOnlyList<Key> Keys => _keys;

    /// <summary>Whether all writes and queries have completed.</summary>
    public bool IsOver => _inFlight == 0 && _queries >= _itemCount * QueriesPerItem;

    public void Start()
    {
        if (_itemCount == 0) return;
        var loop = new ClientLoop(_simulator, _random, think: 1, () => _simulator.ResponsiveTargets);
        for (var i = 0; i < Clients; i++)
        {
            var client = $"s{i + 1}";
            loop.Start(() => _queries >= _itemCount * QueriesPerItem, (nodes, next) => Operate(client, nodes, next));
        }
    }

    private void Operate(string client, IReadOnlyList<SimulatedNode> candidates, Action next)
    {
        var node = candidates[_random.Below(candidates.Count)];
        _inFlight++;
        void Ended()
        {
            _inFlight--;
            next();
        }

        // Interleave the writes with the queries, which need at least one key and one element.
        var written = _keys.Count + _elements;
        if (written < _itemCount && (_queries > written * QueriesPerItem || _keys.Count == 0 || _elements == 0))
        {
            if (_keys.Count <= _elements) Put(client, node, Ended);
            else Add(client, node, Ended);
            return;
        }

        _queries++;
        switch (_random.Below(3))
        {
            case 0:
                List(client, node, Ended);
                break;
            case 1:
                Get(client, node, Ended);
                break;
            default:
                Contains(client, node, Ended);
                break;
        }
    }

    private void Put(string client, SimulatedNode node, Action ended)
    {
        var key = Key.Of(Bucket, $"k{_keys.Count}");
        _keys.Add(key);
        var options = RandomOptions(out var owners);
        var put = _simulator.Begin(client, OperationKind.Put, key, needed: owners, owners: owners);
        Send(client, node, put, new PutRequest(key, default, Operation.ValueOf(put.Id), options), ended);
    }

    private void Get(string client, SimulatedNode node, Action ended)
    {
        var (key, replicas) = (_keys[_random.Below(_keys.Count)], 1 + _random.Below(2));
        var get = _simulator.Begin(client, OperationKind.Get, key, replicas: replicas);
        Send(client, node, get, new GetRequest(key, ReadOptions(replicas)), ended);
    }

    private void Add(string client, SimulatedNode node, Action ended)
    {
        var name = NameOf(++_elements);
        var options = RandomOptions(out var owners);
        var add = new DataOperation
        {
            Id = _set.Operations.Count + 1,
            Client = client,
            Began = _simulator.Now,
            RequiredCopies = owners,
            Owners = owners,
            Steps = [new DataStep(Members.Of(name, out _), IsRemove: false)],
        };
        _set.Operations.Add(add);
        var request = new DataUpdate(DataKind.Set).Add(Members, name).ToRequest(_set.Key, default, options);
        Send(client, node, $"add {add.Steps[0].Path} at {owners} owners", request, outcome =>
        {
            (add.Outcome, add.Ended) = (outcome, _simulator.Now);
            ended();
        });
    }

    private void Contains(string client, SimulatedNode node, Action ended)
    {
        var (path, replicas, began) = (Members.Of(NameOf(1 + _random.Below(_elements)), out _), 1 + _random.Below(2), _simulator.Now);
        var request = new GetRequest(_set.Key.At(path), ReadOptions(replicas));
        Send(client, node, $"contains {path} r={replicas}", request, outcome =>
        {
            _set.ElementQueries.Add(new ElementQuery(path, replicas, began, _simulator.Now, outcome));
            ended();
        });
    }

    private void List(string client, SimulatedNode node, Action ended)
    {
        var (names, began) = (new SortedSet<string>(StringComparer.Ordinal), _simulator.Now);
        Send(client, node, $"list {Bucket}", new ListRequest(Bucket, ListTimeout), outcome =>
        {
            if (outcome is Listing page)
            {
                foreach (var name in page.Names) names.Add(Encoding.UTF8.GetString(name.Span));
                if (!page.Last) return;
                _simulator.Recorder.History.Lists.Add(new ListSeen(Bucket, began, _simulator.Now, names));
            }

            ended();
        });
    }

    private void Send(string client, SimulatedNode node, Operation operation, ClientRequest request, Action ended) =>
        Send(client, node, $"{operation.Id}: {operation.Kind} {operation.Key} with {operation.Owners + operation.Replicas}", request, outcome =>
        {
            operation.FastestClock = _simulator.Clocks.Fastest;
            _simulator.Recorder.Ended(operation, outcome, _simulator.Now);
            ended();
        });

    private void Send(string client, SimulatedNode node, string what, ClientRequest request, Action<Outcome?> done)
    {
        if (_simulator.Trace.Tells) _simulator.Log(client, $"{what} at {node.Name}");
        _simulator.Request(node, request, outcome =>
        {
            if (_simulator.Trace.Tells) _simulator.Log(client, $"{what}: {TraceFormatter.Of(outcome)}");
            done(outcome);
        });
    }

    private PutOptions RandomOptions(out int owners)
    {
        owners = 2 + _random.Below(2);
        return new PutOptions { W = QuorumSize.Of(owners), PW = QuorumSize.Of(owners), DW = QuorumSize.Of(owners) };
    }

    // With R = 2 the second reply may come from a fallback that lacks the key, so require two owners. With R = 1 the
    // response itself reports whether an owner replied.
    private static GetOptions ReadOptions(int replicas) => new()
    {
        R = QuorumSize.Of(replicas),
        PR = replicas > 1 ? QuorumSize.Of(replicas) : QuorumSize.Default,
    };

    private static byte[] NameOf(int element) => Encoding.UTF8.GetBytes($"e{element}");
}
