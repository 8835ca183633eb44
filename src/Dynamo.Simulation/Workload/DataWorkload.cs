using System.Collections.Immutable;
using System.Text;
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
    private readonly List<(DataHistory History, DataUpdateGenerator Updates)> _all = [];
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
            _all.Add((history, new DataUpdateGenerator(_random, kind, simulator.Environment.HasLargeSets)));
        }
    }

    /// <summary>The key of every set or map row that any node has held.</summary>
    public IEnumerable<Key> Rows =>
        _simulator.Recorder.History.AllKeys.Select(static history => history.Key).Where(static key => key.IsData);

    /// <summary>Whether every update has begun and ended.</summary>
    public bool IsOver => _inFlight == 0 && _all.TrueForAll(static one => HasEnough(one.History));

    public void Start()
    {
        foreach (var (history, updates) in _all)
        {
            for (var i = 0; i < ClientsPerKey; i++)
            {
                var client = $"{history.Key.UserName[1] - '0'}d{i + 1}";
                _simulator.After(ThinkTime(), () => NextOperation(client, history, updates, seen: null));
            }
        }
    }

    /// <summary>Reads each set and map once. Call it after healing.</summary>
    public void ReadOnce(IReadOnlyList<SimulatedNode> nodes)
    {
        foreach (var (history, _) in _all)
        {
            var read = new DataOperation { Id = history.Operations.Count + 1, Client = "end", Began = _simulator.Now };
            history.Operations.Add(read);
            var request = new GetRequest(history.Key, GetOptions.None);
            Send(history, read, nodes[_random.Below(nodes.Count)], request, () => history.FinalValue = read.Returned);
        }

        if (_inFlight > 0) _simulator.Run(10_000_000, () => _inFlight == 0);
    }

    private static bool HasEnough(DataHistory history) =>
        history.Operations.Count(static o => !o.Steps.IsEmpty) >= MaxUpdates;

    private void NextOperation(string client, DataHistory history, DataUpdateGenerator updates, ObservedData? seen)
    {
        if (HasEnough(history)) return;
        var candidates = _simulator.ClientTargets;
        if (candidates.Count == 0)
        {
            _simulator.After(ThinkTime(), () => NextOperation(client, history, updates, seen));
            return;
        }

        var node = candidates[_random.Below(candidates.Count)];
        var isRead = _random.Chance(0.3);
        var (update, steps) = isRead ? (null, []) : updates.Next();
        var given = isRead ? null : _random.Below(10) switch
        {
            < 6 => seen,
            6 => Stale(history),
            _ => null,
        };
        var options = isRead ? PutOptions.None : RandomPutOptions();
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
        Send(history, operation, node, request, () =>
            _simulator.After(ThinkTime(), () => NextOperation(client, history, updates, operation.Returned ?? seen)));
    }

    private void Send(
        DataHistory history, DataOperation operation, SimulatedNode node, ClientRequest request, Action ended)
    {
        _inFlight++;
        if (_simulator.Trace.Tells) Tell(history, operation, $"{TraceFormatter.Of(operation)} at {node.Name}");
        _simulator.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            operation.Ended = _simulator.Now;
            operation.Outcome = outcome;
            operation.Returned = Read(history.Key, operation, outcome);
            _inFlight--;
            if (_simulator.Trace.Tells)
                Tell(history, operation, operation.Returned is { } seen
                    ? $"is shown {TraceFormatter.Of(seen)}" : TraceFormatter.Of(outcome));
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
    private ObservedData? Stale(DataHistory history) =>
        history.Operations.Count == 0 ? null : history.Operations[_random.Below(history.Operations.Count)].Returned;

    private GetOptions RandomGetOptions() => _random.Chance(0.2) ? new GetOptions { R = QuorumSize.One } : GetOptions.None;

    private PutOptions RandomPutOptions()
    {
        var options = _random.Below(5) switch
        {
            0 => new PutOptions { W = QuorumSize.One },
            1 => new PutOptions { W = QuorumSize.All },
            _ => PutOptions.None,
        };
        if (_simulator.Environment.Buffer > 0 && _random.Chance(0.2)) options = options with { DW = QuorumSize.Of(0) };
        return _random.Chance(0.2) ? options with { ReturnBody = true } : options;
    }

    private void Tell(DataHistory history, DataOperation operation, string what) =>
        _simulator.Trace.WriteLine(_simulator.Now, operation.Client, $"{operation.Id} of {history.Key.ToPlain()}: {what}");

    // Longer than in the other workloads, so that the few updates span the whole run.
    private long ThinkTime()
    {
        var mean = 2 * (ulong)_simulator.Environment.Think.TotalMicroseconds;
        return 1 + (long)(_random.Next() % (2 * mean));
    }
}

/// <summary>Generates random updates for one set or map, some of which conflict with other clients'.</summary>
/// <param name="random">The random number generator.</param>
/// <param name="root">The data type: set or map.</param>
/// <param name="isLarge">Whether some updates add hundreds of elements.</param>
internal sealed class DataUpdateGenerator(Prng random, DataKind root, bool isLarge)
{
    private const int MaxIncrements = 20, MaxMapDepth = 2;
    private readonly Dictionary<DataPath, int> _counted = [];
    private readonly ImmutableArray<DataStep>.Builder _steps = ImmutableArray.CreateBuilder<DataStep>();
    private DataUpdate _update = new(root);
    private int _elements, _texts;

    /// <summary>Returns the next update and its steps.</summary>
    public (DataUpdate Update, ImmutableArray<DataStep> Steps) Next()
    {
        _update = new DataUpdate(root);
        _steps.Clear();
        var isBulk = isLarge && random.Chance(0.3);
        if (isBulk) AddMany(50 + random.Below(150));
        var count = isBulk ? 0 : 1 + random.Below(random.Chance(0.1) ? 12 : 3);
        for (var i = 0; i < count || _steps.Count == 0; i++) Change(DataPath.Root(root), depth: 0);
        return (_update, _steps.ToImmutable());
    }

    private void AddMany(int count)
    {
        var set = root == DataKind.Set ? DataPath.Root(root) : DataPath.Root(root).Field(DataKind.Set, "s"u8);
        while (count-- > 0) Add(set, ++_elements);
    }

    private void Change(DataPath at, int depth)
    {
        if (random.Chance(depth == 0 ? 0.03 : 0.15))
        {
            if (!IsUntouched(at)) return;
            AddStep(_update.Remove(at), new DataStep(at, IsRemove: true));
            if (random.Chance(0.2)) Refill(at);
            return;
        }

        switch (at.Kind)
        {
            case DataKind.Set:
                ChangeSet(at);
                break;
            case DataKind.Map:
                ChangeMap(at, depth);
                break;
            case DataKind.Counter when IsUntouched(at):
                Count(at);
                break;
            case DataKind.Register when IsUntouched(at):
                Assign(at);
                break;
            case DataKind.Flag when IsUntouched(at):
                var isOn = random.Chance(0.6);
                AddStep(_update.Switch(at, isOn), new DataStep(at, !isOn, isOn ? ObservedData.On : ""));
                break;
        }
    }

    // An entry that one update removes and writes again must be present afterwards.
    private void Refill(DataPath removed)
    {
        if (removed.Kind == DataKind.Counter) Count(removed);
        if (removed.Kind != DataKind.Map) return;
        Assign(removed.Field(DataKind.Register, "r"u8));
        Count(removed.Field(DataKind.Counter, "n"u8));
    }

    private void Count(DataPath counter)
    {
        var before = _counted.GetValueOrDefault(counter);
        if (before >= MaxIncrements) return;
        _counted[counter] = before + 1;
        var delta = IncrementDigits.Next(before, down: random.Chance(0.3));
        AddStep(_update.Increment(counter, delta), new DataStep(counter, IsRemove: false, Delta: delta));
    }

    private void Assign(DataPath register)
    {
        var text = $"v{++_texts}";
        AddStep(_update.Assign(register, Encoding.UTF8.GetBytes(text)), new DataStep(register, IsRemove: false, text));
    }

    private void ChangeMap(DataPath map, int depth)
    {
        var field = random.Below(depth < MaxMapDepth ? 6 : 5) switch
        {
            0 => map.Field(DataKind.Counter, "n"u8),
            1 => map.Field(DataKind.Flag, "f"u8),
            2 => map.Field(DataKind.Register, "r"u8),
            3 => map.Field(DataKind.Register, Encoding.UTF8.GetBytes($"r{random.Below(5)}")),
            4 => map.Field(DataKind.Set, "s"u8),
            _ => map.Field(DataKind.Map, "m"u8),
        };
        Change(field, depth + 1);
    }

    // Half of the changes add a new element. The rest add or remove an earlier one, which may or may not be present.
    private void ChangeSet(DataPath set)
    {
        if (_elements == 0 || random.Chance(0.5))
        {
            Add(set, ++_elements);
            return;
        }

        var number = 1 + random.Below(_elements);
        if (!IsUntouched(set.Of(Name(number), out _))) return;
        if (random.Chance(0.4)) Add(set, number);
        else AddStep(_update.Remove(set, Name(number)), new DataStep(set.Of(Name(number), out _), IsRemove: true));
    }

    private void Add(DataPath set, int number) =>
        AddStep(_update.Add(set, Name(number)), new DataStep(set.Of(Name(number), out _), IsRemove: false));

    // One in sixteen is longer than a row's key may be.
    private static byte[] Name(int number) =>
        Encoding.UTF8.GetBytes($"e{number}".PadRight(number % 16 == 0 ? DataPath.MaxNameBytes + 9 : 0, '.'));

    // An update must not touch an entry twice, or both an entry and its container.
    private bool IsUntouched(DataPath path)
    {
        foreach (var step in _steps)
            if (step.Path.Bytes.StartsWith(path.Bytes) || path.Bytes.StartsWith(step.Path.Bytes)) return false;
        return true;
    }

    private void AddStep(DataUpdate _, DataStep step) => _steps.Add(step);
}
