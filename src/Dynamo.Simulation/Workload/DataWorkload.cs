using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that read and update a few sets and maps, with fresh, stale and missing contexts.</summary>
internal sealed class DataWorkload
{
    /// <summary>The bucket type of about half of the buckets.</summary>
    public const string BucketType = "typed";

    private const int ClientsPerKey = 3, MaxUpdates = 30;
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly List<(DataHistory History, DataUpdateGenerator Updates)> _objects = [];
    private int _inFlight;

    public DataWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0xDA7A);
        for (var i = 0; i < simulator.Environment.DataTypes; i++)
        {
            var type = _random.Chance(0.5) ? BucketType : TypedBucket.Default;
            var history = new DataHistory(Key.OfData(type, "data", $"d{i}"));
            simulator.Recorder.History.DataTypes.Add(history);
            var kind = _random.Chance(0.5) ? DataKind.Set : DataKind.Map;
            _objects.Add((history, new DataUpdateGenerator(_random, kind, simulator.Environment.HasLargeSets)));
        }
    }

    /// <summary>The key of every set or map row that any node has held.</summary>
    public IEnumerable<Key> Rows =>
        _simulator.Recorder.History.AllKeys.Select(static history => history.Key).Where(static key => key.IsData);

    /// <summary>Whether every update has begun and ended.</summary>
    public bool IsOver => _inFlight == 0 && _objects.TrueForAll(static one => HasAllUpdates(one.History));

    public void Start()
    {
        // The clients think longer than in the other workloads, so that the few updates span the whole run.
        var loop = new ClientLoop(_simulator, _random, think: 4, () => _simulator.ClientTargets);
        foreach (var (history, updates) in _objects)
        {
            for (var i = 0; i < ClientsPerKey; i++)
            {
                // The key is named d0, d1 or d2, so its clients are named 0d1, 0d2 and so on.
                var client = $"{history.Key.UserName[1] - '0'}d{i + 1}";
                loop.Start(() => HasAllUpdates(history), (nodes, next) =>
                    Operate(client, history, updates, nodes, next));
            }
        }
    }

    /// <summary>Reads each set and map once. Call it after healing.</summary>
    public void RunFinalReads(IReadOnlyList<SimulatedNode> nodes)
    {
        foreach (var (history, _) in _objects)
        {
            var read = new DataOperation { Id = history.Operations.Count + 1, Client = "end", Began = _simulator.Now };
            history.Operations.Add(read);
            var request = new GetRequest(history.Key, GetOptions.None);
            Send(history, read, nodes[_random.Below(nodes.Count)], request, () => history.FinalValue = read.Returned);
        }

        if (_inFlight > 0) _simulator.Run(10_000_000, () => _inFlight == 0);
    }

    /// <summary>Generates the options of an update of a set, a map or a counter.</summary>
    public static PutOptions RandomPutOptions(Prng random, Simulator simulator)
    {
        var options = random.Below(5) switch
        {
            0 => new PutOptions { W = QuorumSize.One },
            1 => new PutOptions { W = QuorumSize.All },
            _ => PutOptions.None,
        };
        if (simulator.Environment.Buffer > 0 && random.Chance(0.2)) options = options with { DW = QuorumSize.Of(0) };
        return random.Chance(0.2) ? options with { ReturnBody = true } : options;
    }

    private static bool HasAllUpdates(DataHistory history) =>
        history.Operations.Count(static o => !o.Steps.IsEmpty) >= MaxUpdates;

    private void Operate(
        string client, DataHistory history, DataUpdateGenerator updates, IReadOnlyList<SimulatedNode> candidates,
        Action ended)
    {
        var node = candidates[_random.Below(candidates.Count)];
        var isRead = _random.Chance(0.3);
        var (update, steps) = isRead ? (null, []) : updates.Next();
        var given = isRead ? null : _random.Below(10) switch
        {
            < 6 => history.Operations.FindLast(o => o.Client == client && o.Returned is not null)?.Returned,
            6 => StaleResponse(history),
            _ => null,
        };
        var options = isRead ? PutOptions.None : RandomPutOptions(_random, _simulator);
        var operation = new DataOperation
        {
            Id = history.Operations.Count + 1,
            Client = client,
            Began = _simulator.Now,
            Steps = steps,
            Given = given,
            RequiredCopies = isRead ? 0 : Math.Min(options.W.Resolve(3), options.DW.Resolve(3)),
        };
        history.Operations.Add(operation);
        ClientRequest request = update is null
            ? new GetRequest(history.Key, RandomGetOptions())
            : update.ToRequest(history.Key, given?.Token ?? default, options);
        Send(history, operation, node, request, ended);
    }

    private void Send(
        DataHistory history, DataOperation operation, SimulatedNode node, ClientRequest request, Action ended)
    {
        _inFlight++;
        if (_simulator.Trace.Tells) WriteTrace(history, operation, $"{TraceFormatter.Of(operation)} at {node.Name}");
        _simulator.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            operation.Ended = _simulator.Now;
            operation.Outcome = outcome;
            operation.Returned = Read(history.Key, operation, outcome);
            _inFlight--;
            if (_simulator.Trace.Tells)
                WriteTrace(history, operation, operation.Returned is { } seen
                    ? $"receives {TraceFormatter.Of(seen)}" : TraceFormatter.Of(outcome));
            ended();
        });
    }

    private ObservedData? Read(Key key, DataOperation operation, Outcome? outcome)
    {
        var token = WorkloadClient.TokenOf(outcome);
        if (token.IsEmpty) return null;
        var context = _simulator.Contexts.ReadData(key, token.Span, out var error)
            ?? throw new InvalidOperationException($"A node returned a context that cannot be decoded: {error}");
        ImmutableArray<Sibling> shown = outcome switch
        {
            Found found => found.Siblings,
            Stored stored => stored.Siblings,
            _ => [],
        };
        return new ObservedData(operation.Began, _simulator.Now, token, ObservedData.EntriesOf(DataValue.Of(shown)), context.VersionsAt);
    }

    // Returns the response to a random earlier operation of any client.
    private ObservedData? StaleResponse(DataHistory history) =>
        history.Operations.Count == 0 ? null : history.Operations[_random.Below(history.Operations.Count)].Returned;

    private GetOptions RandomGetOptions() => _random.Chance(0.2) ? new GetOptions { R = QuorumSize.One } : GetOptions.None;

    private void WriteTrace(DataHistory history, DataOperation operation, string text) =>
        _simulator.Log(operation.Client, $"{operation.Id} of {history.Key.ToPlain()}: {text}");
}
