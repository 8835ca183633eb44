using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>The addresses of peers: configured, or learned at run time for nodes that are not configured.</summary>
/// <remarks>
/// Learned addresses are persisted. Otherwise two nodes that joined later could not find each other after a restart
/// while no initial member is running.
/// </remarks>
internal sealed class AddressBook
{
    /// <summary>The name of the store's metadata entry.</summary>
    public const string Cell = "addresses";

    private const int MaxAddressBytes = 500;
    private const int MaxNodes = 4096;
    private readonly NodeWiring _wiring;
    private readonly ExtendedActorSystem _system;
    private readonly SortedDictionary<NodeId, string> _learned = [];

    public AddressBook(NodeWiring wiring, ExtendedActorSystem system)
    {
        (_wiring, _system) = (wiring, system);
        var reader = new WireReader(wiring.Store.Cell(Cell) is { } stored ? stored.Span : default);
        // Unreadable entries are learned again from peers.
        foreach (var (node, address) in Read(ref reader)) _learned[node] = address;
    }

    /// <summary>Returns the address of a node's actor system; null if it is unknown.</summary>
    public string? AddressOf(NodeId node) => _wiring.Options.Endpoints.TryGetValue(node, out var endpoint)
        ? _system.Provider.DefaultAddress.WithHost(endpoint.Host).WithPort(endpoint.Port).ToString()
        : _learned.GetValueOrDefault(node);

    /// <summary>Returns whether a node has no configured address.</summary>
    public bool IsUnlisted(NodeId node) => !_wiring.Options.Endpoints.ContainsKey(node);

    /// <summary>Resolves the <see cref="LinkActor"/> at an address, without a uid so that it survives restarts.</summary>
    public IActorRef LinkAt(string address) => Address.TryParse(address, out var parsed)
        ? _system.Provider.ResolveActorRef(new RootActorPath(parsed) / "user" / "dynamo" / "link")
        : ActorRefs.Nobody;

    /// <summary>Records a node's address, unless one is configured.</summary>
    public void Learn(NodeId node, string address)
    {
        if (!IsUnlisted(node) || _learned.GetValueOrDefault(node) == address) return;
        _learned[node] = address;
        Persist();
    }

    /// <summary>Forgets all but these nodes.</summary>
    public void KeepOnly(IReadOnlyList<NodeId> nodes)
    {
        var removed = _learned.Keys.Except(nodes).ToList();
        foreach (var node in removed) _learned.Remove(node);
        if (removed.Count > 0) Persist();
    }

    /// <summary>Appends nodes and their addresses.</summary>
    public static void Write(WireWriter to, IReadOnlyCollection<KeyValuePair<NodeId, string>> known)
    {
        to.Count(known.Count);
        foreach (var (node, address) in known)
        {
            to.Text(node.Name);
            to.Text(address);
        }
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static List<KeyValuePair<NodeId, string>> Read(ref WireReader from)
    {
        var known = new List<KeyValuePair<NodeId, string>>();
        for (var left = from.Count(MaxNodes); left > 0 && !from.Failed; left--)
        {
            var entry = KeyValuePair.Create(from.Node(), from.Text(MaxAddressBytes));
            if (!from.Failed) known.Add(entry);
        }

        return known;
    }

    // If the write fails, the addresses stay in memory and are written with the next change.
    private void Persist()
    {
        var writer = new WireWriter();
        Write(writer, _learned);
        _wiring.Store.Enqueue([new StoreChange.PutCell(Cell, writer.ToArray())], static _ => { });
    }
}
