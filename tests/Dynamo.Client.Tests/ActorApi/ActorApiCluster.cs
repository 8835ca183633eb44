using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Dynamo.Actors.Testing;

namespace Dynamo.Client.Tests;

/// <summary>The ways in which an actor can send commands.</summary>
public enum Route
{
    Selection,
    ClusterClient,
    ClientActor,
}

/// <summary>Three nodes and an application with stock Akka.Remote and <c>serialize-messages = on</c>.</summary>
public sealed class ActorApiCluster : IAsyncLifetime
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly List<ActorSystem> _systems = [];
    private TestKit _kit = null!;
    private IActorRef _clusterClient = ActorRefs.Nobody;
    private DynamoClient _client = null!;

    public LoopbackCluster Nodes { get; } = LoopbackCluster.Of(3);

    public static Config SenderConfig(string hocon) => ConfigurationFactory.ParseString($$"""
        akka.loglevel = ERROR
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        {{hocon}}
        """).WithFallback(DynamoRemote.DefaultConfig());

    public async Task InitializeAsync()
    {
        Nodes.Hocon = "akka.cluster.pub-sub.gossip-interval = 200 ms";
        // A busy machine must not make the nodes shed the tests' bursts.
        Nodes.Settings = Nodes.Settings with { MinRequestsInFlight = 1000 };
        await Nodes.StartAll();
        var system = Application("""
            akka.actor.serialize-messages = on
            akka.cluster.client.establishing-get-contacts-interval = 250 ms
            akka.test.single-expect-default = 60 s
            """);
        _kit = new TestKit(system);
        var receptionist = ActorPath.Parse($"{Nodes[2].Address}/system/receptionist");
        _clusterClient = system.ActorOf(
            ClusterClient.Props(ClusterClientSettings.Create(system).WithInitialContacts([receptionist])));
        _client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = [Nodes[1].Address] });
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(static system => system.Terminate()));
        await Nodes.DisposeAsync();
    }

    public ActorSystem Application(string hocon)
    {
        _systems.Add(ActorSystem.Create("shop", SenderConfig(hocon)));
        return _systems[^1];
    }

    public TestProbe Probe() => _kit.CreateTestProbe();

    public void Tell(Route route, DynamoCommand command, IActorRef sender) =>
        Recipient(route).Tell(Wrap(route, command), sender);

    public Task<DynamoReply> Ask(Route route, DynamoCommand command) =>
        Recipient(route).Ask<DynamoReply>(Wrap(route, command), Timeout);

    /// <summary>Sends a command through the receptionist, which passes it to a random node.</summary>
    public Task<DynamoReply> AskAnyNode(DynamoCommand command) =>
        _clusterClient.Ask<DynamoReply>(new ClusterClient.Send(DynamoRemote.Path, command), Timeout);

    private static object Wrap(Route route, DynamoCommand command) => route == Route.ClusterClient
        ? new ClusterClient.Send(DynamoRemote.Path, command, localAffinity: true)
        : command;

    private ICanTell Recipient(Route route) => route switch
    {
        Route.Selection => _kit.Sys.ActorSelection(Nodes[3].Address + DynamoRemote.Path),
        Route.ClusterClient => _clusterClient,
        _ => _client.Actor,
    };
}
