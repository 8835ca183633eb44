using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The addresses of the cluster's nodes, and the connection that a client uses for each node.</summary>
/// <remarks>Not thread-safe: only the client's actor may call it.</remarks>
internal sealed class NodeEndpoints(NodeConnections connections)
{
    private readonly SortedDictionary<NodeId, NodeOutbox> _outboxes = [];
    private readonly Dictionary<Address, NodeId> _nodesByAddress = [];

    public NodeOutbox this[NodeId node] => _outboxes[node];

    /// <summary>Adopts the addresses in a ring snapshot.</summary>
    public void Update(RingSnapshot snapshot)
    {
        foreach (var node in snapshot.Nodes)
        {
            if (!_outboxes.TryGetValue(node.Id, out var outbox)) _outboxes.Add(node.Id, outbox = new NodeOutbox());
            // Nodes may spell the same address differently, so keep the current one while the node responds there.
            if (outbox.RingEndpoint is { IsOpen: true, AwaitingResponseSince: null }) continue;
            if (!Address.TryParse(node.Address, out var address) || address == outbox.RingEndpoint?.Address) continue;
            if (Contact.Parse(node.Address) is not { } contact) continue;
            if (outbox.RingEndpoint is { } former) _nodesByAddress.Remove(former.Address);
            outbox.RingEndpoint = new EndpointState(contact, address);
            _nodesByAddress[address] = node.Id;
        }
    }

    /// <summary>Requests the ring at each of a node's endpoints, since the preferred one may have recovered.</summary>
    public void RequestRing(NodeId node, RingRequest request, Instant now)
    {
        var outbox = _outboxes[node];
        if (outbox.RingEndpoint is { } ringEndpoint) connections.RequestRing(ringEndpoint, request, now);
        if (outbox.ContactEndpoint is { } contact && outbox.ActiveEndpoint != outbox.RingEndpoint)
            connections.RequestRing(contact, request, now);
    }

    /// <summary>Records that a node has sent the ring on a connection.</summary>
    public void OnRing(NodeId node, ClientConnection connection, Instant now)
    {
        connection.Node = node;
        Bind(node, connection.Endpoint!, now);
    }

    /// <summary>Records that the node at an address has sent the ring over Akka.Remote.</summary>
    public void OnRing(Address address, Instant now)
    {
        if (!_nodesByAddress.TryGetValue(address, out var node) || _outboxes[node].RingEndpoint is not { } endpoint)
            return;
        endpoint.RespondsOverAkka = true;
        Bind(node, endpoint, now);
    }

    /// <summary>Records that a node has responded at an endpoint.</summary>
    /// <remarks>The node's ring address is preferred to a contact, which may add a hop.</remarks>
    public void Bind(NodeId node, EndpointState endpoint, Instant now)
    {
        if (!_outboxes.TryGetValue(node, out var outbox)) return;
        endpoint.AwaitingResponseSince = null;
        // If a contact resolved to the node's ring address, its connection serves as that address's connection.
        if (endpoint != outbox.RingEndpoint && outbox.RingEndpoint is { IsOpen: false } ringEndpoint
            && ringEndpoint.Contact.IsAt(endpoint.Channel?.RemoteEndPoint))
        {
            ringEndpoint.TakeConnectionOf(endpoint);
            endpoint = ringEndpoint;
        }

        if (endpoint != outbox.RingEndpoint) outbox.ContactEndpoint = endpoint;
        var active = outbox.ActiveEndpoint;
        if (active == endpoint || (active is { IsOpen: true } && endpoint != outbox.RingEndpoint)) return;
        if (active is not null && active != outbox.ContactEndpoint) connections.Retire(active.Channel, now);
        outbox.ActiveEndpoint = endpoint;
    }

    /// <summary>Records a message on a connection.</summary>
    /// <returns>The node that sent it, or <c>default</c> if that node no longer has an open connection.</returns>
    public NodeId OnMessage(ClientConnection connection)
    {
        if (connection.Endpoint!.Channel == connection) connection.Endpoint.AwaitingResponseSince = null;
        return _outboxes.TryGetValue(connection.Node, out var outbox) && outbox.ActiveEndpoint is { IsOpen: true }
            ? connection.Node : default;
    }

    /// <summary>Handles the result of a connection attempt.</summary>
    /// <returns>The nodes whose unresponsive connection it replaces, so that their requests may be lost.</returns>
    public IReadOnlyList<NodeId> OnDialled(DialResult dialled, RingRequest request, Instant now)
    {
        var endpoint = dialled.Endpoint;
        var replacesUnresponsive = dialled.Connection is not null && connections.IsUnresponsive(endpoint, now);
        connections.OnDialled(dialled, request, now);
        return replacesUnresponsive
            ? [.. _outboxes.Where(entry => entry.Value.ActiveEndpoint == endpoint).Select(static entry => entry.Key)]
            : [];
    }

    /// <summary>Handles a closed connection.</summary>
    /// <returns>The nodes for which it was in use.</returns>
    public IReadOnlyList<NodeId> OnClosed(ClientConnection connection)
    {
        List<NodeId> disconnected = [];
        foreach (var (node, outbox) in _outboxes)
        {
            if (outbox.ActiveEndpoint?.Channel != connection) continue;
            outbox.ActiveEndpoint = null;
            disconnected.Add(node);
        }

        return disconnected;
    }

    /// <summary>Returns the node with an Akka.Remote address, or <c>default</c> if there is none.</summary>
    public NodeId NodeAt(Address address) => _nodesByAddress.GetValueOrDefault(address);
}
