using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The wire format of the batches that clients and gateways exchange.</summary>
/// <remarks>
/// <code>
///   1 byte   format version (1)
///   number   in responses only: the version of the node's ring
///   count    entries, 0..65536
///   entry*   correlation (number), then the request or the outcome as WireCodec writes it
/// </code>
/// The correlation is the client's ID for a request. The node echoes it without interpreting it.
/// </remarks>
public static class ClientCodec
{
    /// <summary>The maximum number of entries in a batch.</summary>
    public const int MaxEntries = 65_536;

    private const byte Version = 1;

    /// <summary>Writes the header of a batch of requests, which precedes its entries.</summary>
    /// <param name="to">The destination.</param>
    /// <param name="count">The number of entries, at most <see cref="MaxEntries"/>.</param>
    public static void WriteHead(WireWriter to, int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxEntries);
        to.Byte(Version);
        to.Count(count);
    }

    /// <summary>Writes the header of a batch of outcomes, which precedes its entries.</summary>
    /// <param name="to">The destination.</param>
    /// <param name="ringVersion">The node's ring version. A client with an older ring refreshes it at once.</param>
    /// <param name="count">The number of entries, at most <see cref="MaxEntries"/>.</param>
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

    /// <summary>Attempts to read a batch of requests. A malformed batch yields an error and no requests.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> bytes, out List<(ulong Correlation, ClientRequest Request)> requests, out string error)
    {
        var reader = new WireReader(bytes);
        return TryRead(ref reader, out requests, out error);
    }

    /// <summary>Attempts to read a batch of requests without copying a value that makes up most of it.</summary>
    /// <remarks>That value references <paramref name="bytes"/>, which must not be modified afterwards.</remarks>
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

        return FinishReading(ref reader, requests, out error);
    }

    /// <summary>Attempts to read a batch of outcomes. A malformed batch yields an error and no outcomes.</summary>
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

        return FinishReading(ref reader, outcomes, out error);
    }

    private static void ReadVersion(ref WireReader reader)
    {
        var version = reader.Byte();
        if (!reader.Failed && version != Version)
            reader.Fail($"The batch has format version {version}; this side reads version {Version}.");
    }

    private static bool FinishReading<T>(ref WireReader reader, List<T> read, out string error)
    {
        reader.End();
        error = reader.Error ?? "";
        if (error.Length > 0) read.Clear();
        return error.Length == 0;
    }
}

/// <summary>A batch of client requests for a node's gateway (<see cref="ClientProtocol.GatewayPath"/>).</summary>
/// <remarks>
/// The gateway responds to the sender with <see cref="ClientReplies"/>, in any order and grouping. Listings are
/// returned page by page. A batch that exceeds the frame size is sent as <see cref="ClientChunk"/> messages.
/// </remarks>
/// <param name="Bytes">See <see cref="ClientCodec"/>.</param>
#pragma warning disable CS0618 // Released programs pass these two messages to Lanes.Tell.
public sealed record ClientRequests(ReadOnlyMemory<byte> Bytes) : ILaneMessage, INoSerializationVerificationNeeded;

/// <summary>A batch of outcomes for a client.</summary>
/// <param name="Bytes">See <see cref="ClientCodec"/>.</param>
public sealed record ClientReplies(ReadOnlyMemory<byte> Bytes)
    : ILaneMessage, IDeadLetterSuppression, INoSerializationVerificationNeeded
#pragma warning restore CS0618
{
    /// <inheritdoc cref="ClientChunk.MayBePassed"/>
    public bool MayBePassed { get; init; }
}

/// <summary>A chunk of a batch that is too large for one frame; see <see cref="Core.Chunks"/>.</summary>
/// <param name="Bytes">A chunk of the bytes of <see cref="ClientRequests"/> or <see cref="ClientReplies"/>.</param>
public sealed record ClientChunk(ReadOnlyMemory<byte> Bytes)
    : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    /// <summary>
    /// Whether later messages may overtake this one, so that small messages do not wait behind a large value. Messages
    /// with this flag (chunks and listing pages) keep their order among themselves.
    /// </summary>
    public bool MayBePassed { get; init; }
}

/// <summary>Messages between nodes of linked clusters, sent in either direction over a client connection.</summary>
/// <remarks>
/// <code>
///   8 bytes  the link's ID, a secret that the two clusters share
///   rest     a frame of <see cref="WireCodec"/>, or a chunk of one
/// </code>
/// </remarks>
/// <param name="Bytes">The encoded frame.</param>
/// <param name="IsChunk">Whether the payload is a chunk of a larger frame.</param>
internal sealed record RemoteClusterFrame(ReadOnlyMemory<byte> Bytes, bool IsChunk) : IDeadLetterSuppression;

/// <summary>A request for the ring, to which a gateway responds with a <see cref="RingSnapshot"/>.</summary>
/// <param name="Known">The ring version that the client has, whose owners may be omitted; null for none.</param>
public sealed record RingRequest(ulong? Known) : INoSerializationVerificationNeeded;

/// <summary>The constants and configuration that both ends of the client protocol share.</summary>
public static class ClientProtocol
{
    /// <summary>The actor path of every node's gateway, which is also registered with its receptionist.</summary>
    public const string GatewayPath = "/user/dynamo/client";

    /// <summary>The Akka identifier of <see cref="ClientSerializer"/>. It never changes.</summary>
    public const int SerializerId = 7302;

    /// <summary>The <c>akka.remote.dot-netty.tcp.transport-class</c> that selects Akka's stock transport.</summary>
    public const string AkkaTransport = "Akka.Remote.Transport.DotNetty.TcpTransport,Akka.Remote";

    /// <summary>The dispatcher of the actors on the request path, in clients and nodes.</summary>
    public const string Dispatcher = "akka.actor.dynamo-requests";

    /// <summary>The HOCON for using this protocol over Akka.Remote: serializers, dispatcher and transport.</summary>
    public const string Hocon = """
        akka.remote {
          # Process received messages on the thread that read them.
          use-dispatcher = "akka.actor.dynamo-requests"
          dot-netty.tcp.transport-class = "Dynamo.Client.SocketTransport, Dynamo.Client"
        }

        """ + Additions;

    /// <summary>The part of <see cref="Hocon"/> that overrides no settings: the dispatcher and serializers.</summary>
    internal const string Additions = """
        akka.actor {
          # The actors on the request path do little work per message. They share dedicated threads, so that passing
          # a message on wakes no other thread. Slow work stays on Akka's default dispatcher.
          dynamo-requests {
            type = Dispatcher
            executor = "Dynamo.Client.RequestThreadsConfigurator, Dynamo.Client"
            # The thread count is rounded, and is at least one.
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
