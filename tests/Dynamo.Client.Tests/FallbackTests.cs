using Akka.Actor;
using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Requests go to a linked cluster while no node of the own one can be reached.</summary>
public sealed class FallbackTests
{
    [Fact]
    public void What_waits_and_what_comes_goes_elsewhere_until_a_node_here_speaks()
    {
        var driver = new RouterDriver(hasFallback: true) { IsFallbackThere = true };
        driver.Request(RouterDriver.Read, "get");
        driver.Request(RouterDriver.Write(context: true), "put");
        foreach (var node in driver.Preference) driver.Lose(node);
        driver.Request(RouterDriver.Write(context: false), "blind");
        driver.Pass(RouterDriver.NodeTimeout / 2);
        Assert.Empty(driver.Elsewhere);
        driver.Pass(RouterDriver.NodeTimeout);
        Assert.Equal(["blind", "get", "put"], driver.Elsewhere.Select(static e => (string)e.Asker).Order());
        Assert.All(driver.Elsewhere, static e => Assert.True(e.Left > TimeSpan.Zero && e.Left < TimeSpan.FromSeconds(10)));
        driver.Request(RouterDriver.Count, "count");
        Assert.Equal("count", driver.Elsewhere[^1].Asker);
        driver.Ring(driver.Preference[1]);
        driver.Request(RouterDriver.Read, "home");
        Assert.Equal(driver.Preference[1], driver.Sent[^1].To);
        Assert.Equal(4, driver.Elsewhere.Count);
        Assert.Empty(driver.Ended);
    }

    [Fact]
    public void A_write_that_may_have_taken_effect_is_not_made_again_elsewhere()
    {
        var driver = new RouterDriver(hasFallback: true) { IsFallbackThere = true };
        driver.Request(RouterDriver.Count, "count");
        driver.Pass(TimeSpan.FromSeconds(11));
        Assert.Empty(driver.Elsewhere);
        Assert.True(Assert.IsType<TimedOut>(driver.Ended["count"]).MayTakeEffect);
    }

    [Fact]
    public void Where_the_other_cluster_is_away_too_requests_wait_here()
    {
        var driver = new RouterDriver(hasFallback: true, knowsRing: false);
        driver.Request(RouterDriver.Read);
        driver.Pass(TimeSpan.FromSeconds(5));
        Assert.Empty(driver.Elsewhere);
        driver.Ring(driver.Preference[0]);
        Assert.Single(driver.Sent);
    }

    [Fact]
    public async Task A_client_goes_to_the_other_place_and_comes_back()
    {
        await using LoopbackCluster here = LoopbackCluster.Of(1, "here"), there = LoopbackCluster.Of(1, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        using var application = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        await using var client = DynamoClient.Start(application, new DynamoClientOptions
        {
            Contacts = [ContactOf(here)],
            FallbackContacts = [ContactOf(there)],
            NodeTimeout = TimeSpan.FromMilliseconds(300),
            Resend = ResendPolicy.Always,
        });
        await client.Put("places", "k", "here"u8.ToArray());
        await here.Kill(1);
        Assert.IsType<Stored>((await client.Put("places", "k", "there"u8.ToArray())).Outcome);
        Assert.Equal("there", (await client.Get("places", "k")).Text);
        await here.Start(1);
        await LoopbackCluster.Until(() => client.Get("places", "k").Result.Text == "here", "The client is home again.");
    }

    private static string ContactOf(LoopbackCluster cluster) => $"{cluster.Endpoints[LoopbackCluster.Name(1)].Host}:{cluster.Endpoints[LoopbackCluster.Name(1)].Port}";
}
