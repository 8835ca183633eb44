using System.Net;
using System.Net.Sockets;

namespace Dynamo.Testing;

/// <summary>Allocates unused ports on 127.0.0.1.</summary>
/// <remarks>
/// The ports are below the ephemeral range; otherwise an outgoing connection could take one before the node binds it.
/// </remarks>
public static class FreePorts
{
    /// <summary>The offset from a node's HTTP port to its remoting port.</summary>
    public const int Between = 10_000;

    private const int First = 12_000;
    private static readonly SortedSet<int> s_allocated = [];

    /// <summary>Returns free ports. No port is returned twice in one process.</summary>
    public static int[] Next(int count) => [.. Enumerable.Range(0, count).Select(static _ => Find(1, [0]))];

    /// <summary>
    /// Returns the first of several consecutive free ports that are also free at an offset of <see cref="Between"/>.
    /// </summary>
    public static int NextRow(int count) => Find(count, [0, Between]);

    private static int Find(int count, int[] offsets)
    {
        while (true)
        {
            var first = Random.Shared.Next(First, First + (2 * Between) - offsets[^1] - count);
            var ports = Enumerable.Range(first, count).SelectMany(port => offsets.Select(offset => port + offset)).ToList();
            lock (s_allocated)
            {
                if (ports.Exists(s_allocated.Contains) || !ports.TrueForAll(IsFree)) continue;
                s_allocated.UnionWith(ports);
                return first;
            }
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
