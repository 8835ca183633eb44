using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Client-coordinated gets: which owners are queried, when a node takes over, and read repair.</summary>
public sealed class RouterOwnersTests
{
    private static readonly ReadQuorum Quorum = new(3, 2, 0, true, false);
    private static readonly NotFound Seven = new(new byte[] { 7 }, 7);
    private readonly RouterDriver _driver = new(coordinateGets: true);

    [Fact]
    public void Every_owner_is_queried_and_two_matching_responses_decide_the_result()
    {
        _driver.Request(RouterDriver.Read);
        Assert.Equal(_driver.Preference.Take(3), _driver.Sent.Select(static s => s.To));
        Assert.All(_driver.Sent, static s => Assert.IsType<OwnerReadRequest>(s.Request));
        Assert.Equal([int.MaxValue, 1024, 1024], _driver.Sent.Select(static s => ((OwnerReadRequest)s.Request).ShowUpTo));
        _driver.Respond(2, Holds(7));
        Assert.Empty(_driver.Completed);
        _driver.Respond(0, Holds(7));
        Assert.Same(Seven, _driver.Completed["it"]);
        Assert.Equal(0, _driver.InFlight);
        _driver.Respond(1, Holds(7));
        _driver.Respond(1, Holds(8));
        Assert.Equal(3, _driver.Sent.Count);
    }

    [Fact]
    public void A_completed_request_leaves_no_timer_behind()
    {
        _driver.Request(RouterDriver.Read, "mine");
        _driver.Request(RouterDriver.Read, "a node's", coordinate: false);
        Assert.True(_driver.Deadline <= _driver.Now + RouterDriver.NodeTimeout);
        _driver.Respond(3, Seven);
        foreach (var owner in (int[])[0, 1]) _driver.Respond(owner, Holds(7));
        // One owner has not responded yet.
        Assert.True(_driver.Deadline <= _driver.Now + RouterDriver.NodeTimeout);
        _driver.Respond(2, Holds(7));
        Assert.True(_driver.Deadline > _driver.Now + RouterDriver.NodeTimeout, "Only the ring refresh should be scheduled.");
    }

    [Fact]
    public void A_get_can_override_the_CoordinateGets_setting()
    {
        _driver.Request(RouterDriver.Read, "node", coordinate: false);
        Assert.IsType<GetRequest>(Assert.Single(_driver.Sent).Request);
        var other = new RouterDriver();
        other.Request(RouterDriver.Read, "client", coordinate: true);
        Assert.Equal(3, other.Sent.Count);
        other.Request(RouterDriver.Write(context: false), "put", coordinate: true);
        Assert.IsType<PutRequest>(other.Sent[3].Request);
    }

    [Fact]
    public void Owners_receive_the_ring_version_and_the_request_options()
    {
        _driver.Ring(_driver.Preference[0], version: 4);
        var overrides = new GetOptions { R = QuorumSize.All, PR = QuorumSize.One };
        _driver.Request(new GetRequest(RouterDriver.Cart, overrides));
        var request = Assert.IsType<OwnerReadRequest>(_driver.Sent[0].Request);
        Assert.Equal((4UL, overrides), (request.RingVersion, request.Options));
    }

    [Fact]
    public void When_owners_disagree_a_responsive_node_coordinates_within_the_remaining_time()
    {
        _driver.Request(new GetRequest(RouterDriver.Cart, new GetOptions { R = QuorumSize.All }));
        _driver.Advance(TimeSpan.FromMilliseconds(100));
        _driver.Respond(1, Holds(7));
        _driver.Respond(0, Holds(8));
        var handedOver = _driver.Sent[3];
        Assert.Equal(_driver.Preference[1], handedOver.To);
        var get = Assert.IsType<GetRequest>(handedOver.Request);
        Assert.Equal((QuorumSize.All, TimeSpan.FromMilliseconds(9_700)), (get.Options.R, get.Options.Timeout));
        Assert.Empty(_driver.Completed);
        _driver.Respond(2, Holds(8));
        _driver.Respond(3, Seven);
        Assert.Same(Seven, _driver.Completed["it"]);
        Assert.Equal((4, 0), (_driver.Sent.Count, _driver.InFlight));
    }

    [Fact]
    public void A_stale_owner_triggers_one_background_repair_at_a_time()
    {
        ReadWithAStaleOwner("first");
        ReadWithAStaleOwner("second");
        var repair = Assert.Single(_driver.Sent, static s => s.Request is GetRequest);
        _driver.Respond(_driver.Sent.IndexOf(repair), Seven);
        Assert.Equal(["first", "second"], _driver.Completed.Keys);
        Assert.Equal(0, _driver.InFlight);

        // Another repair starts once the first has completed.
        ReadWithAStaleOwner("third");
        Assert.Equal(2, _driver.Sent.Count(static s => s.Request is GetRequest));

        void ReadWithAStaleOwner(string name)
        {
            _driver.Request(RouterDriver.Read, name);
            var last = _driver.Sent.Count - 1;
            _driver.Respond(last - 2, Holds(7));
            _driver.Respond(last - 1, Holds(7));
            _driver.Respond(last, Holds(6));
        }
    }

    [Fact]
    public void Nodes_coordinate_for_a_while_during_a_ring_change()
    {
        _driver.Request(RouterDriver.Read, "first");
        _driver.Respond(0, new NotReady("Another ring."));
        _driver.Respond(1, new NotReady("Another ring."));
        _driver.Respond(2, Holds(7));
        Assert.Equal(_driver.Preference[2], _driver.Sent[3].To);
        _driver.Respond(3, Seven);
        _driver.Request(RouterDriver.Read, "second");
        Assert.IsType<GetRequest>(_driver.Sent[4].Request);
        _driver.Respond(4, Seven);
        _driver.Advance(RouterDriver.NodeTimeout);
        _driver.Request(RouterDriver.Read, "third");
        Assert.Equal(3, _driver.Sent.Skip(5).Count(static s => s.Request is OwnerReadRequest));
    }

    [Fact]
    public void An_unresponsive_owner_causes_no_delay_and_nodes_coordinate_once_it_is_suspected()
    {
        _driver.Request(RouterDriver.Read);
        _driver.Respond(0, Holds(7));
        _driver.Respond(2, Holds(7));
        Assert.Same(Seven, _driver.Completed["it"]);
        _driver.Advance(RouterDriver.NodeTimeout * 1.1, _driver.Preference[0], _driver.Preference[2]);
        Assert.Contains(_driver.Preference[1], _driver.RingRequests);
        _driver.Request(RouterDriver.Read, "next");
        Assert.Equal(_driver.Preference[0], Assert.IsType<RouterEffect.Send>(_driver.Sent[3]).To);
        Assert.IsType<GetRequest>(_driver.Sent[3].Request);
    }

    [Fact]
    public void Without_a_quorum_a_responsive_node_takes_over_and_late_responses_are_ignored()
    {
        _driver.Request(RouterDriver.Read);
        _driver.Respond(1, Holds(7));
        _driver.Advance(RouterDriver.NodeTimeout / 2);
        Assert.Equal(_driver.Preference[1], _driver.Sent[3].To);
        _driver.Respond(0, Holds(7));
        Assert.Empty(_driver.Completed);
        _driver.Respond(3, NotFound.Nothing);
        Assert.Same(NotFound.Nothing, _driver.Completed["it"]);
    }

    [Fact]
    public void A_get_times_out_when_no_node_responds()
    {
        _driver.Request(new GetRequest(RouterDriver.Cart, new GetOptions { Timeout = TimeSpan.FromMilliseconds(300) }));
        _driver.Advance(TimeSpan.FromMilliseconds(299));
        Assert.Empty(_driver.Completed);
        _driver.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(new TimedOut(QuorumKind.R, 2, 0), _driver.Completed["it"]);
        Assert.Equal(0, _driver.InFlight);
    }

    [Fact]
    public void Nodes_coordinate_when_an_owner_is_unreachable_so_that_fallbacks_are_read()
    {
        _driver.Ring(unreachable: _driver.Preference[2]);
        _driver.Request(RouterDriver.Read);
        Assert.IsType<GetRequest>(Assert.Single(_driver.Sent).Request);
    }

    [Fact]
    public void The_replication_factor_of_a_bucket_is_learned_from_responses()
    {
        _driver.Request(RouterDriver.Read, "first");
        var five = Quorum with { N = 5, R = 3 };
        for (var i = 0; i < 3; i++) _driver.Respond(i, new OwnerRead(five, 7, Seven));
        Assert.Same(Seven, _driver.Completed["first"]);
        _driver.Request(RouterDriver.Read, "second");
        Assert.Equal(_driver.Preference, _driver.Sent.Skip(3).Select(static s => s.To));

        // N drops to 1: the other nodes reject the read, and a single owner needs no agreement.
        _driver.Respond(3, new OwnerRead(Quorum with { N = 1, R = 1 }, 7, Seven));
        for (var i = 4; i < 8; i++) _driver.Respond(i, new Unavailable(QuorumKind.R, 1, 0));
        Assert.Same(Seven, _driver.Completed["second"]);
        _driver.Request(RouterDriver.Read, "third");
        Assert.IsType<GetRequest>(_driver.Sent[8].Request);
        Assert.Equal(9, _driver.Sent.Count);
    }

    [Fact]
    public void An_owner_read_does_not_complete_a_node_coordinated_get()
    {
        _driver.Request(RouterDriver.Read, coordinate: false);
        _driver.Respond(0, Holds(7));
        Assert.Empty(_driver.Completed);
        _driver.Respond(0, Seven);
        Assert.Same(Seven, _driver.Completed["it"]);
    }

    [Fact]
    public void Client_coordinated_gets_count_as_in_flight_and_fail_when_the_client_stops()
    {
        var driver = new RouterDriver(maxInFlight: 1, coordinateGets: true);
        driver.Request(RouterDriver.Read, "first");
        driver.Request(RouterDriver.Read, "second");
        Assert.IsType<Overloaded>(driver.Completed["second"]);
        driver.Stop();
        Assert.IsType<NotReady>(driver.Completed["first"]);
        Assert.Equal(0, driver.InFlight);
    }

    private static OwnerRead Holds(ulong version) =>
        new(Quorum, version, version == 7 ? Seven : new NotFound(new byte[] { (byte)version }, (long)version));
}
