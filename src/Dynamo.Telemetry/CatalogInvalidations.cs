using System.Collections.Concurrent;
using Dynamo.Core;

namespace Dynamo.Telemetry;

/// <summary>Sends and receives the invalidations of cached table definitions. It is thread-safe.</summary>
/// <remarks>Every node has one, because a node without a DynamoDB port must confirm invalidations too.</remarks>
/// <param name="send">Sends a message to another node; called from any thread.</param>
internal sealed class CatalogInvalidations(Action<NodeId, Message> send)
{
    // Tables share a fixed number of stamps, so deleted ones leave nothing behind. A collision costs one read.
    private readonly long[] _stamps = new long[256];
    private readonly ConcurrentDictionary<(NodeId, RequestId), TaskCompletionSource> _pending = new();

    // Random, so that neither a stamp nor a response from before a restart passes for a current one.
    private long _commonStamp = Random.Shared.NextInt64(1L << 60);
    private long _lastId = Random.Shared.NextInt64(1L << 48);

    /// <summary>Returns a number that changes whenever a table's definition is invalidated.</summary>
    public long StampOf(string table) => Volatile.Read(ref _commonStamp) + Volatile.Read(ref SlotOf(table));

    /// <summary>Invalidates a definition on all nodes, and waits for their confirmations or its expiry.</summary>
    /// <param name="table">The table's name, or "" for all tables.</param>
    /// <param name="view">This node's view of the cluster, taken after the change; null while it is down.</param>
    /// <param name="expiry">A task that completes when every definition from before the change has expired.</param>
    public async Task Invalidate(string table, ClusterView? view, Task expiry)
    {
        Interlocked.Increment(ref SlotOf(table));

        // Only a settled ring names every node that may be serving.
        if (view is not { SpokenLevel: >= CatalogInvalidate.Level, Other: null, Rings.IsAsking: false })
        {
            await expiry.ConfigureAwait(false);
            return;
        }

        // An unreachable node is included, because it may still reach a majority.
        var request = new CatalogInvalidate(new RequestId((ulong)Interlocked.Increment(ref _lastId)), table);
        var peers = view.Everybody.Union(view.Peers).Where(node => node != view.Self);
        await Task.WhenAll(peers.Select(peer => Request(peer, request, expiry))).ConfigureAwait(false);
    }

    /// <summary>Handles a request or a confirmation without blocking, and ignores other messages.</summary>
    public void OnMessage(NodeId from, Message message)
    {
        if (message is CatalogInvalidate request)
        {
            Interlocked.Increment(ref SlotOf(request.Table));
            send(from, new CatalogInvalidateReply(request.Id));
        }
        else if (message is CatalogInvalidateReply reply && _pending.TryGetValue((from, reply.Id), out var waiting))
        {
            waiting.TrySetResult();
        }
    }

    private ref long SlotOf(string table) => ref table.Length == 0
        ? ref _commonStamp
        : ref _stamps[(uint)StringComparer.Ordinal.GetHashCode(table) % _stamps.Length];

    private async Task Request(NodeId peer, CatalogInvalidate request, Task expiry)
    {
        var confirmed = _pending[(peer, request.Id)] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        send(peer, request);
        await Task.WhenAny(confirmed.Task, expiry).ConfigureAwait(false);
        _pending.TryRemove((peer, request.Id), out _);
    }
}
