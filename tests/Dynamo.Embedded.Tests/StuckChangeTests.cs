using System.Text;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Embedded.Tests;

/// <summary>A membership change that is blocked by a dead node can be unblocked, including over HTTP.</summary>
[Trait("Speed", "Slow")]
public class StuckChangeTests
{
    private readonly TestClock _clock = new();

    private static CancellationToken Deadline => new CancellationTokenSource(DefaultLimit).Token;

    [Fact]
    public async Task Removing_a_dead_leaving_node_over_HTTP_unblocks_the_change()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Nodes = 4, Partitions = 16, HttpPort = 0, Settings = TestSettings.FastBackgroundWork, Time = _clock,
        });
        for (var i = 0; i < 50; i++) Assert.IsType<Stored>(await cluster["node1"].Put("b", $"key{i}", "v"));
        cluster.Kill("node3");
        await _clock.AdvanceUntil(cluster.WhenUnreachable("node3"));
        await cluster.Leave("node3");
        await Eventually(async () => (await Status(cluster, "node2")) is { Next: not null });
        using var http = new HttpClient { BaseAddress = new Uri(cluster["node2"].Url) };
        using var staged = await http.PostAsync(
            new Uri("/admin/cluster/remove", UriKind.Relative), Json("{\"node\":\"node3\"}"), Deadline);
        Assert.Equal(202, (int)staged.StatusCode);
        Assert.Contains("node3 is removed", await staged.Content.ReadAsStringAsync(Deadline));
        using var committed = await http.PostAsync(new Uri("/admin/cluster/commit", UriKind.Relative), Json("{}"), Deadline);
        Assert.Contains("node3 is already leaving", await committed.Content.ReadAsStringAsync(Deadline));
        await cluster.WhenSettled(Deadline);
        Assert.Equal(2, (await Status(cluster, "node1")).Settled.Number);
        for (var i = 0; i < 50; i++)
            Assert.Equal(["v"], EmbeddedClusterTests.Texts(await cluster["node4"].Get("b", $"key{i}")));
    }

    [Fact]
    public async Task Removing_a_dead_joining_node_unblocks_the_change()
    {
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions
        {
            Nodes = 3, Partitions = 16, Time = _clock,
            Settings = TestSettings.FastBackgroundWork with
            {
                HoldsAt = static (node, point) => (node, point) is ("node4", SyncWorker.MidTransfer),
            },
        });
        for (var i = 0; i < 200; i++) Assert.IsType<Stored>(await cluster["node1"].Put("b", $"key{i}", "v"));
        await cluster.Join("node4");
        await Eventually(async () => (await Status(cluster, "node4")) is { Next: not null, TransfersLeft: > 0 });
        cluster.Kill("node4");
        await _clock.AdvanceUntil(cluster.WhenUnreachable("node4"));
        await cluster.Remove("node4");
        await cluster.WhenSettled(Deadline);
        Assert.Equal(["node1", "node2", "node3"], cluster["node2"].Port.Ring.Members.Select(static m => m.Node.Name));
        for (var i = 0; i < 200; i++)
            Assert.Equal(["v"], EmbeddedClusterTests.Texts(await cluster["node3"].Get("b", $"key{i}")));
    }

    private static StringContent Json(string text) => new(text, Encoding.UTF8, "application/json");

    private static async Task<MembershipStatus> Status(EmbeddedCluster cluster, string node) =>
        (await cluster[node].Port.Membership()).Value ?? throw new InvalidOperationException($"{node} is down.");
}
