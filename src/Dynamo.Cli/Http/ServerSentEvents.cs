using System.Runtime.CompilerServices;

namespace Dynamo.Cli.Http;

/// <summary>One block of an event stream.</summary>
/// <param name="Type">The event's type; "" for a keep-alive.</param>
/// <param name="Data">The event's data.</param>
/// <param name="Id">The block's id; null if it has none.</param>
internal sealed record ServerSentEvent(string Type, string Data, string? Id);

/// <summary>A reader of <c>text/event-stream</c>.</summary>
/// <remarks>.NET's parser skips blocks without data, but keep-alives carry the latest cursor and prove liveness.</remarks>
internal static class ServerSentEvents
{
    /// <summary>Returns each complete block until the stream ends.</summary>
    /// <exception cref="OperationCanceledException">No line arrived within <paramref name="idleTimeout"/>.</exception>
    public static async IAsyncEnumerable<ServerSentEvent> Read(
        Stream body, TimeSpan idleTimeout, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var reader = new StreamReader(body);
        using var idle = TimeoutAfter(idleTimeout, cancel);
        ServerSentEvent empty = new("", "", null), block = empty;
        while (true)
        {
            // The timeout covers only reading, so a slow consumer does not look like a dead connection.
            idle.CancelAfter(idleTimeout);
            if (await reader.ReadLineAsync(idle.Token) is not { } line) yield break;
            idle.CancelAfter(Timeout.InfiniteTimeSpan);
            if (line.Length == 0) yield return block;
            block = line.Split(':', 2) switch
            {
                [""] => empty,
                ["event", var type] => block with { Type = type.TrimStart(' ') },
                ["id", var id] => block with { Id = id.TrimStart(' ') },
                ["data", var data] => block with { Data = $"{block.Data}{data}\n" },
                _ => block,
            };
        }
    }
}
