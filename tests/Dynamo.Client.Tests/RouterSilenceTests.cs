using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Unresponsive nodes: suspicion, resending, and whether a failed write may have taken effect.</summary>
public sealed class RouterSilenceTests
{
    private static readonly TimeSpan Second = RouterDriver.NodeTimeout;
    private static readonly Stored Ok = new(new byte[] { 7 }, []);

    [Fact]
    public void A_get_fails_over_from_an_unresponsive_node_and_later_requests_avoid_it()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Read);
        driver.Advance(Second * 0.6);
        Assert.Contains(driver.Preference[0], driver.RingRequests);
        driver.Advance(Second);
        Assert.Equal(driver.Preference.Take(2), driver.Sent.Select(static s => s.To));
        driver.Respond(1, NotFound.Nothing);
        driver.Request(RouterDriver.Read, "next");
        Assert.Equal(driver.Preference[1], driver.Sent[2].To);
    }

    [Fact]
    public void A_suspected_node_is_used_again_once_it_responds()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Read);
        driver.Advance(Second * 1.5);
        driver.Respond(1, NotFound.Nothing);
        driver.RingRequests.Clear();
        driver.Advance(Second * 2, driver.Preference[0]);
        Assert.Contains(driver.Preference[0], driver.RingRequests);
        driver.Request(RouterDriver.Read, "next");
        Assert.Equal(driver.Preference[0], driver.Sent[2].To);
    }

    [Theory]
    [InlineData(ResendPolicy.WithContext, false, false)]
    [InlineData(ResendPolicy.WithContext, true, true)]
    [InlineData(ResendPolicy.Never, true, false)]
    [InlineData(ResendPolicy.Always, false, true)]
    public void The_resend_policy_decides_whether_a_put_to_an_unresponsive_node_is_resent(
        ResendPolicy policy, bool context, bool again)
    {
        var driver = new RouterDriver(policy);
        driver.Request(RouterDriver.Write(context));
        driver.Advance(Second * 1.5);
        Assert.Equal(again ? 2 : 1, driver.Sent.Count);
    }

    [Theory]
    [InlineData(ResendPolicy.Always)]
    [InlineData(ResendPolicy.WithContext)]
    [InlineData(ResendPolicy.Never)]
    public void An_increment_is_never_resent_and_its_timeout_may_take_effect(ResendPolicy policy)
    {
        var driver = new RouterDriver(policy);
        driver.Request(RouterDriver.Count);
        driver.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(driver.Preference[0], Assert.Single(driver.Sent).To);
        Assert.True(Assert.IsType<TimedOut>(driver.Completed["it"]).MayTakeEffect);
    }

    [Fact]
    public void A_rejected_increment_goes_to_the_next_node()
    {
        var driver = new RouterDriver(ResendPolicy.Never);
        driver.Request(RouterDriver.Count);
        driver.Respond(0, new NotReady("Starting."));
        Assert.Equal(driver.Preference.Take(2), driver.Sent.Select(static s => s.To));
        driver.Respond(1, Ok);
        Assert.IsType<Stored>(driver.Completed["it"]);
    }

    [Theory]
    [InlineData(ResendPolicy.Always, false, false)]
    [InlineData(ResendPolicy.WithContext, true, true)]
    public void A_delete_without_a_context_is_never_sent_again(ResendPolicy policy, bool context, bool again)
    {
        var driver = new RouterDriver(policy);
        driver.Request(RouterDriver.Remove(context));
        driver.Advance(Second * 1.5);
        Assert.Equal(again ? 2 : 1, driver.Sent.Count);
    }

    [Fact]
    public void A_put_waits_for_a_slow_node_that_is_still_alive()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Write(context: true));
        driver.Advance(Second * 5, driver.Preference[0]);
        Assert.Single(driver.Sent);
        driver.Respond(0, Ok);
        Assert.Same(Ok, driver.Completed["it"]);
    }

    [Fact]
    public void A_blind_put_without_a_response_times_out_and_may_take_effect()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Write(context: false));
        driver.Advance(TimeSpan.FromSeconds(9.99));
        Assert.Empty(driver.Completed);
        driver.Advance(TimeSpan.FromSeconds(0.02));
        Assert.Equal(new TimedOut(QuorumKind.W, 2, 0, MayTakeEffect: true), driver.Completed["it"]);
    }

    [Fact]
    public void A_get_tries_every_node_including_suspected_ones_before_it_times_out()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Read);
        driver.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal(driver.Preference, driver.Sent.Select(static s => s.To));
        Assert.Equal(new TimedOut(QuorumKind.R, 2, 0), driver.Completed["it"]);
    }

    [Fact]
    public void A_late_response_from_the_first_node_is_accepted_after_failover()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Write(context: true));
        driver.Advance(Second * 1.5);
        driver.Respond(0, Ok);
        Assert.Same(Ok, driver.Completed["it"]);
    }

    [Fact]
    public void A_write_may_take_effect_on_an_unresponsive_node_even_if_the_others_reject_it()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Write(context: true));
        driver.Advance(Second * 1.5);
        for (var i = 1; i < driver.Sent.Count; i++) driver.Respond(i, new NotReady("Starting."));
        Assert.Empty(driver.Completed);
        driver.Advance(TimeSpan.FromSeconds(10));
        Assert.True(Assert.IsType<TimedOut>(driver.Completed["it"]).MayTakeEffect);
    }

    [Fact]
    public void A_write_may_take_effect_on_the_first_node_even_if_it_had_no_effect_on_the_second()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Write(context: true));
        driver.Advance(Second * 1.5);
        driver.Respond(1, new TimedOut(QuorumKind.W, 2, 0));
        Assert.True(Assert.IsType<TimedOut>(driver.Completed["it"]).MayTakeEffect);
    }

    [Fact]
    public void A_request_rejected_by_all_healthy_nodes_is_not_tried_on_a_suspected_node()
    {
        var driver = new RouterDriver();
        driver.Request(RouterDriver.Read, "first");
        driver.Advance(Second * 1.5);
        driver.Respond(1, NotFound.Nothing);
        driver.Sent.Clear();
        driver.Request(RouterDriver.Write(context: false));
        for (var i = 0; i < 4; i++) driver.Respond(i, new Unavailable(QuorumKind.W, 3, 2));
        Assert.Equal(new Unavailable(QuorumKind.W, 3, 2), driver.Completed["it"]);
        Assert.DoesNotContain(driver.Preference[0], driver.Sent.Select(static s => s.To));
    }
}
