using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using Dynamo.Core;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>The state and actor references shared by a node's actors; routes local messages.</summary>
/// <remarks><see cref="DynamoRoot"/> sets the references before any actor receives a message.</remarks>
internal sealed class NodeWiring : IMailboxes
{
    private readonly Ring _initialRing;
    private volatile ClusterView? _view;
    private volatile ImmutableSortedDictionary<NodeId, PeerUrls> _peers =
        ImmutableSortedDictionary<NodeId, PeerUrls>.Empty;

    private volatile ClusterKeys _keys = null!;
    private volatile string _httpUrl = "", _remoteClusterError = "";
    private volatile IReadOnlyList<RefusedNode> _rejected = [];
    private volatile RestoreProgress? _restore;
    private double _backgroundShare = 1;

    public NodeWiring(
        DynamoActorOptions options, IStorageEngine store, NodeClock clock, NodeIdentity identity, IStorageEngine? backup = null,
        Action<NodeEvent>? log = null)
    {
        Backup = backup;
        Telemetry = new NodeTelemetry(
            options.Self, options.Founding, "akka", store, new TelemetryOptions { Log = log, TraceKeys = options.TraceKeys });
        Options = options;
        Store = store;
        Clock = clock;
        Identity = identity;
        _initialRing = options.Founding.ToRing();
        Replicas = new ReplicaDirectory(_initialRing.PartitionCount);
        Keys = new ClusterKeys(options.Founding, [options.ClusterKey, .. options.OtherClusterKeys]);
        Requests = new RequestLimiter(this);
        Machines = new NodeMachines(options.Self, options.Founding, store, options.Settings, Entropy) { View = () => View, BackgroundShare = () => BackgroundShare };
    }

    public DynamoActorOptions Options { get; }

    public NodeId Self => Options.Self;

    public Founding Founding => Options.Founding;

    /// <summary>The current cluster keys; the link and coordinator actors are notified of changes.</summary>
    public ClusterKeys Keys
    {
        get => _keys;
        set => _keys = value;
    }

    public NodeSettings Settings => Options.Settings;

    /// <summary>The ring used for reads; the initial ring until the first view is published.</summary>
    public Ring Ring => View?.Ring ?? _initialRing;

    public IStorageEngine Store { get; }

    public NodeClock Clock { get; }

    public NodeTelemetry Telemetry { get; }

    public NodeIdentity Identity { get; }

    public ReplicaDirectory Replicas { get; }

    /// <summary>Admission control for client requests.</summary>
    public RequestLimiter Requests { get; }

    /// <summary>The share of capacity left for background work, as published by the coordinator.</summary>
    public double BackgroundShare
    {
        get => Volatile.Read(ref _backgroundShare);
        set => Volatile.Write(ref _backgroundShare, value);
    }

    /// <summary>The factory and message router for the node's state machines.</summary>
    public NodeMachines Machines { get; }

    public IActorRef Link { get; set; } = ActorRefs.Nobody;

    public IActorRef RingActor { get; set; } = ActorRefs.Nobody;

    public IActorRef Coordinator { get; set; } = ActorRefs.Nobody;

    public IActorRef Handoff { get; set; } = ActorRefs.Nobody;

    public IActorRef Sync { get; set; } = ActorRefs.Nobody;

    public IActorRef Rehoming { get; set; } = ActorRefs.Nobody;

    public IActorRef Reaper { get; set; } = ActorRefs.Nobody;

    public IActorRef Lister { get; set; } = ActorRefs.Nobody;

    public IActorRef Islands { get; set; } = ActorRefs.Nobody;

    public IActorRef Abroad { get; set; } = ActorRefs.Nobody;

    /// <summary>Completes with the store's initial content when the node must restart with an empty store.</summary>
    public TaskCompletionSource<IReadOnlyList<StoreChange>> StartsOver { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The last published cluster view; null before the first.</summary>
    public ClusterView? View
    {
        get => _view;
        set
        {
            _view = value;
            if (value is not null) Telemetry.OnView(value);
        }
    }

    /// <summary>The nodes' addresses, as known to <see cref="LinkActor"/>.</summary>
    public ImmutableSortedDictionary<NodeId, PeerUrls> Peers
    {
        get => _peers;
        set => _peers = value;
    }

    /// <summary>The backup that the node is being restored from; null for none.</summary>
    public IStorageEngine? Backup { get; private set; }

    /// <summary>Completes when the backup is no longer being read.</summary>
    public TaskCompletionSource Restored { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public RestoreProgress? Restore
    {
        get => _restore;
        set
        {
            _restore = value;
            if (value is not { IsOver: true } || Backup is null) return;
            Backup = null;
            Restored.TrySetResult();
        }
    }

    /// <summary>This node's advertised HTTP URL; "" for none.</summary>
    public string HttpUrl
    {
        get => _httpUrl;
        set => _httpUrl = value;
    }

    /// <summary>The connection errors while no node of the linked cluster is reachable; otherwise "".</summary>
    public string RemoteClusterError
    {
        get => _remoteClusterError;
        set => _remoteClusterError = value;
    }

    /// <summary>The peers whose handshakes were recently rejected.</summary>
    public IReadOnlyList<RefusedNode> Refused
    {
        get => _rejected;
        set => _rejected = value;
    }

    /// <summary>Requests being coordinated here.</summary>
    public int RequestsInFlight
    {
        get => Telemetry.RequestsInFlight;
        set => Telemetry.RequestsInFlight = value;
    }

    /// <summary>Returns a random number.</summary>
    public static ulong Entropy() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));

    /// <summary>Routes a message for this node to the actor that handles it.</summary>
    public void Deliver(NodeId from, Message message) => Machines.Deliver(from, message, this);

    /// <summary>Publishes a cluster view to the node's actors.</summary>
    public void Publish(ClusterView view)
    {
        View = view;
        NodeMachines.Publish(view, this);
        Islands.Tell(view);
        Abroad.Tell(view);
    }

    /// <summary>Counts and logs a state machine's observation.</summary>
    public void Observe(Observation observation)
    {
        Telemetry.Observe(observation);
        NodeMachines.OnObserved(observation, this);
    }

    public void Observe(Effects effects)
    {
        foreach (var effect in effects.List)
            if (effect is Effect.Observe observe) Observe(observe.Observation);
    }

    void IMailboxes.SendToReplica(PartitionId partition, NodeId from, Message message) => Replicas.Tell(new ReplicaInput(partition, from, message));

    void IMailboxes.Send(MachineKind machine, NodeId from, Message message) => ActorOf(machine).Tell(new FromNode(from, message));

    void IMailboxes.Send(MachineKind machine, ClusterView view) => ActorOf(machine).Tell(view);

    void IMailboxes.NotifyHintStored(MachineKind machine, NodeId owner) => ActorOf(machine).Tell(new HintPending(owner));

    private IActorRef ActorOf(MachineKind machine) => machine switch
    {
        MachineKind.Gate => Link,
        MachineKind.Ring => RingActor,
        MachineKind.Coordinator => Coordinator,
        MachineKind.HintMailbox => Handoff,
        MachineKind.Sync => Sync,
        MachineKind.Rehoming => Rehoming,
        MachineKind.Reaper => Reaper,
        _ => Lister,
    };

    /// <summary>Logs an event, adding the node's name as a field.</summary>
    public void Log(EventLevel level, string name, string source, string message, params (string, object)[] fields) =>
        Telemetry.Say(new NodeEvent(level, name, source, message, [("node", Self), .. fields]));

    /// <summary>Logs the reload of a file that holds a secret.</summary>
    /// <remarks><c>fault</c> is "" on success, or a clause that follows "it", such as "is empty".</remarks>
    public void LogRenewed(string file, string fault, string successMessage)
    {
        if (fault.Length == 0) Log(EventLevel.Info, EventNames.SecretTaken, "dynamo.node", successMessage, ("file", file));
        else Log(EventLevel.Warning, EventNames.SecretRefused, "dynamo.node", $"The node keeps using the previous content of {file}: the file {fault}.", ("file", file));
    }

    public ImmutableSortedDictionary<string, long> Counters() => Telemetry.Counters();

    /// <summary>Wraps a newly arrived request with its arrival time and trace activity.</summary>
    public Ask Ask(ClientRequest request, IOutcomeReceiver answer) =>
        new(request, answer) { At = Clock.Now, Activity = Telemetry.Arrived(request) };
}

/// <summary>A node's addresses.</summary>
/// <param name="Address">Its actor system, such as <c>akka.tcp://dynamo@127.0.0.1:9001</c>.</param>
/// <param name="HttpUrl">Its HTTP address, "" when not known.</param>
internal sealed record PeerUrls(string Address, string HttpUrl);
