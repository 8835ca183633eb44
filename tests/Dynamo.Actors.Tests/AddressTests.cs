using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using Dynamo.Storage;
using Dynamo.Telemetry;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Peer addresses that are spelled differently on each node, or that point to the wrong service.</summary>
public sealed class AddressTests
{
    [Fact]
    public async Task Nodes_that_spell_their_hosts_differently_form_one_cluster_and_accept_a_new_member()
    {
        await using var cluster = LoopbackCluster.WithJoiners(3, 1);
        var ports = cluster.Endpoints;
        // Each node's spelling of node1 to node4. Its own host is spelled differently from how the peers spell it.
        string[][] lists =
        [
            ["127.0.0.1", "127.0.0.1", "localhost"], ["localhost", "localhost", "127.0.0.1"], ["LocalHost", "127.0.0.1", "127.0.0.1"],
            ["localhost", "127.0.0.1", "LOCALHOST", "localhost"],
        ];
        for (var node = 1; node <= 3; node++)
        {
            cluster.Endpoints = ports.SetItems(lists[node - 1].Select((host, i) => KeyValuePair.Create(LoopbackCluster.Name(i + 1), At(host, i + 1))));
            await cluster.Start(node);
        }

        await cluster.UntilRunningNodesAreConnected();
        Assert.IsType<Stored>(await cluster[1].Execute(Put(Key.Of("b", "k"), "v")));
        cluster.Endpoints = ports.SetItems(lists[3].Select((host, i) => KeyValuePair.Create(LoopbackCluster.Name(i + 1), At(host, i + 1))));
        await cluster.Start(4);
        var origin = new ChangeOrigin(LoopbackCluster.Name(1), "test", default);
        await MembershipTests.Commit(cluster[1], new MembershipChange.Join(new RingMember(LoopbackCluster.Name(4)), origin));
        await Eventually("node4 uses the new ring", () => cluster[4].View.Rings is { Next: null, Settled.Number: 1 });
        await cluster.UntilRunningNodesAreConnected();
        Assert.IsType<Found>(await cluster[4].Execute(Get(Key.Of("b", "k"))));

        NodeEndpoint At(string host, int node) => new(host, ports[LoopbackCluster.Name(node)].Port);
    }

    [Fact]
    public async Task A_peer_counts_as_heard_only_once_it_has_started()
    {
        await using var cluster = LoopbackCluster.Of(3);
        await cluster.Start(1);
        await cluster.Start(2);
        await Eventually("node2 is heard", () => cluster[1].HeardAddresses.Contains(cluster[2].Address));
        var unheard = Assert.Single(cluster[1].Addresses.Except(cluster[1].HeardAddresses));

        await cluster.Start(3);

        Assert.Equal(cluster[3].Address, unheard);
        await Eventually("node3 is heard", () => cluster[1].HeardAddresses.Contains(unheard));
    }

    [IPv6Fact]
    public async Task Nodes_with_IPv6_addresses_form_a_cluster()
    {
        await using var cluster = LoopbackCluster.Of(2);
        cluster.Endpoints = cluster.Endpoints.SetItems(cluster.Endpoints.Select(static e => KeyValuePair.Create(e.Key, new NodeEndpoint("::1", e.Value.Port))).ToList());
        await cluster.Start(1);
        cluster.Endpoints = cluster.Endpoints.SetItem(LoopbackCluster.Name(1), new NodeEndpoint("[0:0:0:0:0:0:0:1]", cluster.Endpoints[LoopbackCluster.Name(1)].Port));
        await cluster.Start(2);
        await cluster.UntilRunningNodesAreConnected();
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "it is an HTTP port")]
    [InlineData("SSH-2.0-OpenSSH_9.2\r\n", "it is not an Akka.Remote port")]
    public async Task A_peer_port_that_speaks_another_protocol_is_reported(string response, string expected)
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var responding = Respond(other, System.Text.Encoding.ASCII.GetBytes(response));
        var logged = await Warning(_ => new NodeEndpoint("localhost", ((IPEndPoint)other.LocalEndpoint).Port));
        Assert.Contains(expected, logged, StringComparison.Ordinal);
        other.Stop();
        await responding;
    }

    [Fact]
    public async Task A_peer_address_that_points_to_the_local_node_is_reported()
    {
        Assert.Contains("this node itself", await Warning(static own => own with { Host = "localhost" }), StringComparison.Ordinal);
    }

    private static async Task Respond(TcpListener listener, byte[] response)
    {
        try
        {
            while (true)
            {
                using var socket = await listener.AcceptSocketAsync();
                await socket.ReceiveAsync(new byte[1024]);
                await socket.SendAsync(response);
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    // Returns the warning that node1 logs about the address configured for node2.
    private static async Task<string> Warning(Func<NodeEndpoint, NodeEndpoint> other)
    {
        var (node1, node2) = (LoopbackCluster.Name(1), LoopbackCluster.Name(2));
        var endpoints = LoopbackCluster.FreePorts(node1);
        var own = endpoints[node1];
        var system = new AkkaSettings { Self = node1, Host = own.Host, Port = own.Port }.CreateSystem();
        using var store = new MemoryEngine();
        try
        {
            var message = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
            system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Listener(message))), typeof(Warning));
            await DynamoSystem.StartAsync(
                system, new DynamoActorOptions { Self = node1, BootstrapConfig = LoopbackCluster.CreateBootstrapConfig("test", 2), Endpoints = endpoints.Add(node2, other(own)) }, store);
            return await message.Task.WaitAsync(TimeSpan.FromSeconds(60));
        }
        finally
        {
            await system.Terminate();
        }
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(TaskCompletionSource<string> message) => Receive<Warning>(warning =>
        {
            if (warning.Message is NodeEvent { Name: EventNames.WrongAddress } nodeEvent) message.TrySetResult(nodeEvent.Sentence);
        });
    }

    private sealed class IPv6FactAttribute : FactAttribute
    {
        public IPv6FactAttribute() => Skip = Socket.OSSupportsIPv6 ? null : "Needs IPv6.";
    }
}
