using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Dynamo.Hosts.Tests;

/// <summary>Creates sockets in another host's network namespace. A socket stays in the namespace it was created in.</summary>
internal static class HostSockets
{
    private const int CloneNewNet = 0x40000000;

    /// <summary>Creates sockets on a host.</summary>
    public static List<Socket> Of(string host, int count)
    {
        List<Socket> sockets = [];
        Exception? fault = null;
        // Use a throwaway thread, because setns moves the calling thread into the namespace.
        var thread = new Thread(() =>
        {
            try
            {
                using var namespaceFile = File.OpenHandle($"/run/netns/{host}");
                if (SetNamespace((int)namespaceFile.DangerousGetHandle(), CloneNewNet) != 0) throw new Win32Exception();
                for (var i = 0; i < count; i++) sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            }
#pragma warning disable CA1031 // Rethrown on the calling thread.
            catch (Exception e)
            {
                fault = e;
            }
#pragma warning restore CA1031
        });
        thread.Start();
        thread.Join();
        return fault is null ? sockets : throw new IOException($"Cannot create sockets on {host}: {fault.Message}", fault);
    }

    /// <summary>Creates an HTTP client that connects from a host. URLs must use IP addresses.</summary>
    public static HttpClient Http(string host)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = async (context, cancel) =>
            {
                var socket = Of(host, 1)[0];
                await socket.ConnectAsync(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        return new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(30) };
    }

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetNamespace(int file, int kind);
}
