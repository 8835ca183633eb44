using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Writes avoid a node that is stopping, because one that it does not answer has an unknown outcome.</summary>
public sealed class RouterStoppingNodeTests
{
    private static readonly NotReady Stopping = new("The node is stopping.");
    private readonly RouterDriver _driver = new();

    [Fact]
    public void A_write_that_another_node_rejected_skips_the_stopping_node()
    {
        RejectOneWrite();
        _driver.Request(RouterDriver.Count);
        _driver.Respond(0, new Overloaded("The node is overloaded."));
        Assert.Equal([1, 2], Recipients());
    }

    [Fact]
    public void An_avoided_node_is_still_the_last_resort()
    {
        RejectOneWrite();
        _driver.Request(RouterDriver.Count);
        for (var i = 0; i < 4; i++) _driver.Respond(i, new Overloaded("The node is overloaded."));
        Assert.Equal([1, 2, 3, 4, 0], Recipients());
    }

    [Fact]
    public void A_node_gets_writes_again_after_a_few_seconds()
    {
        RejectOneWrite();
        _driver.Advance(TimeSpan.FromSeconds(6), [.. _driver.Preference]);
        _driver.Request(RouterDriver.Count);
        Assert.Equal([0], Recipients());
    }

    // The first owner rejects it, and the second responds.
    private void RejectOneWrite()
    {
        _driver.Request(RouterDriver.Count, "earlier");
        _driver.Respond(0, Stopping);
        _driver.Respond(1, NotFound.Nothing);
        _driver.Sent.Clear();
    }

    private IEnumerable<int> Recipients() => _driver.Sent.Select(send => _driver.Preference.IndexOf(send.To));
}
