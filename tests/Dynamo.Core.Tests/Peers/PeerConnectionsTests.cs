using System.Text;
using Dynamo.Core.Consensus;
using Dynamo.Core.Failure;
using Dynamo.Core.Peers;
using static Dynamo.Core.Peers.PeerEffect;

namespace Dynamo.Core.Tests;

/// <summary>The handshake protocol as node a sees it. Nodes b and c are configured, and d joined later.</summary>
public sealed class PeerConnectionsTests
{
    private const string TakenByB = "its name is taken by the process at b:1";
    private static readonly NodeId A = new("a"), B = new("b"), C = new("c"), D = new("d");
    private static readonly TimeSpan Silence = NodeSettings.Standard.PingEvery * NodeSettings.Standard.SuspectAfter;
    private readonly List<PeerEffect> _effects = [];
    private readonly BootstrapConfig _cluster;
    private readonly PeerConnections _peers;
    private byte[] _stored = [];
    private Instant _now = new(1_000_000_000);

    public PeerConnectionsTests()
    {
        RingMember[] members = [new(A), new(B), new(C)];
        Assert.True(BootstrapConfig.TryCreate("test", 16, 3, members, out _cluster, out _));
        var addresses = new AddressBook(new Dictionary<NodeId, string> { [B] = "b:1", [C] = "c:1" }, [], bytes => _stored = bytes);
        _peers = new PeerConnections(A, "a:1", _cluster.ClusterId, [], addresses, NodeSettings.Standard)
        {
            Keys = new ClusterKeys(_cluster, "key"),
        };
        _peers.OnMembers([B, C, D], [], []);
    }

    [Fact]
    public void A_new_process_gets_a_hello_and_the_fence_once()
    {
        Assert.NotNull(Receive(B, "b:1"));
        Expect(
            new PublishPeers(), new SendHello("b:1", WantsReply: true, HearsYou: true), new SendFence(B),
            new ReportAlive(B));
        Assert.NotNull(Receive(B, "b:1"));
        Expect();
    }

    [Fact]
    public void A_new_HTTP_URL_is_announced_at_once_unless_the_node_has_diverged()
    {
        Receive(B, "b:1");
        _effects.Clear();
        _peers.OnHttpUrlChanged(_now, _effects);
        Assert.Contains(new SendHello("b:1", WantsReply: false, HearsYou: true), _effects);
        Assert.Contains(_effects, static effect => effect is SendHello { Address: "c:1" });

        _effects.Clear();
        _peers.HasDiverged = true;
        _peers.OnHttpUrlChanged(_now, _effects);
        Expect();
    }

    [Fact]
    public void The_first_hello_for_a_new_member_ends_its_earlier_rejection()
    {
        var joiner = new HandshakeTracker(D);
        joiner.OnMembers([A, B, C]);
        joiner.OnRejectedBy(A, new PeerRejection(PeerRejectionCode.NotAMember).Text, false, false, _now);
        Assert.NotNull(joiner.Rejection(_now));

        Receive(D, "d:1", isHello: false);
        joiner.OnHello(A, Assert.Single(_effects.OfType<SendHello>()).HearsYou, _now);
        Assert.Null(joiner.Rejection(_now));
    }

    [Theory]
    [InlineData("b", "other", nameof(PeerRejectionCode.OtherCluster))]
    [InlineData("a", "key", nameof(PeerRejectionCode.SameName))]
    public void A_rejected_hello_gets_a_response_and_a_rejected_frame_does_not(string node, string key, string code)
    {
        var rejection = new PeerRejection(Enum.Parse<PeerRejectionCode>(code));
        var log = new LogRejectedPeer($"{node} at x:1", rejection);
        Assert.Null(Receive(new NodeId(node), "x:1", key: key, isHello: false));
        Expect(log);
        Assert.Empty(_peers.RejectedPeers);
        Assert.Null(Receive(new NodeId(node), "x:1", key: key));
        Expect(new SendRejection("x:1", rejection), log);
        Assert.Single(_peers.RejectedPeers);
        _now += TimeSpan.FromSeconds(41);
        _peers.OnTime(_now, _effects);
        Assert.Empty(_peers.RejectedPeers);
    }

    [Fact]
    public void A_restarted_peer_may_move_and_its_earlier_process_is_rejected()
    {
        Connect(B, "b:1");
        Assert.Equal("b:2", Receive(B, "b:2", incarnation: 2)!.Address);
        Assert.Contains(new LogMoved(B, "b:1", "b:2"), _effects);
        Assert.Null(Receive(B, "b:1"));
        Assert.Contains(new SendRejection("b:1", new(PeerRejectionCode.Superseded)), _effects);
    }

    [Fact]
    public void A_peer_whose_key_changes_is_reported_as_lost()
    {
        Connect(B, "b:1");
        Assert.Null(Receive(B, "b:1", key: "other"));
        Assert.Equal(new ReportLost(B), _effects[0]);
    }

    [Fact]
    public void Another_store_takes_over_a_name_only_after_its_holder_ignores_a_probe()
    {
        Connect(B, "b:1");
        var (probe, taken) = (new Send(B, new Ping(0)), new PeerRejection(PeerRejectionCode.NameTaken, "b:1"));
        Assert.Null(Receive(B, "x:1", storeId: 2));
        Expect(probe, new SendRejection("x:1", taken), new LogRejectedPeer("b at x:1", taken));
        _now += Silence;
        Assert.Null(Receive(B, "x:1", storeId: 2));
        Expect(probe);
        _now += Silence / 5;
        Assert.Equal("x:1", Receive(B, "x:1", storeId: 2)!.Address);
    }

    [Fact]
    public void A_process_with_the_name_and_address_of_the_holder_is_listed_as_such()
    {
        Connect(B, "b:1");
        Receive(B, "b:1", storeId: 2);
        Receive(B, "b:1");
        Receive(B, "b:1", storeId: 2);
        Assert.Equal([new RefusedNode(B, "b:1", PeerRejection.NameAndAddressTaken)], _peers.RejectedPeers);
    }

    [Theory]
    [InlineData("b:1")]
    [InlineData("b:2")]
    public void A_node_that_restarts_with_an_empty_store_is_never_listed_as_a_duplicate(string address)
    {
        Connect(B, "b:1");
        for (var i = 0; i < 6; i++, _now += Silence / 5)
        {
            Assert.Null(Receive(B, address, storeId: 2));
            Assert.Empty(_peers.RejectedPeers);
        }

        Assert.NotNull(Receive(B, address, storeId: 2));
        Assert.DoesNotContain(_effects, static effect => effect is SendRejection { Address: "b:1" });
    }

    [Fact]
    public void A_rejected_peer_is_no_longer_listed_once_it_has_restarted_with_the_right_settings()
    {
        Receive(B, "b:1", key: "other");
        Assert.Single(_peers.RejectedPeers);
        Receive(B, "b:1", incarnation: 2);
        Assert.Empty(_peers.RejectedPeers);
    }

    [Fact]
    public void A_quarantine_counts_as_a_rejection_only_if_the_members_messages_have_stopped()
    {
        _peers.OnHello(Connect(C, "c:1"), Hello(hearsYou: true), _now, _effects);
        _peers.OnQuarantined("c:1", _now, _effects);
        _peers.OnQuarantined("b:1", _now += Acceptance.YesHolds, _effects);
        Expect();
        _peers.OnQuarantined("c:1", _now, _effects);
        Assert.Contains(new ReportAcceptance($"a is rejected by c: {PeerRejection.Quarantined}."), _effects);
    }

    [Theory]
    [InlineData("a:1")]
    [InlineData("c:1")]
    [InlineData(null)]
    public void A_connection_to_the_wrong_actor_system_is_closed_so_that_the_name_is_resolved_again(string? actual)
    {
        Connect(C, "c:1");
        if (actual is null) _peers.OnWrongServer("b:1", "another actor system is listening there", _effects);
        else _peers.OnConnected("b:1", actual, _now, _effects);
        for (var i = 0; i < 3; i++) _peers.OnTime(_now += PeerConnections.HelloEvery, _effects);
        Assert.Equal([new Disconnect("b:1")], _effects.OfType<Disconnect>());
    }

    [Fact]
    public void A_peer_that_does_not_respond_at_a_redirected_address_is_dialled_at_its_own_again()
    {
        _peers.OnConnected("b:1", "x:1", _now, _effects);
        for (var i = 0; i < 3; i++) _peers.OnTime(_now += PeerConnections.HelloEvery, _effects);
        Assert.Equal("b:1", _peers.Find(B)!.Address);
        Assert.Contains(new Disconnect("b:1"), _effects);
    }

    [Theory]
    [InlineData("b:1")]
    [InlineData("x:1")]
    public void A_redirect_ends_with_the_address_that_the_peer_reports(string reported)
    {
        Connect(B, "b:1");
        _peers.OnConnected("b:1", "x:1", _now, _effects);
        Assert.Equal(reported, Receive(B, reported)!.Address);
        for (var i = 0; i < 4; i++) _peers.OnTime(_now += PeerConnections.HelloEvery, _effects);
        Assert.Equal(reported, _peers.Find(B)!.Address);
        Assert.Empty(_effects.OfType<Disconnect>());
    }

    [Fact]
    public void The_text_for_a_taken_name_is_the_one_that_released_nodes_send_and_parse()
    {
        var taken = new PeerRejection(PeerRejectionCode.NameTaken, "b:1");
        Assert.Equal(TakenByB, taken.Text);
        Assert.Equal(taken, PeerRejection.ParseNameTaken(TakenByB));
        Assert.Null(PeerRejection.ParseNameTaken("it is not a member of the ring"));
    }

    [Fact]
    public void A_rejection_meant_for_a_duplicate_of_this_node_does_not_stop_it()
    {
        _peers.OnRejection(Header(C, "c:1"), new PeerRejection(PeerRejectionCode.NameTaken, "a:1").Text, null, _now, _effects);
        Expect(new LogDuplicateName("c at c:1"));
    }

    [Fact]
    public void A_rejection_by_a_member_stops_this_node_until_a_member_accepts_it()
    {
        _peers.OnRejection(Header(C, "c:1"), TakenByB, null, _now, _effects);
        Assert.NotNull(Assert.Single(_effects.OfType<ReportAcceptance>()).Rejection);
        _peers.OnHello(Connect(C, "c:1"), Hello(hearsYou: true), _now, _effects);
        Expect(new ReportAcceptance(null));
    }

    [Fact]
    public void A_rejection_from_the_same_cluster_with_another_key_is_attributed_to_the_key()
    {
        _peers.OnRejection(Header(C, "c:1", key: "other"), "any reason", _cluster.ClusterId, _now, _effects);
        Assert.Contains(new LogRejectedBy("c at c:1", PeerRejection.OtherKey), _effects);
    }

    [Fact]
    public void A_node_that_connects_but_gets_no_response_goes_quiet_until_a_hello_arrives()
    {
        _peers.OnConnected("b:1", "b:1", _now, _effects);
        _peers.OnTime(_now += TimeSpan.FromSeconds(10), _effects);
        Assert.True(_peers.IsQuiet);
        Assert.Contains(new Disconnect("b:1"), _effects);
        _effects.Clear();
        _peers.OnTime(_now += PeerConnections.HelloEvery, _effects);
        Expect();
        _peers.OnHello(Connect(B, "b:1"), Hello(hearsYou: true), _now, _effects);
        Assert.False(_peers.IsQuiet);
    }

    [Fact]
    public void A_one_way_connection_is_closed()
    {
        var peer = Connect(B, "b:1");
        _peers.OnHello(peer, Hello(hearsYou: false), _now, _effects);
        Expect();
        _peers.OnHello(peer, Hello(hearsYou: false), _now + (PeerConnections.HelloEvery * 3), _effects);
        Expect(new LogOneWay(B, "b:1"), new Disconnect("b:1"));
    }

    [Fact]
    public void An_address_in_a_hello_is_stored_only_for_a_node_without_a_configured_one()
    {
        var hello = Hello(hearsYou: true) with { LearnedAddresses = [new(C, "c:9"), new(D, "d:1")] };
        _peers.OnHello(Connect(B, "b:1"), hello, _now, _effects);
        Assert.Equal(("c:1", "d:1"), (_peers.Find(C)!.Address, _peers.Find(D)!.Address));
        var reader = new WireReader(_stored);
        Assert.Equal([KeyValuePair.Create(D, "d:1")], AddressBook.Read(ref reader));
        Assert.Empty(_peers.LearnedAddresses);
    }

    [Fact]
    public void A_peer_is_addressed_as_it_reports_unless_that_address_is_another_nodes()
    {
        Connect(C, "c:1");
        _peers.OnConnected("b:1", "a:1", _now, _effects);
        _peers.OnConnected("b:1", "c:1", _now, _effects);
        Assert.Equal((2, "b:1"), (_effects.OfType<LogWrongAddress>().Count(), _peers.Find(B)!.Address));
        _peers.OnConnected("b:1", "10.0.0.2:1", _now, _effects);
        Assert.Equal("10.0.0.2:1", _peers.Find(B)!.Address);
    }

    [Fact]
    public void A_former_member_is_recognized_but_its_hellos_are_ignored()
    {
        _peers.OnMembers([C], [B], _effects);
        Assert.False(_peers.OnHello(Connect(B, "b:1"), Hello(hearsYou: true), _now, _effects));
        Assert.Null(_peers.Find(D));
    }

    [Fact]
    public void An_unknown_node_may_send_the_membership_only_with_the_cluster_key()
    {
        var unknown = new NodeId("e");
        Assert.Null(Receive(unknown, "e:1", key: "other", isHello: false));
        Assert.Null(_peers.Find(unknown));

        var peer = Receive(unknown, "e:1", isHello: false);
        Assert.True(peer is { IsContact: true, IsMember: false, Address: "e:1" });
        Assert.Same(peer, _peers.Find(unknown));

        _effects.Clear();
        Assert.Null(Receive(unknown, "e:1"));
        var rejection = new PeerRejection(PeerRejectionCode.NotAMember);
        Expect(new SendRejection("e:1", rejection), new LogRejectedPeer("e at e:1", rejection));
        Assert.Empty(_peers.RejectedPeers);

        _peers.OnMembers([B, unknown], [], _effects);
        Assert.True(Receive(unknown, "e:1") is { IsMember: true, Address: "e:1" });
    }

    [Fact]
    public void Only_the_latest_unknown_nodes_are_remembered()
    {
        NodeId[] unknown = [.. Enumerable.Range(0, 100).Select(static i => new NodeId($"x{i}"))];
        foreach (var node in unknown)
        {
            _now += TimeSpan.FromSeconds(1);
            Receive(node, "x:1", isHello: false);
        }

        Assert.Equal(unknown[^16..], unknown.Where(node => _peers.Find(node) is not null));
    }

    private static PeerHello Hello(bool hearsYou) => new("process", "", "", WantsReply: false, hearsYou, []);

    private PeerFrameHeader Header(NodeId node, string address, string key = "key", ulong storeId = 1, ulong incarnation = 1) =>
        new(new ClusterKeys(_cluster, key).PrimaryHash, storeId, incarnation, node, Encoding.UTF8.GetBytes(address));

    private PeerState? Receive(
        NodeId node, string address, string key = "key", ulong storeId = 1, ulong incarnation = 1, bool isHello = true) =>
        _peers.OnHeader(Header(node, address, key, storeId, incarnation), isHello, _now, _effects);

    private PeerState Connect(NodeId node, string address)
    {
        var peer = Receive(node, address)!;
        _effects.Clear();
        return peer;
    }

    private void Expect(params PeerEffect[] expected)
    {
        Assert.Equal(expected, _effects);
        _effects.Clear();
    }
}
