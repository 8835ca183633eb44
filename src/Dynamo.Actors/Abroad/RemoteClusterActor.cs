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
internal sealed record FromRemoteCluster(ulong Link, NodeId From, IReadOnlyList<Message> Messages) : INoSerializationVerificationNeeded;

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
internal sealed class RemoteClusterActor : UntypedActor, IWithTimers
{
    private const int HeaderBytes = sizeof(ulong), MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10), CheckEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4), DrainTimeout = TimeSpan.FromSeconds(10), DialTimeout = TimeSpan.FromSeconds(5);
    private readonly NodeWiring _wiring;
    private readonly RejectionLog _rejections;
    private readonly ChunkAssembler<IActorRef> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly SortedDictionary<NodeId, RemoteNode> _nodes = [];
    private readonly List<RemoteNode> _dirty = [];
    private readonly SortedDictionary<string, string> _connectionErrors = new(StringComparer.Ordinal);
    private readonly Action _flush;
    private RemoteNode _anyNode = new();
    private List<EndpointState> _contacts = [];
    private NodeConnections? _connections;
    private ClusterLink? _link;
    private ulong? _ringVersion;
    private ulong _transfers = NodeWiring.Entropy() >> 16;
    private bool _flushing;

    public RemoteClusterActor(NodeWiring wiring)
    {
        var self = Self;
        _flush = () => self.Tell(Flush.Instance, ActorRefs.NoSender);
        _wiring = wiring;
        _rejections = new RejectionLog(wiring, "dynamo.link");
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Creates an empty pool of connections to another cluster, owned by an actor.</summary>
    public static NodeConnections CreateConnections(IActorContext actor) => new(actor.System, actor.Self, new Dialler(Encryption(actor.System), DialTimeout), ResponseTimeout, DrainTimeout)
    {
        AcceptedKinds = ClientSerializer.KindsToClient + ClientSerializer.RemoteClusterKinds,
    };

    /// <summary>Returns the endpoints listed in a <see cref="ClusterLink.Address"/>.</summary>
    public static List<EndpointState> ParseEndpoints(string address) => [.. address.Split(',').Select(Contact.Parse).OfType<Contact>().Select(PlaceOf)];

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
            case RemoteClusterFrame frame when Sender is ClientConnection line:
                OnFrame(line, frame, now);
                break;
            case RingSnapshot snapshot when Sender is ClientConnection { Endpoint: { } place } line:
                OnRing(line, place, snapshot, now);
                break;
            case DialResult dialled when _contacts.Contains(dialled.Endpoint) || _nodes.Values.Any(node => node.Endpoint == dialled.Endpoint):
                _connections!.OnDialled(dialled, NewRingRequest(), now);
                if (dialled.Error is { } fault) ReportConnectionError(dialled.Endpoint, fault.Message);
                break;
            case DialResult dialled:
                dialled.Connection?.Dispose();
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
                return await tls.AuthenticateAsClient(socket, host, DialTimeout).ConfigureAwait(false);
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
        (_connections, _contacts) = (CreateConnections(Context), ParseEndpoints(link.Address));
        if (_contacts.Count == 0) _wiring.RemoteClusterError = "The link has no address of a node there.";
    }

    private static EndpointState PlaceOf(Contact contact) => new(contact, new Address("akka", AkkaSettings.SystemName, contact.Host, contact.Port));

    private RingRequest NewRingRequest() => new(_ringVersion);

    // ---- out ----

    private void Enqueue(Effect.Send send, Instant now)
    {
        if (_link is null) return;
        var node = RemoteCluster.UnqualifiedNameOf(send.To) is { IsNone: false } name ? NodeOf(name) : _nodes.Values.FirstOrDefault(static any => any.Way is not null) ?? _anyNode;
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
        if (node.Endpoint is not null) _connections!.RequestRing(node.Endpoint, NewRingRequest(), now);
        else foreach (var contact in _contacts) _connections!.RequestRing(contact, NewRingRequest(), now);
    }

    private bool Send(INodeChannel way, int count, ReadOnlySpan<byte> messages)
    {
        _writer.Clear();
        _writer.Fixed64(_link!.Id);
        WireCodec.WriteFrame(_writer, _wiring.Self, count, messages);
        _wiring.Telemetry.Link.CountFrame(isOfRequest: false);
        if (_writer.Length <= Chunks.MaxBytes) return way.TrySend(new RemoteClusterFrame(_writer.ToArray(), IsChunk: false));
        var frame = _writer.ToArray().AsMemory();
        if (frame.Length > MaxTransferBytes)
        {
            _rejections.Note("to send a message", _wiring.Self.Name, $"it has {frame.Length} bytes and {MaxTransferBytes} are allowed");
            return false;
        }

        foreach (var chunk in Chunks.Split(++_transfers, frame[HeaderBytes..], HeaderBytes))
            if (!way.TrySend(new RemoteClusterFrame((byte[])[.. frame[..HeaderBytes].Span, .. chunk], IsChunk: true))) return false;
        return true;
    }

    // ---- in ----

    private void OnFrame(ClientConnection line, RemoteClusterFrame frame, Instant now)
    {
        if (line.Endpoint is { } place && place.Channel == line) place.AwaitingResponseSince = null;
        var reader = new WireReader(frame.Bytes.Span);
        var id = reader.Fixed64();
        if (reader.Failed || id != _link?.Id)
        {
            // Expected for a moment when one cluster has created or removed the link and the other has not.
            _wiring.Observe(new Observation.InputRefused($"{line.RemoteEndPoint}", "The cluster has no such link."));
            return;
        }

        var bytes = frame.Bytes.Span[reader.Position..];
        if (frame.IsChunk)
        {
            _assembler.Add(line, bytes, now, out var whole, out var chunkError);
            if (chunkError.Length > 0) _rejections.Note("a chunk", $"{line.RemoteEndPoint}", chunkError);
            if (whole is null) return;
            bytes = whole;
        }

        if (!WireCodec.TryReadFrame(bytes, out var from, out var messages, out var error))
        {
            _rejections.Note("a frame", $"{line.RemoteEndPoint}", error);
            return;
        }

        if (line.Endpoint is null) NodeOf(from).Inbound = line;
        _wiring.Link.Tell(new FromRemoteCluster(id, from, messages));
    }

    private void OnRing(ClientConnection line, EndpointState place, RingSnapshot snapshot, Instant now)
    {
        if (place.Channel == line) place.AwaitingResponseSince = null;
        if (_link is null || line.IsClosed) return;
        var error = snapshot.Founding.ClusterId != _link.ClusterId ? $"The cluster {snapshot.Founding.ClusterName} answers there, and it is not the linked one"
            : snapshot.FormatLevel < ClusterLink.Level ? "Not all remote nodes support links: upgrade them first"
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
            if (node.Dialled is { IsClosed: false, Endpoint: { } place }) _connections.RequestRing(place, NewRingRequest(), now);
            else if (node.Inbound is not null) Dial(node, now);
        }

        foreach (var node in _dirty.ToList()) FlushNode(node, now);
        if (_nodes.Values.Any(static node => node.Way is not null)) ClearConnectionErrors();
    }

    private void ReportConnectionError(EndpointState place, string reason)
    {
        _connectionErrors[place.Contact.ToString()] = reason;
        if (_nodes.Values.All(static node => node.Way is null))
            _wiring.RemoteClusterError = string.Join(' ', _connectionErrors.Select(static error => $"{error.Key}: {error.Value}."));
    }

    private void ClearConnectionErrors()
    {
        _connectionErrors.Clear();
        _wiring.RemoteClusterError = "";
    }

    /// <summary>A node of the linked cluster.</summary>
    private sealed class RemoteNode
    {
        /// <summary>The endpoint that its cluster reports for it; null until the ring has been fetched.</summary>
        public EndpointState? Endpoint { get; set; }

        public ClientConnection? Dialled { get; set; }

        public ClientConnection? Inbound { get; set; }

        /// <summary>An open connection, preferably the outbound one; null if there is none.</summary>
        public INodeChannel? Way => Dialled is { IsClosed: false } ? Dialled : Inbound is { IsClosed: false } ? Inbound : null;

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
