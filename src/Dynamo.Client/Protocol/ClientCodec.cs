using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The binary form of the batches that travel between clients and gateways.</summary>
/// <remarks>
/// <code>
///   1 byte   format version (1)
///   number   in answers only: the version of the ring that the node works with
///   count    entries, 0..65536
///   entry*   correlation (number), then the request or the outcome as WireCodec writes it
/// </code>
/// The correlation is the client's number for a request; whoever answers repeats it and makes nothing of it.
/// </remarks>
public static class ClientCodec
{
    /// <summary>The most entries of one batch.</summary>
    public const int MaxEntries = 65_536;

    private const byte Version = 1;

    /// <summary>Writes the head of a batch of requests; its entries follow.</summary>
    /// <param name="to">Receives the head.</param>
    /// <param name="count">How many entries will follow, at most <see cref="MaxEntries"/>.</param>
    public static void WriteHead(WireWriter to, int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxEntries);
        to.Byte(Version);
        to.Count(count);
    }

    /// <summary>Writes the head of a batch of outcomes; its entries follow.</summary>
    /// <param name="to">Receives the head.</param>
    /// <param name="ringVersion">
    /// The version of the node's ring: a client with an older one asks for it at once.
    /// </param>
    /// <param name="count">How many entries will follow, at most <see cref="MaxEntries"/>.</param>
    public static void WriteReplyHead(WireWriter to, ulong ringVersion, int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxEntries);
        to.Byte(Version);
        to.Number(ringVersion);
        to.Count(count);
    }

    /// <summary>Appends a request to the entries of a batch.</summary>
    public static void Write(WireWriter to, ulong correlation, ClientRequest request)
    {
        to.Number(correlation);
        WireCodec.WriteRequest(to, request);
    }

    /// <summary>Appends an outcome to the entries of a batch.</summary>
    public static void Write(WireWriter to, ulong correlation, Outcome outcome)
    {
        to.Number(correlation);
        WireCodec.WriteOutcome(to, outcome);
    }

    /// <summary>
    /// Reads a batch of requests; <paramref name="error"/> is one sentence when false, and nothing of it counts.
    /// </summary>
    public static bool TryRead(
        ReadOnlySpan<byte> bytes, out List<(ulong Correlation, ClientRequest Request)> requests, out string error)
    {
        var reader = new WireReader(bytes);
        return TryRead(ref reader, out requests, out error);
    }

    /// <summary>As the other, of bytes that nobody writes to any more: the value that is most of them stays a part of them.</summary>
    public static bool TryReadOwn(
        ReadOnlyMemory<byte> bytes, out List<(ulong Correlation, ClientRequest Request)> requests, out string error)
    {
        var reader = WireReader.Of(bytes);
        return TryRead(ref reader, out requests, out error);
    }

    private static bool TryRead(
        ref WireReader reader, out List<(ulong Correlation, ClientRequest Request)> requests, out string error)
    {
        requests = [];
        ReadVersion(ref reader);
        var count = reader.Count(MaxEntries);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var correlation = reader.Number();
            if (WireCodec.ReadRequest(ref reader) is { } request) requests.Add((correlation, request));
        }

        return IsSound(ref reader, requests, out error);
    }

    /// <summary>
    /// Reads a batch of outcomes; <paramref name="error"/> is one sentence when false, and nothing of it counts.
    /// </summary>
    public static bool TryRead(
        ReadOnlySpan<byte> bytes, out List<(ulong Correlation, Outcome Outcome)> outcomes, out ulong ringVersion,
        out string error)
    {
        outcomes = [];
        var reader = new WireReader(bytes);
        ReadVersion(ref reader);
        ringVersion = reader.Number();
        var count = reader.Count(MaxEntries);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var correlation = reader.Number();
            if (WireCodec.ReadOutcome(ref reader) is { } outcome) outcomes.Add((correlation, outcome));
        }

        return IsSound(ref reader, outcomes, out error);
    }

    private static void ReadVersion(ref WireReader reader)
    {
        var version = reader.Byte();
        if (!reader.Failed && version != Version)
            reader.Fail($"The batch has format version {version}; this side reads version {Version}.");
    }

    private static bool IsSound<T>(ref WireReader reader, List<T> read, out string error)
    {
        reader.End();
        error = reader.Error ?? "";
        if (error.Length > 0) read.Clear();
        return error.Length == 0;
    }
}

/// <summary>
/// A batch of client requests on its way to a node's gateway (<see cref="ClientProtocol.GatewayPath"/>).
/// </summary>
/// <remarks>
/// The gateway answers each request to the sender of its batch, in a <see cref="ClientReplies"/> of its own batching,
/// so the order of answers says nothing; a listing is answered page by page. A batch that does not fit into a frame
/// travels as <see cref="ClientChunk"/>s.
/// </remarks>
/// <param name="Bytes">See <see cref="ClientCodec"/>.</param>
#pragma warning disable CS0618 // Released programs pass these two messages to Lanes.Tell.
public sealed record ClientRequests(ReadOnlyMemory<byte> Bytes) : ILaneMessage, INoSerializationVerificationNeeded;

/// <summary>A batch of outcomes on its way back.</summary>
/// <param name="Bytes">See <see cref="ClientCodec"/>.</param>
public sealed record ClientReplies(ReadOnlyMemory<byte> Bytes)
    : ILaneMessage, IDeadLetterSuppression, INoSerializationVerificationNeeded
#pragma warning restore CS0618
{
    /// <inheritdoc cref="ClientChunk.MayBePassed"/>
    public bool MayBePassed { get; init; }
}

/// <summary>
/// A piece of a batch that is too large for one frame, in either direction; see <see cref="Core.Chunks"/>.
/// </summary>
/// <param name="Bytes">A chunk of the bytes of <see cref="ClientRequests"/> or <see cref="ClientReplies"/>.</param>
public sealed record ClientChunk(ReadOnlyMemory<byte> Bytes)
    : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    /// <summary>
    /// Whether others that are told later may leave earlier, so that short ones do not wait for a long value. Those that may be
    /// passed keep their order: chunks, and the pages of a list however short.
    /// </summary>
    public bool MayBePassed { get; init; }
}

/// <summary>What a node tells one of a linked cluster, on the connection of a client, in either direction.</summary>
/// <remarks>
/// <code>
///   8 bytes  the link's number, which both clusters have and nobody else
///   rest     a frame of <see cref="WireCodec"/>, or a chunk of one
/// </code>
/// </remarks>
/// <param name="Bytes">All of that.</param>
/// <param name="IsPiece">Whether it is a chunk.</param>
internal sealed record AbroadFrame(ReadOnlyMemory<byte> Bytes, bool IsPiece) : IDeadLetterSuppression;

/// <summary>Asks a gateway for the ring, which it answers with a <see cref="RingSnapshot"/>.</summary>
/// <param name="Known">The version whose owners need not be told again; null for none.</param>
public sealed record RingRequest(ulong? Known) : INoSerializationVerificationNeeded;

/// <summary>What both ends of the client protocol must agree on.</summary>
public static class ClientProtocol
{
    /// <summary>
    /// Where every node's gateway is, below the address of its actor system; also its name at the receptionist.
    /// </summary>
    public const string GatewayPath = "/user/dynamo/client";

    /// <summary>The number that Akka knows <see cref="ClientSerializer"/> by; it never changes.</summary>
    public const int SerializerId = 7302;

    /// <summary>Akka's own transport, for whoever wants it back: the setting <c>akka.remote.dot-netty.tcp.transport-class</c>.</summary>
    public const string AkkaTransport = "Akka.Remote.Transport.DotNetty.TcpTransport,Akka.Remote";

    /// <summary>The dispatcher of the actors that requests pass at either end.</summary>
    public const string Dispatcher = "akka.actor.dynamo-requests";

    /// <summary>
    /// What an actor system at either end of Akka.Remote needs, as HOCON: the serializer of the protocol's messages, threads for those who pass them
    /// on, and a transport that goes on where it has read.
    /// </summary>
    public const string Hocon = """
        akka.remote {
          # What comes from the network goes on where it was read.
          use-dispatcher = "akka.actor.dynamo-requests"
          dot-netty.tcp.transport-class = "Dynamo.Client.SocketTransport, Dynamo.Client"
        }

        """ + Additions;

    /// <summary>The part of it that changes nothing that an actor system has: a dispatcher, a serializer and what it is for.</summary>
    internal const string Additions = """
        akka.actor {
          # Every request passes several actors, each of which has little to do: they have threads of their own, so that a step
          # wakes nobody else. What may take long stays on Akka's default dispatcher.
          dynamo-requests {
            type = Dispatcher
            executor = "Dynamo.Client.RequestThreadsConfigurator, Dynamo.Client"
            # At least one; rounded.
            threads-per-core = 1.0
            throughput = 100
          }
          serializers.dynamo-client = "Dynamo.Client.ClientSerializer, Dynamo.Client"
          serialization-bindings {
            "Dynamo.Client.ClientRequests, Dynamo.Client" = dynamo-client
            "Dynamo.Client.ClientReplies, Dynamo.Client" = dynamo-client
            "Dynamo.Client.ClientChunk, Dynamo.Client" = dynamo-client
            "Dynamo.Client.RingRequest, Dynamo.Client" = dynamo-client
            "Dynamo.Client.RingSnapshot, Dynamo.Client" = dynamo-client
          }
        }

        """ + CommandSerializer.Hocon;
}
