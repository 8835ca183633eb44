using Dynamo.Core;

namespace Dynamo.Embedded;

/// <summary>The in-process network of an embedded cluster. Thread-safe.</summary>
/// <remarks>Messages arrive in order. Those to a stopped node or across a partition are silently dropped.</remarks>
internal sealed class EmbeddedNetwork
{
    private readonly Lock _lock = new();
    private Dictionary<NodeId, EmbeddedNode> _nodes = [];
    private HashSet<(NodeId From, NodeId To)> _cuts = [];

    public EmbeddedNetwork() => Address = EmbeddedLinks.Add(this);

    /// <summary>The address at which a linked cluster reaches this one.</summary>
    public string Address { get; }

    /// <summary>Whether messages to and from the linked cluster are dropped.</summary>
    public bool IsRemoteClusterUnreachable { get; set; }

    /// <summary>Returns the named node, or any node if no name is given; null if no such node is running.</summary>
    public EmbeddedNode? Find(NodeId node)
    {
        var nodes = Volatile.Read(ref _nodes);
        return node.IsNone ? nodes.Values.FirstOrDefault() : nodes.GetValueOrDefault(node);
    }

    public void Attach(EmbeddedNode node) => Change(nodes => nodes[node.Self] = node);

    public void Detach(NodeId node) => Change(nodes => nodes.Remove(node));

    public void Send(NodeId from, NodeId to, Message message)
    {
        if (Volatile.Read(ref _cuts).Contains((from, to))) return;
        if (Volatile.Read(ref _nodes).TryGetValue(to, out var node)) node.Deliver(from, message);
    }

    public void Cut(IEnumerable<(NodeId From, NodeId To)> links)
    {
        lock (_lock) Volatile.Write(ref _cuts, [.. _cuts, .. links]);
    }

    public void Heal()
    {
        IsRemoteClusterUnreachable = false;
        lock (_lock) Volatile.Write(ref _cuts, []);
    }

    // Copy-on-write, so readers take no lock.
    private void Change(Action<Dictionary<NodeId, EmbeddedNode>> change)
    {
        lock (_lock)
        {
            var copy = new Dictionary<NodeId, EmbeddedNode>(_nodes);
            change(copy);
            Volatile.Write(ref _nodes, copy);
        }
    }
}
