using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that update a few keys, a counter, a set and a map in both clusters, sharing contexts.</summary>
internal sealed class LinkedWorkload
{
    private const string Bucket = "carts", LastWriteWinsBucket = "latest";
    private const int Clients = 6, MaxIncrements = 20;
    private static readonly Key CounterKey = Key.Of("counters", "visits");
    private readonly Simulator _local, _remote;
    private readonly Prng _random;
    private readonly List<Key> _keys = [];
    private readonly List<(DataHistory History, DataUpdateGenerator Updates)> _data = [];
    private readonly Dictionary<Key, List<ReadOnlyMemory<byte>>> _contexts = [];
    private readonly List<string> _rejections = [];
    private int _begun, _inFlight, _increments;

    public LinkedWorkload(Simulator local, Simulator remote)
    {
        (_local, _remote) = (local, remote);
        _random = new Prng(local.Environment.Seed ^ 0x3317);
        for (var i = 0; i < local.Environment.Keys; i++)
        {
            var key = Key.Of(i % 4 == 3 ? LastWriteWinsBucket : Bucket, $"k{i}");
            _keys.Add(key);
            _contexts.Add(key, []);
            History.Of(key).LastWriteWins = key.Bucket == LastWriteWinsBucket;
        }

        History.Of(CounterKey).IsCounter = true;
        _contexts.Add(CounterKey, []);
        foreach (var kind in (DataKind[])[DataKind.Set, DataKind.Map])
        {
            var data = new DataHistory(Key.OfData(TypedBucket.Default, "data", $"{kind}"));
            History.DataTypes.Add(data);
            _data.Add((data, new DataUpdateGenerator(_random, kind, isLarge: false)));
        }
    }

    /// <summary>The client operations in both clusters.</summary>
    public RunHistory History { get; } = new();

    /// <summary>Whether every operation has begun and ended.</summary>
    public bool IsOver => _begun >= _local.Environment.Operations && _inFlight == 0;

    /// <summary>The number of keys that differ among the owners of both clusters.</summary>
    public int DivergedKeys => AllKeys.Count(key => Merged(key) is null);

    /// <summary>The number of keys for which only tombstones remain.</summary>
    public int Tombstones => AllKeys.Count(key => Merged(key) is { IsDeleted: true });

    private IEnumerable<Key> AllKeys => _keys.Append(CounterKey).Concat(RowsOf(_local).Union(RowsOf(_remote)));

    /// <summary>Configures the buckets in both clusters.</summary>
    public void Prepare()
    {
        foreach (var cluster in (Simulator[])[_local, _remote]) cluster.SetProperties(cluster.Nodes[0], LastWriteWinsBucket, new BucketProperties { LastWriteWins = true });
    }

    public void Start()
    {
        for (var i = 0; i < Clients; i++)
        {
            var client = $"c{i + 1}";
            _local.After(ThinkTime(), () => NextOperation(client));
        }
    }

    /// <summary>Reads every key in both clusters. Call it after healing.</summary>
    public void RunFinalReads()
    {
        foreach (var cluster in (Simulator[])[_local, _remote])
        {
            SimulatedNode[] members = [.. cluster.Members];
            foreach (var key in _keys.Append(CounterKey))
            {
                var read = Begin("end", OperationKind.Get, key, default, atTheEnd: true);
                Send(cluster, members[_random.Below(members.Length)], read, new GetRequest(key, GetOptions.None), static () => { });
            }

            foreach (var (data, _) in _data)
            {
                var read = new DataOperation { Id = data.Operations.Count + 1, Client = "end", Began = cluster.Now };
                Send(cluster, members[0], data, read, new GetRequest(data.Key, GetOptions.None), () => data.FinalValue = read.Returned);
            }
        }

        _local.Run(30_000_000, () => _inFlight == 0);
    }

    /// <summary>Runs the black-box checkers, and checks that both clusters return the same values.</summary>
    public Verdict Verify()
    {
        foreach (var cluster in (Simulator[])[_local, _remote])
            foreach (var history in cluster.Recorder.History.AllKeys)
                History.Of(history.Key).CopiesLost.AddRange(history.CopiesLost);
        var verdict = new Verdict();
        foreach (var checker in (Checker[])[new AcknowledgedValuesStay(), new ReplacedValuesStayAway(), new LatestWriteWins(), new RemovedPlacesStayAway()])
            checker.Check(History, verdict);
        CheckCount(History.Of(CounterKey), verdict);
        foreach (var rejection in _rejections) verdict.Add(new ContextsCoverWhatWasRead(), rejection);
        foreach (var key in History.Keys)
        {
            var last = key.Operations.Where(static o => o is { AtTheEnd: true }).ToList();
            if (last.Exists(static o => o.Outcome is not (Found or NotFound)))
                verdict.Add(new ReplicasConverge(), $"{key.Key} cannot be read when everything has healed: {last[0].Outcome?.Sentence} {last[^1].Outcome?.Sentence}");
            else if (last.Select(static o => string.Join(',', o.Shown.Select(static s => Operation.IdOf(s.Value)).Order())).Distinct().Count() > 1
                && !key.Operations.Exists(static o => o.Ttl is not null))
                verdict.Add(new ReplicasConverge(), $"The clusters show different versions of {key.Key}.");
        }

        return verdict;
    }

    /// <summary>
    /// Describes the first key that differs or is still a tombstone, to diagnose a liveness violation.
    /// </summary>
    public string DescribeDifference()
    {
        foreach (var key in AllKeys)
            if (Merged(key) is null or { IsDeleted: true })
                return $"{key}: {string.Join(" | ", Held(key).Select(static held => $"{held.Owner} {TraceFormatter.Of(held.Record)}"))}";
        return "";
    }

    private void NextOperation(string client)
    {
        if (_begun >= _local.Environment.Operations) return;
        var cluster = _random.Chance(0.5) ? _local : _remote;
        var candidates = cluster.ResponsiveTargets;
        if (candidates.Count == 0)
        {
            _local.After(ThinkTime(), () => NextOperation(client));
            return;
        }

        _begun++;
        var node = candidates[_random.Below(candidates.Count)];
        void Ended() => _local.After(ThinkTime(), () => NextOperation(client));
        var roll = _random.Below(100);
        if (roll < 25)
        {
            ChangeData(client, cluster, node, Ended);
            return;
        }

        if (roll < 32 && _increments < MaxIncrements)
        {
            var add = Begin(client, OperationKind.Increment, CounterKey, default, needed: 2, delta: IncrementDigits.Next(_increments++, down: _random.Chance(0.3)));
            Send(cluster, node, add, new IncrementRequest(CounterKey, add.Delta, PutOptions.None), Ended);
            return;
        }

        var key = _keys[_random.Below(_keys.Count)];
        if (roll < 50)
        {
            Send(cluster, node, Begin(client, OperationKind.Get, key, default), new GetRequest(key, GetOptions.None), Ended);
            return;
        }

        var given = _contexts[key];
        var context = given.Count == 0 || _random.Chance(0.15) ? default : given[_random.Chance(0.8) ? given.Count - 1 : _random.Below(given.Count)];
        var size = QuorumSize.Of(1 + _random.Below(3));
        if (roll < 68 && !context.IsEmpty)
        {
            var delete = Begin(client, OperationKind.Delete, key, context, needed: size.Resolve(3));
            Send(cluster, node, delete, new DeleteRequest(key, context, new PutOptions { W = size }, GetOptions.None), Ended);
            return;
        }

        var ttl = _random.Chance(0.1) ? TimeSpan.FromMilliseconds(500 + _random.Below(20_000)) : (TimeSpan?)null;
        var put = Begin(client, OperationKind.Put, key, context, needed: size.Resolve(3), ttl: ttl);
        Send(cluster, node, put, new PutRequest(key, context, Operation.ValueOf(put.Id), new PutOptions { W = size, Ttl = ttl }), Ended);
    }

    private Operation Begin(
        string client, OperationKind kind, Key key, ReadOnlyMemory<byte> context, bool atTheEnd = false, int needed = 0, TimeSpan? ttl = null,
        long delta = 0)
    {
        var operation = new Operation
        {
            Id = History.Operations.Count + 1,
            Client = client,
            Kind = kind,
            Key = key,
            Began = _local.Now,
            SlowestClock = Math.Min(_local.Clocks.Slowest, _remote.Clocks.Slowest),
            GivenToken = context,
            Ttl = ttl,
            LastWriteWins = key.Bucket == LastWriteWinsBucket,
            AtTheEnd = atTheEnd,
            Needed = needed,
            Delta = delta,
        };
        History.Add(operation);
        return operation;
    }

    private void Send(Simulator cluster, SimulatedNode node, Operation operation, ClientRequest request, Action ended)
    {
        _inFlight++;
        if (cluster.Trace.Tells) cluster.Log(operation.Client, $"{operation} at {node.Name}");
        cluster.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            _inFlight--;
            RecordRejection(node, operation, outcome);
            operation.Outcome = outcome;
            operation.Ended = cluster.Now;
            operation.FastestClock = Math.Max(_local.Clocks.Fastest, _remote.Clocks.Fastest);
            operation.Shown = outcome switch { Found found => found.Siblings, Stored stored => stored.Siblings, _ => [] };
            if (WorkloadClient.TokenOf(outcome) is { IsEmpty: false } token) _contexts[operation.Key].Add(token.ToArray());
            if (cluster.Trace.Tells) cluster.Log(operation.Client, $"{operation.Id}: {TraceFormatter.Of(outcome)}");
            ended();
        });
    }

    // Uses the latest context that any client received from either cluster.
    private void ChangeData(string client, Simulator cluster, SimulatedNode node, Action ended)
    {
        var (data, updates) = _data[_random.Below(_data.Count)];
        var (update, steps) = _random.Chance(0.35) ? (null, []) : updates.Next();
        var given = update is not null && _random.Chance(0.8) ? data.Operations.FindLast(static o => o.Returned is not null)?.Returned : null;
        var operation = new DataOperation { Id = data.Operations.Count + 1, Client = client, Began = cluster.Now, Given = given, RequiredCopies = 2, Steps = steps };
        ClientRequest request = update is null ? new GetRequest(data.Key, GetOptions.None) : update.ToRequest(data.Key, given?.Token ?? default, PutOptions.None);
        Send(cluster, node, data, operation, request, ended);
    }

    private void Send(Simulator cluster, SimulatedNode node, DataHistory data, DataOperation operation, ClientRequest request, Action ended)
    {
        data.Operations.Add(operation);
        _inFlight++;
        if (cluster.Trace.Tells) cluster.Log(operation.Client,
            $"{operation.Id} of {data.Key.ToPlain()}: {TraceFormatter.Of(operation)} at {node.Name}");
        cluster.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            _inFlight--;
            RecordRejection(node, operation, outcome);
            (operation.Outcome, operation.Ended) = (outcome, cluster.Now);
            if (outcome is Found or NotFound)
            {
                var entries = ObservedData.EntriesOf(DataValue.Of(outcome is Found found ? found.Siblings : ImmutableArray<Sibling>.Empty));
                operation.Returned = new ObservedData(operation.Began, cluster.Now, WorkloadClient.TokenOf(outcome), entries, static _ => VersionVector.Empty);
            }

            ended();
        });
    }

    // The other checkers ignore rejected writes, but clients send only valid contexts, so a rejection is a finding. The
    // exception is a node that lost its knowledge of the link with its disk and has not relearned it.
    private void RecordRejection(SimulatedNode node, object operation, Outcome? outcome)
    {
        if (outcome is BadContext && node.Machine?.View?.Rings?.AnyLink is not null) _rejections.Add($"{operation} was rejected: {outcome.Sentence}");
    }

    // A counter is exempt if a fault destroyed one of its copies.
    private static void CheckCount(KeyHistory counter, Verdict verdict)
    {
        if (counter.CopiesLost.Count > 0) return;
        ImmutableArray<Operation> increments = [.. counter.Operations.Where(static o => o.Kind == OperationKind.Increment)];
        foreach (var read in counter.Operations.Where(static o => o.AtTheEnd))
            new CountersCountOnce().Check($"{counter.Key} at the end", read.Shown, increments, isFinalValue: true, verdict);
    }

    private static IEnumerable<Key> RowsOf(Simulator cluster) =>
        cluster.Recorder.History.AllKeys.Select(static history => history.Key).Where(static key => key.IsData);

    private IEnumerable<(NodeId Owner, Record Record)> Held(Key key)
    {
        foreach (var cluster in (Simulator[])[_local, _remote])
        {
            var partition = cluster.Ring.PartitionOf(key);
            foreach (var owner in cluster.Ring.PreferenceList(partition, BucketProperties.Standard.NVal))
                yield return (owner, cluster.NodeOf(owner).Disk.Read(partition, key).Stored?.Record ?? Record.Empty);
        }
    }

    // Returns the record that all owners in both clusters hold, or null if they differ.
    private Record? Merged(Key key)
    {
        Record? first = null;
        foreach (var (_, record) in Held(key))
        {
            if (first is null) first = record;
            else if (!first.HasSameVersions(record)) return null;
        }

        return first;
    }

    private long ThinkTime() => 1 + (long)(_random.Next() % (ulong)(2 * _local.Environment.Think.TotalMicroseconds));
}
