using System.Net;
using System.Reflection;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Serialization;

namespace Dynamo.Client;

/// <summary>
/// An actor system of the client's own, which speaks Akka.Remote to nodes that know nothing else; made when it is first
/// needed.
/// </summary>
/// <remarks>
/// Nodes of versions before <see cref="ClientLine"/>, those with Akka's own transport or with transport adapters, and
/// Akka's receptionists are reached so. They answer on connections of their own, so this system listens on a free port
/// of the address that leads to them, with serializers that make nothing a stranger names. The application's actor
/// system has no part in it.
/// </remarks>
/// <param name="settings">
/// The settings of the application's system, of which the host name that others reach it by is used.
/// </param>
/// <param name="tls">How nodes are spoken to; null for plain text.</param>
/// <param name="handshake">The same, with its files read.</param>
/// <param name="client">The client's actor, which is told what comes.</param>
internal sealed class OwnSystem(Config settings, DynamoClientTls? tls, ClientHandshake? handshake, IActorRef client)
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    // The application's output and its end are its own.
    private const string Silent = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          loggers = []
          coordinated-shutdown.run-by-clr-shutdown-hook = off
        }
        """;

    private Task<(ActorSystem System, IActorRef Relay)>? _made;

    /// <summary>The way to a node.</summary>
    /// <param name="address">Its actor system.</param>
    /// <param name="local">This host's end of a connection there.</param>
    /// <param name="remote">The other end, by which the system's own name for itself can be spelt as well.</param>
    public IWay WayTo(Address address, IPEndPoint local, IPEndPoint remote)
    {
        var ip = $"{remote.Address}";
        var other = address.WithHost(ip.Contains(':', StringComparison.Ordinal) ? $"[{ip}]" : ip);
        return new AkkaWay(Made($"{local.Address}"), other == address ? [address] : [address, other]);
    }

    /// <summary>Asks the receptionists of contacts for the ring.</summary>
    public void AskReceptionists(IReadOnlyList<Address> contacts, RingRequest request) =>
        Then(Made("127.0.0.1"), made =>
        {
            var receptionists = contacts.Select(static c => new RootActorPath(c) / "system" / "receptionist");
            var settings = ClusterClientSettings.Create(made.System).WithInitialContacts([.. receptionists]);
            var send = new ClusterClient.Send(ClientProtocol.GatewayPath, request, localAffinity: true);
            made.Relay.Tell(new ThroughReceptionist(settings, send));
        });

    /// <summary>Ends it.</summary>
    public void Close()
    {
        if (_made is { } made) Then(made, static made => made.System.Terminate());
    }

    /// <summary>The settings of such a system.</summary>
    /// <param name="host">Where it listens, and is reached.</param>
    /// <param name="tls">How nodes are spoken to; null for plain text.</param>
    internal static Config Settings(string host, DynamoClientTls? tls = null) =>
        ConfigurationFactory.ParseString(Silent).WithFallback(Tls(tls)).WithFallback(Remote(host));

    /// <summary>Akka.Remote as nodes are spoken to by it.</summary>
    /// <param name="host">Where it listens, and is reached.</param>
    internal static Config Remote(string host)
    {
        using var file = Assembly.GetExecutingAssembly().GetManifestResourceStream("akka-remote.conf")!;
        using var reader = new StreamReader(file);
        return ConfigurationFactory.ParseString($"{Tcp}.hostname = {DynamoClientTls.Quoted(host)}")
            .WithFallback(ConfigurationFactory.ParseString(reader.ReadToEnd()))
            .WithFallback(ConfigurationFactory.ParseString(ClientProtocol.Hocon))
            .WithFallback(ClusterClientReceptionist.DefaultConfig())
            .WithFallback(DistributedPubSub.DefaultConfig());
    }

    /// <summary>TLS as Akka.Remote is told of it; nothing for null.</summary>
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

    // Once it is there, at once and in order.
    private static void Then<T>(Task<T> made, Action<T> what)
    {
        if (made.IsCompletedSuccessfully) what(made.Result);
        else made.ContinueWith(
            done => what(done.Result), default, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    private Task<(ActorSystem System, IActorRef Relay)> Made(string local) => _made ??= Task.Run(() =>
    {
        var host = settings.GetString($"{Tcp}.hostname", "") is { Length: > 0 } given ? given : local;
        var setup = BootstrapSetup.Create().WithConfig(Settings(host, tls));
        var system = ActorSystem.Create(
            "dynamo-client", handshake?.ToSetup() is { } own ? setup.And(own) : ActorSystemSetup.Create(setup));
        return (system, system.ActorOf(Props.Create(() => new Relay(client))));
    });

    // Hands on what comes, as if it had come to the client.
    private sealed class Relay(IActorRef client) : UntypedActor
    {
        private IActorRef _receptionists = ActorRefs.Nobody;

        protected override void OnReceive(object message)
        {
            if (message is not ThroughReceptionist ask)
            {
                client.Tell(message, Sender);
                return;
            }

            if (_receptionists.IsNobody()) _receptionists = Context.ActorOf(ClusterClient.Props(ask.Settings));
            _receptionists.Tell(ask.Send);
        }
    }

    private sealed record ThroughReceptionist(ClusterClientSettings Settings, ClusterClient.Send Send)
        : INoSerializationVerificationNeeded;

    private sealed class AkkaWay(Task<(ActorSystem System, IActorRef Relay)> made, Address[] addresses) : IWay
    {
        private IActorRef _gateway = ActorRefs.Nobody;

        public IPEndPoint? End => null;

        public bool IsOver => false;

        public bool TryTell(object message)
        {
            Then(made, to => Tell(to.System, to.Relay, message));
            return true;
        }

        private static IActorRef GatewayAt(ActorSystem system, Address address) =>
            ((ExtendedActorSystem)system).Provider.ResolveActorRef(address + ClientProtocol.GatewayPath);

        private void Tell(ActorSystem system, IActorRef relay, object message)
        {
            if (_gateway.IsNobody()) _gateway = GatewayAt(system, addresses[0]);
            _gateway.Tell(message, relay);
            if (message is not RingRequest) return;
            foreach (var other in addresses[1..]) GatewayAt(system, other).Tell(message, relay);
        }
    }
}

/// <summary>
/// Akka.Remote for an application that has configured none and has <see cref="DynamoClient.DefaultConfig"/> among its
/// settings.
/// </summary>
/// <remarks>
/// Programs tell actors of nodes by their paths so. Being a provider of its own, it is not even made where the
/// application has another; settings of Akka.Remote would mix with the application's.
/// </remarks>
internal sealed class ReleasedProvider : RemoteActorRefProvider
{
    /// <summary>What chooses it, unless something else is chosen.</summary>
    public const string Setting = "akka.actor.provider = \"Dynamo.Client.ReleasedProvider, Dynamo.Client\"";

    // Akka leaves out settings all of whose names it knows, so one is new. Where one number stands for several
    // serializers it takes the last, so these are one.
    private const string Own = """
        dynamo-client.released-provider = on
        akka.actor.serializers {
          json = "Dynamo.Client.HomeJson, Dynamo.Client"
          proto = "Dynamo.Client.HomeJson, Dynamo.Client"
          daemon-create = "Dynamo.Client.HomeJson, Dynamo.Client"
          reliable-delivery = "Dynamo.Client.HomeJson, Dynamo.Client"
        }
        """;

    /// <summary>As Akka makes it.</summary>
    public ReleasedProvider(string systemName, Settings settings, EventStream eventStream)
        : base(systemName, settings, eventStream) =>
        settings.InjectTopLevelFallback(
            ConfigurationFactory.ParseString(Own).WithFallback(OwnSystem.Remote("127.0.0.1")));
}

/// <summary>Akka's JSON for what the application keeps itself, as snapshots; from afar it is refused.</summary>
/// <remarks>It makes objects of whatever type the bytes name.</remarks>
internal sealed class HomeJson : NewtonSoftJsonSerializer
{
    /// <summary>As Akka makes it where it has no settings for it.</summary>
    public HomeJson(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <summary>As Akka makes it where it has.</summary>
    public HomeJson(ExtendedActorSystem system, Config settings)
        : base(system, settings)
    {
    }

    /// <inheritdoc/>
    public override int Identifier => 1;

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, Type type) =>
        InternalCurrentActorCellKeeper.Current?.Self.Path.Elements is ["system", "endpointManager", ..]
            ? throw new SerializationException("JSON that names types is refused from afar.")
            : base.FromBinary(bytes, type);
}
