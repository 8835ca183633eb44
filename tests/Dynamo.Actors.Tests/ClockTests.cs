using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>Clock skew detection between real nodes.</summary>
public sealed class ClockTests
{
    [Fact]
    public async Task A_node_an_hour_ahead_rejects_requests_until_it_restarts_with_the_correct_time()
    {
        await using var cluster = LoopbackCluster.Of(3);
        await cluster.StartAll();
        var key = Key.Of("carts", "alice");
        var put = new PutRequest(key, default, new Value { Body = "milk"u8.ToArray() }, new PutOptions { Ttl = TimeSpan.FromMinutes(30) });
        Assert.IsType<Stored>(await cluster[1].Execute(put));
        await cluster.Kill(3);
        cluster.ClockOffset = TimeSpan.FromHours(1);
        await cluster.Start(3);
        await Eventually("node3 and node1 notice it", () => cluster[3].View.Clock.IsWrong && cluster[1].View.Clock.Doubt.Length > 0);
        var rejected = Assert.IsType<NotReady>(await cluster[3].Execute(new GetRequest(key, GetOptions.None)));
        Assert.Equal("node3's clock is 60 min ahead of most members'.", rejected.Sentence);
        Assert.Equal(rejected.Sentence, cluster[1].View.Clock.Doubt);
        Assert.InRange(cluster[1].Reading().ClocksAhead["node3"], 3_590, 3_610);
        Assert.False(cluster[3].Reading().IsServing);
        Assert.IsType<Found>(await cluster[1].Execute(new GetRequest(key, new GetOptions { R = QuorumSize.All })));

        await cluster.Kill(3);
        cluster.ClockOffset = TimeSpan.Zero;
        await cluster.Start(3);
        await Eventually("all agree again", () => cluster[3].View.Clock.IsTrusted && cluster[1].View.Clock.Doubt.Length == 0);
        Assert.IsType<Found>(await cluster[3].Execute(new GetRequest(key, GetOptions.None)));
    }
}
