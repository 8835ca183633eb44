using Dynamo.Core;

namespace Dynamo.Client.Tests.Watching;

/// <summary>A watch fails only if every node that is tried rejects it.</summary>
public sealed class RouterWatchTests
{
    private static readonly BadRequest NotWatched = new("The bucket cannot be watched.");
    private readonly RouterDriver _driver = new();

    public RouterWatchTests() => _driver.Request(new WatchRequest("prices", default, "", TimeSpan.Zero));

    [Fact]
    public void A_node_that_has_missed_the_property_is_skipped()
    {
        _driver.Respond(0, NotWatched);
        _driver.Respond(1, new WatchPage([], "cursor", IsReset: false));
        Assert.IsType<WatchPage>(_driver.Completed["it"]);
    }

    [Fact]
    public void A_bucket_that_no_node_watches_is_rejected()
    {
        for (var attempt = 0; attempt < 5; attempt++) _driver.Respond(attempt, NotWatched);
        Assert.Equal(NotWatched, _driver.Completed["it"]);
    }
}
