using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Dynamo.Cli.Tests;

/// <summary>A server that sends the next raw response on each connection and closes it, even in mid-response.</summary>
internal sealed class ScriptedServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    /// <summary>Starts the server. After the last response, it closes connections without responding.</summary>
    public ScriptedServer(params string[] responses)
    {
        _listener.Start();
        _ = Serve(new Queue<string>(responses));
    }

    /// <summary>The method and target of every request.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>Formats a response whose body ends with the connection.</summary>
    public static string Response(int status, string body, string header = "Content-Type: text/plain") =>
        $"HTTP/1.1 {status} Status\r\nConnection: close\r\n{header}\r\n\r\n{body}";

    public Task<ToolRun> Run(params string[] args) =>
        ToolRun.Of(["--url", $"http://{_listener.LocalEndpoint}", .. args]).WaitAsync(TimeSpan.FromMinutes(1));

    public void Dispose() => _listener.Dispose();

    private async Task Serve(Queue<string> responses)
    {
        while (true)
        {
            using var socket = await _listener.AcceptSocketAsync();
            using var reader = new StreamReader(new NetworkStream(socket));
            Requests.Enqueue((await reader.ReadLineAsync())!.Replace(" HTTP/1.1", "", StringComparison.Ordinal));
            if (responses.TryDequeue(out var response)) await socket.SendAsync(Encoding.UTF8.GetBytes(response));
            socket.Shutdown(SocketShutdown.Send);
            // Closing with unread input would reset the connection instead.
            await Task.WhenAny(reader.ReadToEndAsync());
        }
    }
}
