using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>
/// All traffic between this node and the others, in frames over Akka.Remote, without Akka.Cluster's membership.
/// </summary>
/// <remarks>
/// <code>
///   state machines -> ToNodes -> one outbox per peer -> deferred flush -> LinkFrame -> peer's LinkActor
///   peer's LinkActor -> LinkFrame -> header check -> WireCodec -> replicas, coordinator, handoff, ring
/// </code>
/// Messages are batched per peer until the work already queued on the dispatcher is done, because cost depends on the
/// number of remote messages (measured: 1.7 to 3 times the throughput, with no added latency). Peers are addressed by
/// path without a uid and never watched: a watch can end in a quarantine that restarting the peer would not lift.
/// </remarks>
internal sealed class LinkActor : UntypedActor, IWithTimers
{
    private const int HeaderBytes = 1024;
    private const int MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HelloEvery = TimeSpan.FromSeconds(2);
    private readonly NodeWiring _wiring;
    private readonly ExtendedActorSystem _system;
    private readonly SortedDictionary<NodeId, Peer> _peers = [];
    private readonly List<Peer> _dirty = [];
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly ChunkAssembler<NodeId> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly FenceGate _gate;
    private readonly AddressBook _addresses;
    private readonly Effects _effects = new();
    private readonly RejectionLog _rejections;
    private readonly LinkTraffic _traffic;
    private readonly HandshakeTracker _handshakes;
    private readonly TimeSpan _reportEvery, _silenceTimeout;
    private readonly string _address;
    private byte[] _header;
    private readonly Action _flush;
    private Announce _announced = new(IslandActor.Describe(Cluster.Get(Context.System).SelfUniqueAddress), "");
    private ulong _transfers = NodeWiring.Entropy() >> 16;
    private bool _flushing;

    public LinkActor(NodeWiring wiring)
    {
        var self = Self;
        _flush = () => self.Tell(LinkFlush.Instance, ActorRefs.NoSender);
        _wiring = wiring;
        _system = (ExtendedActorSystem)Context.System;
        _rejections = new RejectionLog(wiring, "dynamo.link");
        _traffic = wiring.Telemetry.Link;
        _addresses = new AddressBook(wiring, _system);
        _handshakes = new HandshakeTracker(wiring);
        _gate = wiring.Machines.CreateFenceGate();
        _address = _system.Provider.DefaultAddress.ToString();
        _header = PeerFrameHeader.Make(wiring, _address);
        _reportEvery = wiring.Settings.PingEvery / 4;
        var silence = wiring.Settings.PingEvery * wiring.Settings.SuspectAfter;
        _silenceTimeout = silence;
        OnPeers([.. wiring.Ring.Members.Select(static m => m.Node).Where(node => node != wiring.Self)], []);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(Answered));
        Timers.StartPeriodicTimer(nameof(HelloTick), HelloTick.Instance, TimeSpan.Zero, HelloEvery);
        PublishPeers();
        if (_wiring.View is { } view) Self.Tell(view);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ToNodes many:
                foreach (var send in many.Messages) Enqueue(send);
                break;
            case Effect.Send send:
                Enqueue(send);
                break;
            case LinkFlush:
                _flushing = false;
                foreach (var peer in _dirty) SendFrame(peer);
                _dirty.Clear();
                break;
            case ClusterView view:
                _gate.OnView(view, _effects);
                ApplyEffects();
                // The gate needs the view first, to know from which peers records are not accepted yet.
                if (!view.Peers.SequenceEqual(_members) || !view.Departed.SequenceEqual(_departed.Keys)) OnMembers(view.Peers, view.Departed);
                break;
            case FromNode m:
                _gate.OnMessage(m.From, m.Message, _wiring.Clock.Now, _effects);
                ApplyEffects();
                break;
            case FromRemoteCluster remote:
                foreach (var received in remote.Messages)
                    if (_wiring.Machines.Admit(remote.Link, remote.From, received) is { IsNone: false } sender && _gate.Admits(sender, received, _effects)) _wiring.Deliver(sender, received);
                ApplyEffects();
                break;
            case LinkFrame frame:
                OnFrame(frame.Bytes.Span);
                break;
            case LinkChunk chunk:
                OnChunk(chunk.Bytes.Span);
                break;
            case LinkHello hello:
                OnHello(hello.Bytes.Span);
                break;
            case LinkRefusal rejection:
                OnRefusal(rejection.Bytes.Span);
                break;
            case ClusterKeys:
                _header = PeerFrameHeader.Make(_wiring, _address);
                break;
            case Answered answered:
                OnDialResult(answered);
                break;
            case Announce announce:
                _announced = announce;
                break;
            case HelloTick:
                _assembler.Expire(_wiring.Clock.Now);
                if (_handshakes.ShouldSendHello())
                    foreach (var peer in _peers.Values) SendHello(peer, wantsReply: _handshakes.IsQuiet);
                if (_handshakes.Check())
                    foreach (var peer in _peers.Values) Disconnect(peer);
                break;
        }
    }

    // ---- out ----

    private void Enqueue(Effect.Send send)
    {
        if (!_handshakes.IsQuiet && RemoteCluster.IsRemoteNode(send.To)) _wiring.Abroad.Tell(send with { Message = _gate.Stamp(send.To, send.Message) });
        if (_handshakes.IsQuiet || Find(send.To) is not { } peer) return;
        if (peer.Waiting.Count == 0) _dirty.Add(peer);
        var at = peer.Waiting.Entries.Length;
        WireCodec.Write(peer.Waiting.Entries, _gate.Stamp(send.To, send.Message));
        peer.Waiting.Add(at);
        var isOfRequest = send.Message.IsOfRequest();
        peer.HoldsRequests |= isOfRequest;
        _traffic.CountMessage(isOfRequest);
        if (peer.Waiting.IsFull)
        {
            SendFrame(peer);
            _dirty.Remove(peer);
        }

        if (_flushing || _dirty.Count == 0) return;
        _flushing = true;
        Context.Dispatcher.Schedule(_flush);
    }

    // Sends the gate's messages, including those for this node's own reaper.
    private void ApplyEffects()
    {
        foreach (var effect in _effects.List)
        {
            if (effect is not Effect.Send send) continue;
            if (send.To == _wiring.Self) _wiring.Deliver(_wiring.Self, send.Message);
            else Enqueue(send);
        }

        _effects.Clear();
    }

    private void SendFrame(Peer peer)
    {
        peer.Waiting.Flush((count, messages) => Send(peer, count, messages));
        peer.HoldsRequests = false;
    }

    // Delivery is best effort, so this always reports success.
    private bool Send(Peer peer, int count, ReadOnlySpan<byte> messages)
    {
        _writer.Clear();
        _writer.Raw(_header);
        WireCodec.WriteFrame(_writer, _wiring.Self, count, []);
        var bytes = GC.AllocateUninitializedArray<byte>(_writer.Length + messages.Length);
        _writer.Written.CopyTo(bytes);
        messages.CopyTo(bytes.AsSpan(_writer.Length));
        if (bytes.Length <= Chunks.MaxBytes) Send(peer, new LinkFrame(bytes));
        else SendChunks(peer, bytes.AsMemory(_header.Length));
        return true;
    }

    private void SendChunks(Peer peer, ReadOnlyMemory<byte> frame)
    {
        if (frame.Length > MaxTransferBytes)
        {
            _rejections.Note(
                "to send a message", _wiring.Self.Name, $"it has {frame.Length} bytes and {MaxTransferBytes} are allowed");
            return;
        }

        foreach (var chunk in Chunks.Split(++_transfers, frame, HeaderBytes))
            Send(peer, new LinkChunk(WithHeader(writer => writer.Raw(chunk))));
    }

    private void Send(Peer peer, object frame)
    {
        peer.Link.Tell(frame, ActorRefs.NoSender);
        _traffic.CountFrame(peer.HoldsRequests);
    }

    private void SendHello(Peer peer, bool wantsReply) => peer.Link.Tell(
        new LinkHello(WithHeader(new Hello(
            _announced.Process, _announced.Island, _wiring.HttpUrl, wantsReply, HeardRecently(peer), LearnedAddresses()).Write)),
        ActorRefs.NoSender);

    // A hello can wait behind large values, so any accepted message shows that the association works.
    private bool HeardRecently(Peer peer) => _wiring.Clock.Now - peer.LastHeard < HelloEvery * 2;

    private byte[] WithHeader(Action<WireWriter> body)
    {
        _writer.Clear();
        _writer.Raw(_header);
        body(_writer);
        return _writer.ToArray();
    }

    // ---- in ----

    private void OnFrame(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (ValidateSender(ref reader) is { } peer) Deliver(peer, bytes[reader.Position..]);
    }

    private void OnChunk(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (ValidateSender(ref reader) is not { } peer) return;
        _assembler.Add(peer.Node, bytes[reader.Position..], _wiring.Clock.Now, out var whole, out var error);
        if (error.Length > 0) _rejections.Note("a chunk", peer.Address, error);
        else if (whole is not null) Deliver(peer, whole);
    }

    private void OnHello(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (ValidateSender(ref reader, isHello: true) is not { } peer) return;
        var hello = Hello.Read(ref reader);
        reader.End();
        if (reader.Failed)
        {
            _rejections.Note("a hello", peer.Address, reader.Error!);
            return;
        }

        if (!peer.IsMember) return;
        _handshakes.OnHello(peer.Node, hello.HearsYou);
        foreach (var (node, address) in hello.LearnedAddresses)
            if (_peers.TryGetValue(node, out var other) && !other.HasIdentified && _addresses.IsUnlisted(node)) MoveTo(other, address);
        if (peer.Echo.OnGreeting(hello.HearsYou, _wiring.Clock.Now)) Reconnect(peer);
        if (hello.WantsReply) SendHello(peer, wantsReply: false);
        if (peer.HttpUrl != hello.HttpUrl)
        {
            peer.HttpUrl = hello.HttpUrl;
            PublishPeers();
        }

        _wiring.Islands.Tell(new PeerHello(peer.Node, peer.Address, hello));
    }

    // Connections made from both ends at once can leave Akka.Remote reading none of them (akka/akka-core#18975, #24393).
    private void Reconnect(Peer peer)
    {
        _wiring.Log(
            EventLevel.Warning, EventNames.LinkRenewed, "dynamo.link",
            $"{peer.Node} is sending messages but not receiving this node's: reconnecting to {peer.Address}.",
            ("peer", peer.Node), ("address", peer.Address));
        Disconnect(peer);
    }

    // Without a uid, Quarantine only closes the association and gates the address for retry-gate-closed-for.
    private void Disconnect(Peer peer)
    {
        if (Address.TryParse(peer.Address, out var address) && _system.Provider is IRemoteActorRefProvider remote)
            remote.Quarantine(address, null);
    }

    private void Deliver(Peer peer, ReadOnlySpan<byte> frame)
    {
        if (!WireCodec.TryReadFrame(frame, out var from, out var messages, out var error) || from != peer.Node)
        {
            _rejections.Note("a frame", peer.Address, error.Length > 0 ? error : $"it claims to be from {from}");
            return;
        }

        List<Message>? forCoordinator = null;
        foreach (var message in messages)
        {
            if (!FenceGate.IsSenderAllowed(message, peer.IsMember, peer.IsContact) || !_gate.Admits(from, message, _effects)) continue;
            // The coordinator has the busiest mailbox, so its messages are batched. The gate's are handled inline.
            var destination = message.RoomOf(out _);
            if (destination is MessageRoom.Gate or MessageRoom.FailureDetector) _gate.OnMessage(from, message, _wiring.Clock.Now, _effects);
            else if (destination == MessageRoom.Coordinator) (forCoordinator ??= []).Add(message);
            else _wiring.Deliver(from, message);
        }

        ApplyEffects();
        if (forCoordinator is not null) _wiring.Coordinator.Tell(new FromNodeBatch(from, forCoordinator));
    }

    // ---- peers and their addresses ----

    // Former members may query their membership status; all their other messages are dropped.
    private readonly SortedDictionary<NodeId, Peer> _departed = [];
    private IReadOnlyList<NodeId> _members = [];

    private void OnMembers(IReadOnlyList<NodeId> members, IReadOnlyList<NodeId> departed)
    {
        OnPeers(members, departed);
        _addresses.KeepOnly(members);
        PublishPeers();
    }

    // Only the name of a joining node is known. It reports its own address, as does an initial member that has moved.
    private void OnPeers(IReadOnlyList<NodeId> nodes, IReadOnlyList<NodeId> departed)
    {
        _members = nodes;
        // Contacts let a joining node discover the members when all initial members are gone.
        List<NodeId> contacts = [.. _wiring.Options.Contacts.Except(nodes).Except(departed).Where(node => node != _wiring.Self)];
        RetainOnly(_peers, [.. nodes, .. contacts]);
        RetainOnly(_departed, departed);
        foreach (var node in departed) _departed.TryAdd(node, new Peer(node, _silenceTimeout, HelloEvery * 3) { IsMember = false });
        foreach (var node in nodes.Concat(contacts))
        {
            if (!_peers.TryGetValue(node, out var peer))
            {
                _peers.Add(node, peer = new Peer(node, _silenceTimeout, HelloEvery * 3));
                if (_addresses.AddressOf(node) is { } address) MoveTo(peer, address);
            }

            peer.IsContact = contacts.Contains(node);
            peer.IsMember = !peer.IsContact;
        }

        _handshakes.OnMembers(nodes);
    }

    private void RetainOnly(SortedDictionary<NodeId, Peer> peers, IReadOnlyList<NodeId> nodes)
    {
        foreach (var gone in peers.Keys.Where(node => !nodes.Contains(node)).ToList())
            if (peers.Remove(gone, out var peer)) _dirty.Remove(peer);
    }

    private Peer? Find(NodeId node) => _peers.GetValueOrDefault(node) ?? _departed.GetValueOrDefault(node);

    // Only first-hand addresses are passed on.
    private List<KeyValuePair<NodeId, string>> LearnedAddresses() => [.. _peers.Values
        .Where(p => p.HasIdentified && _addresses.IsUnlisted(p.Node)).Select(static p => KeyValuePair.Create(p.Node, p.Address))];

    private void OnNewProcess(Peer peer, ReadOnlySpan<byte> address)
    {
        if (!peer.IsAt(address))
        {
            var moved = Encoding.UTF8.GetString(address);
            if (peer.Address.Length > 0)
                _wiring.Log(
                    EventLevel.Info, EventNames.NodeMoved, "dynamo.link", $"{peer.Node} is at {moved} now; it was at {peer.Address}.",
                    ("peer", peer.Node), ("address", moved));
            MoveTo(peer, moved);
            PublishPeers();
        }

        // Exchange hellos at once: a new process knows nothing about this one, and its own details may have changed.
        if (!peer.IsMember) return;
        SendHello(peer, wantsReply: true);
        // A restart loses the fence. If it went unnoticed, the peer would relearn the fence only after a dropped put.
        Enqueue(new Effect.Send(peer.Node, new FenceIs(_gate.Mine)));
    }

    // Switches to the address that the peer uses for itself, or logs that something else is listening there.
    private void OnDialResult(Answered answered)
    {
        var (dialled, by) = (answered.Called.ToString(), answered.By?.ToString());
        foreach (var peer in _peers.Values.Where(p => p.Address == dialled).ToList())
        {
            if (dialled == by)
            {
                if (peer.IsMember) _handshakes.OnConnection(peer.Node);
            }
            else if (by is null) _rejections.NoteAddress(peer.Node, dialled, answered.Fault);
            else if (by == _address) _rejections.NoteAddress(peer.Node, dialled, "this node itself answers there");
            else if (answered.By!.System != answered.Called.System) _rejections.NoteAddress(peer.Node, dialled, $"the actor system {by} answers there");
            else if (_peers.Values.FirstOrDefault(p => p != peer && p.HasIdentified && p.Address == by) is { } other)
                _rejections.NoteAddress(peer.Node, dialled, $"{other.Node} answers there");
            else
            {
                MoveTo(peer, by);
                PublishPeers();
                if (peer.IsMember) SendHello(peer, wantsReply: true);
            }
        }
    }

    private void MoveTo(Peer peer, string address)
    {
        peer.MoveTo(address, _addresses.LinkAt(address));
        if (peer.IsMember) _addresses.Learn(peer.Node, address);
    }

    private void PublishPeers() => _wiring.Peers = _peers.Values
        .Select(p => KeyValuePair.Create(p.Node, new PeerUrls(p.Address, p.HttpUrl)))
        .Append(KeyValuePair.Create(_wiring.Self, new PeerUrls(_address, _wiring.HttpUrl)))
        .ToImmutableSortedDictionary();

    // ---- sender validation ----

    private const int MaxReasonBytes = 500;
    private const string NotAMember = "it is no member of the ring";

    // Accepts only the current process of a member or former member. Rejections are logged on both nodes.
    private Peer? ValidateSender(ref WireReader reader, bool isHello = false)
    {
        var header = PeerFrameHeader.Read(ref reader);
        if (reader.Failed)
        {
            _rejections.Note("a frame", "somebody", reader.Error!);
            return null;
        }

        if (!_wiring.Keys.Accepts(header.Cluster))
        {
            if (isHello && Find(header.Node)?.Holder.Incarnation == header.Incarnation)
                _wiring.Islands.Tell(new HelloRejected(header.Node));
            return Reject(
                header, isHello, "it belongs to another cluster: the first members, partitions, target-n-val, name or key differ");
        }

        if (header.Node == _wiring.Self)
            return Reject(header, isHello, "it bears this node's own name");
        if (Find(header.Node) is not { } peer)
            return Reject(header, isHello, NotAMember);
        var now = _wiring.Clock.Now;
        switch (peer.Holder.Judge(header.Identity, header.Incarnation, now))
        {
            case NameHolder.Verdict.Superseded:
                return Reject(header, isHello, "a newer process has taken its place");
            case NameHolder.Verdict.Taken:
                ProbeHolder(peer, now);
                return Reject(header, isHello, $"its name is taken by the process at {peer.Address}");
            case NameHolder.Verdict.Contested:
                ProbeHolder(peer, now);
                return null;
            case NameHolder.Verdict.Newer:
                OnNewProcess(peer, header.Address);
                break;
        }

        peer.LastHeard = now;
        if (!peer.IsMember || now - peer.Reported < _reportEvery) return peer;
        peer.Reported = now;
        _wiring.RingActor.Tell(new Heard(peer.Node));
        return peer;
    }

    // Akka's heartbeats do not pass through here, so an idle peer is heard too rarely to defend its name unprompted.
    private void ProbeHolder(Peer peer, Instant now)
    {
        if (!peer.IsMember || now - peer.Probed < _reportEvery) return;
        peer.Probed = now;
        Enqueue(new Effect.Send(peer.Node, new Ping(0)));
    }

    private Peer? Reject(in PeerFrameHeader header, bool isHello, string reason)
    {
        var address = Encoding.UTF8.GetString(header.Address);
        // A node that is waiting to be joined is harmless, so it is not listed as rejected.
        if (isHello && reason != NotAMember) _handshakes.OnPeerRejected(
            header.Node, address, reason.EndsWith(address, StringComparison.Ordinal) ? "another process has its name and that address" : reason);
        if (isHello && address != _address)
            _addresses.LinkAt(address).Tell(new LinkRefusal(WithHeader(writer =>
            {
                writer.Text(reason);
                // Nodes of earlier versions read no further than the reason.
                writer.Text(_wiring.Founding.ClusterId);
            })), ActorRefs.NoSender);
        return _rejections.Note<Peer>("frames", $"{header.Node} at {address}", reason);
    }

    private void OnRefusal(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var header = PeerFrameHeader.Read(ref reader);
        var reason = reader.Text(MaxReasonBytes);
        var clusterId = reader.Remaining > 0 ? reader.Text(MaxReasonBytes) : "";
        if (reader.Failed) return;
        var by = $"{header.Node} at {Encoding.UTF8.GetString(header.Address)}";
        // The rejection is for another process that claims this node's name and address. This relies on the wording of
        // the "name is taken" reason, which must end with the address in every release.
        if (reason.EndsWith(_address, StringComparison.Ordinal)) _rejections.NoteDuplicateName(by);
        else _rejections.NoteRejectedByPeer(by, Find(header.Node) is { IsMember: true }
            ? _handshakes.OnRejection(header.Node, reason, header.Cluster, clusterId) : reason);
    }
}
