using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Clients that go from one cluster to the other, and change a few keys, a counter, a set and a map there with the contexts that they have.</summary>
internal sealed class LinkedWorkload
{
    private const string Bucket = "carts", LatestBucket = "latest";
    private const int Clients = 6, MostIncrements = 20;
    private static readonly Key Visits = Key.Of("counters", "visits");
    private readonly Simulator _here, _there;
    private readonly Prng _random;
    private readonly List<Key> _keys = [];
    private readonly List<(DataHistory History, UpdateDraw Updates)> _data = [];
    private readonly Dictionary<Key, List<ReadOnlyMemory<byte>>> _contexts = [];
    private readonly List<string> _refusals = [];
    private int _begun, _open, _increments;

    public LinkedWorkload(Simulator here, Simulator there)
    {
        (_here, _there) = (here, there);
        _random = new Prng(here.Environment.Seed ^ 0x3317);
        for (var i = 0; i < here.Environment.Keys; i++)
        {
            var key = Key.Of(i % 4 == 3 ? LatestBucket : Bucket, $"k{i}");
            _keys.Add(key);
            _contexts.Add(key, []);
            History.Of(key).LastWriteWins = key.Bucket == LatestBucket;
        }

        History.Of(Visits).IsCounter = true;
        _contexts.Add(Visits, []);
        foreach (var kind in (DataKind[])[DataKind.Set, DataKind.Map])
        {
            var data = new DataHistory(Key.OfData(TypedBucket.Default, "data", $"{kind}"));
            History.DataTypes.Add(data);
            _data.Add((data, new UpdateDraw(_random, kind, isLarge: false)));
        }
    }

    /// <summary>What clients did and saw, on either side.</summary>
    public RunHistory History { get; } = new();

    /// <summary>Whether every operation has begun and ended.</summary>
    public bool IsOver => _begun >= _here.Environment.Operations && _open == 0;

    /// <summary>Keys that not all owners of both clusters hold the same of.</summary>
    public int Differing => AllKeys.Count(key => Merged(key) is null);

    /// <summary>Keys of which nothing is left but that they are deleted.</summary>
    public int Tombstones => AllKeys.Count(key => Merged(key) is { IsDeleted: true });

    private IEnumerable<Key> AllKeys => _keys.Append(Visits).Concat(RowsOf(_here).Union(RowsOf(_there)));

    /// <summary>Sets the buckets up on both sides.</summary>
    public void Prepare()
    {
        foreach (var side in (Simulator[])[_here, _there]) side.SetProperties(side.Nodes[0], LatestBucket, new BucketProperties { LastWriteWins = true });
    }

    /// <summary>Lets the clients begin.</summary>
    public void Start()
    {
        for (var i = 0; i < Clients; i++)
        {
            var client = $"c{i + 1}";
            _here.After(Think(), () => Act(client));
        }
    }

    /// <summary>Reads everything on both sides, once all has healed.</summary>
    public void ReadOnce()
    {
        foreach (var side in (Simulator[])[_here, _there])
        {
            SimulatedNode[] members = [.. side.Members];
            foreach (var key in _keys.Append(Visits))
            {
                var read = Begin("end", OperationKind.Get, key, default, atTheEnd: true);
                Ask(side, members[_random.Below(members.Length)], read, new GetRequest(key, GetOptions.None), static () => { });
            }

            foreach (var (data, _) in _data)
            {
                var read = new DataOperation { Id = data.Operations.Count + 1, Client = "end", Began = side.Now };
                Ask(side, members[0], data, read, new GetRequest(data.Key, GetOptions.None), () => data.AtTheEnd = read.Returned);
            }
        }

        _here.Run(30_000_000, () => _open == 0);
    }

    /// <summary>Whether clients were kept what they were promised, and both clusters show the same.</summary>
    public Verdict Judge()
    {
        foreach (var side in (Simulator[])[_here, _there])
            foreach (var history in side.Recorder.History.AllKeys)
                History.Of(history.Key).CopiesLost.AddRange(history.CopiesLost);
        var verdict = new Verdict();
        foreach (var checker in (Checker[])[new AcknowledgedValuesStay(), new ReplacedValuesStayAway(), new LatestWriteWins(), new RemovedPlacesStayAway()])
            checker.Check(History, verdict);
        CheckCount(History.Of(Visits), verdict);
        foreach (var refusal in _refusals) verdict.Add(new ContextsCoverWhatWasRead(), refusal);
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

    /// <summary>The first key that is not as it should be, for whoever looks at a run that does not end.</summary>
    public string DescribeDifference()
    {
        foreach (var key in AllKeys)
            if (Merged(key) is null or { IsDeleted: true })
                return $"{key}: {string.Join(" | ", Held(key).Select(static held => $"{held.Owner} {Story.Of(held.Record)}"))}";
        return "";
    }

    private void Act(string client)
    {
        if (_begun >= _here.Environment.Operations) return;
        var side = _random.Chance(0.5) ? _here : _there;
        var askable = side.Answering;
        if (askable.Count == 0)
        {
            _here.After(Think(), () => Act(client));
            return;
        }

        _begun++;
        var node = askable[_random.Below(askable.Count)];
        void Ended() => _here.After(Think(), () => Act(client));
        var dice = _random.Below(100);
        if (dice < 25)
        {
            ChangeData(client, side, node, Ended);
            return;
        }

        if (dice < 32 && _increments < MostIncrements)
        {
            var add = Begin(client, OperationKind.Increment, Visits, default, needed: 2, delta: Digits.Next(_increments++, down: _random.Chance(0.3)));
            Ask(side, node, add, new IncrementRequest(Visits, add.Delta, PutOptions.None), Ended);
            return;
        }

        var key = _keys[_random.Below(_keys.Count)];
        if (dice < 50)
        {
            Ask(side, node, Begin(client, OperationKind.Get, key, default), new GetRequest(key, GetOptions.None), Ended);
            return;
        }

        var given = _contexts[key];
        var context = given.Count == 0 || _random.Chance(0.15) ? default : given[_random.Chance(0.8) ? given.Count - 1 : _random.Below(given.Count)];
        var size = QuorumSize.Of(1 + _random.Below(3));
        if (dice < 68 && !context.IsEmpty)
        {
            var delete = Begin(client, OperationKind.Delete, key, context, needed: size.Resolve(3));
            Ask(side, node, delete, new DeleteRequest(key, context, new PutOptions { W = size }, GetOptions.None), Ended);
            return;
        }

        var ttl = _random.Chance(0.1) ? TimeSpan.FromMilliseconds(500 + _random.Below(20_000)) : (TimeSpan?)null;
        var put = Begin(client, OperationKind.Put, key, context, needed: size.Resolve(3), ttl: ttl);
        Ask(side, node, put, new PutRequest(key, context, Operation.ValueOf(put.Id), new PutOptions { W = size, Ttl = ttl }), Ended);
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
            Began = _here.Now,
            SlowestClock = Math.Min(_here.Clocks.Slowest, _there.Clocks.Slowest),
            GivenToken = context,
            Ttl = ttl,
            LastWriteWins = key.Bucket == LatestBucket,
            AtTheEnd = atTheEnd,
            Needed = needed,
            Delta = delta,
        };
        History.Add(operation);
        return operation;
    }

    private void Ask(Simulator side, SimulatedNode node, Operation operation, ClientRequest request, Action ended)
    {
        _open++;
        if (side.Trace.Tells) side.Trace.Tell(side.Now, operation.Client, $"{operation} at {node.Name}");
        side.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            _open--;
            NoteRefusal(node, operation, outcome);
            operation.Outcome = outcome;
            operation.Ended = side.Now;
            operation.FastestClock = Math.Max(_here.Clocks.Fastest, _there.Clocks.Fastest);
            operation.Shown = outcome switch { Found found => found.Siblings, Stored stored => stored.Siblings, _ => [] };
            if (WorkloadClient.TokenOf(outcome) is { IsEmpty: false } token) _contexts[operation.Key].Add(token.ToArray());
            if (side.Trace.Tells) side.Trace.Tell(side.Now, operation.Client, $"{operation.Id}: {Story.Of(outcome)}");
            ended();
        });
    }

    // With what any client was shown lately, on either side.
    private void ChangeData(string client, Simulator side, SimulatedNode node, Action ended)
    {
        var (data, updates) = _data[_random.Below(_data.Count)];
        var (update, steps) = _random.Chance(0.35) ? (null, []) : updates.Next();
        var given = update is not null && _random.Chance(0.8) ? data.Operations.FindLast(static o => o.Returned is not null)?.Returned : null;
        var operation = new DataOperation { Id = data.Operations.Count + 1, Client = client, Began = side.Now, Given = given, Needed = 2, Steps = steps };
        ClientRequest request = update is null ? new GetRequest(data.Key, GetOptions.None) : update.ToRequest(data.Key, given?.Token ?? default, PutOptions.None);
        Ask(side, node, data, operation, request, ended);
    }

    private void Ask(Simulator side, SimulatedNode node, DataHistory data, DataOperation operation, ClientRequest request, Action ended)
    {
        data.Operations.Add(operation);
        _open++;
        if (side.Trace.Tells) side.Trace.Tell(side.Now, operation.Client, $"{operation.Id} of {data.Key.ToPlain()}: {Story.Of(operation)} at {node.Name}");
        side.Request(node, request, outcome =>
        {
            if (operation.Ended is not null) return;
            _open--;
            NoteRefusal(node, operation, outcome);
            (operation.Outcome, operation.Ended) = (outcome, side.Now);
            if (outcome is Found or NotFound)
            {
                var places = DataSeen.PlacesOf(DataValue.Of(outcome is Found found ? found.Siblings : ImmutableArray<Sibling>.Empty));
                operation.Returned = new DataSeen(operation.Began, side.Now, WorkloadClient.TokenOf(outcome), places, static _ => VersionVector.Empty);
            }

            ended();
        });
    }

    // A refusal excuses the write for all other checkers, and clients give back only what a node has given them. Every
    // node knew of the link when they began: one that does not has lost that with its disk, and has not been told again.
    private void NoteRefusal(SimulatedNode node, object operation, Outcome? outcome)
    {
        if (outcome is BadContext && node.Machine?.View?.Rings?.AnyLink is not null) _refusals.Add($"{operation} was refused: {outcome.Sentence}");
    }

    // Excused is a counter of which a fault has destroyed a copy.
    private static void CheckCount(KeyHistory counter, Verdict verdict)
    {
        if (counter.CopiesLost.Count > 0) return;
        ImmutableArray<Operation> increments = [.. counter.Operations.Where(static o => o.Kind == OperationKind.Increment)];
        foreach (var read in counter.Operations.Where(static o => o.AtTheEnd))
            new CountersCountOnce().Check($"{counter.Key} at the end", read.Shown, increments, isTheEnd: true, verdict);
    }

    private static IEnumerable<Key> RowsOf(Simulator side) =>
        side.Recorder.History.AllKeys.Select(static history => history.Key).Where(static key => key.IsData);

    private IEnumerable<(NodeId Owner, Record Record)> Held(Key key)
    {
        foreach (var side in (Simulator[])[_here, _there])
        {
            var partition = side.Ring.PartitionOf(key);
            foreach (var owner in side.Ring.PreferenceList(partition, BucketProperties.Standard.NVal))
                yield return (owner, side.NodeOf(owner).Disk.Read(partition, key).Stored?.Record ?? Record.Empty);
        }
    }

    // What all owners of both clusters hold; null while they do not hold the same.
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

    private long Think() => 1 + (long)(_random.Next() % (ulong)(2 * _here.Environment.Think.TotalMicroseconds));
}
