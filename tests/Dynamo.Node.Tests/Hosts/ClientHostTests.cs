using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Hosts.Tests;

/// <summary>A client with default settings on a host that accepts no inbound connections.</summary>
[Collection(nameof(Network))]
public sealed class ClientHostTests(ITestOutputHelper output)
{
    [HostsFact]
    public async Task A_client_survives_node_crashes_and_address_changes_without_listening_on_a_port()
    {
        using var cluster = new Cluster(output);
        await cluster.Start();
        var client = cluster.Client("dynamo");
        Assert.Equal("Stored", await client("put cart milk"));
        Assert.Equal("milk", await client("get cart"));
        Assert.Equal("Stored", await client("count visits"));
        Assert.Equal("Stored", await client("count visits"));
        Assert.Equal("2", await client("get visits"));
        Assert.Equal("Stored", await client("delete cart"));
        Assert.Equal("NotFound", await client("get cart"));
        Assert.Equal(0, cluster.CountClientListeners());

        // One node dies, and comes back at another address.
        await cluster.Kill("node2");
        for (var i = 0; i < 20; i++) Assert.Equal("Stored", await client($"put k{i} before"));
        cluster.Network.Move(2, to: 7);
        cluster.WriteHostsFiles();
        await cluster.Start(2);
        await cluster.Kill("node1");
        for (var i = 0; i < 20; i++) await cluster.Until(client, $"get k{i}", "before");

        // The client's own address changes, as a laptop's does.
        cluster.Network.Move(Cluster.ClientHost, to: 9);
        for (var i = 0; i < 20; i++) await cluster.Until(client, $"put k{i} after", "Stored");
        Assert.Equal("after", await client("get k7"));
    }

    [HostsFact]
    public async Task Requests_go_through_a_published_port_if_it_is_the_only_route()
    {
        using var cluster = new Cluster(output);
        await cluster.Start();
        cluster.Publish(19_001, node: 1);
        cluster.Network.BlockForwarding(Cluster.ClientHost);
        var client = cluster.Client($"{Network.Gateway(Cluster.ClientHost)}:19001");
        for (var i = 0; i < 20; i++) await cluster.Until(client, $"put k{i} milk", "Stored");
        for (var i = 0; i < 20; i++) Assert.Equal("milk", await client($"get k{i}"));
    }
}
