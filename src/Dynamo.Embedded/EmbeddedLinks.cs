using System.Collections.Concurrent;
using Dynamo.Core;

namespace Dynamo.Embedded;

/// <summary>The process-wide registry that routes messages between linked embedded clusters.</summary>
internal static class EmbeddedLinks
{
    private static readonly ConcurrentDictionary<string, EmbeddedNetwork> Networks = new(StringComparer.Ordinal);
    private static int s_lastId;

    /// <summary>Registers a cluster's network and returns its address.</summary>
    public static string Add(EmbeddedNetwork network)
    {
        var address = $"embedded-{Interlocked.Increment(ref s_lastId)}";
        Networks[address] = network;
        return address;
    }

    public static void Remove(string address) => Networks.TryRemove(address, out _);

    /// <summary>Delivers a message to a node of the linked cluster (any node if none is named), or drops it.</summary>
    public static void Send(ClusterLink link, NodeId from, NodeId to, Message message)
    {
        foreach (var address in link.Address.Split(','))
            if (Networks.TryGetValue(address, out var network) && !network.IsRemoteClusterUnreachable)
                network.Find(to)?.Deliver(link.Id, from, message);
    }
}
