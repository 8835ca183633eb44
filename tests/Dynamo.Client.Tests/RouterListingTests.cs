using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>A listing can continue only on the node that returned its first page.</summary>
public sealed class RouterListingTests
{
    private static readonly Listing Page = new("carts", [], Last: false);
    private readonly RouterDriver _driver = new();

    [Fact]
    public void The_next_page_is_requested_from_the_same_node()
    {
        _driver.Request(Step(ListingStep.Begin), "first");
        _driver.Respond(0, new NotReady("It starts."));
        Assert.NotEqual(_driver.Sent[0].To, _driver.Sent[1].To);
        _driver.Respond(1, Page);
        _driver.Request(Step(ListingStep.Continue), "second");
        Assert.Equal(_driver.Sent[1].To, _driver.Sent[2].To);
        _driver.Respond(2, Page with { Last = true });
        Assert.True(Assert.IsType<Listing>(_driver.Completed["second"]).Last);
        _driver.Request(Step(ListingStep.Continue), "beyond");
        AssertEnded("beyond");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_listing_fails_with_a_message_if_that_node_is_lost(bool isUnresponsive)
    {
        _driver.Request(Step(ListingStep.Begin), "first");
        _driver.Respond(0, Page);
        _driver.Request(Step(ListingStep.Continue), "second");
        if (isUnresponsive) _driver.Advance(TimeSpan.FromSeconds(12));
        else _driver.Disconnect(_driver.Sent[0].To);
        AssertEnded("second");
        Assert.Equal(2, _driver.Sent.Count);
        Assert.Equal(0, _driver.InFlight);
    }

    private void AssertEnded(string step) => Assert.Contains(
        "Start the listing again", Assert.IsType<NotReady>(_driver.Completed[step]).Reason, StringComparison.Ordinal);

    private static ReadListing Step(ListingStep step) => new(7, step, "carts");
}
