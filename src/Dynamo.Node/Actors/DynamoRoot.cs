using System.Linq.Expressions;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Dispatch.SysMsg;
using Dynamo.Core;
using Dynamo.Core.Coordination;
using Dynamo.Core.Membership;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>The parent of a node's actors, <c>/user/dynamo</c>.</summary>
/// <remarks>
/// Once a second it checks the store's health, the cluster link and the cluster key file. It stops the node if a child
/// dies, or if an actor of the node or of Akka runs out of memory: that can interrupt any update of shared state.
/// </remarks>
internal sealed class DynamoRoot : UntypedActor, IWithTimers
{
    public const string Name = "dynamo";

    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);
    private readonly NodeWiring _wiring;
    private readonly ClusterKeyFile _keys;
    private readonly SenderWarnings _senders;
    private bool _hasLoggedBucketDefaults;

    /// <param name="wiring">The services that the node's actors share.</param>
    /// <param name="actors">The source of <see cref="NodeWiring.Actors"/>, which this actor completes.</param>
    /// <param name="ready">Completed when the first cluster view has been published.</param>
    /// <param name="opened">Completed when the node accepts clients; fails if it cannot create its actors.</param>
    public DynamoRoot(
        NodeWiring wiring, TaskCompletionSource<NodeActors> actors, TaskCompletionSource ready,
        TaskCompletionSource opened)
    {
        _wiring = wiring;
        _keys = new ClusterKeyFile(wiring);
        _senders = new SenderWarnings(wiring, Context.System);
        wiring.Telemetry.Health.Register(
            nameof(BucketDefaults),
            () => BucketDefaults.Check(wiring.Settings, wiring.View) is { } found ? [found] : []);
        RemoteCertificate.Report(Context.System, wiring.Telemetry);
        // The children survive a restart of this actor; see PreRestart.
        if (actors.Task.IsCompleted) return;
        _ = NodeFailure.Of(Context.System).ContinueWith(
            failure => ready.TrySetException(new DynamoStartException(failure.Result)), TaskScheduler.Default);
        try
        {
            wiring.Watches.Open();
            actors.SetResult(StartActors(wiring, ready));
            Context.System.EventStream.Subscribe(Self, typeof(MessageDropped));
            OpenForClients(wiring);
            opened.SetResult();
        }
        catch (Exception fault)
        {
            // If an actor could not be created, the others must not wait forever.
            actors.TrySetCanceled();
            opened.SetException(fault);
            throw;
        }
    }

    /// <summary>Assigns an actor on the request path to the dispatcher reserved for requests.</summary>
    public static Props OnRequestDispatcher(Props props) => props.WithDispatcher(ClientProtocol.Dispatcher);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(CertificateRead));
        Context.System.EventStream.Subscribe(Self, typeof(Akka.Event.Error));
        Timers.StartPeriodicTimer(nameof(CheckAll), CheckAll.Instance, CheckEvery);
    }

    protected override void PreRestart(Exception reason, object message)
    {
        // Overrides the default, which stops the children: the references in NodeActors must stay valid.
    }

    protected override void OnReceive(object message)
    {
        if (message is Terminated dead) NodeFailure.OnTerminated(Context.System, _wiring, dead.ActorRef);
        if (message is Akka.Event.Error error && error.Cause?.GetBaseException() is OutOfMemoryException
            && !IsApplicationActor(error.LogSource))
            NodeFailure.Report(
                Context.System, _wiring, $"{error.LogSource} has run out of memory. Give the process more memory.");
        if (message is Akka.Event.Error logged) _senders.OnError(logged);
        if (message is MessageDropped dropped) _senders.OnDropped(dropped);
        if (message is CertificateRead read)
            _wiring.LogReload(read.File, read.Fault, $"Akka.Remote loaded the certificate from {read.File}.");
        if (message is CertificateRead { Fault: "" }) RemoteCertificate.Report(Context.System, _wiring.Telemetry);
        if (message is not CheckAll) return;
        _wiring.Telemetry.Look();
        _wiring.Actors.Sync.Tell(CheckLink.Instance);
        _keys.Check();
        if (_hasLoggedBucketDefaults
            || BucketDefaults.Check(_wiring.Settings, _wiring.View) is not { NeedsAction: true } finding) return;
        _hasLoggedBucketDefaults = true;
        _wiring.Log(EventLevel.Warning, EventNames.SettingIgnored, "dynamo.node", finding.ToString());
    }

    // The children have stopped by now, so no replica can change a row any more.
    protected override void PostStop()
    {
        _wiring.Watches.Seal();
        (Context.System.Serialization.FindSerializerForType(typeof(Watch)) as DeathWatchSerializer)?.NotifyWatchers();
        _wiring.Telemetry.Audit.Flush();
        _wiring.Log(
            EventLevel.Info, EventNames.NodeStopped, "dynamo.node", $"{_wiring.Self} has stopped.",
            ("in_order", !NodeFailure.Of(Context.System).IsCompleted));
    }

    // A log source contains an actor's path, which may be followed by "#uid" or a bracket.
    private static bool IsApplicationActor(string logSource) =>
        logSource.Split("/user/", 2) is [_, var path] && path.Split('/', '#', ')', ']')[0] != Name;

    private static void OpenForClients(NodeWiring wiring)
    {
        // This actor stops when its work is done.
        if (wiring.Options.Link is { } link)
            Context.ActorOf(Props.Create(() => new ConfiguredLinkActor(wiring, link)), "link-maker");
        var gateway = Start("client", () => new ClientGateway(wiring), servesRequests: true);
        ClusterClientReceptionist.Get(Context.System).RegisterService(gateway);
        var commands = Start(CommandActor.Name, () => new CommandActor(wiring), servesRequests: true);
        ClusterClientReceptionist.Get(Context.System).RegisterService(commands);
        ClientListener.Of(Context.System).Open(gateway, wiring.Self, wiring.Settings.MaxValueBytes);
    }

    private static NodeActors StartActors(NodeWiring wiring, TaskCompletionSource ready) => new(
        Peers: Start(PeerActor.Name, () => new PeerActor(wiring), servesRequests: true),
        ReplicaRouter: Start("replicas", () => new ReplicaRouter(wiring), servesRequests: true),
        Lister: Start("lister", () => new MachineActor(wiring, wiring.Machines.CreatePageReader(), false)),
        Coordinator: Start("coordinator", () => new CoordinatorActor(wiring), servesRequests: true),
        Handoff: Start("handoff", () => new HandoffActor(wiring)),
        // Anti-entropy steps are short enough for the request dispatcher, except when they read a backup.
        Sync: Start("anti-entropy", () => new MerkleSyncWorker(wiring), servesRequests: wiring.State.Backup is null),
        Consensus: Start("consensus", () => new ConsensusActor(wiring), servesRequests: true),
        Rehoming: Start("rehoming", () => new MachineActor(wiring, wiring.Machines.CreateHintRehoming(), false)),
        Reaper: Start("reaper", () => new MachineActor(wiring, wiring.Machines.CreateReaper(), false)),
        ClusterJoin: Start("cluster-join", () => new ClusterJoinActor(wiring)),
        RemoteCluster: Start("remote-cluster", () => new RemoteClusterActor(wiring), servesRequests: true),
        Watch: Start("watch", () => new WatchActor(wiring), servesRequests: true),
        Ring: Start("ring", () => new RingActor(wiring, ready)));

    private static IActorRef Start<T>(string name, Expression<Func<T>> create, bool servesRequests = false)
        where T : ActorBase => Context.Watch(
            Context.ActorOf(servesRequests ? OnRequestDispatcher(Props.Create(create)) : Props.Create(create), name));

    private sealed class CheckAll : INoSerializationVerificationNeeded
    {
        public static readonly CheckAll Instance = new();
    }
}
