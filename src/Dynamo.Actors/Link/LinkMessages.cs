using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>The header of every message between peers, which identifies the cluster, node and process.</summary>
/// <remarks>
/// <code>
///   8 bytes  cluster: a hash of the cluster id and key, see ClusterKeys
///   8 bytes  store id                                8 bytes  incarnation of the process
///   text     node                                    text     address of its actor system
/// </code>
/// Every frame carries it, because either side may reconnect at any time. It guards against misconfiguration and is
/// not authentication, which is left to TLS and the network.
/// </remarks>
internal readonly ref struct PeerFrameHeader
{
    private const int MaxAddressBytes = 400;

    private PeerFrameHeader(ulong cluster, ulong identity, ulong incarnation, NodeId node, ReadOnlySpan<byte> address)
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

    /// <summary>The address in UTF-8, decoded only if it differs from the known one.</summary>
    public ReadOnlySpan<byte> Address { get; }

    /// <summary>Encodes this process's header.</summary>
    public static byte[] Make(NodeWiring wiring, string address)
    {
        var writer = new WireWriter();
        writer.Fixed64(wiring.Keys.PrimaryHash);
        writer.Fixed64(wiring.Identity.Identity);
        writer.Fixed64(wiring.Identity.Incarnation);
        writer.Text(wiring.Self.Name);
        writer.Text(address);
        return writer.ToArray();
    }

    /// <summary>Reads a header; the reader fails if it is invalid.</summary>
    public static PeerFrameHeader Read(ref WireReader from)
    {
        var cluster = from.Fixed64();
        var identity = from.Fixed64();
        var incarnation = from.Fixed64();
        var node = from.Node();
        if (node.IsNone || incarnation == 0) from.Fail("The head names no sender.");
        return new PeerFrameHeader(cluster, identity, incarnation, node, from.Bytes(MaxAddressBytes));
    }
}

/// <summary>The periodic handshake message between peers.</summary>
/// <param name="Process">The sender's actor system as <c>address#uid</c>.</param>
/// <param name="Island">The id of the Akka cluster that it has joined; "" for none.</param>
/// <param name="HttpUrl">Its HTTP URL; "" for none.</param>
/// <param name="WantsReply">Whether it requests a hello in return.</param>
/// <param name="HearsYou">Whether it has recently heard from the receiver; see <see cref="Echo"/>.</param>
/// <param name="LearnedAddresses">The addresses of nodes that are not in the configuration.</param>
internal sealed record Hello(
    string Process, string Island, string HttpUrl, bool WantsReply, bool HearsYou,
    IReadOnlyCollection<KeyValuePair<NodeId, string>> LearnedAddresses)
{
    private const int MaxTextBytes = 500;

    public void Write(WireWriter to)
    {
        to.Text(Process);
        to.Text(Island);
        to.Text(HttpUrl);
        to.Bool(WantsReply);
        to.Bool(HearsYou);
        AddressBook.Write(to, LearnedAddresses);
    }

    public static Hello Read(ref WireReader from) => new(
        from.Text(MaxTextBytes), from.Text(MaxTextBytes), from.Text(MaxTextBytes), from.Bool(), from.Bool(),
        AddressBook.Read(ref from));
}

/// <summary>A peer's hello and actor system address, passed to <see cref="IslandActor"/>.</summary>
internal sealed record PeerHello(NodeId Node, string Address, Hello Hello) : INoSerializationVerificationNeeded;

/// <summary>A hello was rejected from a process that had been accepted, for example after its key changed.</summary>
internal sealed record HelloRejected(NodeId Node) : INoSerializationVerificationNeeded;

/// <summary>The values that this node sends in its <see cref="Hello"/> from now on.</summary>
internal sealed record Announce(string Process, string Island) : INoSerializationVerificationNeeded;

/// <summary>A header and a <see cref="WireCodec"/> frame.</summary>
internal sealed record LinkFrame(ReadOnlyMemory<byte> Bytes);

/// <summary>A header and one chunk of a frame that is too large for a single message.</summary>
internal sealed record LinkChunk(ReadOnlyMemory<byte> Bytes);

/// <summary>A header and an encoded <see cref="Hello"/>.</summary>
internal sealed record LinkHello(ReadOnlyMemory<byte> Bytes);

/// <summary>A header and the reason for rejecting a hello, so that the rejected node can log it too.</summary>
internal sealed record LinkRefusal(ReadOnlyMemory<byte> Bytes);

/// <summary>The signal to send all batched messages.</summary>
internal sealed class LinkFlush : INoSerializationVerificationNeeded
{
    public static readonly LinkFlush Instance = new();
}

/// <summary>The timer message for sending a hello to every peer.</summary>
internal sealed class HelloTick : INoSerializationVerificationNeeded
{
    public static readonly HelloTick Instance = new();
}

/// <summary>Classifies messages between nodes as request or background traffic.</summary>
internal static class MessagePurpose
{
    /// <summary>Returns whether a message serves a client request.</summary>
    /// <remarks>The destination is not enough: handoff and anti-entropy also send to replicas.</remarks>
    public static bool IsOfRequest(this Message message) => message switch
    {
        ReplicaGet get => IsOfRequest(get.Id),
        ReplicaGetReply reply => IsOfRequest(reply.Id),
        // Only coordinators read digests.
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
