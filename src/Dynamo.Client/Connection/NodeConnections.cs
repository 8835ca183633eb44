using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Akka.Actor;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The result of a connection attempt: either a connection or an error.</summary>
internal sealed record DialResult(EndpointState Endpoint, ClientConnection? Connection, DialException? Error)
    : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>Notice that a connection has closed.</summary>
internal sealed record ClientConnectionClosed(ClientConnection Connection) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>A client's connections. It requests the ring from endpoints, and connects to them as needed.</summary>
/// <remarks>
/// Failed attempts are retried with exponential backoff, from 250 ms to 4 s. An endpoint that closes the connection may
/// be the published port of a starting node, or an older node, so it is also tried over Akka.Remote
/// (<see cref="PrivateActorSystem"/>). If it responds there and still closes the next connection, it is an older node and is
/// dialled only once a minute. Not thread-safe: only the owning actor may call it.
/// </remarks>
internal sealed class NodeConnections
{
    private const int MaxPendingBytes = 1 << 30, MaxDoublings = 4;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan OlderNodeRedialInterval = TimeSpan.FromMinutes(1);
    private readonly ActorSystem _system;
    private readonly IActorRef _client;
    private readonly Dialler _dialler;
    private readonly PrivateActorSystem? _privateSystem;
    private readonly TimeSpan _responseTimeout, _drainTimeout;
    private readonly Action<Action> _deliver;
    private readonly List<(ClientConnection Line, Instant Until)> _retired = [];
    private readonly ConcurrentDictionary<ClientConnection, byte> _connections = new();
    private volatile bool _isClosed;

    /// <summary>Creates a client's connections, with Akka.Remote as the fallback for older nodes.</summary>
    public NodeConnections(
        ActorSystem system, IActorRef client, DynamoClientOptions options, ClientTlsHandshake? tls, PrivateActorSystem privateSystem)
        : this(system, client, new Dialler(tls, ConnectTimeout), options.NodeTimeout, options.Timeout) =>
            _privateSystem = privateSystem;

    /// <summary>Creates connections that have no Akka.Remote fallback.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="client">The actor that receives incoming messages.</param>
    /// <param name="dialler">Opens the connections.</param>
    /// <param name="responseTimeout">The time without a response after which a new connection is opened.</param>
    /// <param name="drainTimeout">The time for which the replaced connection stays open for late responses.</param>
    public NodeConnections(ActorSystem system, IActorRef client, Dialler dialler, TimeSpan responseTimeout, TimeSpan drainTimeout)
    {
        (_system, _client, _dialler) = (system, client, dialler);
        (_responseTimeout, _drainTimeout) = (responseTimeout, drainTimeout);
        var threads = RequestThreads.Of(system, ClientProtocol.Dispatcher);
        _deliver = threads is null ? static deliver => deliver() : threads.Lend;
    }

    /// <summary>The kinds of messages to accept from nodes.</summary>
    public string AcceptedKinds { private get; init; } = ClientSerializer.KindsToClient;

    /// <summary>Requests a <see cref="RingSnapshot"/> from an endpoint, connecting to it if necessary.</summary>
    public void RequestRing(EndpointState endpoint, RingRequest request, Instant now)
    {
        // When a host or an address disappears, a connection fails without closing. Only a new one reveals that.
        var isUnresponsive = endpoint.AwaitingResponseSince is { } since && now - since >= _responseTimeout;
        if (!endpoint.IsOpen || isUnresponsive || endpoint.Channel is not ClientConnection) Dial(endpoint, now);
        if (!endpoint.IsOpen) return;
        endpoint.AwaitingResponseSince ??= now;
        endpoint.Channel!.TrySend(request);
    }

    /// <summary>Handles the result of a connection attempt.</summary>
    public void OnDialled(DialResult dialled, RingRequest request, Instant now)
    {
        var endpoint = dialled.Endpoint;
        endpoint.IsDialling = false;
        if (dialled.Connection is { } connection)
        {
            Retire(endpoint.Channel, now);
            (endpoint.Channel, endpoint.AwaitingResponseSince, endpoint.Failures, endpoint.LastError, endpoint.RespondsOverAkka) =
                (connection, now, 0, "", false);
            _ = Listen(connection);
            connection.TrySend(request);
            return;
        }

        endpoint.LastError = dialled.Error!.Message;
        endpoint.NextDial = now + Backoff(endpoint.Failures++);
        if (dialled.Error.ClosedEndpoints is not { } ends || _privateSystem is null) return;
        if (endpoint.RespondedOverAkkaBeforeDial) endpoint.NextDial = now + OlderNodeRedialInterval;
        if (endpoint.IsOpen) return;
        endpoint.Channel = _privateSystem.ChannelTo(endpoint.Address, ends.Local, ends.Remote);
        endpoint.Channel.TrySend(request);
    }

    /// <summary>Closes replaced connections whose time for late responses has passed.</summary>
    public void Expire(Instant now)
    {
        if (_retired.Count == 0) return;
        foreach (var (connection, _) in _retired.Where(r => r.Until <= now)) connection.Dispose();
        _retired.RemoveAll(r => r.Until <= now);
    }

    /// <summary>Schedules a replaced connection to be closed, leaving time for outstanding responses.</summary>
    public void Retire(INodeChannel? channel, Instant now)
    {
        if (channel is ClientConnection { IsClosed: false } connection) _retired.Add((connection, now + _drainTimeout));
    }

    /// <summary>Closes all connections, including those that are still being opened.</summary>
    public void Close()
    {
        _isClosed = true;
        foreach (var (connection, _) in _connections) connection.Dispose();
    }

    private static TimeSpan Backoff(int failures) =>
        failures < MaxDoublings ? InitialBackoff * (1 << failures) : MaxBackoff;

    private void Dial(EndpointState endpoint, Instant now)
    {
        if (endpoint.IsDialling || now < endpoint.NextDial) return;
        (endpoint.IsDialling, endpoint.RespondedOverAkkaBeforeDial) = (true, endpoint.RespondsOverAkka);
        _ = Dial(endpoint);
    }

    private async Task Dial(EndpointState endpoint)
    {
        try
        {
            var node = await _dialler.Dial(endpoint.Contact).ConfigureAwait(false);
            var connection = new ClientConnection(
                node.Stream, _system, node.Remote, AcceptedKinds, ClientWireFormat.MaxBytesToClient,
                MaxPendingBytes)
            {
                Endpoint = endpoint,
            };
            _connections.TryAdd(connection, 0);
            if (_isClosed) connection.Dispose();
            _client.Tell(new DialResult(endpoint, connection, null), ActorRefs.NoSender);
        }
        catch (DialException fault)
        {
            _client.Tell(new DialResult(endpoint, null, fault), ActorRefs.NoSender);
        }
    }

    private async Task Listen(ClientConnection connection)
    {
        await connection.Run(_client, _deliver).ConfigureAwait(false);
        _connections.TryRemove(connection, out _);
        _client.Tell(new ClientConnectionClosed(connection), ActorRefs.NoSender);
    }
}

/// <summary>A two-way message channel to a node.</summary>
internal interface INodeChannel
{
    /// <summary>The remote endpoint; null unless the channel is a client connection.</summary>
    IPEndPoint? RemoteEndPoint { get; }

    /// <summary>Whether the channel has closed.</summary>
    bool IsClosed { get; }

    /// <summary>Attempts to send a message. Returns false only if the message was definitely not sent.</summary>
    bool TrySend(object message);
}

/// <summary>The connection state of one endpoint: a contact, or a node's address from the ring.</summary>
/// <param name="contact">The host and port.</param>
/// <param name="address">The same endpoint as an Akka.Remote address.</param>
internal sealed class EndpointState(Contact contact, Address address)
{
    public Contact Contact => contact;

    public Address Address => address;

    /// <summary>The current channel; null if there is none.</summary>
    public INodeChannel? Channel { get; set; }

    public bool IsOpen => Channel is { IsClosed: false };

    /// <summary>Whether a connection attempt is in progress.</summary>
    public bool IsDialling { get; set; }

    /// <summary>Whether a node has responded over Akka.Remote since the last successful connection.</summary>
    public bool RespondsOverAkka { get; set; }

    /// <summary>The value of <see cref="RespondsOverAkka"/> when the last connection attempt began.</summary>
    public bool RespondedOverAkkaBeforeDial { get; set; }

    /// <summary>The earliest time for the next connection attempt.</summary>
    public Instant NextDial { get; set; }

    /// <summary>The number of consecutive failed attempts.</summary>
    public int Failures { get; set; }

    /// <summary>The last attempt's error, without a final period; empty if it succeeded.</summary>
    public string LastError { get; set; } = "";

    /// <summary>The time of the oldest unanswered ring request; null if there is none.</summary>
    public Instant? AwaitingResponseSince { get; set; }
}

/// <summary>The in-process channel of a client that runs in a node's actor system.</summary>
/// <remarks>The client uses only that node, so a partition that isolates the node isolates the client too.</remarks>
internal sealed class LocalNodeChannel(NodeId node, IActorRef gateway, IActorRef client) : INodeChannel
{
    public NodeId Node => node;

    /// <inheritdoc/>
    public IPEndPoint? RemoteEndPoint => null;

    /// <summary>Always false, because the gateway lives as long as the actor system.</summary>
    public bool IsClosed => false;

    /// <summary>Returns whether a message's sender is this channel's gateway.</summary>
    public bool IsGateway(IActorRef? sender) => gateway.Equals(sender);

    /// <inheritdoc/>
    public bool TrySend(object message)
    {
        gateway.Tell(message, client);
        return true;
    }
}

/// <summary>The host and port of a node, or of a proxy in front of nodes.</summary>
/// <param name="Host">A DNS name, an IPv4 address, or an IPv6 address without brackets.</param>
/// <param name="Port">The port, 1..65535.</param>
internal readonly record struct Contact(string Host, int Port)
{
    /// <summary>The default Akka.Remote port of a node.</summary>
    public const int DefaultPort = 9001;

    /// <summary>
    /// Parses <c>db1</c>, <c>db1:9001</c>, <c>10.0.0.1:9001</c>, <c>::1</c>, <c>[::1]:9001</c>,
    /// <c>akka.tcp://dynamo@db1:9001</c> or <c>tcp://db1:9001</c>. Returns null if the string is invalid.
    /// </summary>
    public static Contact? Parse(string text)
    {
        text = text.Trim();
        var scheme = text.IndexOf("://", StringComparison.Ordinal);
        if (scheme >= 0 && !IsSupportedScheme(text[..scheme])) return null;
        if (scheme >= 0) text = text[(scheme + 3)..].TrimEnd('/');
        text = text[(text.IndexOf('@', StringComparison.Ordinal) + 1)..];
        // Several colons and no bracket: a bare IPv6 address.
        if (text.Count(static c => c == ':') > 1 && !text.StartsWith('['))
            return IPAddress.TryParse(text, out _) ? new Contact(text, DefaultPort) : null;
        var colon = text.LastIndexOf(':') is var last && last > text.LastIndexOf(']') ? last : -1;
        var host = colon < 0 ? text : text[..colon];
        var port = DefaultPort;
        var number = colon < 0 ? "" : text[(colon + 1)..];
        if (colon >= 0 && !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out port)) return null;
        if (host.StartsWith('['))
            host = host.EndsWith(']') && IPAddress.TryParse(host[1..^1], out _) ? host[1..^1] : "";
        var isValid = port is > 0 and <= IPEndPoint.MaxPort && Uri.CheckHostName(host) != UriHostNameType.Unknown;
        return isValid ? new Contact(host, port) : null;
    }

    /// <summary>Returns whether this contact is the given endpoint. Host names are not resolved.</summary>
    public bool IsAt(IPEndPoint? end) =>
        end?.Port == Port && IPAddress.TryParse(Host, out var address)
        && end.Address.MapToIPv6().Equals(address.MapToIPv6());

    /// <inheritdoc/>
    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    private static bool IsSupportedScheme(string scheme) =>
        scheme.StartsWith("akka", StringComparison.OrdinalIgnoreCase) || scheme.Equals("tcp", StringComparison.OrdinalIgnoreCase)
        || scheme.Equals("dynamo", StringComparison.OrdinalIgnoreCase);
}
