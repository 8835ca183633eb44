namespace Dynamo.Core;

/// <summary>What the machines of one node are made of, and which of them is told what.</summary>
/// <remarks>
/// <code>
///   other nodes --> gate --> the machine that a message is for --> gate --> other nodes
///   ring keeper --> view --> gate, coordinator, hint mailboxes, anti-entropy, rehoming, reaper; replicas look for it themselves
///   replica --> a hint is stored --> the mailbox of its owner, rehoming
/// </code>
/// Actors, and <see cref="DynamoNode"/> for a driver with one thread, are wired by this, so what the simulator proves is what runs.
/// A mailbox is a queue: a machine takes what it is told in that order. Nothing else is promised. Machines run side by side, and of two
/// that are told something the second may act first.
/// </remarks>
/// <param name="self">The node.</param>
/// <param name="founding">The cluster.</param>
/// <param name="store">The node's store.</param>
/// <param name="settings">Times and limits.</param>
/// <param name="entropy">Draws a number for each machine, different in each run.</param>
internal sealed class NodeMachines(NodeId self, Founding founding, INodeStore store, NodeSettings settings, Func<ulong> entropy)
{
    /// <summary>Answers how the node sees its cluster; null before it does.</summary>
    public required Func<ClusterView?> View { private get; init; }

    /// <summary>Answers what clients' requests leave to background work.</summary>
    public required Func<double> Share { private get; init; }

    /// <summary>Makes the <see cref="RingKeeper"/>.</summary>
    /// <exception cref="StoreFailedException">What the node remembers cannot be read.</exception>
    public RingKeeper Ring()
    {
        store.SetPartitionCount(founding.PartitionCount);
        return new RingKeeper(self, founding, store, settings, entropy);
    }

    /// <summary>Makes the coordinator of requests.</summary>
    public Coordinator Coordinator(ContextCodec contexts) =>
        new(self, settings, contexts, entropy()) { Backlog = () => store.Backlog, Recall = link => ContextsAbroad.Recall(store, link) };

    /// <summary>Makes the replica of a partition.</summary>
    public Replica Replica(PartitionId partition) => new(self, partition, store, settings, entropy()) { Latest = View };

    /// <summary>Makes the mailbox that delivers the hints for one owner.</summary>
    public HandoffSender HintMailbox(NodeId owner) => new(owner, store, settings, entropy(), Share);

    /// <summary>Makes the worker of anti-entropy.</summary>
    /// <param name="backup">The backup that the node is being restored from; null for none.</param>
    /// <param name="contexts">Answers what makes the cluster's contexts now, which a linked cluster reads.</param>
    public SyncWorker Sync(INodeStore? backup, Func<ContextCodec> contexts) => new(self, settings, entropy(), backup, Share, store, contexts);

    /// <summary>Makes what finds a new home for hints.</summary>
    public HintRehoming Rehoming() => new(store, settings, entropy(), Share);

    /// <summary>Makes the reaper of tombstones.</summary>
    public Reaper Reaper() => new(settings, entropy(), Share, founding.ClusterId);

    /// <summary>Makes what answers pages of listings.</summary>
    public PageReader Lister() => new(self, store, settings);

    /// <summary>Makes the gate that messages of other nodes come through.</summary>
    public FenceGate Gate() => new(self, settings, entropy());

    /// <summary>The partitions whose replicas begin with the node: those that it has rows of, so that a first put finds them ready.</summary>
    /// <remarks>The others begin with their first message. So do all when the store does not say which it has.</remarks>
    public IReadOnlyList<PartitionId> PartitionsHeld(Effects effects) => Ask(store.Partitions, effects);

    /// <summary>The owners whose hint mailboxes begin with the node: those that an earlier run has left hints for.</summary>
    public IReadOnlyList<NodeId> HintOwners(Effects effects) => Ask(store.HintOwners, effects);

    /// <summary>Tells the machine that takes it a message that a node may say, this one included.</summary>
    public void Deliver(NodeId from, Message message, IMailboxes to)
    {
        var room = message.RoomOf(out var partition);
        switch (room)
        {
            case MessageRoom.Replica:
                // What a node keeps that has departed, or has not heard that it joins, counts for nothing: it must not be counted on. And
                // only this node may ask its own replica to issue a dot.
                if (from == self || (message is not CoordinateWrite && View()?.Rings is not { TakesPart: false }))
                    to.TellReplica(partition, from, message);
                break;
            case MessageRoom.Handoff:
                to.Tell(Machine.Rehoming, from, message);
                if (from != self) to.Tell(Machine.HintMailbox, from, message);
                break;
            default:
                to.Tell(MachineOf(room), from, message);
                break;
        }
    }

    /// <summary>What a node of a linked cluster is called here; none when nothing of it is taken.</summary>
    /// <param name="link">The number of the link that the message came over.</param>
    /// <param name="from">What the node calls itself.</param>
    /// <param name="message">What it says.</param>
    public NodeId Admit(ulong link, NodeId from, Message message) =>
        View()?.Rings?.Link is { } ours && ours.Id == link && Abroad.MayCross(message) ? Abroad.NameOf(ours, from) : default;

    /// <summary>Tells everybody who wants to know how the node sees its cluster.</summary>
    public static void Publish(ClusterView view, IMailboxes to)
    {
        foreach (var machine in (ReadOnlySpan<Machine>)
            [Machine.Coordinator, Machine.HintMailbox, Machine.Sync, Machine.Reaper, Machine.Rehoming, Machine.Gate])
            to.Tell(machine, view);
    }

    /// <summary>Tells what a machine observed to those that act on it.</summary>
    public static void OnObserved(Observation observation, IMailboxes to)
    {
        if (observation is not Observation.HintStored hint) return;
        to.TellOfHint(Machine.HintMailbox, hint.Owner);
        to.TellOfHint(Machine.Rehoming, hint.Owner);
    }

    private static Machine MachineOf(MessageRoom room) => room switch
    {
        MessageRoom.Coordinator => Machine.Coordinator,
        MessageRoom.Sync => Machine.Sync,
        MessageRoom.Reaper => Machine.Reaper,
        MessageRoom.Lister => Machine.Lister,
        MessageRoom.Gate or MessageRoom.FailureDetector => Machine.Gate,
        _ => Machine.Ring,
    };

    private static IReadOnlyList<T> Ask<T>(Func<IReadOnlyList<T>> question, Effects effects)
    {
        try
        {
            return question();
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            return [];
        }
    }
}

/// <summary>The kinds of machines that a node has; of replicas there is one for each partition, of hint mailboxes one for each owner.</summary>
internal enum Machine
{
    /// <summary><see cref="FenceGate"/>.</summary>
    Gate,

    /// <summary><see cref="RingKeeper"/>.</summary>
    Ring,

    /// <summary><see cref="Core.Coordinator"/>.</summary>
    Coordinator,

    /// <summary><see cref="HandoffSender"/>.</summary>
    HintMailbox,

    /// <summary><see cref="SyncWorker"/>.</summary>
    Sync,

    /// <summary><see cref="HintRehoming"/>.</summary>
    Rehoming,

    /// <summary><see cref="Core.Reaper"/>.</summary>
    Reaper,

    /// <summary><see cref="PageReader"/>.</summary>
    Lister,
}

/// <summary>The mailboxes of one node's machines. What is told waits there for its turn.</summary>
internal interface IMailboxes
{
    /// <summary>Tells a message to the replica of a partition, which begins with it if need be.</summary>
    void TellReplica(PartitionId partition, NodeId from, Message message);

    /// <summary>Tells a message to a machine; of the hint mailboxes to the sender's, if there is one.</summary>
    void Tell(Machine machine, NodeId from, Message message);

    /// <summary>Tells a view to a machine; to all there are of the hint mailboxes.</summary>
    void Tell(Machine machine, ClusterView view);

    /// <summary>Tells a machine that a hint was stored; of the hint mailboxes the owner's, which begins with it if need be.</summary>
    void TellOfHint(Machine machine, NodeId owner);
}

/// <summary>One of a node's machines. It has a mailbox of its own, and takes one input after the other out of it.</summary>
/// <remarks>
/// Actors and <see cref="DynamoNode"/> feed it alike: <see cref="NodeMachines"/> says what it is told. An input that ends in a
/// <see cref="StoreFailedException"/> has changed nothing, and its effects are dropped: it counts as lost, as any message may be.
/// </remarks>
internal interface INodeMachine
{
    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    Instant Deadline { get; }

    /// <summary>Begins. A machine that begins while the node knows its cluster has been told the view before.</summary>
    void Start(Instant now, Effects effects)
    {
    }

    /// <summary>Takes a message of a node, this one included.</summary>
    void OnMessage(NodeId from, Message message, Instant now, Effects effects);

    /// <summary>The node sees its cluster in another way.</summary>
    void OnView(ClusterView view, Instant now, Effects effects);

    /// <summary>A hint for an owner was stored here.</summary>
    void OnHint(NodeId owner, Instant now, Effects effects)
    {
    }

    /// <summary>Tells the time.</summary>
    void OnTime(Instant now, Effects effects);

    /// <summary>A write that the machine asked for is durable, or failed with nothing applied.</summary>
    void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
    }
}
