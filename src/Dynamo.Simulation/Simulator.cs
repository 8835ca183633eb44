using Dynamo.Core;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Failure;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;

namespace Dynamo.Simulation;

/// <summary>A discrete-event simulator that runs every node's real state machines under virtual time.</summary>
/// <remarks>
/// It only delivers inputs and executes effects, and knows nothing of quorums, versions or hints.
/// <see cref="FaultInjector"/> injects faults, workloads issue requests, and checkers verify the results.
/// </remarks>
internal sealed partial class Simulator
{
    private readonly EventQueue _events = new();
    private readonly List<SimulatedNode> _nodes = [];
    private readonly Dictionary<string, int> _indexByName = new(StringComparer.Ordinal);
    private readonly Effects _effects = new();
    private readonly SimulatedWire _wire = new();
    private readonly BootstrapConfig _bootstrap;
    private readonly string _namePrefix;
    private readonly Prng _diskRandom, _entropy, _newClocks, _readThreads;
    private readonly Mutant? _mutant;
    private readonly SimulatedMailboxes _mailboxes;
    private bool _stepping;

    public Simulator(SimulationEnvironment environment, Mutant? mutant, Trace trace, string namePrefix = "n")
    {
        _namePrefix = namePrefix;
        Growth = new ClusterGrowth(environment);
        environment = environment with { Newcomers = environment.Newcomers + Growth.Replacements };
        Environment = environment;
        Trace = trace;
        _mutant = mutant;
        // Each component has its own Prng, so an extra random value in one does not affect the others.
        var root = new Prng(environment.Seed);
        Network = new SimulatedNetwork(environment, new Prng(root.Next()));
        _diskRandom = new Prng(root.Next());
        _entropy = new Prng(root.Next());
        var clocks = new Prng(root.Next());
        _bootstrap = BootstrapCache.BootstrapConfig(Growth.InitialMembers, environment.Partitions, namePrefix);
        Contexts = ContextCodec.For(_bootstrap);
        _newClocks = new Prng(environment.Seed ^ 0xC10C);
        _readThreads = new Prng(environment.Seed ^ 0x4EAD);
        _mailboxes = new SimulatedMailboxes(new Prng(environment.Seed ^ 0x3A11), () => Now)
        {
            MaxStall = environment.Faults.IsEmpty ? 0 : (int)environment.Settings.ReplicaTimeout.TotalMicroseconds * 2,
        };
        Recorder = new Recorder(Contexts, _nodes);
        Recorder.History.IsBuffered = environment.Buffer > 0;
        Recorder.History.IsCalm = environment.Troubles == Trouble.None && environment.Faults.IsEmpty;
        foreach (var member in _bootstrap.Members) Add(member.Node, clocks);
        while (_nodes.Count < environment.Nodes) Add(new NodeId($"{namePrefix}{_nodes.Count + 1}"), clocks);
    }

    public SimulationEnvironment Environment { get; }

    public Trace Trace { get; }

    public ClusterGrowth Growth { get; }

    /// <summary>The upgrade that is pending at the start of the run, or null.</summary>
    public PendingUpgrade? Upgrade { get; private set; }

    private NodeSettings Settings => _mutant?.OnSettings(Environment.Settings) ?? Environment.Settings;

    public SimulatedNetwork Network { get; }

    public Recorder Recorder { get; }

    /// <summary>The observer of the consensus protocol's rules; null in runs without consistent keys.</summary>
    public ConsensusInvariants? Invariants { get; set; }

    /// <summary>The source of a delay in microseconds that a message has in addition to the network's.</summary>
    public Func<Message, long> ExtraDelay { get; set; } = static _ => 0;

    /// <summary>An observer of the messages within the cluster, including those that a node sends to itself.</summary>
    public Action<NodeId, NodeId, Message>? OnSend { get; set; }

    /// <summary>An observer of the writes that have become durable.</summary>
    public Action<SimulatedNode, IReadOnlyList<StoreChange>>? OnStored { get; set; }

    /// <summary>Schedules a step of a node's other threads. Without it, a step takes a random, short time.</summary>
    public Action<SimulatedNode, Action>? DeferOffloadedStep { get; set; }

    /// <summary>The factory of each process's <see cref="SimulatedNode.Layer"/>, or null.</summary>
    public Func<SimulatedNode, INodeLayer>? CreateLayer { get; set; }

    /// <summary>Whether the <see cref="Recorder"/> sees the disks, which only the white-box checkers need.</summary>
    public bool RecordsDisks { get; set; } = true;

    public ContextCodec Contexts { get; }

    /// <summary>Virtual microseconds since the start.</summary>
    public long Now { get; private set; }

    /// <summary>The readings of the slowest and fastest clocks, in microseconds since the epoch.</summary>
    public (long Slowest, long Fastest) Clocks =>
        (_nodes.Min(node => node.Clock.At(Now).Microseconds), _nodes.Max(node => node.Clock.At(Now).Microseconds));

    /// <summary>The number of events processed.</summary>
    public long Events { get; private set; }

    /// <summary>Whether the faults have ended.</summary>
    public bool Healed
    {
        get;
        set
        {
            field = value;
            _mailboxes.MaxStall = 0;
        }
    }

    public IReadOnlyList<SimulatedNode> Nodes => _nodes;

    public SimulatedNode NodeOf(NodeId name) => _nodes[_indexByName[name.Name]];

    /// <summary>Starts every node.</summary>
    public void StartAll()
    {
        if (Environment.FinalizesWithin is { } limit)
        {
            Upgrade = new PendingUpgrade(this);
            Upgrade.Schedule(limit, new Prng(_entropy.Next()));
        }

        var level = Upgrade is null ? Settings.FormatLevel : FormatLevel.Floor;
        foreach (var node in _nodes)
        {
            // All nodes of a new cluster run the same version, so the protocol level needs no negotiation.
            node.Disk.Initialize([MembershipMachine.Begun(level)]);
            Start(node);
        }

        new SimulatedVerdicts(this, OnVerdict).Start();
    }

    /// <summary>Writes a line of the trace at the current time.</summary>
    public void Log(string source, string text) => Trace.WriteLine(Now, source, text);

    /// <summary>Schedules an action <paramref name="after"/> virtual microseconds from now.</summary>
    public void After(long after, Action action) =>
        _events.Add(Now + after, new SimulatedEvent(EventKind.Call, -1, -1, 0, action));

    /// <summary>Processes events for up to <paramref name="limit"/> virtual microseconds.</summary>
    /// <returns>Whether <paramref name="until"/> became true, which ends the call early.</returns>
    public bool Run(long limit, Func<bool>? until = null)
    {
        var end = Now + limit;
        while (true)
        {
            var cluster = Linked is { } linked && linked._events.Next < _events.Next ? linked : this;
            foreach (var region in _regions)
                if (region._events.Next < cluster._events.Next) cluster = region;
            if (!cluster._events.TryTake(end, out var scheduled, out var at)) break;
            SetTime(at);
            Events++;
            cluster.Dispatch(scheduled);
            if (until is not null && until()) return true;
        }

        SetTime(end);
        return until is not null && until();
    }

    /// <summary>Runs until a condition holds, or returns false after <see cref="SimulatedTime.LivenessLimit"/>.</summary>
    /// <remarks>
    /// It polls, because checking every node after each event is expensive. The timeout restarts whenever the remaining
    /// work reaches a new minimum, so slow but steady progress is not a liveness violation.
    /// </remarks>
    public bool Poll(Func<bool> condition, Func<int>? remainingWork = null)
    {
        var minimum = int.MaxValue;
        for (var elapsed = 0L; elapsed < LivenessLimit; elapsed += Second / 2)
        {
            if (condition()) return true;
            if (remainingWork?.Invoke() is { } remaining && remaining < minimum) (minimum, elapsed) = (remaining, 0);
            Run(Second / 2);
        }

        return condition();
    }

    /// <summary>Makes the periodic verification of every stored value due, and starts anti-entropy.</summary>
    public void VerifyStores()
    {
        foreach (var node in Present.Where(static node => node.Machine is not null).ToList())
        {
            foreach (var partition in node.Disk.Durable.Partitions.ToList())
                Step(node, node.Name, new TreeDoubt(partition));
            Step(node, static (machine, now, _) => machine.Repair(now));
        }
    }

    /// <summary>Sends a request to a node. <paramref name="done"/> gets null if the node is or goes down.</summary>
    public void Request(SimulatedNode node, ClientRequest request, Action<Outcome?> done)
    {
        if (node.Machine is null)
        {
            // Simulates a refused connection.
            After(1000, () => done(null));
            return;
        }

        if (node.PausedUntil > Now)
        {
            AfterUnlessGone(node, node.PausedUntil - Now, () => Request(node, request, done), done);
            return;
        }

        if (Environment.MessageTime == TimeSpan.Zero) Submit(node, request, done);
        else AfterUnlessGone(node, ReserveProcessingTime(node) - Now, () => Submit(node, request, done), done);
    }

    // Schedules the action, but fails the request instead if the process has stopped by then.
    private void AfterUnlessGone(SimulatedNode node, long after, Action action, Action<Outcome?> done)
    {
        var incarnation = node.Incarnation;
        After(after, () =>
        {
            if (node.Incarnation == incarnation) action();
            else done(null);
        });
    }

    private void Submit(SimulatedNode node, ClientRequest request, Action<Outcome?> done)
    {
        var times = _mutant?.Repeats(request) == true ? 2 : 1;
        request = _mutant?.OnRequest(request) ?? request;
        for (var i = 0; i < times; i++)
            Step(node, (machine, now, effects) => node.Clients[machine.Request(request, now, effects).Value] = done);
        if (_mutant?.RepeatsAfter(request) is > 0 and var delay)
            AfterUnlessGone(node, delay, () => Step(node, (machine, now, effects) =>
                node.Clients[machine.Request(request, now, effects).Value] = static _ => { }), static _ => { });
    }

    /// <summary>Sets a bucket's properties at a node.</summary>
    public void SetProperties(SimulatedNode node, string bucket, BucketProperties properties) =>
        Step(node, (machine, now, effects) => machine.SetProperties(bucket, properties, awaitsPeers: false, now, effects));

    /// <summary>Starts a node's process on its existing disk.</summary>
    public void Start(SimulatedNode node)
    {
        if (node.Machine is not null || node.IsGone) return;
        node.Machine = new DynamoNode(
            node.Name, _bootstrap, Contexts, node.Disk, Settings with { Contacts = node.Contacts }, _entropy.Next(),
            node.Restoring)
        {
            Scheduler = _mailboxes.Next,
            Loopback = message => SendToSelf(node, message),
        };
        if (Trace.Tells && Now > 0) Log(node.Name.Name, "starts");
        Step(node, static (machine, now, effects) => machine.Start(now, effects));
        node.Layer = CreateLayer?.Invoke(node);
    }

    /// <summary>Crashes a node's process, losing the unsynced writes that had not reached the disk.</summary>
    public void Kill(SimulatedNode node, bool torn = false, bool wipe = false)
    {
        if (node.Machine is null) return;
        if (wipe || node.Machine.Restore is { IsOver: true }) node.Restoring = null;
        node.Machine = null;
        node.Layer?.OnKilled();
        node.Layer = null;
        node.Incarnation++;
        node.WakeAt = node.PausedUntil = node.FreeAt = 0;
        var (survivors, lost) = node.Disk.Crash(_diskRandom, torn);
        foreach (var write in survivors) OnDurable(node, write);
        if (wipe) lost.AddRange(node.Disk.Wipe());
        if (RecordsDisks) Recorder.Destroyed(node.Name, lost, Disks, Now);
        Action<Outcome?>[] waiting = [.. node.Clients.Values];
        node.Clients.Clear();
        // Notify clients later, so that none acts during a state machine's step.
        foreach (var client in waiting) After(1000, () => client(null));
    }

    /// <summary>Shuts a node down cleanly, syncing its pending writes and sealing its store.</summary>
    /// <returns>False, leaving the node as it is, if it is down or paused or its disk is faulty.</returns>
    public bool Stop(SimulatedNode node)
    {
        if (node.Machine is null || node.PausedUntil > Now || node.DiskFailsUntil > Now || node.Disk.FakesSyncs) return false;
        Step(node, static (machine, now, effects) => machine.Stop(now, effects));
        node.Disk.BeginSync();
        foreach (var (write, result) in node.Disk.EndSync(fails: false))
            if (result.Ok) OnDurable(node, write);
        Kill(node);
        return true;
    }

    /// <summary>Fails a node permanently and destroys its disk, whether or not it is running.</summary>
    public void FailPermanently(SimulatedNode node)
    {
        node.IsGone = true;
        if (node.Machine is not null) Kill(node, wipe: true);
        else Recorder.Destroyed(node.Name, node.Disk.Wipe(), Disks, Now);
    }

    /// <summary>Corrupts one stored row on a node's disk.</summary>
    public void FlipBit(SimulatedNode node)
    {
        if (node.Disk.FlipBit(_diskRandom) is { } lost) Recorder.Destroyed(node.Name, [lost], Disks, Now);
    }

    /// <summary>Makes a node process its expired deadlines, for example after a clock jump.</summary>
    public void Wake(SimulatedNode node) => Step(node, static (machine, now, effects) => machine.OnTime(now, effects));

    private void OnVerdict(SimulatedNode node, NodeId peer, PeerVerdict verdict)
    {
        if (Trace.Tells) Log(node.Name.Name, $"receives Akka.Cluster's verdict on {peer}: {verdict}");
        Step(node, (machine, now, effects) => machine.OnVerdict(peer, verdict, now, effects));
    }

    private static SimulatedClock RandomClock(SimulationEnvironment environment, Prng random)
    {
        var error = (long)environment.ClockError.TotalMicroseconds;
        var offset = error == 0 ? 0 : (long)(random.Next() % (ulong)(2 * error)) - error;
        var drift = environment.ClockDrift == 0 ? 0 : random.Below(2 * environment.ClockDrift) - environment.ClockDrift;
        return new SimulatedClock(offset, drift);
    }

    private void Dispatch(in SimulatedEvent scheduled)
    {
        if (scheduled.Kind == EventKind.Call)
        {
            Trace.AddToHash(Now, EventKind.Call, -1, 0);
            ((Action)scheduled.Payload!)();
            return;
        }

        var node = _nodes[scheduled.Node];
        if (node.Machine is null || (scheduled.Kind != EventKind.Deliver && scheduled.Incarnation != node.Incarnation)) return;
        if (node.PausedUntil > Now)
        {
            _events.Add(node.PausedUntil, scheduled);
            return;
        }

        switch (scheduled.Kind)
        {
            case EventKind.Deliver:
                Deliver(node, scheduled);
                break;
            case EventKind.Handle:
                Receive(node, scheduled.From, (byte[])scheduled.Payload!);
                break;
            case EventKind.Wake:
                if (node.WakeAt == Now) node.WakeAt = 0;
                Trace.AddToHash(Now, EventKind.Wake, node.Index, 0);
                node.CountWake(Now);
                Wake(node);
                break;
            case EventKind.Synced when node.IsDiskHanging:
                _events.Add(Now + Second, scheduled);
                break;
            case EventKind.Synced:
                EndSync(node);
                break;
            case EventKind.ReportedEarly:
                var id = (WriteId)scheduled.Payload!;
                Step(node, (machine, now, effects) => machine.OnWritten(id, WriteResult.Durable, now, effects));
                break;
        }
    }

    private void Deliver(SimulatedNode node, in SimulatedEvent arrival)
    {
        // A cut also drops the messages in flight.
        if (Network.IsCut(arrival.From, node.Index)) return;
        if (Environment.MessageTime == TimeSpan.Zero) Receive(node, arrival.From, (byte[])arrival.Payload!);
        else _events.Add(ReserveProcessingTime(node), arrival with { Kind = EventKind.Handle, Incarnation = node.Incarnation });
    }

    // Returns when the node will finish the input that arrives now. It handles one at a time, in arrival order.
    private long ReserveProcessingTime(SimulatedNode node)
    {
        var work = (long)Environment.MessageTime.TotalMicroseconds * Network.Slowness(node.Index);
        return node.FreeAt = Math.Max(node.FreeAt, Now) + work;
    }

    private void Receive(SimulatedNode node, int from, byte[] bytes)
    {
        var message = SimulatedWire.Decode(bytes);
        Trace.AddToHash(Now, EventKind.Deliver, (node.Index << 16) + from, Trace.Digest(message));
        if (Trace.Tells && TraceFormatter.Of(message) is { } description)
            Log(node.Name.Name, $"receives from {_nodes[from].Name}: {description}");
        if (node.Layer is { } layer && message.Describe().Destination == Destination.Telemetry)
            layer.OnMessage(_nodes[from].Name, message);
        else Step(node, _nodes[from].Name, message);
    }

    private void Step(SimulatedNode node, NodeId from, Message message)
    {
        var machine = BeginStep(node);
        try
        {
            machine.OnMessage(from, message, node.Clock.At(Now), _effects);
        }
        catch (StoreFailedException fault)
        {
            TraceReadFailure(node, fault);
        }

        FinishStep(node, machine);
    }

    // A read error aborts the step. The input is lost, but the effects emitted before the error still apply.
    private void TraceReadFailure(SimulatedNode node, StoreFailedException fault)
    {
        if (Trace.Tells) Log(node.Name.Name, $"fails a step: {fault.Message}");
    }

    private void Step(SimulatedNode node, Action<DynamoNode, Instant, Effects> input)
    {
        if (node.Machine is null) return;
        var machine = BeginStep(node);
        try
        {
            input(machine, node.Clock.At(Now), _effects);
        }
        catch (StoreFailedException fault)
        {
            TraceReadFailure(node, fault);
        }

        FinishStep(node, machine);
    }

    private DynamoNode BeginStep(SimulatedNode node)
    {
        Invariant.Holds(!_stepping, "A node processes one input at a time.");
        _stepping = true;
        return node.Machine!;
    }

    private void FinishStep(SimulatedNode node, DynamoNode machine)
    {
        machine.CheckInvariants();
        node.Rings = (machine.Ring, machine.Membership.State.Other);
        var effects = _effects.List;
        for (var i = 0; i < effects.Count; i++) ApplyEffect(node, effects[i]);
        _effects.Clear();
        _stepping = false;
        ScheduleWake(node, machine);
    }

    private void ApplyEffect(SimulatedNode node, Effect effect)
    {
        Upgrade?.Check(node, effect);
        switch (effect)
        {
            case Effect.Send send:
                Send(node, send.To, send.Message);
                break;
            case Effect.Write write:
                Write(node, write);
                break;
            case Effect.Reply reply when node.Clients.TryGetValue(reply.Request.Value, out var done):
                // A listing may have more pages.
                if (reply.Outcome is not Listing { Last: false }) node.Clients.Remove(reply.Request.Value);
                var outcome = _mutant?.OnReply(node.Name, reply.Request, reply.Outcome) ?? reply.Outcome;
                Trace.AddToHash(Now, EventKind.Call, node.Index, Trace.Of(outcome));
                Invariants?.Messages.OnOutcome(node, reply.Request, outcome);
                done(outcome);
                break;
            case Effect.StartOver startOver:
                var incarnation = node.Incarnation;
                After(1, () => StartOver(node, incarnation, startOver.First));
                break;
            case Effect.Observe { Observation: Observation.TableGroupForced }:
                node.Layer?.OnGroupForced();
                break;
            case Effect.Observe observe when Trace.Tells && TraceFormatter.Of(observe.Observation) is { } observed:
                Log(node.Name.Name, observed);
                break;
        }
    }

    // Wipes the node and restarts it as a new one, as its state machine requested.
    private void StartOver(SimulatedNode node, int incarnation, IReadOnlyList<StoreChange> initialData)
    {
        if (node.Incarnation != incarnation || node.Machine is null) return;
        Kill(node, wipe: true);
        node.Disk.Initialize(initialData);
        Start(node);
    }

    /// <summary>Sends a message from a node to another.</summary>
    public void Send(SimulatedNode node, NodeId to, Message message)
    {
        if (RemoteCluster.IsRemoteNode(to))
        {
            SendToRemoteCluster(node, to, message);
            return;
        }

        // Observers and mutants see the parts of a batch.
        foreach (var part in VoteBatcher.PartsOf(message))
        {
            OnSend?.Invoke(node.Name, to, part);
            Invariants?.Messages.OnRequest(node, NodeOf(to), part);
            foreach (var (from, receiver, changed) in _mutant?.OnSend(node.Name, to, part) ?? [])
                Transmit(_indexByName[from.Name], _indexByName[receiver.Name], changed);
        }

        if (_mutant is null) Transmit(node.Index, _indexByName[to.Name], message);
    }

    private Message? SendToSelf(SimulatedNode node, Message message)
    {
        if (message is VoteRequests or VoteReplies)
            return VoteBatcher.WithParts(message, part => SendToSelf(node, part));
        OnSend?.Invoke(node.Name, node.Name, message);
        if (message is OffloadedStep step) return Defer(node, step);
        if (Trace.Tells && message is ConsistentCall or ConsistentReply)
            Log(node.Name.Name, $"sends to itself: {TraceFormatter.Of(message)}");
        return _mutant is null ? message : _mutant.OnLocalSend(node.Name, message);
    }

    private Message? Defer(SimulatedNode node, OffloadedStep step)
    {
        // A few reads take so long that whole rounds and changes of role happen meanwhile.
        var isSlow = !Healed && !Environment.Faults.IsEmpty && _readThreads.Chance(0.05);
        if (DeferOffloadedStep is not null) DeferOffloadedStep(node, Run);
        else After(_readThreads.Below(isSlow ? 40_000 : 100), Run);
        return null;

        void Run() => Step(node, (machine, now, e) => machine.OnMessage(node.Name, step, now, e));
    }

    private void Transmit(int from, int to, Message message)
    {
        foreach (var part in VoteBatcher.PartsOf(message))
            Invariants?.Messages.OnTransmit(_nodes[from], _nodes[to], part);
        var (copies, first, second) = Network.Route(from, to);
        if (copies == 0) return;
        // Encode once when sending; each copy is decoded separately on arrival.
        var bytes = _wire.Encode(message);
        first += VoteBatcher.PartsOf(message).Max(ExtraDelay) + (Healed ? 0 : _mutant?.DelayOf(message) ?? 0);
        _events.Add(Now + first, new SimulatedEvent(EventKind.Deliver, to, from, 0, bytes));
        if (copies > 1) _events.Add(Now + second, new SimulatedEvent(EventKind.Deliver, to, from, 0, bytes));
    }

    private void Write(SimulatedNode node, Effect.Write write)
    {
        foreach (var change in Trace.Tells ? write.Changes : [])
            if (TraceFormatter.Of(change) is { } written) Log(node.Name.Name, written);
        if (RecordsDisks) Recorder.WriteQueued(node, write.Changes, Now);
        node.Disk.Enqueue(write.Id, write.Changes);
        if (_mutant?.ReportsDurableEarly == true)
            _events.Add(Now + 1, new SimulatedEvent(EventKind.ReportedEarly, node.Index, -1, node.Incarnation, write.Id));
        if (!node.Disk.IsSyncing) BeginSync(node);
    }

    private void OnDurable(SimulatedNode node, in DiskWrite write)
    {
        if (RecordsDisks) Recorder.Durable(node.Name, write.Changes, Now);
        Invariants?.Stores.OnDurable(node, write.Changes);
        OnStored?.Invoke(node, write.Changes);
    }

    private void BeginSync(SimulatedNode node)
    {
        node.Disk.BeginSync();
        var mean = (int)Environment.SyncTime.TotalMicroseconds;
        var time = (long)(mean / 2) + _diskRandom.Below(mean);
        if (Environment.RowTime > TimeSpan.Zero) time += (long)Environment.RowTime.TotalMicroseconds * node.Disk.RowsInFlight;
        _events.Add(
            Now + (time * Network.Slowness(node.Index)) + node.SyncDelay,
            new SimulatedEvent(EventKind.Synced, node.Index, -1, node.Incarnation, null));
    }

    private void EndSync(SimulatedNode node)
    {
        var fails = node.FullDisk != DiskFullness.None || node.Disk.Overflows()
            || (node.DiskFailsUntil > Now && !Healed && _diskRandom.Chance(0.5));
        if (fails) Recorder.History.WritesFailed = true;
        var ended = node.Disk.EndSync(fails);
        if (node.FullDisk == DiskFullness.FailsBarriers)
            ended = ended.ConvertAll(static synced => (synced.Write, new WriteResult("The disk is full.")));
        Trace.AddToHash(Now, EventKind.Synced, node.Index, (ulong)ended.Count * 2 + (fails ? 1UL : 0));
        foreach (var (write, result) in ended)
            if (result.Ok) OnDurable(node, write);
        if (node.Disk.HasQueuedWrites) BeginSync(node);
        foreach (var (write, result) in ended)
        {
            if (result.Ok && RecordsDisks) Recorder.ReportedDurable(node.Name, write.Requested);
            Step(node, (machine, now, effects) => machine.OnWritten(write.Id, result, now, effects));
        }
    }

    private void ScheduleWake(SimulatedNode node, DynamoNode machine)
    {
        var due = machine.NextDue;
        if (due == Instant.Never && machine.QueuedInputs.Count == 0) return;
        var at = due == Instant.Never ? long.MaxValue : Math.Max(node.Clock.TimeOfReading(due, Now), Now + 1);
        if (machine.QueuedInputs.Count > 0) at = Math.Min(at, _mailboxes.Resume(machine.QueuedInputs));
        if (node.WakeAt > Now && node.WakeAt <= at) return;
        node.WakeAt = at;
        _events.Add(at, new SimulatedEvent(EventKind.Wake, node.Index, -1, node.Incarnation, null));
    }
}
