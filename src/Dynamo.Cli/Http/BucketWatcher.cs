using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Dynamo.Cli.Http;

/// <summary>An event of a watch, as <c>--json</c> prints it.</summary>
/// <param name="Event">started, changed or reset.</param>
/// <param name="Key">The key that changed; null for other events.</param>
/// <param name="Cursor">The cursor from which to resume once this event is handled.</param>
internal sealed record WatchLine(string Event, string? Key, string? Cursor);

/// <summary>Follows a bucket's event stream, and resumes it from the latest cursor when it breaks.</summary>
/// <param name="node">The node to watch through.</param>
/// <param name="path">The path and query of the stream, without a cursor.</param>
/// <param name="onEvent">Handles an event, and returns false to end the watch.</param>
/// <param name="onStatus">Receives a message when the watch is interrupted or resumes.</param>
internal sealed class BucketWatcher(NodeClient node, string path, Func<WatchLine, bool> onEvent, Action<string> onStatus)
{
    // An idle stream has a keep-alive every five seconds.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(100), MaxDelay = TimeSpan.FromSeconds(5);

    private State _state = State.Connecting;
    private TimeSpan _delay = InitialDelay;
    private string? _cursor;

    private enum State
    {
        Connecting,
        Streaming,
        Interrupted,
    }

    /// <summary>Watches from a cursor, or from now, until the handler ends the watch.</summary>
    /// <exception cref="CommandFailure">The first connection failed, or the node rejected the watch.</exception>
    public async Task Run(string? cursor, CancellationToken cancel)
    {
        _cursor = cursor;
        while (true)
        {
            try
            {
                if (await Follow(cancel)) return;
                Interrupt("The node closed the stream.");
            }
            catch (CommandFailure failure)
                when (_state != State.Connecting && failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable)
            {
                Interrupt(failure.Message);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                Interrupt($"The node sent nothing for {IdleTimeout.TotalSeconds} seconds.");
            }

            await Task.Delay(_delay, Time, cancel);
            _delay = _delay * 2 < MaxDelay ? _delay * 2 : MaxDelay;
        }
    }

    // Returns true if the handler has ended the watch, and false if the stream has ended.
    private async Task<bool> Follow(CancellationToken cancel)
    {
        var target = _cursor is null ? path : $"{path}&cursor={Uri.EscapeDataString(_cursor)}";
        using var response = await node.SendUnchecked(HttpMethod.Get, target, cancel);
        if (response.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.GatewayTimeout)
            throw new CommandFailure(ExitCode.Unreachable, $"A proxy cannot reach the node at {node.Url}.");
        if (response.StatusCode == HttpStatusCode.NotFound && node.BucketType is null)
            throw Failure($"The node at {node.Url} does not support watches. Upgrade it.");
        await response.EnsureSuccess(cancel);
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
            throw Failure($"The response from {node.Url} is not an event stream.");
        if (_state == State.Connecting) _state = State.Streaming;
        await using var body = await response.Content.ReadAsStreamAsync(cancel);
        await using var blocks = ServerSentEvents.Read(body, IdleTimeout, cancel).GetAsyncEnumerator(cancel);
        while (await Next(blocks))
            if (!Handle(blocks.Current)) return true;
        return false;
    }

    // Separates a broken connection from a failure to write the output, which is an IOException too.
    private static async Task<bool> Next(IAsyncEnumerator<ServerSentEvent> blocks)
    {
        try
        {
            return await blocks.MoveNextAsync();
        }
        catch (IOException)
        {
            throw new CommandFailure(ExitCode.Unreachable, "The connection was lost.");
        }
    }

    private bool Handle(ServerSentEvent block)
    {
        if (block.Type == "rejected") throw Failure($"{Field(block, "message")}");
        if (block.Type == "unavailable") Interrupt($"{Field(block, "message")}");
        if (block.Id is not { } cursor) return true;
        if (_state == State.Interrupted) onStatus("The watch has resumed.");
        (_state, _delay) = (State.Streaming, InitialDelay);
        var previous = _cursor;
        _cursor = cursor;
        if (block.Type is "started" or "reset") return onEvent(new WatchLine(block.Type, null, cursor));
        var keys = block.Type == "changed" ? Field(block, "keys").AsArray() : [];
        // The new cursor is past all keys of the block, so only the last one may carry it.
        for (var i = 0; i < keys.Count; i++)
            if (!onEvent(new WatchLine(block.Type, (string?)keys[i], i == keys.Count - 1 ? cursor : previous))) return false;
        return true;
    }

    private void Interrupt(string reason)
    {
        if (_state != State.Interrupted) onStatus($"The watch is interrupted and will resume automatically. {reason}");
        _state = State.Interrupted;
    }

    private static JsonNode Field(ServerSentEvent block, string name)
    {
        try
        {
            return JsonNode.Parse(block.Data)?[name] ?? throw new JsonException($"{name} is missing.");
        }
        catch (JsonException e)
        {
            throw Failure($"The node's {block.Type} event is malformed: {e.Message}");
        }
    }
}
