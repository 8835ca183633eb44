using System.Collections.Concurrent;
using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Telemetry;

/// <summary>Collects the members' summaries on demand, and responds to their requests. Thread-safe.</summary>
/// <remarks>It uses the peer connections, so a node never makes an HTTP request on behalf of a client.</remarks>
/// <param name="self">This node.</param>
/// <param name="summarize">Returns this node's summary, or null if its store cannot be read.</param>
/// <param name="send">Sends a message to another node; called from any thread.</param>
internal sealed class SummaryCollector(NodeId self, Func<NodeSummary?> summarize, Action<NodeId, Message> send)
{
    private readonly ConcurrentDictionary<(NodeId, RequestId), TaskCompletionSource<NodeSummary>> _pending = new();
    private ulong _lastId;

    /// <summary>Returns a result for every node in the view.</summary>
    /// <param name="view">This node's view of the cluster.</param>
    /// <param name="deadline">Stops waiting for the nodes that have not responded yet.</param>
    public async Task<ImmutableArray<SummaryResult>> Collect(ClusterView view, CancellationToken deadline)
    {
        var queries = view.Everybody.Union([self]).Select(node => Query(node, view, deadline));
        return [.. await Task.WhenAll(queries).ConfigureAwait(false)];
    }

    /// <summary>Handles a message for <see cref="MessageRoom.Telemetry"/> without blocking.</summary>
    public void OnMessage(NodeId from, Message message)
    {
        if (message is SummaryGetReply reply && _pending.TryGetValue((from, reply.Id), out var waiting))
            waiting.TrySetResult(reply.Summary);
        // Summarizing reads file sizes, which must not delay the thread that delivers messages.
        if (message is SummaryGet request) _ = Task.Run(() => Respond(from, request.Id));
    }

    private void Respond(NodeId to, RequestId id)
    {
        if (summarize() is { } summary) send(to, new SummaryGetReply(id, summary));
    }

    private async Task<SummaryResult> Query(NodeId node, ClusterView view, CancellationToken deadline)
    {
        if (node == self)
            return summarize() is { } own ? new(node, SummaryState.Ok, own) : new(node, SummaryState.NoResponse);
        if (!view.IsReachable(node)) return new(node, SummaryState.Unreachable);
        if (view.SpokenLevel < SummaryGet.Level) return new(node, SummaryState.Unsupported);

        var id = new RequestId(Interlocked.Increment(ref _lastId));
        var response = _pending[(node, id)] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            send(node, new SummaryGet(id));
            return new(node, SummaryState.Ok, await response.Task.WaitAsync(deadline).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            return new(node, SummaryState.NoResponse);
        }
        finally
        {
            _pending.TryRemove((node, id), out _);
        }
    }
}

/// <summary>A node's summary, or the reason why there is none.</summary>
internal sealed record SummaryResult(NodeId Node, SummaryState State, NodeSummary? Summary = null);

/// <summary>The result of requesting a node's summary.</summary>
internal enum SummaryState
{
    Ok,
    Unreachable,
    NoResponse,

    /// <summary>Some member runs a release that cannot read the request.</summary>
    Unsupported,
}
