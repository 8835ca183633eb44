using System.Net;
using System.Net.Sockets;

namespace Dynamo.Chaos.Beds;

/// <summary>Runs code inside a network namespace on a temporary thread.</summary>
/// <remarks>A socket stays in the namespace in which it was created, so any thread can use it afterwards.</remarks>
internal static class NamespaceThread
{
    /// <summary>Runs a function in the named namespace.</summary>
    public static T Run<T>(string name, Func<T> function)
    {
        T result = default!;
        Exception? fault = null;
        var thread = new Thread(() =>
        {
            try
            {
                Kernel.EnterNamespace(name);
                result = function();
            }
#pragma warning disable CA1031 // Reported to the calling thread below.
            catch (Exception caught)
            {
                fault = caught;
            }
#pragma warning restore CA1031
        }) { IsBackground = true };
        thread.Start();
        thread.Join();
        return fault is null ? result : throw new ChaosException(fault.Message);
    }

    /// <summary>A socket that belongs to the namespace.</summary>
    public static Socket TcpSocket(string name) => Run(name, static () => new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });

    /// <summary>An HTTP connection from inside the namespace.</summary>
    public static SocketsHttpHandler HttpHandler(string name) => new()
    {
        ConnectCallback = async (context, cancel) =>
        {
            var socket = await Task.Run(() => TcpSocket(name), cancel);
            try
            {
                await socket.ConnectAsync(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
    };
}
