using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Configuration;
using Dynamo.Client;
using Dynamo.Platform;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>The parts of Akka that a node process loads by reflection, which the native build must keep.</summary>
[Trait("Speed", "Slow")]
public sealed class AkkaTransportTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("off", "akka.tcp")]
    [InlineData("on", "akka.ssl.tcp")]
    public async Task Both_transports_connect_nodes_and_serve_actors_and_ClusterClient(string tls, string scheme)
    {
        await using var nodes = new NodeProcesses(output, 2, 0, NodeApi.QuickStart);
        var folder = $"{nodes.Folder(0)}-tls";
        DevelopmentCertificates.Create(new() { Folder = folder, Hosts = ["127.0.0.1"] }, DateTimeOffset.UtcNow);
        var file = DevelopmentCertificates.NodeFile(folder, "node").Replace('\\', '/');
        string[] settings =
            [$"dynamo.remote.tls.enabled={tls}", $"dynamo.remote.tls.certificate={file}", "dynamo.log.akka=info"];
        nodes.Start(0, [.. settings, $"akka.remote.dot-netty.tcp.transport-class=\"{ClientProtocol.AkkaTransport}\""]);
        nodes.Start(1, settings);
        await nodes.WhenSettled();
        nodes.AssertNoFallback();

        using var system = ActorSystem.Create("shop", ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp {
              hostname = 127.0.0.1, port = 0, enable-ssl = {{tls}}
              ssl { suppress-validation = on, certificate { path = "{{file}}", password = "" } }
              # With the stock transport, a node presents its certificate only if it verifies callers itself.
              ssl.require-mutual-authentication = off
            }
            """).WithFallback(DynamoRemote.DefaultConfig()));
        foreach (var node in nodes.Alive)
        {
            var actor = await DynamoRemote.ResolveAsync(system, AddressOf(node), DefaultLimit);
            var contact = ActorPath.Parse($"{AddressOf(1 - node)}/system/receptionist");
            var client = system.ActorOf(
                ClusterClient.Props(ClusterClientSettings.Create(system).WithInitialContacts([contact])));
            var key = $"key{node}";

            await Ask(actor, new Put("carts", key, "milk"));
            await Ask(actor, new Increment("visits", key));
            var read = await Ask(client, new ClusterClient.Send(DynamoRemote.Path, new Get("visits", key)));
            Assert.True(read.Count > 0);
            await Ask(client, new ClusterClient.Send(DynamoRemote.Path, new Delete("carts", key)));
        }

        if (!OperatingSystem.IsWindows()) Assert.Equal(0, await nodes.Terminate(0));

        string AddressOf(int node) => $"{scheme}://dynamo@127.0.0.1:{nodes.RemotePort(node)}";
    }

    // Akka drops messages if a handshake times out, which happens on a busy machine.
    private static async Task<DynamoReply> Ask(ICanTell recipient, object command)
    {
        Task<DynamoReply> reply = null!;
        await Eventually($"{command} succeeds", async () =>
        {
            await Task.WhenAny(reply = recipient.Ask<DynamoReply>(command, TimeSpan.FromSeconds(5)));
            return reply.IsCompletedSuccessfully && (await reply).IsSuccess;
        });
        return await reply;
    }
}
