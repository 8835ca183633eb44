using System.Collections.Immutable;
using Dynamo.Core.Failure;
using Dynamo.Core.Membership;
using static Dynamo.Core.Peers.PeerEffect;

namespace Dynamo.Core.Peers;

/// <summary>The state machine that decides which processes count as peers, and at which addresses.</summary>
/// <remarks>
/// Nodes exchange a <see cref="PeerHello"/> every <see cref="HelloEvery"/>. A message is accepted only from the current
/// process of a known node of this cluster. A rejected hello gets a response, so that both nodes log the reason.
/// An unknown node with the cluster key may send only the membership, of which this node may have lost its copy.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="ownAddress">The address of this node's actor system.</param>
/// <param name="clusterId">The cluster's <see cref="BootstrapConfig.ClusterId"/>.</param>
/// <param name="seeds">The nodes from which a joining node may learn the membership.</param>
/// <param name="addresses">The known addresses.</param>
/// <param name="settings">The node's settings.</param>
internal sealed class PeerConnections(
    NodeId self, string ownAddress, string clusterId, IEnumerable<NodeId> seeds, AddressBook addresses,
    NodeSettings settings)
{
    public static readonly TimeSpan HelloEvery = TimeSpan.FromSeconds(2);
    private const int MaxUnknownNodes = 16;
    private static readonly TimeSpan RedirectTimeout = HelloEvery * 3;
    private readonly TimeSpan _reportEvery = settings.PingEvery / 4;
    private readonly HandshakeTracker _handshakes = new(self);
    private readonly SortedDictionary<NodeId, PeerState> _peers = [];

    // Former members may query their membership status; all their other messages are dropped.
    private readonly SortedDictionary<NodeId, PeerState> _departed = [];
    private readonly SortedDictionary<NodeId, PeerState> _unknown = [];
    private IReadOnlyList<NodeId>? _members;
    private string? _reportedRejection;

    public required ClusterKeys Keys { get; set; }

    /// <summary>Whether to send no hellos, which would make the members route requests to this node.</summary>
    public bool HasDiverged { get; set; }

    /// <summary>The addresses of the first few nodes that have sent a hello while waiting to be joined.</summary>
    public ImmutableSortedDictionary<NodeId, string> Waiting { get; private set; } =
        ImmutableSortedDictionary<NodeId, string>.Empty;

    /// <summary>The other members, and the seed nodes.</summary>
    public IEnumerable<PeerState> Peers => _peers.Values;

    /// <inheritdoc cref="HandshakeTracker.IsQuiet"/>
    public bool IsQuiet => _handshakes.IsQuiet;

    /// <inheritdoc cref="HandshakeTracker.RejectedPeers"/>
    public List<RefusedNode> RejectedPeers => _handshakes.RejectedPeers;

    /// <summary>The addresses to pass on in hellos: unconfigured ones that their nodes reported.</summary>
    public List<KeyValuePair<NodeId, string>> LearnedAddresses => [.. _peers.Values
        .Where(peer => peer is { IsIdentified: true, IsRedirected: false } && addresses.IsUnconfigured(peer.Node))
        .Select(static peer => KeyValuePair.Create(peer.Node, peer.Address))];

    /// <summary>Returns a member, seed node, former member or recent unknown sender; otherwise null.</summary>
    public PeerState? Find(NodeId node) => FindKnown(node) ?? _unknown.GetValueOrDefault(node);

    /// <summary>Sets the other members, and the former ones.</summary>
    public void OnMembers(IReadOnlyList<NodeId> members, IReadOnlyList<NodeId> departed, List<PeerEffect> effects)
    {
        if (_members is not null && members.SequenceEqual(_members) && departed.SequenceEqual(_departed.Keys)) return;
        // The first list may predate the stored membership, so it must not discard stored addresses.
        if (_members is not null) addresses.KeepOnly(members);
        _members = members;
        // Seed nodes let a joining node discover the members when all initial members are gone.
        List<NodeId> contacts = [.. seeds.Except(members).Except(departed).Where(node => node != self)];
        foreach (var node in _peers.Keys.Except(members).Except(contacts).ToList()) _peers.Remove(node);
        foreach (var node in _departed.Keys.Except(departed).ToList()) _departed.Remove(node);
        foreach (var node in departed) _departed.TryAdd(node, NewPeer(node));
        foreach (var node in members.Concat(contacts))
        {
            if (!_peers.TryGetValue(node, out var peer))
            {
                _peers.Add(node, peer = NewPeer(node));
                // A joining node has no address until it reports its own.
                if (addresses.AddressOf(node) is { } address) peer.MoveTo(address);
            }

            peer.IsContact = contacts.Contains(node);
            peer.IsMember = !peer.IsContact;
        }

        _handshakes.OnMembers(members);
        effects.Add(new PublishPeers());
    }

    /// <summary>Sends the periodic hellos. Call this every <see cref="HelloEvery"/>.</summary>
    public void OnTime(Instant now, List<PeerEffect> effects)
    {
        foreach (var peer in _peers.Values) RetryWrongAddress(peer, now, effects);
        if (!HasDiverged && _handshakes.ShouldSendHello(now))
            foreach (var peer in _peers.Values) effects.Add(HelloFor(peer, wantsReply: IsQuiet, now));
        var hasBecomeQuiet = _handshakes.OnTime(now);
        ReportAcceptanceChange(now, effects);
        if (hasBecomeQuiet) effects.AddRange(_peers.Values.Select(static peer => new Disconnect(peer.Address)));
    }

    /// <summary>Sends hellos at once, because commands cannot reach this node until its peers have its URL.</summary>
    public void OnHttpUrlChanged(Instant now, List<PeerEffect> effects)
    {
        if (HasDiverged || IsQuiet) return;
        foreach (var peer in _peers.Values) effects.Add(HelloFor(peer, wantsReply: false, now));
    }

    /// <summary>Checks the header of a frame or hello. Returns the sender, or null to drop the input.</summary>
    public PeerState? OnHeader(in PeerFrameHeader header, bool isHello, Instant now, List<PeerEffect> effects)
    {
        var peer = FindKnown(header.Node);
        PeerRejection rejection;
        var isListed = true;
        if (!Keys.Accepts(header.ClusterHash))
        {
            if (isHello && peer?.Holder.Incarnation == header.Incarnation) effects.Add(new ReportLost(header.Node));
            rejection = new(PeerRejectionCode.OtherCluster);
        }
        else if (header.Node == self) rejection = new(PeerRejectionCode.SameName);
        else if (peer is null)
        {
            if (!isHello) return AcceptUnknown(header, now, effects);
            rejection = new(PeerRejectionCode.NotAMember);
            if (Waiting.Count < MaxUnknownNodes) Waiting = Waiting.SetItem(header.Node, header.Address);
            // A node that is waiting to be joined is harmless.
            isListed = false;
        }
        else
        {
            switch (peer.Holder.Judge(header.StoreId, header.Incarnation, now))
            {
                case NameHolder.Verdict.Superseded:
                    rejection = new(PeerRejectionCode.Superseded);
                    break;
                case NameHolder.Verdict.Taken:
                    ProbeHolder(peer, now, effects);
                    // Until the holder responds, this may be its successor on an empty data directory. At the holder's
                    // address, that successor would take the rejection for a warning about a duplicate.
                    isListed = peer.Claims.OnClaim(now);
                    if (!isListed && peer.IsAt(header.AddressUtf8)) return null;
                    rejection = new(PeerRejectionCode.NameTaken, peer.Address);
                    break;
                case NameHolder.Verdict.Contested:
                    ProbeHolder(peer, now, effects);
                    return null;
                case NameHolder.Verdict.Newer:
                    OnNewProcess(peer, header, now, effects);
                    return Accept(peer, now, effects);
                default:
                    peer.Claims.OnHolderHeard();
                    if (peer.IsRedirected) UseReportedAddress(peer, header, effects);
                    return Accept(peer, now, effects);
            }
        }

        Reject(header, isHello, rejection, isListed, now, effects);
        return null;
    }

    /// <summary>Handles a hello whose header was accepted. Returns false if it is ignored.</summary>
    public bool OnHello(PeerState peer, PeerHello hello, Instant now, List<PeerEffect> effects)
    {
        if (!peer.IsMember) return false;
        _handshakes.OnHello(peer.Node, hello.HearsYou, now);
        ReportAcceptanceChange(now, effects);
        foreach (var (node, address) in hello.LearnedAddresses)
            if (_peers.TryGetValue(node, out var other) && !other.IsIdentified && addresses.IsUnconfigured(node))
                MoveTo(other, address);
        // Connections made from both ends at once can leave Akka.Remote reading none of them
        // (akka/akka-core#18975, #24393).
        if (peer.OneWayDetector.OnGreeting(hello.HearsYou, now))
            effects.AddRange([new LogOneWay(peer.Node, peer.Address), new Disconnect(peer.Address)]);
        if (hello.WantsReply) effects.Add(HelloFor(peer, wantsReply: false, now));
        if (peer.HttpUrl != hello.HttpUrl) effects.Add(new PublishPeers());
        peer.HttpUrl = hello.HttpUrl;
        return true;
    }

    /// <summary>Handles a peer's rejection of a hello. Earlier releases send no <c>peerClusterId</c>.</summary>
    public void OnRejection(
        in PeerFrameHeader header, string reason, string? peerClusterId, Instant now, List<PeerEffect> effects)
    {
        var sender = $"{header.Node} at {header.Address}";
        // If this node is the holder, the rejection was meant for another process that claims its name and address.
        if (PeerRejection.ParseNameTaken(reason)?.HolderAddress == ownAddress)
        {
            effects.Add(new LogDuplicateName(sender));
            return;
        }

        if (Find(header.Node) is { IsMember: true })
        {
            var hasOtherKey = header.ClusterHash != Keys.PrimaryHash && peerClusterId == clusterId;
            reason = _handshakes.OnRejectedBy(header.Node, reason, hasOtherKey, !Keys.Accepts(header.ClusterHash), now);
            ReportAcceptanceChange(now, effects);
        }

        effects.Add(new LogRejectedBy(sender, reason));
    }

    /// <summary>Handles the refusal of a connection by an actor system that has quarantined this one.</summary>
    /// <remarks>
    /// A member quarantines a process whose name another one has taken over, so its rejection could not be delivered.
    /// The process must not rejoin by itself: tombstones that it has missed may have been reaped in the meantime.
    /// </remarks>
    public void OnQuarantined(string byAddress, Instant now, List<PeerEffect> effects)
    {
        foreach (var peer in _peers.Values.Where(peer => peer.IsMember && peer.Address == byAddress))
        {
            // A member that reaches this node under another node's stale address quarantines it for that address only,
            // and reports that in the same way. A real quarantine ends the messages of a member that used to send them.
            if (!peer.IsIdentified || now - peer.LastMessageAt < Acceptance.YesHolds) continue;
            _handshakes.OnRejectedBy(peer.Node, PeerRejection.Quarantined, hasOtherKey: false, isMutual: false, now);
            effects.Add(new LogRejectedBy($"{peer.Node} at {byAddress}", PeerRejection.Quarantined));
        }

        ReportAcceptanceChange(now, effects);
    }

    /// <summary>Handles a connection to a system that reports <paramref name="actual"/> as its own address.</summary>
    /// <remarks>Akka.Remote delivers a message only if it is addressed exactly as the receiver reports.</remarks>
    public void OnConnected(string dialled, string actual, Instant now, List<PeerEffect> effects)
    {
        foreach (var peer in _peers.Values.Where(peer => peer.Address == dialled).ToList())
        {
            if (dialled == actual)
            {
                peer.HasWrongConnection = false;
                if (peer.IsMember) _handshakes.OnConnection(peer.Node, now);
            }
            else if (actual == ownAddress) OnWrongConnection(peer, "this node itself is listening there", effects);
            else if (_peers.Values.FirstOrDefault(p => p.IsIdentified && p.Address == actual) is { } other)
                OnWrongConnection(peer, $"{other.Node} is listening there", effects);
            else
            {
                // This is either another spelling of the peer's address, or a node that has inherited its IP address.
                peer.Redirect(actual, now);
                effects.Add(new PublishPeers());
                if (peer.IsMember) effects.Add(HelloFor(peer, wantsReply: true, now));
            }
        }
    }

    /// <summary>Handles a connection to a server that is not a node. <paramref name="reason"/> is a clause.</summary>
    public void OnWrongServer(string dialled, string reason, List<PeerEffect> effects)
    {
        foreach (var peer in _peers.Values.Where(peer => peer.Address == dialled))
            OnWrongConnection(peer, reason, effects);
    }

    private static void OnWrongConnection(PeerState peer, string reason, List<PeerEffect> effects)
    {
        peer.HasWrongConnection = true;
        effects.Add(new LogWrongAddress(peer.Node, peer.Address, reason));
    }

    // Akka.Remote keeps a connection to the wrong actor system open, and only a new connection resolves the host name
    // again. Closing it on the timer limits the rate of attempts while the address stays wrong.
    private static void RetryWrongAddress(PeerState peer, Instant now, List<PeerEffect> effects)
    {
        if (peer.ExpireRedirect(RedirectTimeout, now)) effects.Add(new PublishPeers());
        else if (!peer.HasWrongConnection) return;
        peer.HasWrongConnection = false;
        effects.Add(new Disconnect(peer.Address));
    }

    private PeerState? FindKnown(NodeId node) => _peers.GetValueOrDefault(node) ?? _departed.GetValueOrDefault(node);

    // The address is kept only to respond. The sender does not become the holder of the name.
    private PeerState AcceptUnknown(in PeerFrameHeader header, Instant now, List<PeerEffect> effects)
    {
        if (!_unknown.TryGetValue(header.Node, out var peer))
        {
            if (_unknown.Count == MaxUnknownNodes)
                _unknown.Remove(_unknown.Values.MinBy(static other => other.LastMessageAt.Microseconds)!.Node);
            _unknown.Add(header.Node, peer = NewPeer(header.Node));
            peer.IsContact = true;
        }

        if (!peer.IsAt(header.AddressUtf8))
        {
            peer.MoveTo(header.Address);
            effects.Add(new PublishPeers());
        }

        return Accept(peer, now, effects);
    }

    private PeerState NewPeer(NodeId node) => new(node, settings.PingEvery * settings.SuspectAfter, HelloEvery * 3);

    private PeerState Accept(PeerState peer, Instant now, List<PeerEffect> effects)
    {
        peer.LastMessageAt = now;
        if (!peer.IsMember || now - peer.ReportedAt < _reportEvery) return peer;
        peer.ReportedAt = now;
        effects.Add(new ReportAlive(peer.Node));
        return peer;
    }

    private void Reject(
        in PeerFrameHeader header, bool isHello, PeerRejection rejection, bool isListed, Instant now,
        List<PeerEffect> effects)
    {
        var address = header.Address;
        var text = rejection.HolderAddress == address ? PeerRejection.NameAndAddressTaken : rejection.Text;
        if (isHello && isListed) _handshakes.OnPeerRejected(new RefusedNode(header.Node, address, text), now);
        if (isHello && address != ownAddress) effects.Add(new SendRejection(address, rejection));
        effects.Add(new LogRejectedPeer($"{header.Node} at {address}", rejection));
    }

    private void OnNewProcess(PeerState peer, in PeerFrameHeader header, Instant now, List<PeerEffect> effects)
    {
        peer.Claims.OnNewHolder();
        _handshakes.OnPeerAccepted(peer.Node, header.Address);
        UseReportedAddress(peer, header, effects);
        effects.Add(new PublishPeers());
        if (!peer.IsMember) return;
        // Exchange hellos at once: a new process knows nothing about this one, and its own details may have changed.
        // A new member rejects requests until a hello confirms that it is no longer rejected itself.
        effects.Add(new SendHello(peer.Address, WantsReply: true, HearsYou: true));
        // A restart loses the fence. If it went unnoticed, the peer would relearn the fence only after a dropped put.
        effects.Add(new SendFence(peer.Node));
    }

    private void UseReportedAddress(PeerState peer, in PeerFrameHeader header, List<PeerEffect> effects)
    {
        var hasMoved = !peer.IsAt(header.AddressUtf8);
        if (hasMoved && peer.Address.Length > 0) effects.Add(new LogMoved(peer.Node, peer.Address, header.Address));
        if (hasMoved || peer.IsRedirected) MoveTo(peer, header.Address);
        if (hasMoved) effects.Add(new PublishPeers());
    }

    // Akka's heartbeats do not pass through here, so an idle holder sends too rarely to keep its name unless pinged.
    private void ProbeHolder(PeerState peer, Instant now, List<PeerEffect> effects)
    {
        if (!peer.IsMember || now - peer.ProbedAt < _reportEvery) return;
        peer.ProbedAt = now;
        effects.Add(new Send(peer.Node, new Ping(0)));
    }

    // A hello can wait behind large values, so any accepted message shows that the connection works.
    private static SendHello HelloFor(PeerState peer, bool wantsReply, Instant now) =>
        new(peer.Address, wantsReply, HearsYou: now - peer.LastMessageAt < HelloEvery * 2);

    private void MoveTo(PeerState peer, string address)
    {
        peer.MoveTo(address);
        if (peer.IsMember) addresses.Learn(peer.Node, address);
    }

    private void ReportAcceptanceChange(Instant now, List<PeerEffect> effects)
    {
        var rejection = _handshakes.Rejection(now);
        if (rejection != _reportedRejection) effects.Add(new ReportAcceptance(_reportedRejection = rejection));
    }
}
