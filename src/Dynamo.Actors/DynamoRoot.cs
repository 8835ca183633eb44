using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Dynamo.Client;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>The parent of a node's actors, <c>/user/dynamo</c>.</summary>
/// <remarks>Once a second it checks the store's health, the cluster link and the cluster key file.</remarks>
internal sealed class DynamoRoot : UntypedActor, IWithTimers
{
    public const string Name = "dynamo";

    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);
    private readonly NodeWiring _wiring;
    private readonly ClusterKeyFile _keys;

    public DynamoRoot(NodeWiring wiring, TaskCompletionSource ready)
    {
        _wiring = wiring;
        _keys = new ClusterKeyFile(wiring);
        RemoteCertificate.Report(Context.System, wiring.Telemetry);
        wiring.Link = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new LinkActor(wiring))), "link");
        wiring.Replicas.Router = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new ReplicaRouter(wiring))), "replicas");
        wiring.Lister = Context.ActorOf(Props.Create(() => new MachineActor(wiring, wiring.Machines.CreatePageReader(), false)), "lister");
        wiring.Coordinator = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new CoordinatorActor(wiring))), "coordinator");
        wiring.Handoff = Context.ActorOf(Props.Create(() => new HandoffActor(wiring)), "handoff");
        // Anti-entropy steps are short enough for the request dispatcher, except when they read a backup.
        var sync = Props.Create(() => new MerkleSyncWorker(wiring));
        wiring.Sync = Context.ActorOf(wiring.Backup is null ? OnRequestDispatcher(sync) : sync, "anti-entropy");
        wiring.Rehoming = Context.ActorOf(Props.Create(() => new MachineActor(wiring, wiring.Machines.CreateHintRehoming(), false)), "rehoming");
        wiring.Reaper = Context.ActorOf(Props.Create(() => new MachineActor(wiring, wiring.Machines.CreateReaper(), false)), "reaper");
        wiring.Islands = Context.ActorOf(Props.Create(() => new IslandActor(wiring)), "islands");
        wiring.Abroad = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new RemoteClusterActor(wiring))), "abroad");
        wiring.RingActor = Context.ActorOf(Props.Create(() => new RingActor(wiring, ready)), "ring");
        if (wiring.Options.Link is { } link) Context.ActorOf(Props.Create(() => new LinkMaker(wiring, link)), "link-maker");
        var gateway = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new ClientGateway(wiring))), "client");
        ClusterClientReceptionist.Get(Context.System).RegisterService(gateway);
        var commands = Context.ActorOf(OnRequestDispatcher(Props.Create(() => new CommandActor(wiring))), CommandActor.Name);
        ClusterClientReceptionist.Get(Context.System).RegisterService(commands);
        ClientDoor.Of(Context.System).Open(gateway, wiring.Self, wiring.Settings.MaxValueBytes);
    }

    /// <summary>Assigns an actor on the request path to the dispatcher reserved for requests.</summary>
    public static Props OnRequestDispatcher(Props props) => props.WithDispatcher(ClientProtocol.Dispatcher);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(CertificateRead));
        Timers.StartPeriodicTimer(nameof(CheckAll), CheckAll.Instance, CheckEvery);
    }

    protected override void OnReceive(object message)
    {
        if (message is CertificateRead read) _wiring.LogRenewed(read.File, read.Fault, $"Akka.Remote loaded the certificate from {read.File}.");
        if (message is CertificateRead { Fault: "" }) RemoteCertificate.Report(Context.System, _wiring.Telemetry);
        if (message is not CheckAll) return;
        _wiring.Telemetry.Look();
        _wiring.Sync.Tell(CheckLink.Instance);
        _keys.Check();
    }

    protected override void PostStop() => _wiring.Log(
        EventLevel.Info, EventNames.NodeStopped, "dynamo.node", $"{_wiring.Self} has stopped.", ("in_order", true));

    private sealed class CheckAll : INoSerializationVerificationNeeded
    {
        public static readonly CheckAll Instance = new();
    }
}
