using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>What a node of the linked cluster says, on its way to the gate.</summary>
/// <param name="Link">The number of the link that it came over.</param>
/// <param name="From">What the node calls itself.</param>
/// <param name="Messages">What it says.</param>
internal sealed record FromAbroad(ulong Link, NodeId From, IReadOnlyList<Message> Messages) : INoSerializationVerificationNeeded;

/// <summary>All traffic between this node and those of the linked cluster.</summary>
/// <remarks>
/// <code>
///   machines -> LinkActor, which stamps them -> one writer per node there -> AbroadFrame ==== their ClientDoor -> their AbroadActor
///   connection, whoever has made it -> AbroadFrame -> FromAbroad -> LinkActor, which lets them in or not -> machines
/// </code>
/// A node there is dialled as a client dials it, when there is something to say to it, and says first which cluster it is of and what that can read. What is said
/// meanwhile waits for the connection. A node that cannot be dialled is answered on the connection that it has made itself, so one side that reaches the other is enough.
/// </remarks>
internal sealed class AbroadActor : UntypedActor, IWithTimers
{
    private const int HeadBytes = sizeof(ulong), MaxTransferBytes = 64 << 20;
    private const long MaxReassemblyBytes = 256L << 20;
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10), CheckEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(4), Lateness = TimeSpan.FromSeconds(10), DialTimeout = TimeSpan.FromSeconds(5);
    private readonly NodeWiring _wiring;
    private readonly Refusals _refusals;
    private readonly ChunkAssembler<IActorRef> _assembler = new(MaxTransferBytes, MaxReassemblyBytes, ChunkTimeout);
    private readonly WireWriter _writer = new(Outbox.FullBytes + 4096);
    private readonly SortedDictionary<NodeId, FarNode> _nodes = [];
    private readonly List<FarNode> _dirty = [];
    private readonly SortedDictionary<string, string> _troubles = new(StringComparer.Ordinal);
    private readonly Action _flush;
    private FarNode _anybody = new();
    private List<Place> _contacts = [];
    private Ways? _ways;
    private ClusterLink? _link;
    private ulong? _ringVersion;
    private ulong _transfers = NodeWiring.Entropy() >> 16;
    private bool _flushing;

    public AbroadActor(NodeWiring wiring)
    {
        var self = Self;
        _flush = () => self.Tell(Flush.Instance, ActorRefs.NoSender);
        _wiring = wiring;
        _refusals = new Refusals(wiring, "dynamo.link");
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Connections of an actor to nodes of another cluster; none yet.</summary>
    public static Ways WaysOf(IActorContext actor) => new(actor.System, actor.Self, new Dialler(Encryption(actor.System), DialTimeout), Doubt, Lateness)
    {
        Kinds = ClientSerializer.KindsToClient + ClientSerializer.KindsAbroad,
    };

    /// <summary>The nodes that a <see cref="ClusterLink.Address"/> names.</summary>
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
                foreach (var node in _dirty.ToList()) Leave(node, now);
                break;
            case AbroadFrame frame when Sender is ClientLine line:
                OnFrame(line, frame, now);
                break;
            case RingSnapshot snapshot when Sender is ClientLine { Place: { } place } line:
                OnRing(line, place, snapshot, now);
                break;
            case Dialled dialled when _contacts.Contains(dialled.Place) || _nodes.Values.Any(node => node.Own == dialled.Place):
                _ways!.OnDialled(dialled, AskForRing(), now);
                if (dialled.Fault is { } fault) TellTrouble(dialled.Place, fault.Message);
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

    // The node's own rules: with TLS it shows its certificate, and looks at the other's as at that of any node.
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
        _ways?.Close();
        _nodes.Clear();
        _dirty.Clear();
        ForgetTroubles();
        (_link, _anybody, _ringVersion, _ways, _contacts) = (link, new FarNode(), null, null, []);
        if (link is null) return;
        (_ways, _contacts) = (WaysOf(Context), PlacesOf(link.Address));
        if (_contacts.Count == 0) _wiring.AbroadTrouble = "The link has no address of a node there.";
    }

    private static Place PlaceOf(Contact contact) => new(contact, new Address("akka", AkkaSettings.SystemName, contact.Host, contact.Port));

    private RingRequest AskForRing() => new(_ringVersion);

    // ---- out ----

    private void Enqueue(Effect.Send send, Instant now)
    {
        if (_link is null) return;
        var node = Abroad.OwnNameOf(send.To) is { IsNone: false } name ? NodeOf(name) : _nodes.Values.FirstOrDefault(static any => any.Way is not null) ?? _anybody;
        if (node.Waiting.Count == 0)
        {
            _dirty.Add(node);
            node.Since = now;
        }

        var at = node.Waiting.Entries.Length;
        WireCodec.Write(node.Waiting.Entries, send.Message);
        node.Waiting.Add(at);
        _wiring.Telemetry.Link.CountMessage(isOfRequest: false);
        if (node.Waiting.IsFull) Leave(node, now);
        if (_flushing || _dirty.Count == 0) return;
        _flushing = true;
        Context.Dispatcher.Schedule(_flush);
    }

    // What is for a node that is not connected waits for that, but not for long: everything is asked again.
    private void Leave(FarNode node, Instant now)
    {
        if (node.Way is null) Dial(node, now);
        if (node.Way is null && !node.Waiting.IsFull && now < node.Since + Doubt) return;
        node.Waiting.Flush((count, messages) => node.Way is { } way && Send(way, count, messages));
        _dirty.Remove(node);
    }

    private void Dial(FarNode node, Instant now)
    {
        if (node.Own is not null) _ways!.Ask(node.Own, AskForRing(), now);
        else foreach (var contact in _contacts) _ways!.Ask(contact, AskForRing(), now);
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
            _refusals.Note("to send a message", _wiring.Self.Name, $"it has {frame.Length} bytes and {MaxTransferBytes} are allowed");
            return false;
        }

        foreach (var chunk in Chunks.Split(++_transfers, frame[HeadBytes..], HeadBytes))
            if (!way.TryTell(new AbroadFrame((byte[])[.. frame[..HeadBytes].Span, .. chunk], IsPiece: true))) return false;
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
            // One side knows of a link, and of its end, a moment before the other.
            _wiring.Observe(new Observation.InputRefused($"{line.End}", "The cluster has no such link."));
            return;
        }

        var bytes = frame.Bytes.Span[reader.Position..];
        if (frame.IsPiece)
        {
            _assembler.Add(line, bytes, now, out var whole, out var missing);
            if (missing.Length > 0) _refusals.Note("a chunk", $"{line.End}", missing);
            if (whole is null) return;
            bytes = whole;
        }

        if (!WireCodec.TryReadFrame(bytes, out var from, out var messages, out var error))
        {
            _refusals.Note("a frame", $"{line.End}", error);
            return;
        }

        if (line.Place is null) NodeOf(from).CameIn = line;
        _wiring.Link.Tell(new FromAbroad(id, from, messages));
    }

    private void OnRing(ClientLine line, Place place, RingSnapshot snapshot, Instant now)
    {
        if (place.Way == line) place.AskedSince = null;
        if (_link is null || line.IsOver) return;
        var trouble = snapshot.Founding.ClusterId != _link.ClusterId ? $"The cluster {snapshot.Founding.ClusterName} answers there, and it is not the linked one"
            : snapshot.FormatLevel < ClusterLink.Level ? "Not all nodes there know links: upgrade them first"
            : "";
        if (trouble.Length > 0)
        {
            line.Dispose();
            TellTrouble(place, trouble);
            return;
        }

        _ringVersion = snapshot.Version;
        foreach (var gone in _nodes.Keys.Except(snapshot.Nodes.Select(static node => node.Id)).Where(node => _nodes[node].Way is null).ToList()) _nodes.Remove(gone);
        foreach (var told in snapshot.Nodes)
            if (NodeOf(told.Id) is var far && Contact.Parse(told.Address) is { } contact && contact != far.Own?.Contact) far.Own = PlaceOf(contact);
        line.Node = snapshot.Teller;
        var node = NodeOf(line.Node);
        if (node.Dialled != line) _ways!.Retire(node.Dialled, now);
        node.Dialled = line;
        if (node.Waiting.Count > 0) Leave(node, now);
        if (_anybody.Waiting.Count > 0)
        {
            _anybody.Dialled = line;
            Leave(_anybody, now);
            _anybody = new FarNode();
        }

        ForgetTroubles();
    }

    private FarNode NodeOf(NodeId name)
    {
        if (!_nodes.TryGetValue(name, out var node)) _nodes.Add(name, node = new FarNode());
        return node;
    }

    // A connection can be dead without having ended, so the ring is asked for on each from time to time.
    private void CheckConnections(Instant now)
    {
        _assembler.Expire(now);
        if (_ways is null) return;
        _ways.Expire(now);
        foreach (var node in _nodes.Values)
        {
            if (node.Dialled is { IsOver: false, Place: { } place }) _ways.Ask(place, AskForRing(), now);
            else if (node.CameIn is not null) Dial(node, now);
        }

        foreach (var node in _dirty.ToList()) Leave(node, now);
        if (_nodes.Values.Any(static node => node.Way is not null)) ForgetTroubles();
    }

    private void TellTrouble(Place place, string why)
    {
        _troubles[place.Contact.ToString()] = why;
        if (_nodes.Values.All(static node => node.Way is null))
            _wiring.AbroadTrouble = string.Join(' ', _troubles.Select(static trouble => $"{trouble.Key}: {trouble.Value}."));
    }

    private void ForgetTroubles()
    {
        _troubles.Clear();
        _wiring.AbroadTrouble = "";
    }

    /// <summary>A node of the linked cluster.</summary>
    private sealed class FarNode
    {
        /// <summary>Where its cluster says that it is; null until that has been asked.</summary>
        public Place? Own { get; set; }

        /// <summary>The connection that was made to it; null for none.</summary>
        public ClientLine? Dialled { get; set; }

        /// <summary>The connection that it has made to this node; null for none.</summary>
        public ClientLine? CameIn { get; set; }

        /// <summary>How it is reached; null when it is not.</summary>
        public IWay? Way => Dialled is { IsOver: false } ? Dialled : CameIn is { IsOver: false } ? CameIn : null;

        public Outbox Waiting { get; } = new(WireCodec.MaxMessages);

        /// <summary>Since when the first of that waits.</summary>
        public Instant Since { get; set; }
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
