using Dynamo.Core.Consensus;

namespace Dynamo.Core.Watching;

/// <summary>The state machine that logs a node's changes, and serves watches from the logs of all members.</summary>
/// <remarks>
/// <code>
///   replica --RowsChanged--> WatchBufferServer --ChangesGetReply--> LogFollower --> WatchPoll --WatchPage--> consumer
///           on every owner                     one per member and bucket, on the node that the consumer polls
/// </code>
/// It sends nothing and sets no timer until a bucket is watched. See docs/design/watch.md.
/// </remarks>
internal sealed class WatchService : INodeMachine
{
    // Keeps request ids apart from those of the node's other state machines.
    private const ulong RequestIdBit = 1UL << 60;
    private static readonly TimeSpan WriteRetryDelay = TimeSpan.FromMilliseconds(100);
    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly WatchBufferServer _logs;
    private readonly SortedDictionary<string, BucketFeed> _feeds = new(StringComparer.Ordinal);
    private readonly BucketTimers _timers = new();
    private readonly WatchStatistics _statistics = new();
    private ClusterView? _view;
    private ulong _lastRequestId;

    // Whether the store has WatchBufferStore.Cell, or is about to, and when to mark the node as running in it.
    private bool _hasEntry;
    private Instant _writeEntryAt = Instant.Never;

    /// <summary>Creates the service, with the logs that the last clean shutdown saved.</summary>
    public WatchService(INodeStore store, NodeSettings settings, ulong entropy)
    {
        (_store, _settings) = (store, settings);
        var saved = ReadEntry(store);
        _hasEntry = saved is not null;
        _logs = new WatchBufferServer(settings, saved.GetValueOrDefault().Span, entropy);
        _lastRequestId = RequestIdBit | (entropy >> 16);
    }

    public Instant Deadline =>
        Instant.Min(Instant.Min(_logs.Deadline, _timers.Deadline), Instant.Min(_statistics.Deadline, _writeEntryAt));

    /// <summary>The change that invalidates the saved logs, or null. It must precede all row changes.</summary>
    /// <remarks><see cref="Start"/> writes it too, and retries it if it fails.</remarks>
    public StoreChange? Unseal => _hasEntry ? WatchBufferStore.Running(_logs.Lineage, _store) : null;

    /// <summary>Returns whether a store has state for the service, which must then start with the node.</summary>
    public static bool HasState(INodeStore store) => ReadEntry(store) is not null;

    public void Start(Instant now, Effects effects)
    {
        if (_hasEntry) WriteEntry(effects);
    }

    /// <summary>Starts a consumer's poll, and returns the id that its response will carry.</summary>
    public RequestId Request(WatchRequest request, Instant now, Effects effects)
    {
        var id = new RequestId(++_lastRequestId);
        if (Admit(request, out var cursor) is { } rejection)
        {
            effects.Reply(id, rejection);
        }
        else
        {
            if (!_feeds.TryGetValue(request.Bucket, out var feed))
                _feeds.Add(request.Bucket, feed = new BucketFeed(request.Bucket, _view!, _settings, _statistics));
            feed.Add(new WatchPoll(id, request, cursor, _settings, now), now);
            _timers.Set(request.Bucket, feed.Deadline);
        }

        OnTime(now, effects);
        return id;
    }

    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case RowsChanged { HasUnknownKeys: true }:
                _logs.OnDataLoss(effects);
                if (_hasEntry) WriteEntry(effects);
                break;
            case RowsChanged changed:
                foreach (var key in changed.Keys)
                    if (_logs.Append(key, now)) _statistics.CountChange();
                break;
            case ChangesGet get when _view is not null:
                _logs.OnGet(from, get, _view, now, effects);
                if (!_hasEntry && _logs.HasLogs) WriteEntry(effects);
                break;
            case ChangesGetReply reply when _feeds.TryGetValue(reply.Bucket, out var feed):
                feed.OnReply(from, reply, now, effects);
                _timers.Set(reply.Bucket, feed.Deadline);
                break;
        }

        OnTime(now, effects);
    }

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (!ReferenceEquals(view.Buckets, _view?.Buckets)) _logs.OnProperties(view);
        _view = view;
        foreach (var (bucket, feed) in _feeds.ToList())
        {
            if (Reject(bucket) is { } rejection)
            {
                feed.Fail(rejection, effects);
                Remove(bucket);
                continue;
            }

            feed.OnView(view, now);
            _timers.Set(bucket, feed.Deadline);
        }
    }

    public void OnTime(Instant now, Effects effects)
    {
        _logs.OnTime(now, effects);
        while (_timers.TakeDue(now) is { } bucket)
        {
            var feed = _feeds[bucket];
            feed.OnTime(now, effects);
            if (feed.IsIdle(now)) Remove(bucket);
            else _timers.Set(bucket, feed.Deadline);
        }

        if (now >= _writeEntryAt) WriteEntry(effects);
        _statistics.LogBytes = _logs.Bytes;
        _statistics.OnTime(now, effects);
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (!result.Ok) _writeEntryAt = now + WriteRetryDelay;
    }

    /// <summary>Fails all waiting polls at shutdown.</summary>
    public void Stop(Effects effects)
    {
        foreach (var feed in _feeds.Values) feed.Fail(new NotReady($"{_view!.Self} is stopping."), effects);
    }

    /// <summary>Returns the last change of a clean shutdown, which saves the logs, or null if there is none.</summary>
    /// <param name="unreported">The reports that are queued, or that replicas still owe.</param>
    public StoreChange? Seal(IEnumerable<RowsChanged> unreported)
    {
        foreach (var changed in unreported)
        {
            if (changed.HasUnknownKeys) _logs.OnDataLoss(new Effects());
            foreach (var key in changed.Keys) _logs.Append(key, default);
        }

        return _hasEntry ? _logs.Seal() : null;
    }

    // An unreadable entry is treated as a corrupt one, so that it is overwritten.
    private static ReadOnlyMemory<byte>? ReadEntry(INodeStore store)
    {
        try
        {
            return store.MetadataEntry(WatchBufferStore.MetadataName);
        }
        catch (StoreFailedException)
        {
            return ReadOnlyMemory<byte>.Empty;
        }
    }

    private void WriteEntry(Effects effects)
    {
        (_hasEntry, _writeEntryAt) = (true, Instant.Never);
        effects.Write(default, Unseal!);
    }

    private void Remove(string bucket)
    {
        _feeds.Remove(bucket);
        _timers.Set(bucket, Instant.Never);
    }

    private Outcome? Admit(WatchRequest request, out WatchCursor? cursor)
    {
        cursor = null;
        if (request.Validate() is { } error) return new BadRequest(error.Message);
        if (request.Cursor.Length > 0 && (cursor = WatchCursor.Decode(request)) is null)
            return new BadRequest(WatchCursor.InvalidMessage);
        if (Reject(request.Bucket) is { } rejection) return rejection;
        var limit = _settings.MaxWatchers;
        if (_statistics.Watchers < limit && (_feeds.Count < limit || _feeds.ContainsKey(request.Bucket))) return null;
        _statistics.CountRejection();
        return new Overloaded($"{_view!.Self} has reached its limit of {limit} watchers. "
            + "Use another node, or raise dynamo.watch.max-watchers.");
    }

    // Returns the reason why this node cannot serve a bucket's watchers, or null.
    private Outcome? Reject(string bucket)
    {
        if (_view is null) return new NotReady("The node has not loaded its cluster membership yet.");
        if (_view.Rings?.NotServingError is { } notServing) return new NotReady(notServing.Message);
        if (_view.Rings is { IsAsking: true }) return new NotReady(RingState.AskingSentence(_view.Self));
        if (_view.SelfIndex < 0) return new NotReady($"{_view.Self} is not a member of the cluster.");
        if (BucketTypes.Reject(new ListRequest(bucket), _view) is { } unknownType) return unknownType;
        if (TransactionChecks.RejectUnsupported(new ListRequest(bucket), _view) is { } unsupported) return unsupported;
        return _view.PropertiesOf(bucket).Watch
            ? null
            : new BadRequest(
                $"The bucket {TypedBucket.Show(bucket)} cannot be watched. Set its property watch to true.");
    }
}
