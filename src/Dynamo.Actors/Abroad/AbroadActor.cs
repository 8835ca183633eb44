using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Messages from a node of the linked cluster, on their way to the <see cref="FenceGate"/>.</summary>
/// <remarks><c>Link</c> is the id of the cluster link; <c>From</c> is the sender's name in its own cluster.</remarks>
internal sealed record FromAbroad(ulong Link, NodeId From, IReadOnlyList<Message> Messages) : INoSerializationVerificationNeeded;

/// <summary>Carries all traffic between this node and the nodes of the linked cluster.</summary>
/// <remarks>
/// <code>
///   out: state machines -> LinkActor (stamps) -> one outbox per remote node -> frame -> remote client listener
///   in:  inbound or outbound connection -> frame -> LinkActor (admits or drops) -> state machines
/// </code>
/// Connections are opened on demand with the client protocol, and messages are queued until the remote node has
/// reported its cluster and protocol level. A node that cannot be dialled is sent its messages over the connection
/// that it opened, so connectivity in one direction is enough.
/// </remarks>
internal sealed class AbroadActor : UntypedActor, IWithTimers
{
    private const int HeaderBytes = sizeof(ulong), MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10), CheckEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4), DrainTimeout = TimeSpan.FromSeconds(10), DialTimeout = TimeSpan.FromSeconds(5);
    private readonly NodeWiring _wiring;
    private readonly Refusals _rejections;
    private readonly ChunkAssembler<IActorRef> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly SortedDictionary<NodeId, RemoteNode> _nodes = [];
    private readonly List<RemoteNode> _dirty = [];
    private readonly SortedDictionary<string, string> _connectionErrors = new(StringComparer.Ordinal);
    private readonly Action _flush;
    private RemoteNode _anyNode = new();
    private List<Place> _contacts = [];
    private Ways? _connections;
    private ClusterLink? _link;
    private ulong? _ringVersion;
    private ulong _transfers = NodeWiring.Entropy() >> 16;
    private bool _flushing;

    public AbroadActor(NodeWiring wiring)
    {
        var self = Self;
        _flush = () => self.Tell(Flush.Instance, ActorRefs.NoSender);
        _wiring = wiring;
        _rejections = new Refusals(wiring, "dynamo.link");
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Creates an empty pool of connections to another cluster, owned by an actor.</summary>
    public static Ways WaysOf(IActorContext actor) => new(actor.System, actor.Self, new Dialler(Encryption(actor.System), DialTimeout), ResponseTimeout, DrainTimeout)
    {
        Kinds = ClientSerializer.KindsToClient + ClientSerializer.KindsAbroad,
    };

    /// <summary>Returns the endpoints listed in a <see cref="ClusterLink.Address"/>.</summary>
    public static List<Place> PlacesOf(string address) => [.. address.Split(',').Select(Contact.Parse).OfType<Contact>().Select(PlaceOf)];

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(nameof(Check), Check.Instance, CheckEvery);
        if (_wiring.View is { } view) OnLink(view.Rings?.Link);
    }

    protected override void PostStop() => OnLink(null);

    protected override void OnReceive(object message)
    {
        var now = _wiring.Clock.Now;
        switch (message)
        {
            case Effect.Send send:
                Enqueue(send, now);
                break;
            case Flush:
                _flushing = false;
                foreach (var node in _dirty.ToList()) FlushNode(node, now);
                break;
            case AbroadFrame frame when Sender is ClientLine line:
                OnFrame(line, frame, now);
                break;
            case RingSnapshot snapshot when Sender is ClientLine { Place: { } place } line:
                OnRing(line, place, snapshot, now);
                break;
            case Dialled dialled when _contacts.Contains(dialled.Place) || _nodes.Values.Any(node => node.Endpoint == dialled.Place):
                _connections!.OnDialled(dialled, NewRingRequest(), now);
                if (dialled.Fault is { } fault) ReportConnectionError(dialled.Place, fault.Message);
                break;
            case Dialled dialled:
                dialled.Line?.Dispose();
                break;
            case ClusterView view:
                if (view.Rings?.Link != _link) OnLink(view.Rings?.Link);
                break;
            case Check:
                CheckConnections(now);
                break;
        }
    }

    // Uses the node's Akka.Remote TLS settings, both for its own certificate and to verify the remote one.
    private static Func<Socket, string, CancellationToken, Task<Stream>>? Encryption(ActorSystem system)
    {
        try
        {
            var tls = TlsHandshake.Read(
                system.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"), system.Settings.Setup.Get<DotNettySslSetup>().GetOrElse(null!));
            return tls is null ? null : async (socket, host, _) =>
            {
                tls.Check();
                return await tls.Call(socket, host, DialTimeout).ConfigureAwait(false);
            };
        }
        catch (ConfigurationException fault)
        {
            return (_, _, _) => throw new AuthenticationException(fault.Message);
        }
    }

    private void OnLink(ClusterLink? link)
    {
        _connections?.Close();
        _nodes.Clear();
        _dirty.Clear();
        ClearConnectionErrors();
        (_link, _anyNode, _ringVersion, _connections, _contacts) = (link, new RemoteNode(), null, null, []);
        if (link is null) return;
        (_connections, _contacts) = (WaysOf(Context), PlacesOf(link.Address));
        if (_contacts.Count == 0) _wiring.AbroadTrouble = "The link has no address of a node there.";
    }

    private static Place PlaceOf(Contact contact) => new(contact, new Address("akka", AkkaSettings.SystemName, contact.Host, contact.Port));

    private RingRequest NewRingRequest() => new(_ringVersion);

    // ---- out ----

    private void Enqueue(Effect.Send send, Instant now)
    {
        if (_link is null) return;
        var node = Abroad.OwnNameOf(send.To) is { IsNone: false } name ? NodeOf(name) : _nodes.Values.FirstOrDefault(static any => any.Way is not null) ?? _anyNode;
        if (node.Waiting.Count == 0)
        {
            _dirty.Add(node);
            node.QueuedSince = now;
        }

        var at = node.Waiting.Entries.Length;
        WireCodec.Write(node.Waiting.Entries, send.Message);
        node.Waiting.Add(at);
        _wiring.Telemetry.Link.CountMessage(isOfRequest: false);
        if (node.Waiting.IsFull) FlushNode(node, now);
        if (_flushing || _dirty.Count == 0) return;
        _flushing = true;
        Context.Dispatcher.Schedule(_flush);
    }

    // Messages wait only briefly for a connection and are then dropped; their senders retry.
    private void FlushNode(RemoteNode node, Instant now)
    {
        if (node.Way is null) Dial(node, now);
        if (node.Way is null && !node.Waiting.IsFull && now < node.QueuedSince + ResponseTimeout) return;
        node.Waiting.Flush((count, messages) => node.Way is { } way && Send(way, count, messages));
        _dirty.Remove(node);
    }

    private void Dial(RemoteNode node, Instant now)
    {
        if (node.Endpoint is not null) _connections!.Ask(node.Endpoint, NewRingRequest(), now);
        else foreach (var contact in _contacts) _connections!.Ask(contact, NewRingRequest(), now);
    }

    private bool Send(IWay way, int count, ReadOnlySpan<byte> messages)
    {
        _writer.Clear();
        _writer.Fixed64(_link!.Id);
        WireCodec.WriteFrame(_writer, _wiring.Self, count, messages);
        _wiring.Telemetry.Link.CountFrame(isOfRequest: false);
        if (_writer.Length <= Chunks.MaxBytes) return way.TryTell(new AbroadFrame(_writer.ToArray(), IsPiece: false));
        var frame = _writer.ToArray().AsMemory();
        if (frame.Length > MaxTransferBytes)
        {
            _rejections.Note("to send a message", _wiring.Self.Name, $"it has {frame.Length} bytes and {MaxTransferBytes} are allowed");
            return false;
        }

        foreach (var chunk in Chunks.Split(++_transfers, frame[HeaderBytes..], HeaderBytes))
            if (!way.TryTell(new AbroadFrame((byte[])[.. frame[..HeaderBytes].Span, .. chunk], IsPiece: true))) return false;
        return true;
    }

    // ---- in ----

    private void OnFrame(ClientLine line, AbroadFrame frame, Instant now)
    {
        if (line.Place is { } place && place.Way == line) place.AskedSince = null;
        var reader = new WireReader(frame.Bytes.Span);
        var id = reader.Fixed64();
        if (reader.Failed || id != _link?.Id)
        {
            // Expected for a moment when one cluster has created or removed the link and the other has not.
            _wiring.Observe(new Observation.InputRefused($"{line.End}", "The cluster has no such link."));
            return;
        }

        var bytes = frame.Bytes.Span[reader.Position..];
        if (frame.IsPiece)
        {
            _assembler.Add(line, bytes, now, out var whole, out var chunkError);
            if (chunkError.Length > 0) _rejections.Note("a chunk", $"{line.End}", chunkError);
            if (whole is null) return;
            bytes = whole;
        }

        if (!WireCodec.TryReadFrame(bytes, out var from, out var messages, out var error))
        {
            _rejections.Note("a frame", $"{line.End}", error);
            return;
        }

        if (line.Place is null) NodeOf(from).Inbound = line;
        _wiring.Link.Tell(new FromAbroad(id, from, messages));
    }

    private void OnRing(ClientLine line, Place place, RingSnapshot snapshot, Instant now)
    {
        if (place.Way == line) place.AskedSince = null;
        if (_link is null || line.IsOver) return;
        var error = snapshot.Founding.ClusterId != _link.ClusterId ? $"The cluster {snapshot.Founding.ClusterName} answers there, and it is not the linked one"
            : snapshot.FormatLevel < ClusterLink.Level ? "Not all nodes there know links: upgrade them first"
            : "";
        if (error.Length > 0)
        {
            line.Dispose();
            ReportConnectionError(place, error);
            return;
        }

        _ringVersion = snapshot.Version;
        foreach (var gone in _nodes.Keys.Except(snapshot.Nodes.Select(static node => node.Id)).Where(node => _nodes[node].Way is null).ToList()) _nodes.Remove(gone);
        foreach (var member in snapshot.Nodes)
            if (NodeOf(member.Id) is var remote && Contact.Parse(member.Address) is { } contact && contact != remote.Endpoint?.Contact) remote.Endpoint = PlaceOf(contact);
        line.Node = snapshot.Teller;
        var node = NodeOf(line.Node);
        if (node.Dialled != line) _connections!.Retire(node.Dialled, now);
        node.Dialled = line;
        if (node.Waiting.Count > 0) FlushNode(node, now);
        if (_anyNode.Waiting.Count > 0)
        {
            _anyNode.Dialled = line;
            FlushNode(_anyNode, now);
            _anyNode = new RemoteNode();
        }

        ClearConnectionErrors();
    }

    private RemoteNode NodeOf(NodeId name)
    {
        if (!_nodes.TryGetValue(name, out var node)) _nodes.Add(name, node = new RemoteNode());
        return node;
    }

    // Periodic ring requests act as a keepalive, because a connection can be dead without having been closed.
    private void CheckConnections(Instant now)
    {
        _assembler.Expire(now);
        if (_connections is null) return;
        _connections.Expire(now);
        foreach (var node in _nodes.Values)
        {
            if (node.Dialled is { IsOver: false, Place: { } place }) _connections.Ask(place, NewRingRequest(), now);
            else if (node.Inbound is not null) Dial(node, now);
        }

        foreach (var node in _dirty.ToList()) FlushNode(node, now);
        if (_nodes.Values.Any(static node => node.Way is not null)) ClearConnectionErrors();
    }

    private void ReportConnectionError(Place place, string reason)
    {
        _connectionErrors[place.Contact.ToString()] = reason;
        if (_nodes.Values.All(static node => node.Way is null))
            _wiring.AbroadTrouble = string.Join(' ', _connectionErrors.Select(static error => $"{error.Key}: {error.Value}."));
    }

    private void ClearConnectionErrors()
    {
        _connectionErrors.Clear();
        _wiring.AbroadTrouble = "";
    }

    /// <summary>A node of the linked cluster.</summary>
    private sealed class RemoteNode
    {
        /// <summary>The endpoint that its cluster reports for it; null until the ring has been fetched.</summary>
        public Place? Endpoint { get; set; }

        public ClientLine? Dialled { get; set; }

        public ClientLine? Inbound { get; set; }

        /// <summary>An open connection, preferably the outbound one; null if there is none.</summary>
        public IWay? Way => Dialled is { IsOver: false } ? Dialled : Inbound is { IsOver: false } ? Inbound : null;

        public Outbox Waiting { get; } = new(WireCodec.MaxMessages);

        /// <summary>The time at which the oldest queued message was enqueued.</summary>
        public Instant QueuedSince { get; set; }
    }

    private sealed class Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }

    private sealed class Check : INoSerializationVerificationNeeded
    {
        public static readonly Check Instance = new();
    }
}
