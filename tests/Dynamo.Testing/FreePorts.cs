using System.Net;
using System.Net.Sockets;

namespace Dynamo.Testing;

/// <summary>Allocates unused ports on 127.0.0.1.</summary>
/// <remarks>
/// The ports are below the ephemeral range; otherwise an outgoing connection could take one before the node binds it.
/// A port is unbound until its node starts and while the node is stopped, and test projects run in parallel. A process
/// therefore reserves each port until it exits, by locking the byte at that offset of a shared file.
/// </remarks>
public static class FreePorts
{
    /// <summary>The offset from a node's HTTP port to its remoting port.</summary>
    public const int Between = 10_000;

    private const int First = 12_000;
    private static readonly SortedSet<int> s_allocated = [];

    private static readonly FileStream s_reservations = new(
        Path.Combine(Path.GetTempPath(), $"dynamo-test-ports-{Environment.UserName}.lock"),
        FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);

    /// <summary>Returns free ports. No port is returned twice in one process.</summary>
    public static int[] Next(int count) => [.. Enumerable.Range(0, count).Select(static _ => Find(1, [0]))];

    /// <summary>
    /// Returns the first of several consecutive free ports that are also free at an offset of <see cref="Between"/>.
    /// </summary>
    public static int NextRow(int count) => Find(count, [0, Between]);

    /// <summary>Returns the base of several rows of consecutive free ports, whose offsets from it ascend.</summary>
    public static int NextRows(int count, params int[] offsets) => Find(count, offsets);

    private static int Find(int count, int[] offsets)
    {
        while (true)
        {
            var first = Random.Shared.Next(First, First + (2 * Between) - offsets[^1] - count);
            var ports = Enumerable.Range(first, count).SelectMany(port => offsets.Select(offset => port + offset)).ToList();
            lock (s_allocated)
            {
                // Reserve before probing, because even a probe can keep another process's node from binding the port.
                if (ports.Exists(s_allocated.Contains)) continue;
                if (!ports.TrueForAll(TryReserve) || !ports.TrueForAll(IsFree)) continue;
                s_allocated.UnionWith(ports);
                return first;
            }
        }
    }

    private static bool TryReserve(int port)
    {
        try
        {
            // .NET has no byte-range locks on macOS.
            if (!OperatingSystem.IsMacOS()) s_reservations.Lock(port, 1);
            return true;
        }
        catch (IOException)
        {
            return false;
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
