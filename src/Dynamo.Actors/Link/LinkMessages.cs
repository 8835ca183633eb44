using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>
/// What stands before everything that one link sends to another: which cluster, which node, which process, where.
/// </summary>
/// <remarks>
/// <code>
///   8 bytes  cluster: a hash of the founding and of the cluster's key, see ClusterKeys
///   8 bytes  identity of the node's data folder      8 bytes  incarnation of the process
///   text     node                                    text     address of its actor system
/// </code>
/// It is in each frame, not in a handshake, because a connection may be made anew at any moment and by either side.
/// Nothing in it is proof against a liar: it keeps accidents apart, the transport's TLS and the network keep strangers
/// out.
/// </remarks>
internal readonly ref struct LinkHead
{
    private const int MaxAddressBytes = 400;

    private LinkHead(ulong cluster, ulong identity, ulong incarnation, NodeId node, ReadOnlySpan<byte> address)
    {
        Cluster = cluster;
        Identity = identity;
        Incarnation = incarnation;
        Node = node;
        Address = address;
    }

    public ulong Cluster { get; }

    public ulong Identity { get; }

    public ulong Incarnation { get; }

    public NodeId Node { get; }

    /// <summary>UTF-8; made into a string only when it is not the one already known.</summary>
    public ReadOnlySpan<byte> Address { get; }

    /// <summary>The head of everything that this process sends.</summary>
    public static byte[] Make(NodeWiring wiring, string address)
    {
        var writer = new WireWriter();
        writer.Fixed64(wiring.Keys.Shown);
        writer.Fixed64(wiring.Identity.Identity);
        writer.Fixed64(wiring.Identity.Incarnation);
        writer.Text(wiring.Self.Name);
        writer.Text(address);
        return writer.ToArray();
    }

    /// <summary>Reads a head; the reader fails when there is none.</summary>
    public static LinkHead Read(ref WireReader from)
    {
        var cluster = from.Fixed64();
        var identity = from.Fixed64();
        var incarnation = from.Fixed64();
        var node = from.Node();
        if (node.IsNone || incarnation == 0) from.Fail("The head names no sender.");
        return new LinkHead(cluster, identity, incarnation, node, from.Bytes(MaxAddressBytes));
    }
}

/// <summary>What a node says about itself besides who it is.</summary>
/// <param name="Process">
/// Its actor system, told apart from an earlier one at the same address: <c>address#uid</c>.
/// </param>
/// <param name="Island">The island of Akka.Cluster it is in; "" for none.</param>
/// <param name="HttpUrl">Where it serves HTTP; "" when it does not.</param>
/// <param name="WantsReply">Whether it asks for a hello in return.</param>
/// <param name="HearsYou">Whether it has heard the receiver lately; see <see cref="Echo"/>.</param>
/// <param name="Whereabouts">
/// Where nodes are that no configuration names: two that have joined know of each other by name only, until somebody tells.
/// </param>
internal sealed record Hello(
    string Process, string Island, string HttpUrl, bool WantsReply, bool HearsYou,
    IReadOnlyCollection<KeyValuePair<NodeId, string>> Whereabouts)
{
    private const int MaxTextBytes = 500;

    public void Write(WireWriter to)
    {
        to.Text(Process);
        to.Text(Island);
        to.Text(HttpUrl);
        to.Bool(WantsReply);
        to.Bool(HearsYou);
        AddressBook.Write(to, Whereabouts);
    }

    public static Hello Read(ref WireReader from) => new(
        from.Text(MaxTextBytes), from.Text(MaxTextBytes), from.Text(MaxTextBytes), from.Bool(), from.Bool(),
        AddressBook.Read(ref from));
}

/// <summary>A peer said hello; for whoever looks after the islands.</summary>
/// <param name="Node">The peer.</param>
/// <param name="Address">Its actor system's address.</param>
/// <param name="Hello">What it said.</param>
internal sealed record PeerHello(NodeId Node, string Address, Hello Hello) : INoSerializationVerificationNeeded;

/// <summary>A hello was rejected from a process that had been accepted, for example after its key changed.</summary>
internal sealed record HelloRejected(NodeId Node) : INoSerializationVerificationNeeded;

/// <summary>What this node is to say from now on.</summary>
/// <param name="Process">See <see cref="Hello"/>.</param>
/// <param name="Island">See <see cref="Hello"/>.</param>
internal sealed record Announce(string Process, string Island) : INoSerializationVerificationNeeded;

/// <summary>A head and a frame of Core's wire codec: what travels between the links of two nodes.</summary>
internal sealed record LinkFrame(ReadOnlyMemory<byte> Bytes);

/// <summary>A head and a chunk of a frame that is too large to travel at once.</summary>
internal sealed record LinkChunk(ReadOnlyMemory<byte> Bytes);

/// <summary>A head and what a node says about itself from time to time; see <see cref="Hello"/>.</summary>
internal sealed record LinkHello(ReadOnlyMemory<byte> Bytes);

/// <summary>A head and the reason why hellos of the receiver are refused: so its own log tells, and not only another node's.</summary>
internal sealed record LinkRefusal(ReadOnlyMemory<byte> Bytes);

/// <summary>The link tells itself that what has gathered is to leave.</summary>
internal sealed class LinkFlush : INoSerializationVerificationNeeded
{
    public static readonly LinkFlush Instance = new();
}

/// <summary>The link tells itself to greet everybody.</summary>
internal sealed class LinkGreeting : INoSerializationVerificationNeeded
{
    public static readonly LinkGreeting Instance = new();
}

/// <summary>What messages between nodes are sent for.</summary>
internal static class MessagePurpose
{
    /// <summary>
    /// Whether a message belongs to a client's request. The room alone does not tell: handoff and anti-entropy speak to replicas, too.
    /// </summary>
    public static bool IsOfRequest(this Message message) => message switch
    {
        ReplicaGet get => IsOfRequest(get.Id),
        ReplicaGetReply reply => IsOfRequest(reply.Id),
        // Nobody but coordinators reads digests.
        ReplicaDigest or ReplicaDigestReply => true,
        ReplicaPut put => put.Reason is PutReason.Write or PutReason.ReadRepair,
        ReplicaPutReply reply => IsOfRequest(reply.Id),
        ForwardPut or ForwardIncrement or IncrementTicket or ForwardAccepted or ForwardReply => true,
        VersionAsk or VersionReply => true,
        ListPage or ListPageReply or IndexPage or IndexPageReply => true,
        OutlineGet get => IsOfRequest(get.Id),
        OutlineGetReply reply => IsOfRequest(reply.Id),
        // These two stay within their node.
        CoordinateWrite or CoordinateWriteReply => true,
        _ => false,
    };

    private static bool IsOfRequest(RequestId id) => !id.IsHandoff && !id.IsSync;
}
