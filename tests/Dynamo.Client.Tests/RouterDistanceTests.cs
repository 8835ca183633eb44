using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Requests go to the nearest healthy owner.</summary>
public sealed class RouterDistanceTests
{
    private static readonly TimeSpan Far = TimeSpan.FromMilliseconds(80);

    [Fact]
    public void The_nearest_owner_gets_all_requests_while_it_keeps_responding()
    {
        var driver = WithDistantNodes(0, 1);
        for (var i = 0; i < 20; i++) driver.Request(RouterDriver.Write(context: false), $"{i}");
        Assert.All(driver.Sent, send => Assert.Equal(driver.Preference[2], send.To));
        // Its responses are now overdue by more than the round trip to the other owners.
        driver.Advance(Far * 3);
        driver.Request(RouterDriver.Write(context: false), "late");
        Assert.Equal(driver.Preference[0], driver.Sent[^1].To);
        driver.Respond(0, NotFound.Nothing);
        driver.Request(RouterDriver.Write(context: false), "next");
        Assert.Equal(driver.Preference[2], driver.Sent[^1].To);
    }

    [Fact]
    public void The_nearest_owner_is_avoided_while_it_is_stopping()
    {
        var driver = WithDistantNodes(0, 1);
        driver.Request(RouterDriver.Count, "rejected");
        driver.Respond(0, new NotReady("The node is stopping."));
        driver.Request(RouterDriver.Count, "next");
        Assert.Equal([2, 0, 1], driver.Sent.Select(s => driver.Preference.IndexOf(s.To)));
    }

    [Fact]
    public void Equally_distant_owners_share_the_load()
    {
        var driver = WithDistantNodes(0, 1, 2);
        for (var i = 0; i < 4; i++) driver.Request(RouterDriver.Write(context: false), $"{i}");
        Assert.Equal([0, 1, 2, 0], driver.Sent.Select(s => driver.Preference.IndexOf(s.To)));
    }

    [Fact]
    public void The_nearest_owner_returns_the_full_value()
    {
        var driver = WithDistantNodes(0, 1);
        driver.Request(RouterDriver.Read, coordinate: true);
        var whole = Assert.Single(driver.Sent, static s => ((OwnerReadRequest)s.Request).ShowUpTo == int.MaxValue);
        Assert.Equal(driver.Preference[2], whole.To);
    }

    [Fact]
    public void A_distant_node_gets_a_longer_timeout_before_failover()
    {
        var (near, far) = (WithDistantNodes(), WithDistantNodes(0, 1, 2, 3, 4));
        foreach (var driver in (RouterDriver[])[near, far])
        {
            driver.Request(RouterDriver.Read);
            driver.Advance(RouterDriver.NodeTimeout * 1.1);
        }

        Assert.Equal((2, 1), (near.Sent.Count, far.Sent.Count));
        far.Advance(RouterDriver.NodeTimeout / 2);
        Assert.Equal(2, far.Sent.Count);
    }

    // Returns a driver in which the given nodes respond to ring requests after 80 ms and the others immediately.
    private static RouterDriver WithDistantNodes(params int[] far)
    {
        var driver = new RouterDriver(needsConnections: true);
        // The first response includes connection setup, so only later ones measure the round trip.
        for (var round = 0; round < 4; round++)
        {
            driver.RingRequests.Clear();
            while (driver.RingRequests.Count == 0) driver.Advance(TimeSpan.FromMilliseconds(1));
            Assert.Equal(driver.Preference.Order(), driver.RingRequests.Distinct().Order());
            for (var i = 0; i < driver.Preference.Length; i++)
                if (!far.Contains(i)) driver.Ring(driver.Preference[i]);
            driver.Advance(Far);
            foreach (var i in far) driver.Ring(driver.Preference[i]);
        }

        driver.RingRequests.Clear();
        driver.Advance(RouterDriver.NodeTimeout * 2);
        Assert.Empty(driver.RingRequests);
        driver.Sent.Clear();
        return driver;
    }
}
