namespace Dynamo.Core.Tests.Failure;

/// <summary>Estimation of the round-trip time to a peer.</summary>
public class WayTests
{
    [Fact]
    public void A_peer_within_five_milliseconds_counts_as_near()
    {
        var estimator = new RoundTripEstimator();
        for (var i = 0; i < 5; i++) Assert.False(estimator.AddSample(TimeSpan.FromMilliseconds(i % 2 == 0 ? 5 : 400)));
        Assert.Equal((TimeSpan.Zero, true), (estimator.RoundTrip, estimator.IsKnown));
    }

    [Fact]
    public void The_estimate_is_the_minimum_of_recent_samples()
    {
        var estimator = new RoundTripEstimator();
        Assert.False(estimator.AddSample(TimeSpan.FromMilliseconds(300)));
        Assert.False(estimator.AddSample(TimeSpan.FromMilliseconds(90)));
        Assert.True(estimator.AddSample(TimeSpan.FromMilliseconds(81)));
        Assert.Equal(TimeSpan.FromMilliseconds(81), estimator.RoundTrip);
        for (var i = 0; i < 9; i++) Assert.False(estimator.AddSample(TimeSpan.FromMilliseconds(400)));
        // The last fast sample leaves the window.
        Assert.True(estimator.AddSample(TimeSpan.FromMilliseconds(400)));
        Assert.Equal(TimeSpan.FromMilliseconds(400), estimator.RoundTrip);
    }

    [Fact]
    public void Jitter_does_not_change_the_estimate()
    {
        var (estimator, random, changes) = (new RoundTripEstimator(), new Prng(3), 0);
        for (var i = 0; i < 1_000; i++)
            if (estimator.AddSample(TimeSpan.FromMilliseconds(80 + random.Below(20)))) changes++;
        Assert.Equal(1, changes);
    }

    [Theory]
    [InlineData("0 0 0", "abc")]
    [InlineData("80 0 90", "bac")]
    [InlineData("85 80 82", "abc")]
    [InlineData("300 0 80 75 290", "bcdae")]
    [InlineData("12 0", "ba")]
    public void Sorting_puts_near_peers_first_and_is_stable_for_similar_distances(string milliseconds, string expected)
    {
        var roundTrips = milliseconds.Split(' ').Select(static text => TimeSpan.FromMilliseconds(int.Parse(text))).ToList();
        var nodes = "abcde"[..roundTrips.Count].ToCharArray();
        RoundTripEstimator.Sort(nodes.AsSpan(), node => roundTrips[node - 'a']);
        Assert.Equal(expected, new string(nodes));
    }
}
