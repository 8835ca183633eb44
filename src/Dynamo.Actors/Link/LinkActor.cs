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
///   machines -> ToNodes -> one writer per peer -. Flush (behind what waits for a thread) -> LinkFrame -> peer's link
///   peer's link -> LinkFrame -> head checked -> Core's codec -> replicas, coordinator, handoff, ring
/// </code>
/// Messages are gathered per peer until everything is done that waits for a thread now, because the number of remote messages is the
/// cost (measured: 1.7 to 3 times the throughput, at no latency). Peers are addressed by path without uid and never watched:
/// a watch ends in a quarantine that no restart of the peer would lift.
/// </remarks>
internal sealed class LinkActor : UntypedActor, IWithTimers
{
    private const int HeadBytes = 1024;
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
    private readonly AddressBook _book;
    private readonly Effects _effects = new();
    private readonly Refusals _refusals;
    private readonly LinkTraffic _traffic;
    private readonly Reception _reception;
    private readonly TimeSpan _reportEvery, _silence;
    private readonly string _address;
    private byte[] _head;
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
        _refusals = new Refusals(wiring, "dynamo.link");
        _traffic = wiring.Telemetry.Link;
        _book = new AddressBook(wiring, _system);
        _reception = new Reception(wiring);
        _gate = wiring.Machines.Gate();
        _address = _system.Provider.DefaultAddress.ToString();
        _head = LinkHead.Make(wiring, _address);
        _reportEvery = wiring.Settings.PingEvery / 4;
        var silence = wiring.Settings.PingEvery * wiring.Settings.SuspectAfter;
        _silence = silence;
        OnPeers([.. wiring.Ring.Members.Select(static m => m.Node).Where(node => node != wiring.Self)], []);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(Answered));
        Timers.StartPeriodicTimer(nameof(LinkGreeting), LinkGreeting.Instance, TimeSpan.Zero, HelloEvery);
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
                CarryOut();
                // After the view, which says from whom among them no record is taken yet.
                if (!view.Peers.SequenceEqual(_members) || !view.Departed.SequenceEqual(_departed.Keys)) OnMembers(view.Peers, view.Departed);
                break;
            case FromNode m:
                _gate.OnMessage(m.From, m.Message, _wiring.Clock.Now, _effects);
                CarryOut();
                break;
            case FromAbroad said:
                foreach (var heard in said.Messages)
                    if (_wiring.Machines.Admit(said.Link, said.From, heard) is { IsNone: false } sender && _gate.Admits(sender, heard, _effects)) _wiring.Deliver(sender, heard);
                CarryOut();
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
            case LinkRefusal refusal:
                OnRefusal(refusal.Bytes.Span);
                break;
            case ClusterKeys:
                _head = LinkHead.Make(_wiring, _address);
                break;
            case Answered answered:
                OnAnswered(answered);
                break;
            case Announce announce:
                _announced = announce;
                break;
            case LinkGreeting:
                _assembler.Expire(_wiring.Clock.Now);
                if (_reception.MayGreet())
                    foreach (var peer in _peers.Values) Greet(peer, wantsReply: _reception.IsQuiet);
                if (_reception.Check())
                    foreach (var peer in _peers.Values) Disconnect(peer);
                break;
        }
    }

    // ---- out ----

    private void Enqueue(Effect.Send send)
    {
        if (!_reception.IsQuiet && Abroad.IsOne(send.To)) _wiring.Abroad.Tell(send with { Message = _gate.Stamp(send.To, send.Message) });
        if (_reception.IsQuiet || Find(send.To) is not { } peer) return;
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

    // What the gate wants said, to this node's own reaper as well.
    private void CarryOut()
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

    // What the network loses is lost, whether this node knows of it or not.
    private bool Send(Peer peer, int count, ReadOnlySpan<byte> messages)
    {
        _writer.Clear();
        _writer.Raw(_head);
        WireCodec.WriteFrame(_writer, _wiring.Self, count, []);
        var bytes = GC.AllocateUninitializedArray<byte>(_writer.Length + messages.Length);
        _writer.Written.CopyTo(bytes);
        messages.CopyTo(bytes.AsSpan(_writer.Length));
        if (bytes.Length <= Chunks.MaxBytes) Send(peer, new LinkFrame(bytes));
        else SendChunks(peer, bytes.AsMemory(_head.Length));
        return true;
    }

    private void SendChunks(Peer peer, ReadOnlyMemory<byte> frame)
    {
        if (frame.Length > MaxTransferBytes)
        {
            _refusals.Note(
                "to send a message", _wiring.Self.Name, $"it has {frame.Length} bytes and {MaxTransferBytes} are allowed");
            return;
        }

        foreach (var chunk in Chunks.Split(++_transfers, frame, HeadBytes))
            Send(peer, new LinkChunk(Headed(writer => writer.Raw(chunk))));
    }

    private void Send(Peer peer, object frame)
    {
        peer.Link.Tell(frame, ActorRefs.NoSender);
        _traffic.CountFrame(peer.HoldsRequests);
    }

    private void Greet(Peer peer, bool wantsReply) => peer.Link.Tell(
        new LinkHello(Headed(new Hello(
            _announced.Process, _announced.Island, _wiring.HttpUrl, wantsReply, Hears(peer), Whereabouts()).Write)),
        ActorRefs.NoSender);

    // A hello can wait behind large values, so any accepted message shows that the association works.
    private bool Hears(Peer peer) => _wiring.Clock.Now - peer.LastHeard < HelloEvery * 2;

    private byte[] Headed(Action<WireWriter> body)
    {
        _writer.Clear();
        _writer.Raw(_head);
        body(_writer);
        return _writer.ToArray();
    }

    // ---- in ----

    private void OnFrame(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (SpeakerOf(ref reader) is { } peer) Deliver(peer, bytes[reader.Position..]);
    }

    private void OnChunk(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (SpeakerOf(ref reader) is not { } peer) return;
        _assembler.Add(peer.Node, bytes[reader.Position..], _wiring.Clock.Now, out var whole, out var error);
        if (error.Length > 0) _refusals.Note("a chunk", peer.Address, error);
        else if (whole is not null) Deliver(peer, whole);
    }

    private void OnHello(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (SpeakerOf(ref reader, isHello: true) is not { } peer) return;
        var hello = Hello.Read(ref reader);
        reader.End();
        if (reader.Failed)
        {
            _refusals.Note("a hello", peer.Address, reader.Error!);
            return;
        }

        if (!peer.IsMember) return;
        _reception.OnGreeting(peer.Node, hello.HearsYou);
        foreach (var (node, address) in hello.Whereabouts)
            if (_peers.TryGetValue(node, out var other) && !other.HasSpoken && _book.IsUnlisted(node)) MoveTo(other, address);
        if (peer.Echo.OnGreeting(hello.HearsYou, _wiring.Clock.Now)) Reconnect(peer);
        if (hello.WantsReply) Greet(peer, wantsReply: false);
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
            $"{peer.Node} can be heard but does not hear this node: the link to {peer.Address} is made anew.",
            ("peer", peer.Node), ("address", peer.Address));
        Disconnect(peer);
    }

    // Without a uid "quarantine" only closes what there is and gates the address for retry-gate-closed-for.
    private void Disconnect(Peer peer)
    {
        if (Address.TryParse(peer.Address, out var address) && _system.Provider is IRemoteActorRefProvider remote)
            remote.Quarantine(address, null);
    }

    private void Deliver(Peer peer, ReadOnlySpan<byte> frame)
    {
        if (!WireCodec.TryReadFrame(frame, out var from, out var messages, out var error) || from != peer.Node)
        {
            _refusals.Note("a frame", peer.Address, error.Length > 0 ? error : $"it says it is of {from}");
            return;
        }

        List<Message>? forCoordinator = null;
        foreach (var message in messages)
        {
            if (!FenceGate.MaySpeak(message, peer.IsMember, peer.IsContact) || !_gate.Admits(from, message, _effects)) continue;
            // One entry in the busiest mailbox for all of them, and none for what is answered here.
            var room = message.RoomOf(out _);
            if (room is MessageRoom.Gate or MessageRoom.FailureDetector) _gate.OnMessage(from, message, _wiring.Clock.Now, _effects);
            else if (room == MessageRoom.Coordinator) (forCoordinator ??= []).Add(message);
            else _wiring.Deliver(from, message);
        }

        CarryOut();
        if (forCoordinator is not null) _wiring.Coordinator.Tell(new FromNodeBatch(from, forCoordinator));
    }

    // Who is spoken to, and where they are.

    // They are told what has become of them when they ask, and nothing else of theirs passes.
    private readonly SortedDictionary<NodeId, Peer> _departed = [];
    private IReadOnlyList<NodeId> _members = [];

    private void OnMembers(IReadOnlyList<NodeId> members, IReadOnlyList<NodeId> departed)
    {
        OnPeers(members, departed);
        _book.KeepOnly(members);
        PublishPeers();
    }

    // A node that joins is known by its name alone; where it is it says itself, as a founding member does that has moved.
    private void OnPeers(IReadOnlyList<NodeId> nodes, IReadOnlyList<NodeId> departed)
    {
        _members = nodes;
        // Through them a node that is to join hears of the members, when the first ones have all gone.
        List<NodeId> contacts = [.. _wiring.Options.Contacts.Except(nodes).Except(departed).Where(node => node != _wiring.Self)];
        Keep(_peers, [.. nodes, .. contacts]);
        Keep(_departed, departed);
        foreach (var node in departed) _departed.TryAdd(node, new Peer(node, _silence, HelloEvery * 3) { IsMember = false });
        foreach (var node in nodes.Concat(contacts))
        {
            if (!_peers.TryGetValue(node, out var peer))
            {
                _peers.Add(node, peer = new Peer(node, _silence, HelloEvery * 3));
                if (_book.AddressOf(node) is { } address) MoveTo(peer, address);
            }

            peer.IsContact = contacts.Contains(node);
            peer.IsMember = !peer.IsContact;
        }

        _reception.OnMembers(nodes);
    }

    private void Keep(SortedDictionary<NodeId, Peer> peers, IReadOnlyList<NodeId> nodes)
    {
        foreach (var gone in peers.Keys.Where(node => !nodes.Contains(node)).ToList())
            if (peers.Remove(gone, out var peer)) _dirty.Remove(peer);
    }

    private Peer? Find(NodeId node) => _peers.GetValueOrDefault(node) ?? _departed.GetValueOrDefault(node);

    // Only what they have said themselves.
    private List<KeyValuePair<NodeId, string>> Whereabouts() => [.. _peers.Values
        .Where(p => p.HasSpoken && _book.IsUnlisted(p.Node)).Select(static p => KeyValuePair.Create(p.Node, p.Address))];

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

        // A new process knows nothing of this one yet, and its island and HTTP address are worth knowing at once.
        if (!peer.IsMember) return;
        Greet(peer, wantsReply: true);
        // It has forgotten the mark, and back before anybody missed it, it would hear it only in return for a put that is lost.
        Enqueue(new Effect.Send(peer.Node, new FenceIs(_gate.Mine)));
    }

    // A peer is told things at the address that it knows itself by, however the configuration spells that. Whoever else answers there is named.
    private void OnAnswered(Answered answered)
    {
        var (called, by) = (answered.Called.ToString(), answered.By?.ToString());
        foreach (var peer in _peers.Values.Where(p => p.Address == called).ToList())
        {
            if (called == by)
            {
                if (peer.IsMember) _reception.OnConnection(peer.Node);
            }
            else if (by is null) _refusals.NoteAddress(peer.Node, called, answered.Fault);
            else if (by == _address) _refusals.NoteAddress(peer.Node, called, "this node itself answers there");
            else if (answered.By!.System != answered.Called.System) _refusals.NoteAddress(peer.Node, called, $"the actor system {by} answers there");
            else if (_peers.Values.FirstOrDefault(p => p != peer && p.HasSpoken && p.Address == by) is { } other)
                _refusals.NoteAddress(peer.Node, called, $"{other.Node} answers there");
            else
            {
                MoveTo(peer, by);
                PublishPeers();
                if (peer.IsMember) Greet(peer, wantsReply: true);
            }
        }
    }

    private void MoveTo(Peer peer, string address)
    {
        peer.MoveTo(address, _book.LinkAt(address));
        if (peer.IsMember) _book.Learn(peer.Node, address);
    }

    private void PublishPeers() => _wiring.Peers = _peers.Values
        .Select(p => KeyValuePair.Create(p.Node, new PeerFacts(p.Address, p.HttpUrl)))
        .Append(KeyValuePair.Create(_wiring.Self, new PeerFacts(_address, _wiring.HttpUrl)))
        .ToImmutableSortedDictionary();

    // Who is listened to, and what those are told who are not.

    private const int MaxReasonBytes = 500;
    private const string NoMember = "it is no member of the ring";

    // Whoever is allowed to speak: the present process of a member, or of a node that was one. Everybody else is refused in a
    // line of the log, here and there.
    private Peer? SpeakerOf(ref WireReader reader, bool isHello = false)
    {
        var head = LinkHead.Read(ref reader);
        if (reader.Failed)
        {
            _refusals.Note("a frame", "somebody", reader.Error!);
            return null;
        }

        if (!_wiring.Keys.Takes(head.Cluster))
        {
            if (isHello && Find(head.Node)?.Holder.Incarnation == head.Incarnation)
                _wiring.Islands.Tell(new HelloRejected(head.Node));
            return Refuse(
                head, isHello, "it belongs to another cluster: the first members, partitions, target-n-val, name or key differ");
        }

        if (head.Node == _wiring.Self)
            return Refuse(head, isHello, "it bears this node's own name");
        if (Find(head.Node) is not { } peer)
            return Refuse(head, isHello, NoMember);
        var now = _wiring.Clock.Now;
        switch (peer.Holder.Judge(head.Identity, head.Incarnation, now))
        {
            case NameHolder.Verdict.Superseded:
                return Refuse(head, isHello, "a newer process has taken its place");
            case NameHolder.Verdict.Taken:
                ProbeHolder(peer, now);
                return Refuse(head, isHello, $"its name is taken by the process at {peer.Address}");
            case NameHolder.Verdict.Contested:
                ProbeHolder(peer, now);
                return null;
            case NameHolder.Verdict.Newer:
                OnNewProcess(peer, head.Address);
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

    private Peer? Refuse(in LinkHead head, bool isHello, string reason)
    {
        var address = Encoding.UTF8.GetString(head.Address);
        // Who waits to be joined is known by its name to whoever has started it, and is in nobody's way.
        if (isHello && reason != NoMember) _reception.OnStranger(
            head.Node, address, reason.EndsWith(address, StringComparison.Ordinal) ? "another process has its name and that address" : reason);
        if (isHello && address != _address)
            _book.LinkAt(address).Tell(new LinkRefusal(Headed(writer =>
            {
                writer.Text(reason);
                // Nodes of earlier versions read no further than the reason.
                writer.Text(_wiring.Founding.ClusterId);
            })), ActorRefs.NoSender);
        return _refusals.Note<Peer>("frames", $"{head.Node} at {address}", reason);
    }

    private void OnRefusal(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var head = LinkHead.Read(ref reader);
        var reason = reader.Text(MaxReasonBytes);
        var founding = reader.Remaining > 0 ? reader.Text(MaxReasonBytes) : "";
        if (reader.Failed) return;
        var by = $"{head.Node} at {Encoding.UTF8.GetString(head.Address)}";
        // Meant for a process that gives this node's name and address for its own: what it is told comes here.
        if (reason.EndsWith(_address, StringComparison.Ordinal)) _refusals.NoteNamesake(by);
        else _refusals.NoteOwn(by, Find(head.Node) is { IsMember: true }
            ? _reception.OnRefusal(head.Node, reason, head.Cluster, founding) : reason);
    }
}
