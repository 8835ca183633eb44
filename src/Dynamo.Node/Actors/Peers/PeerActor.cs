using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Cluster;
using Akka.Dispatch;
using Akka.Remote;
using Dynamo.Core;
using Dynamo.Core.Composition;
using Dynamo.Core.Peers;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>
/// All traffic between this node and the others, in frames over Akka.Remote, without Akka.Cluster's membership.
/// </summary>
/// <remarks>
/// <code>
///   state machines -> ToNodes -> one outbox per peer -> deferred flush -> PeerFrame -> peer's PeerActor
///   peer's PeerActor -> PeerFrame -> header check -> WireCodec -> replicas, coordinator, handoff, ring
/// </code>
/// <see cref="PeerConnections"/> decides which senders are accepted.
/// Messages are batched per peer until the work already queued on the dispatcher is done, because cost depends on the
/// number of remote messages (measured: 1.7 to 3 times the throughput); see also <see cref="FramePacing"/>. Peers are
/// addressed by path without a uid and never watched: a watch can end in a quarantine that outlasts the peer's restart.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "PostStop disposes of the timer.")]
internal sealed class PeerActor : UntypedActor, IWithTimers
{
    /// <summary>The actor's name, by which nodes of every release address it.</summary>
    public const string Name = "link";

    private const string LogSource = "dynamo.link";
    private const int HeaderBytes = 1024, MaxReasonBytes = 500, MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);
    private readonly NodeWiring _wiring;
    private readonly IActorRefProvider _provider = ((ExtendedActorSystem)Context.System).Provider;
    private readonly PeerConnections _connections;
    private readonly List<PeerEffect> _peerEffects = [];
    private readonly FenceGate _gate;
    private readonly Effects _gateEffects = new();
    private readonly Dictionary<string, IActorRef> _actorsByAddress = [];
    private readonly Dictionary<NodeId, PeerRef> _peerRefs = [];
    private readonly List<PeerState> _peersToFlush = [];
    private readonly List<Message> _received = [];
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly ChunkAssembler<NodeId> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly RejectionLog _rejections;
    private readonly string _address;
    private readonly Flush _flush;
    private readonly SendEntries<PeerState> _send;
    private readonly Timer _timer;
    private byte[] _header;
    private ClusterIdentityChanged _identity =
        new(ClusterJoinActor.ProcessIdOf(Cluster.Get(Context.System).SelfUniqueAddress), "");

    private ulong _lastTransferId = NodeWiring.Entropy() >> 16;
    private bool _isTimerRunning;

    public PeerActor(NodeWiring wiring)
    {
        var self = Self;
        (_flush, _send) = (new Flush(self), Send);
        _timer = new Timer(_ => MachineActor.Post(self, WaitEnded.Instance));
        _wiring = wiring;
        _rejections = new RejectionLog(wiring, LogSource);
        _gate = wiring.Machines.CreateFenceGate();
        _address = _provider.DefaultAddress.ToString();
        _header = wiring.FrameHeader(_address);
        _connections = new PeerConnections(
            wiring.Self, _address, wiring.BootstrapConfig.ClusterId, wiring.Options.Contacts,
            LoadAddresses(wiring, _provider.DefaultAddress), wiring.Settings)
        {
            Keys = wiring.State.Keys,
        };
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Returns the configured addresses together with those in the store.</summary>
    public static AddressBook LoadAddresses(NodeWiring wiring, Address own) => new(
        wiring.Options.Endpoints.ToDictionary(
            static entry => entry.Key, entry => own.WithHost(entry.Value.Host).WithPort(entry.Value.Port).ToString()),
        wiring.Store.MetadataEntry(AddressBook.MetadataName).GetValueOrDefault().Span,
        bytes => wiring.Store.Enqueue([new StoreChange.PutMetadata(AddressBook.MetadataName, bytes)], static _ => { }));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(DialOutcome));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        Timers.StartPeriodicTimer(nameof(HelloTick), HelloTick.Instance, TimeSpan.Zero, PeerConnections.HelloEvery);
        var others = _wiring.Ring.Members.Select(static member => member.Node).Where(node => node != _wiring.Self);
        _connections.OnMembers([.. others], [], _peerEffects);
        ApplyPeerEffects();
        if (_wiring.View is { } view) Self.Tell(view);
    }

    protected override void PostStop() => _timer.Dispose();

    protected override void OnReceive(object message)
    {
        using var step = _wiring.Telemetry.Stages.Peers.Begin();
        switch (message)
        {
            case ToNodes batch:
                foreach (var send in batch.Messages.Each()) Enqueue(send.To, send.Message);
                break;
            case Effect.Send send:
                Enqueue(send.To, send.Message);
                break;
            case Flush flush:
                flush.IsQueued = false;
                SendFrames(includesWaiting: false);
                break;
            case WaitEnded:
                _isTimerRunning = false;
                SendFrames(includesWaiting: true);
                break;
            case PeerFrame frame:
                OnFrame(frame.Bytes.Span, isChunk: false);
                break;
            case PeerChunk chunk:
                OnFrame(chunk.Bytes.Span, isChunk: true);
                break;
            case HelloFrame hello:
                OnHello(hello.Bytes.Span);
                break;
            case RejectionFrame rejection:
                OnRejection(rejection.Bytes.Span);
                break;
            case ClusterView view:
                // The gate needs the view first, to know from which peers records are not accepted yet.
                _gate.OnView(view, _gateEffects);
                ApplyGateEffects();
                _connections.HasDiverged = view.Rings is { HasDiverged: true };
                _connections.OnMembers(view.Peers, view.Departed, _peerEffects);
                _peersToFlush.RemoveAll(peer => _connections.Find(peer.Node) != peer);
                break;
            case FromNode input:
                _gate.OnMessage(input.From, input.Message, _wiring.Clock.Now, _gateEffects);
                break;
            case FromRemoteCluster remote:
                OnRemoteCluster(remote);
                break;
            case KeysChanged changed:
                (_connections.Keys, _header) = (changed.Keys, _wiring.FrameHeader(_address));
                break;
            case DialOutcome result:
                OnDialResult(result);
                break;
            case ThisActorSystemQuarantinedEvent quarantine:
                _connections.OnQuarantined(quarantine.RemoteAddress.ToString(), _wiring.Clock.Now, _peerEffects);
                break;
            case ClusterIdentityChanged identity:
                _identity = identity;
                break;
            case HttpUrlChanged:
                _connections.OnHttpUrlChanged(_wiring.Clock.Now, _peerEffects);
                break;
            case SelfCheck:
                _wiring.Actors.Ring.Tell(message);
                break;
            case HelloTick:
                _assembler.Expire(_wiring.Clock.Now);
                _connections.OnTime(_wiring.Clock.Now, _peerEffects);
                _wiring.State.RejectedPeers = _connections.RejectedPeers;
                _wiring.State.WaitingNodes = _connections.Waiting;
                break;
        }

        ApplyPeerEffects();
        ApplyGateEffects();
    }

    private void Enqueue(NodeId to, Message message)
    {
        if (_connections.IsQuiet) return;
        message = _gate.Stamp(to, message);
        if (RemoteCluster.IsRemoteNode(to)) _wiring.Actors.RemoteCluster.Tell(new Effect.Send(to, message));
        if (_connections.Find(to) is not { } peer) return;
        if (peer.Outbox.Count == 0) _peersToFlush.Add(peer);
        var offset = peer.Outbox.Entries.Length;
        WireCodec.Write(peer.Outbox.Entries, message);
        peer.Outbox.Add(offset);
        var descriptor = message.Describe();
        peer.Pacing.OnQueued(descriptor.Traits);
        _wiring.Telemetry.Link.CountMessage(descriptor.Has(MessageTraits.Request));
        if (peer.Outbox.IsFull) SendFrame(peer);
        else ScheduleFlush(peer);
    }

    private void ScheduleFlush(PeerState peer)
    {
        if (_flush.IsQueued) return;
        var now = _wiring.Clock.Now;
        if (peer.Pacing.MayWait(now))
        {
            if (!_isTimerRunning) _isTimerRunning = _timer.Change(FramePacing.Window, Timeout.InfiniteTimeSpan);
        }
        else
        {
            _flush.IsQueued = true;
            Context.Dispatcher.Schedule(_flush);
        }
    }

    private void SendFrames(bool includesWaiting)
    {
        for (var i = _peersToFlush.Count - 1; i >= 0; i--)
        {
            var peer = _peersToFlush[i];
            if (includesWaiting || !peer.Pacing.MayWait(_wiring.Clock.Now)) SendFrame(peer);
            else ScheduleFlush(peer);
        }
    }

    private void SendFrame(PeerState peer)
    {
        peer.Outbox.Flush(peer, _send);
        peer.Pacing.OnSent(_wiring.Clock.Now);
        _peersToFlush.Remove(peer);
    }

    // Delivery is best effort, so this always reports success.
    private bool Send(PeerState peer, int count, ReadOnlySpan<byte> messages)
    {
        _writer.Clear();
        _writer.Raw(_header);
        WireCodec.WriteFrame(_writer, _wiring.Self, count, []);
        if (_writer.Length + messages.Length <= Chunks.MaxBytes)
        {
            Send(peer, new PeerFrame((byte[])[.. _writer.Written, .. messages]));
            return true;
        }

        _writer.Raw(messages);
        var body = _writer.Written[_header.Length..];
        if (body.Length > MaxTransferBytes) _rejections.TooLarge(body.Length, MaxTransferBytes);
        else SendChunks(peer, ++_lastTransferId, body);
        _writer.Clear();
        return true;
    }

    private void SendChunks(PeerState peer, ulong transfer, ReadOnlySpan<byte> body)
    {
        var header = new WireWriter();
        for (var offset = 0; offset < body.Length; header.Clear())
        {
            header.Raw(_header);
            var part = Chunks.Next(header, transfer, body, ref offset, HeaderBytes);
            Send(peer, new PeerChunk((byte[])[.. header.Written, .. part]));
        }
    }

    private void Send(PeerState peer, object frame)
    {
        ActorAt(peer.Address).Tell(frame, ActorRefs.NoSender);
        _wiring.Telemetry.Link.CountFrame(peer.Pacing.HoldsRequests);
    }

    private void OnFrame(ReadOnlySpan<byte> bytes, bool isChunk)
    {
        var reader = new WireReader(bytes);
        if (ReadSender(ref reader, isHello: false) is not { } peer) return;
        var body = bytes[reader.Position..];
        if (isChunk)
        {
            if (_assembler.Add(peer.Node, body, _wiring.Clock.Now, out var whole) is { } error)
                _rejections.Rejected("a chunk", peer.Address, error.Message);
            if (whole.IsEmpty) return;
            body = whole;
        }

        if (!WireCodec.TryReadFrameInto(_received, body, out var from, out var reason))
            _rejections.Rejected("a frame", peer.Address, reason);
        else if (from != peer.Node) _rejections.Rejected("a frame", peer.Address, $"it claims to be from {from}");
        else Deliver(peer, _received);
        _received.Clear();

        // The flush follows the delivery, so that the replies share the frame of any messages that have waited.
        peer.Pacing.OnReceived();
        if (peer.Outbox.Count > 0) ScheduleFlush(peer);
    }

    private void Deliver(PeerState peer, List<Message> messages)
    {
        List<Message>? forCoordinator = null;
        foreach (var message in messages)
        {
            if (!FenceGate.IsSenderAllowed(message, peer.IsMember, peer.IsContact))
            {
                if (!peer.IsIdentified)
                    Apply(new PeerEffect.LogRejectedPeer(
                        $"{peer.Node} at {peer.Address}", new PeerRejection(PeerRejectionCode.NotAMember)));
                continue;
            }

            if (!_gate.Admits(peer.Node, message, _gateEffects)) continue;
            // The coordinator has the busiest mailbox, so its messages are batched. The gate's are handled inline.
            var destination = message.Describe().Destination;
            if (destination == Destination.Coordinator) (forCoordinator ??= []).Add(message);
            else if (destination == Destination.Consensus) _wiring.Actors.Consensus.Tell(message, RefOf(peer.Node));
            else if (destination is Destination.Gate or Destination.FailureDetector)
                _gate.OnMessage(peer.Node, message, _wiring.Clock.Now, _gateEffects);
            else if (destination == Destination.Telemetry) _wiring.OnTelemetryMessage(peer.Node, message);
            else _wiring.Deliver(peer.Node, message);
        }

        ApplyGateEffects();
        if (forCoordinator is not null) _wiring.Actors.Coordinator.Tell(new FromNodeBatch(peer.Node, forCoordinator));
    }

    private void OnRemoteCluster(FromRemoteCluster remote)
    {
        foreach (var message in remote.Messages)
        {
            var sender = _wiring.Machines.Admit(remote.Link, remote.From, message);
            if (!sender.IsNone && _gate.Admits(sender, message, _gateEffects)) _wiring.Deliver(sender, message);
        }
    }

    private void OnHello(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        if (ReadSender(ref reader, isHello: true) is not { } peer) return;
        var hello = PeerHello.Read(ref reader);
        reader.End();
        if (reader.Failed) _rejections.Rejected("a hello", peer.Address, reader.Error!);
        else if (_connections.OnHello(peer, hello, _wiring.Clock.Now, _peerEffects))
            _wiring.Actors.ClusterJoin.Tell(new HelloAccepted(peer.Node, peer.Address, hello));
    }

    private void OnRejection(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var header = PeerFrameHeader.Read(ref reader);
        var reason = reader.Text(MaxReasonBytes);
        var clusterId = reader.Remaining > 0 ? reader.Text(MaxReasonBytes) : null;
        if (!reader.Failed) _connections.OnRejection(header, reason, clusterId, _wiring.Clock.Now, _peerEffects);
    }

    private PeerState? ReadSender(ref WireReader reader, bool isHello)
    {
        var header = PeerFrameHeader.Read(ref reader);
        if (reader.Failed) _rejections.Rejected("a frame", "an unknown sender", reader.Error!);
        var peer = reader.Failed ? null : _connections.OnHeader(header, isHello, _wiring.Clock.Now, _peerEffects);
        // A new process must get this node's fencing token before any response.
        ApplyPeerEffects();
        return peer;
    }

    private void OnDialResult(DialOutcome result)
    {
        var dialled = result.Called.ToString();
        if (result.By is not { } actual) _connections.OnWrongServer(dialled, result.Fault, _peerEffects);
        else if (actual.System != result.Called.System)
            _connections.OnWrongServer(dialled, $"the actor system {actual} is listening there", _peerEffects);
        else _connections.OnConnected(dialled, actual.ToString(), _wiring.Clock.Now, _peerEffects);
    }

    // Sends the gate's messages, including those for this node's own reaper.
    private void ApplyGateEffects()
    {
        if (_gateEffects.List.Count == 0) return;
        foreach (var effect in _gateEffects.List)
        {
            if (effect is not Effect.Send send) continue;
            if (send.To == _wiring.Self) _wiring.Deliver(_wiring.Self, send.Message);
            else Enqueue(send.To, send.Message);
        }

        _gateEffects.Clear();
    }

    private void ApplyPeerEffects()
    {
        foreach (var effect in _peerEffects) Apply(effect);
        _peerEffects.Clear();
    }

    private void Apply(PeerEffect effect)
    {
        switch (effect)
        {
            case PeerEffect.Send(var to, var message):
                Enqueue(to, message);
                break;
            case PeerEffect.SendFence(var to):
                Enqueue(to, new FenceNotice(_gate.Mine));
                break;
            case PeerEffect.SendHello(var address, var wantsReply, var hearsYou):
                var hello = new PeerHello(
                    _identity.Process, _identity.AkkaCluster, _wiring.State.HttpUrl, wantsReply, hearsYou,
                    _connections.LearnedAddresses);
                ActorAt(address).Tell(new HelloFrame(WithHeader(hello.Write)), ActorRefs.NoSender);
                break;
            case PeerEffect.SendRejection(var address, var rejection):
                var bytes = WithHeader(writer =>
                {
                    writer.Text(rejection.Text);
                    // Nodes of earlier releases read no further than the reason.
                    writer.Text(_wiring.BootstrapConfig.ClusterId);
                });
                // The reference is not cached, because any process can claim any address.
                Resolve(address).Tell(new RejectionFrame(bytes), ActorRefs.NoSender);
                break;
            case PeerEffect.Disconnect(var address):
                // Without a uid, Quarantine only closes the association and blocks it for retry-gate-closed-for.
                if (Address.TryParse(address, out var parsed) && _provider is IRemoteActorRefProvider remote)
                    remote.Quarantine(parsed, null);
                break;
            case PeerEffect.ReportAlive(var node):
                _wiring.Actors.Ring.Tell(new PeerActive(node));
                break;
            case PeerEffect.ReportLost(var node):
                _wiring.Actors.ClusterJoin.Tell(new HelloRejected(node));
                break;
            case PeerEffect.ReportAcceptance(var rejection):
                _wiring.Actors.Ring.Tell(new AcceptanceChanged(rejection), ActorRefs.NoSender);
                break;
            case PeerEffect.PublishPeers:
                _actorsByAddress.Clear();
                _peerRefs.Clear();
                _wiring.State.Peers = _connections.Peers
                    .Select(static peer =>
                        KeyValuePair.Create(peer.Node, new PeerUrls(peer.Address, peer.HttpUrl, peer.IsIdentified)))
                    .Append(KeyValuePair.Create(_wiring.Self, new PeerUrls(_address, _wiring.State.HttpUrl, true)))
                    .ToImmutableSortedDictionary();
                break;
            case PeerEffect.LogRejectedPeer(var peer, var rejection):
                _rejections.Rejected("frames", peer, rejection.Text);
                break;
            case PeerEffect.LogRejectedBy(var peer, var reason):
                _rejections.WarnOnce(
                    EventNames.NotListenedTo, $"{peer} rejects messages from this node: {reason}", ("peer", peer));
                break;
            case PeerEffect.LogDuplicateName(var peer):
                _rejections.WarnOnce(
                    EventNames.InputRefused,
                    $"Another process claims to be {_wiring.Self}, and {peer} rejects it: stop it, or rename it.",
                    ("from", _wiring.Self));
                break;
            case PeerEffect.LogWrongAddress(var node, var address, var reason):
                _rejections.WarnOnce(
                    EventNames.WrongAddress, $"{node} is expected at {address}, but {reason}",
                    ("peer", node), ("address", address));
                break;
            case PeerEffect.LogMoved(var node, var from, var to):
                _wiring.Log(
                    EventLevel.Info, EventNames.NodeMoved, LogSource, $"{node} is at {to} now; it was at {from}.",
                    ("peer", node), ("address", to));
                break;
            case PeerEffect.LogOneWay(var node, var address):
                _wiring.Log(
                    EventLevel.Warning, EventNames.LinkRenewed, LogSource,
                    $"{node} is sending messages but not receiving this node's: reconnecting to {address}.",
                    ("peer", node), ("address", address));
                break;
        }
    }

    private byte[] WithHeader(Action<WireWriter> writeBody)
    {
        _writer.Clear();
        _writer.Raw(_header);
        writeBody(_writer);
        return _writer.ToArray();
    }

    private PeerRef RefOf(NodeId node) =>
        _peerRefs.TryGetValue(node, out var known) ? known : _peerRefs[node] = new PeerRef(node, _provider);

    private IActorRef ActorAt(string address) =>
        _actorsByAddress.TryGetValue(address, out var actor) ? actor : _actorsByAddress[address] = Resolve(address);

    private IActorRef Resolve(string address) => Address.TryParse(address, out var parsed)
        ? _provider.ResolveActorRef(new RootActorPath(parsed) / "user" / DynamoRoot.Name / Name)
        : ActorRefs.Nobody;

    // A message that sends itself when the dispatcher or the thread pool reaches it.
    private sealed class Flush(IActorRef to) : IRunnable, INoSerializationVerificationNeeded
    {
        public bool IsQueued { get; set; }

        public void Run() => MachineActor.Post(to, this);

        public void Execute() => Run();
    }

    private sealed class WaitEnded : INoSerializationVerificationNeeded
    {
        public static readonly WaitEnded Instance = new();
    }

    private sealed class HelloTick : INoSerializationVerificationNeeded
    {
        public static readonly HelloTick Instance = new();
    }
}
