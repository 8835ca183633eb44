using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that get, put and delete a few shared keys, with fresh, stale and missing contexts.</summary>
internal sealed class RandomWorkload
{
    /// <summary>The name of the last-write-wins bucket.</summary>
    public const string LastWriteWinsBucket = "latest";

    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly Prng _dwRandom;
    private readonly Prng _ttlRandom;
    private readonly int _bucketDw;
    private readonly List<Key> _keys = [];
    private readonly Dictionary<Key, List<byte[]>> _issuedContexts = [];
    private int _begun, _inFlight;

    public RandomWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0x3015);
        _dwRandom = new Prng(simulator.Environment.Seed ^ 0xD3);
        _ttlRandom = new Prng(simulator.Environment.Seed ^ 0x771);
        // At most the default DW, which a node uses until it learns the bucket's properties.
        _bucketDw = _dwRandom.Below(3);
        for (var i = 0; i < simulator.Environment.Keys; i++)
        {
            // One key in five is in the last-write-wins bucket.
            var bucket = i % 5 == 4 ? LastWriteWinsBucket : "carts";
            // In runs with bucket types, one key in three is in a typed bucket.
            var key = bucket != LastWriteWinsBucket && simulator.Environment.DataTypes > 0 && i % 3 == 1
                ? Key.Of(DataWorkload.BucketType, bucket, $"k{i}") : Key.Of(bucket, $"k{i}");
            _keys.Add(key);
            _issuedContexts.Add(key, []);
            simulator.Recorder.History.Of(key).LastWriteWins = bucket == LastWriteWinsBucket;
        }
    }

    public IReadOnlyList<Key> Keys => _keys;

    /// <summary>Whether every operation has begun and ended.</summary>
    public bool IsOver => _begun >= _simulator.Environment.Operations && _inFlight == 0;

    /// <summary>Configures the buckets. The properties need time to propagate.</summary>
    public void Prepare()
    {
        var latest = new BucketProperties { LastWriteWins = true };
        if (IsBuffered)
        {
            latest = latest with { DW = QuorumSize.Of(_bucketDw) };
            _simulator.SetProperties(_simulator.Nodes[0], "carts", new BucketProperties { DW = QuorumSize.Of(_bucketDw) });
        }

        _simulator.SetProperties(_simulator.Nodes[0], LastWriteWinsBucket, latest);
    }

    public void Start()
    {
        var loop = new ClientLoop(_simulator, _random, think: 2, () => _simulator.ResponsiveTargets);
        for (var i = 0; i < _simulator.Environment.Clients; i++)
        {
            var client = new WorkloadClient($"c{i + 1}");
            loop.Start(() => _begun >= _simulator.Environment.Operations,
                (nodes, next) => Operate(client, nodes, next));
        }
    }

    /// <summary>Performs one of the final reads, after healing.</summary>
    public void Read(SimulatedNode node, Key key, GetOptions options, Action<Operation> ended)
    {
        var operation = _simulator.Begin("end", OperationKind.Get, key, atTheEnd: true);
        _simulator.Request(node, new GetRequest(key, options), outcome =>
        {
            End(operation, node, outcome);
            ended(operation);
        });
    }

    private void Operate(WorkloadClient client, IReadOnlyList<SimulatedNode> candidates, Action ended)
    {
        _begun++;
        var key = _keys[_random.Below(_keys.Count)];
        var node = candidates[_random.Below(candidates.Count)];
        var (operation, request) = RandomOperation(client, key);
        // Change bucket properties throughout the run, as a multi-tenant application would.
        if (_begun % 20 == 0) _simulator.SetProperties(node, $"tenant{_begun / 20 % 7}", new BucketProperties { Ttl = TimeSpan.FromDays(_begun) });
        operation.Coming = node.Machine?.Membership.State is { MayTransfer: true, Next: { } pending } ? pending : null;
        _inFlight++;
        if (_simulator.Trace.Tells) WriteTrace(client.Name, node, operation, request);
        _simulator.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            End(operation, node, outcome);
            _inFlight--;
            client.RememberContext(operation);
            RecordIssuedContext(operation);
            if (_simulator.Trace.Tells) _simulator.Log(client.Name, $"{operation.Id}: {TraceFormatter.Of(outcome)}");
            ended();
        });
    }

    private (Operation Operation, ClientRequest Request) RandomOperation(WorkloadClient client, Key key)
    {
        var roll = _random.Below(100);
        if (roll < 38)
            return (_simulator.Begin(client.Name, OperationKind.Get, key), new GetRequest(key, RandomGetOptions()));

        // Usually the client's own latest context; sometimes an old one that any client received.
        var context = roll % 5 == 0 ? StaleContext(key) : client.ContextOf(key);
        if (roll < 86)
        {
            if (roll >= 76) context = default;
            var options = WithTtl(RandomPutOptions());
            var put = _simulator.Begin(
                client.Name, OperationKind.Put, key, context, options.ReturnBody,
                needed: RequiredCopies(options), ttl: options.Ttl);
            return (put, new PutRequest(key, context, Operation.ValueOf(put.Id, _simulator.Environment.LongValues), options));
        }

        if (roll >= 97) context = default;
        var kind = context.IsEmpty ? OperationKind.BlindDelete : OperationKind.Delete;
        var write = RandomPutOptions();
        var delete = _simulator.Begin(client.Name, kind, key, context, write.ReturnBody, needed: RequiredCopies(write));
        return (delete, new DeleteRequest(key, context, write, RandomGetOptions()));
    }

    private bool IsBuffered => _simulator.Environment.Buffer > 0;

    // Without a write buffer, every applied write is also durable.
    private int RequiredCopies(PutOptions options) => IsBuffered
        ? Math.Min(options.W.Resolve(3), options.DW.Or(QuorumSize.Of(_bucketDw)).Resolve(3))
        : options.W.Resolve(3);

    private void End(Operation operation, SimulatedNode node, Outcome? outcome)
    {
        // A node that has since settled on that ring or a later one may not have written under it.
        if (node.Machine?.Membership.State.Settled.Number >= operation.Coming?.Number) operation.Coming = null;
        operation.FastestClock = _simulator.Clocks.Fastest;
        _simulator.Recorder.Ended(operation, outcome, _simulator.Now);
    }

    private GetOptions RandomGetOptions() => _random.Below(4) switch
    {
        0 => new GetOptions { R = QuorumSize.One },
        1 => new GetOptions { R = QuorumSize.All, NotFoundOk = _random.Chance(0.8) },
        2 when _random.Chance(0.3) => new GetOptions { PR = QuorumSize.Of(1 + _random.Below(2)) },
        _ => GetOptions.None,
    };

    private PutOptions RandomPutOptions()
    {
        var options = _random.Below(5) switch
        {
            0 => new PutOptions { W = QuorumSize.One },
            1 => new PutOptions { W = QuorumSize.All },
            2 when _random.Chance(0.3) => new PutOptions { PW = QuorumSize.Of(1 + _random.Below(2)) },
            3 when _random.Chance(0.5) => new PutOptions { DW = QuorumSize.Of(_random.Below(3)) },
            _ => PutOptions.None,
        };
        if (IsBuffered && _dwRandom.Chance(0.4)) options = options with { DW = QuorumSize.Of(_dwRandom.Below(4)) };
        return _random.Chance(0.1) ? options with { ReturnBody = true } : options;
    }

    // Most TTLs are short, so that many values expire during the run.
    private PutOptions WithTtl(PutOptions options)
    {
        var longest = _simulator.Environment.LongestTtl;
        if (longest == TimeSpan.Zero || !_ttlRandom.Chance(0.6)) return options;
        return options with { Ttl = TimeSpan.FromMilliseconds(1 + _ttlRandom.Below(1 + ((int)longest.TotalMilliseconds >> _ttlRandom.Below(5)))) };
    }

    private ReadOnlyMemory<byte> StaleContext(Key key)
    {
        var all = _issuedContexts[key];
        return all.Count == 0 ? default : all[_random.Below(all.Count)];
    }

    private void RecordIssuedContext(Operation operation)
    {
        var token = WorkloadClient.TokenOf(operation.Outcome);
        if (!token.IsEmpty) _issuedContexts[operation.Key].Add(token.ToArray());
    }

    private void WriteTrace(string client, SimulatedNode node, Operation operation, ClientRequest request)
    {
        var what = request switch
        {
            GetRequest get => $"get r={get.Options.R} pr={get.Options.PR}",
            PutRequest put => $"put w={put.Options.W} dw={put.Options.DW} pw={put.Options.PW}{(put.Options.Ttl is { } ttl ? $" for {ttl.TotalSeconds} s" : "")}",
            DeleteRequest delete => $"delete w={delete.Options.W}",
            _ => "request",
        };
        _simulator.Log(client,
            $"{operation.Id}: {what} {operation.Key} at {node.Name} with context {operation.Given}");
    }
}

/// <summary>A simulated client, with the last context that it received for each key.</summary>
internal sealed class WorkloadClient(string name)
{
    private readonly Dictionary<Key, ReadOnlyMemory<byte>> _contexts = [];

    public string Name { get; } = name;

    /// <summary>Returns the latest context received for a key; empty if there is none.</summary>
    public ReadOnlyMemory<byte> ContextOf(Key key) => _contexts.GetValueOrDefault(key);

    /// <summary>Stores the context of an operation's response.</summary>
    public void RememberContext(Operation operation)
    {
        var token = TokenOf(operation.Outcome);
        if (!token.IsEmpty) _contexts[operation.Key] = token;
    }

    /// <summary>Returns the context of a response; empty if it has none.</summary>
    public static ReadOnlyMemory<byte> TokenOf(Outcome? outcome) => outcome switch
    {
        Found found => found.Context,
        Stored stored => stored.Context,
        NotFound missing => missing.Context,
        _ => default,
    };
}
