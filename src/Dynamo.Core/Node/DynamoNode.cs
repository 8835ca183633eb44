namespace Dynamo.Core;

/// <summary>All machines of one node behind mailboxes in memory, for a driver with one thread: the embedded cluster and the simulator.</summary>
/// <remarks>
/// <see cref="NodeMachines"/> says what the machines are told, here as in a node of actors. A call hands its input over and goes on until the
/// mailboxes are empty, or until a machine has changed the store: the driver hands the change over when the call returns, and who reads before
/// that would build on a row that is no longer there. What waits then is for the next call, which <see cref="Deadline"/> asks for at once.
/// </remarks>
public sealed class DynamoNode
{
    private readonly NodeMachines _machines;
    private readonly RingKeeper _keeper;
    private readonly Coordinator _requests;
    private readonly SyncWorker _worker;
    private readonly FenceGate _fences;
    private readonly Boxes _boxes;
    private readonly Mailbox _gate, _ring, _coordinator, _sync, _rehoming, _reaper, _lister;
    private readonly SortedDictionary<int, Mailbox> _replicas = [];
    private readonly SortedDictionary<NodeId, Mailbox> _hintMailboxes = [];
    private readonly List<MailboxInput> _waiting = [];
    private readonly List<Mailbox> _all = [];
    private readonly SortedSet<(Instant At, int Mailbox)> _due = [];
    private readonly Dictionary<WriteId, (Mailbox Of, WriteId Id)> _writes = [];
    private readonly Effects _scratch = new();
    private ulong _nextWrite;
    private bool _hasChangedStore;

    /// <summary>A node over its store.</summary>
    /// <param name="self">The node; a member of the founding.</param>
    /// <param name="founding">The cluster.</param>
    /// <param name="contexts">Reads and makes context tokens.</param>
    /// <param name="store">The node's store.</param>
    /// <param name="settings">Times and limits.</param>
    /// <param name="entropy">Random, different in each run.</param>
    /// <param name="backup">The backup that the node is being restored from; null for none.</param>
    public DynamoNode(
        NodeId self, Founding founding, ContextCodec contexts, INodeStore store, NodeSettings settings, ulong entropy,
        INodeStore? backup = null)
    {
        Self = self;
        Founding = founding;
        _machines = new NodeMachines(self, founding, store, settings, new Prng(entropy).Next)
        {
            View = () => _keeper!.View, Share = () => BackgroundShare,
        };
        _boxes = new Boxes(this);
        _gate = Add(_fences = _machines.Gate());
        _ring = Add(_keeper = _machines.Ring());
        _coordinator = Add(_requests = _machines.Coordinator(contexts));
        _sync = Add(_worker = _machines.Sync(backup, () => contexts));
        _rehoming = Add(_machines.Rehoming());
        _reaper = Add(_machines.Reaper());
        _lister = Add(_machines.Lister());
    }

    /// <summary>The node.</summary>
    public NodeId Self { get; }

    /// <summary>The cluster.</summary>
    public Founding Founding { get; }

    /// <summary>The ring to read by.</summary>
    public Ring Ring => Membership.State.Ring;

    /// <summary>The cluster as this node sees it; null before <see cref="Start"/>.</summary>
    public ClusterView? View => _keeper.View;

    /// <summary>The membership as this node knows it.</summary>
    public Membership Membership => _keeper.Membership;

    /// <summary>Changes of the membership that were asked for here and not committed yet.</summary>
    public StagedChanges Staged => Membership.Staged;

    /// <summary>Requests being coordinated here.</summary>
    public int RequestsInFlight => _requests.InFlight;

    /// <summary>How many requests may be open, for a runtime in which they wait before they get here.</summary>
    public AdmissionControl Admission => _requests.Admission;

    /// <inheritdoc cref="Coordinator.DoorLimit"/>
    public int DoorLimit => _requests.DoorLimit;

    /// <summary>What the clients' requests leave to background work.</summary>
    public double BackgroundShare => _requests.Background.Share;

    /// <summary>The mark that records sent to this node must bear.</summary>
    public Fence Fence => _fences.Mine;

    /// <summary>How far the node has come with the backup that it is being restored from; null when there is none.</summary>
    public RestoreProgress? Restore => _worker.Restore;

    /// <summary>What anti-entropy has done here.</summary>
    public SyncProgress SyncProgress => _worker.Progress;

    /// <summary>Exchanges that a change of the membership still needs here.</summary>
    public int TransfersLeft => _worker.TransfersLeft;

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => _waiting.Count > 0 ? default : NextDue;

    /// <summary>The earliest deadline of a machine.</summary>
    internal Instant NextDue => _due.Count > 0 ? _due.Min.At : Instant.Never;

    /// <summary>What waits in mailboxes for the next call, oldest first.</summary>
    internal IReadOnlyList<MailboxInput> Waiting => _waiting;

    /// <summary>
    /// Draws which of the inputs that wait is taken next, by its place, or -1 to leave them for the next call. It must keep the order of each
    /// mailbox. The oldest when nobody sets it.
    /// </summary>
    internal Func<IReadOnlyList<MailboxInput>, int> Next { private get; init; } = static _ => 0;

    /// <summary>Begins: the first view, and whatever an earlier run has left to do.</summary>
    public void Start(Instant now, Effects effects)
    {
        Step(_ring, static (ring, at, e) => ring.Start(at, e), now, effects);
        foreach (var owner in _machines.HintOwners(effects)) HintMailboxOf(owner);
        foreach (var partition in _machines.PartitionsHeld(effects)) ReplicaOf(partition);
        OnTime(now, effects);
    }

    /// <summary>Takes a client's request and returns the number its answer will bear.</summary>
    /// <inheritdoc cref="Coordinator.Request" path="/param"/>
    public RequestId Request(ClientRequest request, Instant now, Effects effects, Arrival? arrival = null)
    {
        RequestId id = default;
        Do(_coordinator, (_, at, e) => id = _requests.Request(request, at, e, arrival), now, effects);
        return id;
    }

    /// <inheritdoc cref="Coordinator.ReadOn"/>
    public void ReadOn(RequestId listing, Instant now, Effects effects) =>
        Do(_coordinator, (_, at, e) => _requests.ReadOn(listing, at, e), now, effects);

    /// <inheritdoc cref="Coordinator.Leave"/>
    public void Leave(RequestId listing, Instant now, Effects effects) =>
        Do(_coordinator, (_, at, e) => _requests.Leave(listing, at, e), now, effects);

    /// <summary>Sets a bucket's properties (null resets them) and returns the number its answer will bear.</summary>
    public RequestId SetProperties(string bucket, BucketProperties? properties, Instant now, Effects effects)
    {
        RequestId id = default;
        Do(_ring, (ring, at, e) =>
        {
            id = _keeper.Set(bucket, properties);
            ring.OnTime(at, e);
        }, now, effects);
        return id;
    }

    /// <summary>Stages a change of the membership; the sentence is "" when it is staged.</summary>
    /// <param name="change">The change.</param>
    /// <param name="force">Whether a node that is removed or replaced counts as dead though it is reachable.</param>
    public string Stage(MembershipChange change, bool force) => _keeper.Stage(change, force);

    /// <summary>What committing the staged changes would do.</summary>
    public MembershipPlan Plan() => _keeper.Plan();

    /// <summary>Commits what a plan shows; the sentence is "" when it is on its way.</summary>
    public string Commit(MembershipPlan plan, Instant now, Effects effects)
    {
        var error = $"The store of {Self} could not be read.";
        Do(_ring, (_, _, e) => error = _keeper.Commit(plan, e), now, effects);
        return error;
    }

    /// <summary>Compares this node's replicas with those of all other owners now; returns how many pairs there are.</summary>
    public int Repair(Instant now)
    {
        var pairs = _worker.Repair(now);
        NoteDeadline(_sync);
        return pairs;
    }

    /// <summary>Returns the status of the replication barrier, after starting a new one if requested.</summary>
    internal LinkBarrierStatus LinkBarrier(bool start, Instant now, Effects effects)
    {
        LinkBarrierStatus status = null!;
        Do(_sync, (_, at, e) => status = _worker.LinkBarrier(start, at, e), now, effects);
        return status;
    }

    /// <summary>Takes another node's message; a stranger's is ignored, but one that was a member may ask what has become of it.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        var isPeer = from == Self || _keeper.Peers.Contains(from);
        if (!FenceGate.MaySpeak(message, isPeer, isContact: true)) return;
        // At once: a word that waited would count as silence.
        if (isPeer && from != Self && !_keeper.HasHeard(from)) Step(_ring, (_, _, e) => _keeper.OnHeard(from, e), now, effects);
        Tell(_gate, (_, _, e) =>
        {
            if (_fences.Admits(from, message, e)) _machines.Deliver(from, message, _boxes);
        });
        Run(now, effects);
    }

    /// <inheritdoc cref="RingKeeper.OnVerdict"/>
    internal void OnVerdict(NodeId node, PeerVerdict verdict, Instant now, Effects effects) =>
        Do(_ring, (_, _, e) => _keeper.OnVerdict(node, verdict, e), now, effects);

    /// <summary>Takes a message of a node of the linked cluster.</summary>
    /// <inheritdoc cref="NodeMachines.Admit"/>
    internal void OnMessage(ulong link, NodeId from, Message message, Instant now, Effects effects)
    {
        if (_machines.Admit(link, from, message) is not { IsNone: false } sender) return;
        Tell(_gate, (_, _, e) =>
        {
            if (_fences.Admits(sender, message, e)) _machines.Deliver(sender, message, _boxes);
        });
        Run(now, effects);
    }

    /// <summary>How far a linked cluster is behind, as far as this node sees to it; null when there is none.</summary>
    public LinkProgress? Link => _worker.Link;

    /// <summary>A write is durable, or failed with nothing applied.</summary>
    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (!_writes.Remove(id, out var write)) return;
        Tell(write.Of, (machine, at, e) => machine.OnWritten(write.Id, result, at, e));
        Run(now, effects);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        while (_due.Count > 0 && _due.Min is var (at, mailbox) && at <= now)
        {
            _due.Remove((at, mailbox));
            _all[mailbox].Due = Instant.Never;
            Tell(_all[mailbox], static (machine, at, e) => machine.OnTime(at, e));
        }

        Run(now, effects);
    }

    /// <summary>The node stops: whoever waits is answered, and told when a write may still take effect.</summary>
    /// <remarks>
    /// The one write among the effects seals the store: it belongs behind every write that this node has asked for, and
    /// to a node that dies, or whose store has failed, it must not be given. What waits in mailboxes is lost.
    /// </remarks>
    public void Stop(Instant now, Effects effects)
    {
        Step(_coordinator, (_, at, e) => _requests.Stop(at, e), now, effects);
        List<StoreChange> seals = [.. _replicas.Values.Select(static replica => ((Replica)replica.Machine).Seal()).OfType<StoreChange>()];
        if (seals.Count > 0) effects.Write(new WriteId(++_nextWrite), seals);
    }

    /// <summary>A line for each request under way.</summary>
    public IEnumerable<string> Describe() => _requests.Describe();

    /// <summary>Throws when a rule of a machine is broken.</summary>
    public void CheckInvariants() => _requests.CheckInvariants();

    private Mailbox Add(INodeMachine machine)
    {
        var mailbox = new Mailbox(machine, _all.Count);
        _all.Add(mailbox);
        return mailbox;
    }

    private void Tell(Mailbox mailbox, Input input) => _waiting.Add(new MailboxInput(mailbox, input));

    // A replica begins with its first message, a hint mailbox with its first hint.
    private Mailbox Begin(INodeMachine machine)
    {
        var mailbox = Add(machine);
        Tell(mailbox, (m, now, effects) =>
        {
            if (View is { } view) m.OnView(view, now, effects);
            m.Start(now, effects);
        });
        return mailbox;
    }

    private Mailbox? ReplicaOf(PartitionId partition)
    {
        if (partition.Index >= Ring.PartitionCount) return null;
        if (!_replicas.TryGetValue(partition.Index, out var replica))
            _replicas.Add(partition.Index, replica = Begin(_machines.Replica(partition)));
        return replica;
    }

    private Mailbox HintMailboxOf(NodeId owner)
    {
        if (!_hintMailboxes.TryGetValue(owner, out var mailbox))
            _hintMailboxes.Add(owner, mailbox = Begin(_machines.HintMailbox(owner)));
        return mailbox;
    }

    // What somebody outside asks of a machine is dealt with before the call returns, behind what the machine has been told before.
    private void Do(Mailbox mailbox, Input input, Instant now, Effects effects)
    {
        Tell(mailbox, input);
        for (var i = 0; i < _waiting.Count;)
        {
            if (_waiting[i].Mailbox == mailbox) Take(i, now, effects);
            else i++;
        }

        Run(now, effects);
    }

    private void Run(Instant now, Effects effects)
    {
        while (_waiting.Count > 0)
        {
            // The gate reads nothing of the store.
            var next = _hasChangedStore ? _waiting.FindIndex(input => input.Mailbox == _gate) : Next(_waiting);
            if (next < 0) break;
            Take(next, now, effects);
        }

        _hasChangedStore = false;
    }

    private void Take(int waiting, Instant now, Effects effects)
    {
        var (mailbox, input) = _waiting[waiting];
        _waiting.RemoveAt(waiting);
        Step(mailbox, input, now, effects);
    }

    private void Step(Mailbox mailbox, Input input, Instant now, Effects effects)
    {
        _scratch.Clear();
        try
        {
            input(mailbox.Machine, now, _scratch);
        }
        catch (StoreFailedException fault)
        {
            // The step of one machine is lost, as any message may be.
            _scratch.Clear();
            _scratch.Observe(new Observation.StoreFailed(fault.Message));
        }

        CarryOut(mailbox, effects);
        NoteDeadline(mailbox);
    }

    // Writes get numbers of this node, messages to itself go to the machine they are for, and those to others through the gate.
    private void CarryOut(Mailbox mailbox, Effects effects)
    {
        List<Effect.Send>? leaving = null;
        foreach (var effect in _scratch.List)
        {
            switch (effect)
            {
                case Effect.Send send when send.To == Self:
                    _machines.Deliver(Self, send.Message, _boxes);
                    break;
                case Effect.Send send when mailbox == _gate:
                    effects.Send(send.To, _fences.Stamp(send.To, send.Message));
                    break;
                case Effect.Send send:
                    (leaving ??= []).Add(send);
                    break;
                case Effect.Write write:
                    var id = new WriteId(++_nextWrite);
                    _writes.Add(id, (mailbox, write.Id));
                    effects.Write(id, write.Changes);
                    _hasChangedStore |= write.Changes.Count > 0;
                    break;
                case Effect.Publish publish:
                    NodeMachines.Publish(publish.View, _boxes);
                    break;
                default:
                    effects.Add(effect);
                    if (effect is Effect.Observe { Observation: var observation }) NodeMachines.OnObserved(observation, _boxes);
                    break;
            }
        }

        if (leaving is not null) Tell(_gate, (_, _, e) => leaving.ForEach(send => e.Send(send.To, send.Message)));
    }

    private void NoteDeadline(Mailbox mailbox)
    {
        var deadline = mailbox.Machine.Deadline;
        if (deadline == mailbox.Due) return;
        if (mailbox.Due != Instant.Never) _due.Remove((mailbox.Due, mailbox.Number));
        if (deadline != Instant.Never) _due.Add((deadline, mailbox.Number));
        mailbox.Due = deadline;
    }

    private sealed class Boxes(DynamoNode node) : IMailboxes
    {
        public void TellReplica(PartitionId partition, NodeId from, Message message)
        {
            if (node.ReplicaOf(partition) is { } replica) node.Tell(replica, (machine, now, effects) => machine.OnMessage(from, message, now, effects));
        }

        public void Tell(Machine machine, NodeId from, Message message)
        {
            var mailbox = machine == Machine.HintMailbox ? node._hintMailboxes.GetValueOrDefault(from) : Of(machine);
            if (mailbox is not null) node.Tell(mailbox, (m, now, effects) => m.OnMessage(from, message, now, effects));
        }

        public void Tell(Machine machine, ClusterView view)
        {
            foreach (var mailbox in machine == Machine.HintMailbox ? node._hintMailboxes.Values : (IEnumerable<Mailbox>)[Of(machine)])
                node.Tell(mailbox, (m, now, effects) => m.OnView(view, now, effects));
        }

        public void TellOfHint(Machine machine, NodeId owner) => node.Tell(
            machine == Machine.HintMailbox ? node.HintMailboxOf(owner) : Of(machine), (m, now, effects) => m.OnHint(owner, now, effects));

        private Mailbox Of(Machine machine) => machine switch
        {
            Machine.Gate => node._gate,
            Machine.Ring => node._ring,
            Machine.Coordinator => node._coordinator,
            Machine.Sync => node._sync,
            Machine.Rehoming => node._rehoming,
            Machine.Reaper => node._reaper,
            _ => node._lister,
        };
    }
}

/// <summary>Feeds an input to a machine.</summary>
internal delegate void Input(INodeMachine machine, Instant now, Effects effects);

/// <summary>An input that waits in a mailbox of a <see cref="DynamoNode"/>.</summary>
internal readonly record struct MailboxInput(Mailbox Mailbox, Input Input);

/// <summary>The mailbox of one machine of a <see cref="DynamoNode"/>.</summary>
internal sealed class Mailbox(INodeMachine machine, int number)
{
    public INodeMachine Machine { get; } = machine;

    public int Number { get; } = number;

    /// <summary>The machine's deadline as of its last step.</summary>
    public Instant Due { get; set; } = Instant.Never;
}
