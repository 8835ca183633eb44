using Akka.Actor;
using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Class names of the form "Dynamo.Client.X, Dynamo.Client" in released HOCON files and programs.</summary>
public sealed class ReleasedClassNameTests
{
    // The class names in the value of ClientProtocol.Hocon that released programs have compiled in.
    private const string ReleasedHocon = """
        akka.remote.use-dispatcher = "akka.actor.dynamo-requests"
        akka.remote.dot-netty.tcp.transport-class = "Dynamo.Client.SocketTransport, Dynamo.Client"
        akka.actor {
          dynamo-requests {
            type = Dispatcher
            executor = "Dynamo.Client.RequestThreadsConfigurator, Dynamo.Client"
            threads-per-core = 1.0
          }
          serializers.dynamo-client = "Dynamo.Client.ClientSerializer, Dynamo.Client"
          serialization-bindings {
            "Dynamo.Client.ClientRequests, Dynamo.Client" = dynamo-client
            "Dynamo.Client.ClientReplies, Dynamo.Client" = dynamo-client
            "Dynamo.Client.ClientChunk, Dynamo.Client" = dynamo-client
            "Dynamo.Client.RingRequest, Dynamo.Client" = dynamo-client
            "Dynamo.Client.RingSnapshot, Dynamo.Client" = dynamo-client
          }
        }

        """;

    [Theory]
    [InlineData("AkkaMiscMessages")]
    [InlineData("AkkaPublications")]
    [InlineData("AkkaSelections")]
    [InlineData("HomeJson")]
    [InlineData("RefusingSerializer")]
    [InlineData("ReleasedProvider")]
    [InlineData("WatchMessages")]
    public void A_released_serializer_or_provider_name_resolves(string name) =>
        Assert.Equal(name, Type.GetType($"Dynamo.Client.{name}, Dynamo.Client")?.Name);

    [Fact]
    public async Task A_node_and_an_application_with_the_released_settings_exchange_messages()
    {
        await using var nodes = LoopbackCluster.Of(1);
        nodes.Hocon = "\n" + ReleasedHocon;
        await nodes.StartAll();
        using var application = ActorSystem.Create("shop", ReleasedHocon + """
            akka.loglevel = ERROR
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            """);
        var gateway = application.ActorSelection(nodes[1].Address + ClientProtocol.GatewayPath);
        var ring = await gateway.Ask<RingSnapshot>(new RingRequest(null), TimeSpan.FromSeconds(60));
        Assert.Equal(new NodeId("node1"), Assert.Single(ring.Nodes).Id);
        Assert.NotNull(RequestThreads.Of(application, ClientProtocol.Dispatcher));
        await application.Terminate();
    }
}
