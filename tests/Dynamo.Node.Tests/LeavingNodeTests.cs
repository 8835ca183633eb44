using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>A decommissioned node, as its load balancer sees it.</summary>
public sealed class LeavingNodeTests
{
    [Fact]
    public Task A_leaving_node_fails_its_health_check_while_it_still_serves() => Leave("1h", async node =>
    {
        await Eventually("the health check fails", async () => !await IsReady(node));
        using var value = new StringContent("milk");
        using var put = await TableNode.Http.PutAsync(new Uri($"{node.Url}/buckets/carts/keys/alice?w=1"), value);
        Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync());
        Assert.True(put.Headers.ConnectionClose);
    });

    [Fact]
    public Task It_leaves_after_the_delay() =>
        Leave("100ms", node => Eventually("the ring has settled", () => node.Actors.View.Rings!.Settled.Number == 1));

    private static async Task Leave(string delay, Func<HostedNode, Task> check)
    {
        var ports = FreePorts.Next(2);
        var members = $"dynamo.cluster.members=[\"node1@127.0.0.1:{ports[0]}\", \"node2@127.0.0.1:{ports[1]}\"]";
        await using var leaving = await TableNode.Start(members, $"dynamo.http.shutdown-delay={delay}");
        await using var staying = await TableNode.Start(members, "dynamo.node.name=node2");
        var node = leaving.Node;
        await Eventually("the node is ready", () => IsReady(node));

        var leave = new MembershipChange.Leave(node.Self, new(node.Self, "", default));
        Assert.Equal("", await node.Actors.Stage(leave, force: false));
        Assert.Equal("", (await node.Actors.Commit(static _ => ""))!.Item2);
        await check(node);
    }

    private static async Task<bool> IsReady(HostedNode node)
    {
        using var response = await TableNode.Http.GetAsync(new Uri($"{node.Url}/health/ready"));
        return response.IsSuccessStatusCode;
    }
}
