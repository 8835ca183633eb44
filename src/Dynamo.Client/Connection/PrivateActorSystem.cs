using System.Net;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;

namespace Dynamo.Client;

/// <summary>A lazily created private actor system for nodes that are reachable only over Akka.Remote.</summary>
/// <remarks>
/// It is used for nodes that predate <see cref="ClientConnection"/>, nodes with Akka's stock transport or transport adapters,
/// and ClusterClient receptionists. They connect back to respond, so this system listens on a free port of the local
/// address that reaches them. Its serializers never instantiate a type that the sender names.
/// </remarks>
/// <param name="settings">The application's Akka configuration, of which only the host name is used.</param>
/// <param name="tls">The TLS options; null for plain text.</param>
/// <param name="handshake">The certificates loaded for those options.</param>
/// <param name="client">The client's actor, which receives incoming messages.</param>
internal sealed class PrivateActorSystem(Config settings, DynamoClientTls? tls, ClientTlsHandshake? handshake, IActorRef client)
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    // This system must not write to the application's output or take part in process shutdown.
    private const string QuietConfig = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          loggers = []
          coordinated-shutdown.run-by-clr-shutdown-hook = off
        }
        """;

    private Task<(ActorSystem System, IActorRef Relay)>? _creation;

    /// <summary>Returns an Akka.Remote channel to a node.</summary>
    /// <param name="address">The address of the node's actor system.</param>
    /// <param name="local">The local endpoint of an earlier connection to the node.</param>
    /// <param name="remote">Its remote endpoint, tried too in case the node knows itself by its IP address.</param>
    public INodeChannel ChannelTo(Address address, IPEndPoint local, IPEndPoint remote)
    {
        var ip = $"{remote.Address}";
        var byIpAddress = address.WithHost(ip.Contains(':', StringComparison.Ordinal) ? $"[{ip}]" : ip);
        return new AkkaRemoteChannel(GetOrCreate($"{local.Address}"), byIpAddress == address ? [address] : [address, byIpAddress]);
    }

    /// <summary>Requests the ring through the contacts' receptionists.</summary>
    public void AskReceptionists(IReadOnlyList<Address> contacts, RingRequest request) =>
        WhenReady(GetOrCreate("127.0.0.1"), created =>
        {
            var receptionists = contacts.Select(static c => new RootActorPath(c) / "system" / "receptionist");
            var settings = ClusterClientSettings.Create(created.System).WithInitialContacts([.. receptionists]);
            var send = new ClusterClient.Send(ClientProtocol.GatewayPath, request, localAffinity: true);
            created.Relay.Tell(new SendToReceptionist(settings, send));
        });

    /// <summary>Terminates the actor system, if it was created.</summary>
    public void Close()
    {
        if (_creation is { } created) WhenReady(created, static created => created.System.Terminate());
    }

    /// <summary>Returns the private system's configuration for the given local host name.</summary>
    internal static Config Settings(string host, DynamoClientTls? tls = null) =>
        ConfigurationFactory.ParseString(QuietConfig).WithFallback(Tls(tls)).WithFallback(Remote(host));

    /// <summary>Returns the Akka.Remote configuration for reaching nodes from the given local host name.</summary>
    internal static Config Remote(string host)
    {
        using var file = typeof(PrivateActorSystem).Assembly.GetManifestResourceStream("akka-remote.conf")!;
        using var reader = new StreamReader(file);
        return ConfigurationFactory.ParseString($"{Tcp}.hostname = {DynamoClientTls.Quoted(host)}")
            .WithFallback(ConfigurationFactory.ParseString(reader.ReadToEnd()))
            .WithFallback(ConfigurationFactory.ParseString(ClientProtocol.Hocon))
            .WithFallback(ClusterClientReceptionist.DefaultConfig())
            .WithFallback(DistributedPubSub.DefaultConfig());
    }

    /// <summary>Returns TLS options as Akka.Remote configuration, which is empty for null.</summary>
    internal static Config Tls(DynamoClientTls? tls) => tls is null ? Config.Empty
        : ConfigurationFactory.ParseString($$"""
        {{Tcp}} {
          enable-ssl = true
          ssl {
            suppress-validation = {{(tls.VerifyNodes ? "off" : "on")}}
            require-mutual-authentication = {{(tls.VerifyCallers ? "on" : "off")}}
            certificate.path = {{DynamoClientTls.Quoted(tls.Certificate)}}
            certificate.password = {{DynamoClientTls.Quoted(tls.Password)}}
          }
        }
        """);

    // Runs the action when the task has succeeded. If it already has, the action runs inline, which preserves order.
    private static void WhenReady<T>(Task<T> created, Action<T> action)
    {
        if (created.IsCompletedSuccessfully) action(created.Result);
        else created.ContinueWith(
            done => action(done.Result), default, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    private Task<(ActorSystem System, IActorRef Relay)> GetOrCreate(string local) => _creation ??= Task.Run(() =>
    {
        var host = settings.GetString($"{Tcp}.hostname", "") is { Length: > 0 } given ? given : local;
        var setup = BootstrapSetup.Create().WithConfig(Settings(host, tls));
        var system = ActorSystem.Create(
            "dynamo-client", handshake?.ToSetup() is { } tlsSetup ? setup.And(tlsSetup) : ActorSystemSetup.Create(setup));
        return (system, system.ActorOf(Props.Create(() => new Relay(client))));
    });

    // Forwards incoming messages to the client's actor with their original sender.
    private sealed class Relay(IActorRef client) : UntypedActor
    {
        private IActorRef _receptionists = ActorRefs.Nobody;

        protected override void OnReceive(object message)
        {
            if (message is not SendToReceptionist ask)
            {
                client.Tell(message, Sender);
                return;
            }

            if (_receptionists.IsNobody()) _receptionists = Context.ActorOf(ClusterClient.Props(ask.Settings));
            _receptionists.Tell(ask.Send);
        }
    }

    private sealed record SendToReceptionist(ClusterClientSettings Settings, ClusterClient.Send Send)
        : INoSerializationVerificationNeeded;

    private sealed class AkkaRemoteChannel(Task<(ActorSystem System, IActorRef Relay)> created, Address[] addresses)
        : INodeChannel
    {
        private IActorRef _gateway = ActorRefs.Nobody;

        public IPEndPoint? RemoteEndPoint => null;

        public bool IsClosed => false;

        public bool TrySend(object message)
        {
            WhenReady(created, to => Tell(to.System, to.Relay, message));
            return true;
        }

        private static IActorRef GatewayAt(ActorSystem system, Address address) =>
            ((ExtendedActorSystem)system).Provider.ResolveActorRef(address + ClientProtocol.GatewayPath);

        private void Tell(ActorSystem system, IActorRef relay, object message)
        {
            if (_gateway.IsNobody()) _gateway = GatewayAt(system, addresses[0]);
            _gateway.Tell(message, relay);
            if (message is not RingRequest) return;
            foreach (var alias in addresses[1..]) GatewayAt(system, alias).Tell(message, relay);
        }
    }
}
