using Dynamo.Core;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;
using Dynamo.Storage;

namespace Dynamo.Testing;

/// <summary>A cluster of Core nodes with in-memory stores in virtual time, for tests that control every step.</summary>
/// <remarks>Deterministic: the same seed and the same calls give the same run. Messages take 1 ms unless a link is cut.</remarks>
public sealed partial class VirtualCluster
{
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(1), MailPause = TimeSpan.FromMilliseconds(100);
    private readonly PriorityQueue<Action, (Instant At, long Order)> _events = new();
    private readonly SortedDictionary<NodeId, VirtualNode> _nodes = [];
    private readonly HashSet<(NodeId From, NodeId To)> _cuts = [];
    private readonly Prng _random;
    private readonly NodeSettings _settings;
    private long _order;

    /// <summary>Starts a cluster and runs it until all nodes have contacted each other.</summary>
    /// <remarks>Node i is in zone "z" + (i modulo <c>zones</c>), or in no zone if that is 0.</remarks>
    public VirtualCluster(
        int nodes, ulong seed = 1, int partitions = 64, NodeSettings? settings = null, int targetN = 3, int zones = 0)
    {
        _random = new Prng(seed);
        _settings = settings ?? NodeSettings.Standard;
        var members = Enumerable.Range(1, nodes).Select(i =>
            new RingMember(new NodeId($"n{i:00}"), Zone: zones > 0 ? $"z{i % zones}" : ""));
        if (!BootstrapConfig.TryCreate("test", partitions, targetN, members, out var bootstrap, out var error))
            throw new ArgumentException(error);
        BootstrapConfig = bootstrap;
        Ring = bootstrap.ToRing();
        Contexts = ContextCodec.For(bootstrap);
        foreach (var member in bootstrap.Members)
            _nodes.Add(member.Node, new VirtualNode { Store = new MemoryEngine() });
        foreach (var member in bootstrap.Members) Start(member.Node);
        Run(TimeSpan.FromSeconds(2));
    }

    public BootstrapConfig BootstrapConfig { get; }

    public Ring Ring { get; }

    internal ContextCodec Contexts { get; }

    public IReadOnlyList<NodeId> Nodes => [.. _nodes.Keys];

    /// <summary>A filter called for every message sent; returning false drops the message.</summary>
    internal Func<NodeId, NodeId, Message, bool> Wire { get; set; } = static (_, _, _) => true;

    /// <summary>An observer of the messages between nodes. Unlike <see cref="Wire"/>, it sees a batch as one.</summary>
    internal Action<NodeId, NodeId, Message> OnSent { get; set; } = static (_, _, _) => { };

    /// <summary>The time that a message takes from one node to another.</summary>
    public Func<NodeId, NodeId, TimeSpan> MessageTime { get; set; } = static (_, _) => Latency;

    /// <summary>The time that a write takes to become durable, for the nodes whose disk is slow.</summary>
    public Dictionary<NodeId, TimeSpan> SyncTimes { get; } = [];

    /// <summary>Per-node overrides of the format level, applied at the node's next start.</summary>
    public Dictionary<NodeId, int> FormatLevels { get; } = [];

    /// <summary>Per-node values of <see cref="NodeSettings.UnsyncedSetting"/>, applied at the next start.</summary>
    public Dictionary<NodeId, string> UnsyncedSettings { get; } = [];

    /// <summary>Per-node values of <see cref="NodeSettings.Contacts"/>, applied at the next start.</summary>
    public Dictionary<NodeId, NodeId[]> Contacts { get; } = [];

    /// <summary>The bucket defaults in each node's settings, from its next start.</summary>
    public Dictionary<NodeId, BucketProperties> InitialBuckets { get; } = [];

    /// <summary>Returns the store through which a node reads, from its next start.</summary>
    public Func<NodeId, INodeStore, INodeStore> WrapStore { get; set; } = static (_, store) => store;

    /// <summary>Receives the changes of each write of any node.</summary>
    public Action<IReadOnlyList<StoreChange>>? OnWrite { get; set; }

    /// <summary>Chooses which queued input a node processes next; see <see cref="DynamoNode.Scheduler"/>.</summary>
    internal Func<NodeId, IReadOnlyList<MailboxInput>, int> Mail { get; set; } = static (_, _) => 0;

    /// <summary>All events reported by the nodes, oldest first.</summary>
    internal List<(NodeId Node, Observation Observation)> Observations { get; } = [];

    public bool IsUp(NodeId node) => _nodes[node].Machine is not null;

    internal DynamoNode Machine(NodeId node) => _nodes[node].Machine!;

    internal MemoryEngine Store(NodeId node) => _nodes[node].Store;

    /// <summary>Begins a request; its outcome appears in the list returned.</summary>
    public List<Outcome> Begin(NodeId at, ClientRequest request)
    {
        var outcomes = new List<Outcome>();
        var node = _nodes[at];
        Step(at, (machine, effects) => node.Clients[machine.Request(request, Now, effects)] = outcomes.Add);
        return outcomes;
    }

    /// <summary>Begins a listing whose pages come as they are read; they appear in the list returned.</summary>
    internal (RequestId Id, List<Outcome> Pages) BeginToRead(NodeId at, ListRequest request)
    {
        var (id, pages, node) = (default(RequestId), new List<Outcome>(), _nodes[at]);
        Step(at, (machine, effects) =>
            node.Clients[id = machine.Request(request with { WaitsForReader = true }, Now, effects)] = pages.Add);
        return (id, pages);
    }

    /// <summary>Signals that the last page of a listing was consumed, which requests the next one.</summary>
    internal void ReadOn(NodeId at, RequestId listing) => Step(at, (machine, effects) => machine.ReadOn(listing, Now, effects));

    /// <summary>Carries out a request, running the cluster until it is answered.</summary>
    public Outcome Execute(NodeId at, ClientRequest request)
    {
        var outcomes = Begin(at, request);
        while (outcomes.Count == 0 && RunOne())
        {
        }

        return outcomes.Single();
    }

    public Outcome Get(NodeId at, Key key, GetOptions? options = null) =>
        Execute(at, new GetRequest(key, options ?? GetOptions.None));

    public Outcome Put(
        NodeId at, Key key, string text, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Execute(at, new PutRequest(key, context, TextOf(text), options ?? PutOptions.None));

    public Outcome Delete(NodeId at, Key key, ReadOnlyMemory<byte> context = default) =>
        Execute(at, new DeleteRequest(key, context, PutOptions.None, GetOptions.None));

    public Outcome Increment(NodeId at, Key key, long delta = 1, PutOptions? options = null) =>
        Execute(at, new IncrementRequest(key, delta, options ?? PutOptions.None));

    /// <summary>Returns a counter's value read from all replicas, or null if it does not exist.</summary>
    public Int128? Count(NodeId at, Key key) =>
        Get(at, key, new GetOptions { R = QuorumSize.All }) is Found found ? Counter.ValueOf(found.Siblings) : null;

    public Outcome SetProperties(NodeId at, string bucket, BucketProperties? properties)
    {
        Outcome? outcome = null;
        var node = _nodes[at];
        Step(at, (machine, effects) =>
            node.Clients[machine.SetProperties(bucket, properties, Now, effects)] = o => outcome = o);
        while (outcome is null && RunOne())
        {
        }

        return outcome!;
    }

    /// <summary>Hands a node a message as if another had sent it.</summary>
    internal void Deliver(NodeId from, NodeId to, Message message)
    {
        if (message is ReplicaPut put) message = put with { Fence = Machine(to).Fence };
        DeliverAsSent(from, to, message);
    }

    /// <summary>Delivers a message with its fence unchanged, like a long-delayed one.</summary>
    internal void DeliverAsSent(NodeId from, NodeId to, Message message)
    {
        Step(to, (machine, effects) => machine.OnMessage(from, message, Now, effects));
        Run(TimeSpan.FromMilliseconds(10));
    }

    /// <summary>Starts anti-entropy repair on a node and runs until it completes.</summary>
    public bool Repair(NodeId node)
    {
        Step(node, (machine, _) => machine.Repair(Now));
        return RunUntil(() => Machine(node).SyncProgress.PairsLeft == 0, TimeSpan.FromHours(1));
    }

    public void Cut(NodeId from, NodeId to) => _cuts.Add((from, to));

    /// <summary>Cuts all links between the groups.</summary>
    public void Partition(params IReadOnlyList<NodeId>[] groups)
    {
        foreach (var (a, b) in from g in groups from h in groups where g != h from a in g from b in h select (a, b))
            Cut(a, b);
    }

    public void Heal() => _cuts.Clear();

    /// <summary>Stops a node; its store stays unless <paramref name="wipe"/>.</summary>
    public void Kill(NodeId node, bool wipe = false)
    {
        _nodes[node].Machine = null;
        _nodes[node].Run++;
        _nodes[node].Clients.Clear();
        if (wipe) _nodes[node].Store = new MemoryEngine();
    }

    /// <summary>Stops a node gracefully, flushing and sealing its store.</summary>
    public void Stop(NodeId node)
    {
        var effects = new Effects();
        _nodes[node].Machine!.Stop(Now, effects);
        foreach (var effect in effects.List)
            if (effect is Effect.Write seal) _nodes[node].Store.Enqueue(seal.Changes, static _ => { });
        Kill(node);
    }

    /// <summary>Starts a node that is not yet a member.</summary>
    public void Add(NodeId node)
    {
        _nodes.Add(node, new VirtualNode { Store = new MemoryEngine() });
        Start(node);
    }

    /// <summary>Stages and commits membership changes at a node. Returns an error message, or "" on success.</summary>
    public string Change(NodeId at, bool force, params MembershipChange[] changes)
    {
        var error = "";
        Step(at, (machine, effects) =>
        {
            foreach (var change in changes)
                if (error.Length == 0) error = machine.StageChange(change, force)?.Message ?? "";
            if (error.Length == 0) error = machine.CommitPlan(machine.Plan(), Now, effects)?.Message ?? "";
        });
        return error;
    }

    /// <summary>
    /// Whether all running nodes have settled on the given ring version, with no transfers or leaving nodes left.
    /// </summary>
    public bool IsSettled(int version) => _nodes.All(n => n.Value.Machine is not { } machine
        || machine.Membership.State is { Next: null } state && state.Settled.Number == version && machine.TransfersLeft == 0
            && state.Leaving.IsEmpty);

    /// <summary>Starts a node, optionally restoring it from a backup.</summary>
    public void Start(NodeId self, INodeStore? backup = null)
    {
        var node = _nodes[self];
        var settings = FormatLevels.TryGetValue(self, out var level) ? _settings with { FormatLevel = level } : _settings;
        settings = settings with
        {
            UnsyncedSetting = UnsyncedSettings.GetValueOrDefault(self),
            Contacts = Contacts.GetValueOrDefault(self),
            InitialBuckets = InitialBuckets.GetValueOrDefault(self),
        };
        var store = WrapStore(self, node.Store);
        node.Machine = new DynamoNode(self, BootstrapConfig, Contexts, store, settings, _random.Next(), backup)
        {
            Scheduler = mail => Mail(self, mail),
            MonotonicTime = MonotonicCounterOf(self),
            Loopback = message => VoteBatcher.WithParts(message, part => _loopback(self, self, part) ? part : null),
        };
        Step(self, (machine, effects) => machine.Start(Now, effects));
    }

    /// <summary>Lets virtual time pass.</summary>
    public void Run(TimeSpan span)
    {
        var until = Now + span;
        while (_events.TryPeek(out _, out var next) && next.At <= until) RunOne();
        _now = until;
    }

    /// <summary>Runs until <paramref name="condition"/> holds; false when <paramref name="limit"/> of virtual time has passed before.</summary>
    public bool RunUntil(Func<bool> condition, TimeSpan limit)
    {
        var until = Now + limit;
        while (!condition())
        {
            if (Now > until || !RunOne()) return false;
        }

        return true;
    }

    /// <summary>Returns a key's record in a node's local store.</summary>
    public Record Local(NodeId node, Key key) =>
        _nodes[node].Store.Read(Ring.PartitionOf(key), key).Stored?.Record ?? Record.Empty;

    /// <summary>The owners of a key, in the order of its preference list.</summary>
    public IReadOnlyList<NodeId> Owners(Key key, int n = 3) => Ring.PreferenceList(Ring.PartitionOf(key), n);

    /// <summary>Hints waiting anywhere.</summary>
    public long HintsLeft() => _nodes.Values.Sum(static n => n.Store.HintOwners().Sum(n.Store.HintCount));

    /// <summary>The texts of an outcome's siblings, sorted.</summary>
    public static string[] Texts(Outcome outcome) => outcome switch
    {
        Found found => [.. found.Siblings.Select(TextOf).Order(StringComparer.Ordinal)],
        Stored stored => [.. stored.Siblings.Select(TextOf).Order(StringComparer.Ordinal)],
        _ => [],
    };

    public static ReadOnlyMemory<byte> ContextOf(Outcome outcome) => outcome switch
    {
        Found found => found.Context,
        Stored stored => stored.Context,
        NotFound missing => missing.Context,
        _ => default,
    };

    private static string TextOf(Sibling sibling) => System.Text.Encoding.UTF8.GetString(sibling.Value!.Body.Span);

    private static Value TextOf(string text) =>
        new() { Body = System.Text.Encoding.UTF8.GetBytes(text), ContentType = "text/plain" };

    private bool RunOne()
    {
        if (!_events.TryDequeue(out var run, out var when)) return false;
        if (when.At > Now) _now = when.At;
        run();
        return true;
    }

    private void At(Instant when, Action action) => _events.Enqueue(action, (when, ++_order));

    private void Step(NodeId self, Action<DynamoNode, Effects> input)
    {
        var node = _nodes[self];
        if (node.Machine is not { } machine || IsDeferredByPause(self, input)) return;
        var effects = new Effects();
        _ahead = Clocks.GetValueOrDefault(self);
        input(machine, effects);
        _ahead = TimeSpan.Zero;
        machine.CheckInvariants();
        foreach (var effect in effects.List) CarryOut(self, node, effect);
        Schedule(self, node, machine);
    }

    private void CarryOut(NodeId self, VirtualNode node, Effect effect)
    {
        var run = node.Run;
        switch (effect)
        {
            case Effect.Send send:
                OnSent(self, send.To, send.Message);
                var passed = VoteBatcher.WithParts(send.Message, part => Wire(self, send.To, part) ? part : null);
                if (passed is null || _cuts.Contains((self, send.To))) break;
                At(Now + MessageTime(self, send.To), () =>
                {
                    if (!_cuts.Contains((self, send.To)))
                        Step(send.To, (machine, effects) => machine.OnMessage(self, passed, Now, effects));
                });
                break;
            case Effect.Write write:
                OnWrite?.Invoke(write.Changes);
                var syncTime = SyncTimes.GetValueOrDefault(self, Latency);
                Enqueue(self, write.Changes, result => At(Now + syncTime, () =>
                {
                    if (node.Run == run)
                        Step(self, (machine, effects) => machine.OnWritten(write.Id, result, Now, effects));
                }));
                break;
            case Effect.Reply reply:
                if (node.Clients.TryGetValue(reply.Request, out var answer)) answer(reply.Outcome);
                break;
            case Effect.StartOver over:
                At(Now, () =>
                {
                    if (node.Run != run) return;
                    Kill(self, wipe: true);
                    node.Store.Enqueue(over.First, static _ => { });
                    Start(self);
                });
                break;
            case Effect.Observe observe:
                Observations.Add((self, observe.Observation));
                break;
        }
    }

    private void Schedule(NodeId self, VirtualNode node, DynamoNode machine)
    {
        // Inputs left in the queue are retried after a pause.
        var isLeft = machine.QueuedInputs.Count > 0 && Mail(self, machine.QueuedInputs) < 0;
        var deadline = (isLeft ? Instant.Min(machine.NextDue, Now + MailPause) : machine.Deadline) + -Clocks.GetValueOrDefault(self);
        if (deadline == Instant.Never || (deadline >= node.WakeAt && node.WakeAt > Now)) return;
        node.WakeAt = deadline > Now ? deadline : Now + TimeSpan.FromMicroseconds(1);
        var at = node.WakeAt;
        At(at, () =>
        {
            if (node.WakeAt == at) node.WakeAt = default;
            Step(self, (m, effects) => m.OnTime(Now, effects));
        });
    }

    private sealed class VirtualNode
    {
        public DynamoNode? Machine { get; set; }
        public required MemoryEngine Store { get; set; }
        public int Run { get; set; }
        public Instant WakeAt { get; set; }
        public Dictionary<RequestId, Action<Outcome>> Clients { get; } = [];
    }
}
