using Dynamo.Core;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>The routing of consistent requests around a node that is connected but sends nothing.</summary>
public sealed class RouterHedgingTests
{
    private static readonly TimeSpan Moment = RouterDriver.NodeTimeout / 5;
    private static readonly RangeReadRequest Range =
        RangeRequests.Of(BucketName.Sorted("journals", "akka"), new RangeQuery("ann"), continuation: null);

    private static readonly Key Item = SortedItem();
    private static readonly GetRequest Read = new(Item, GetOptions.None);
    private static readonly ConsistentWriteRequest Write = new(Item, null, WriteCondition.Unchanged, PutOptions.None);
    private static readonly BadRequest Response = new("Any response that ends the request.");
    private readonly RouterDriver _driver = new();

    private NodeId First => _driver.Sent[0].To;

    private NodeId[] Others => [.. _driver.Preference.Remove(First)];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_is_hedged_and_the_first_response_wins(bool isRange)
    {
        _driver.Request(isRange ? Range : Read);
        _driver.Advance(Moment, Others);

        Assert.Equal(2, _driver.Sent.Count);
        _driver.Respond(1, Response);
        _driver.Respond(0, new BadRequest("A late response."));
        Assert.Equal(Response, _driver.Completed["it"]);
    }

    [Fact]
    public void A_read_at_a_slow_node_that_responds_to_pings_is_not_hedged()
    {
        _driver.Request(Range);
        _driver.Advance(RouterDriver.NodeTimeout * 5, [.. _driver.Preference]);

        Assert.Single(_driver.Sent);
    }

    [Fact]
    public void A_write_is_not_resent_but_later_ones_avoid_its_node()
    {
        _driver.Request(Write);
        _driver.Advance(Moment, Others);
        for (var i = 0; i < 20; i++) _driver.Request(Write, $"later {i}");

        Assert.Equal(21, _driver.Sent.Count);
        Assert.Single(_driver.Sent, sent => sent.To == First);
        _driver.Respond(0, Response);
        Assert.Equal(Response, _driver.Completed["it"]);
    }

    [Fact]
    public void A_stalled_node_is_probed_and_used_again_once_it_responds()
    {
        _driver.Request(Read);
        _driver.Advance(Moment, Others);
        _driver.Respond(1, Response);

        _driver.Advance(RouterDriver.NodeTimeout * 2, [.. _driver.Preference]);
        _driver.Request(Write, "later");

        Assert.Equal(First, _driver.Sent[^1].To);
    }

    private static Key SortedItem()
    {
        Assert.Null(Key.CreateSorted(Range.Partition.Bucket, "ann"u8, "head"u8, out var key));
        return key;
    }
}
