namespace Dynamo.Core.Watching;

/// <summary>A node's change logs, one per watched bucket, and the requests that wait for their entries.</summary>
/// <remarks>
/// A log is created by the first request for it, since no cursor can refer to earlier changes. It is discarded when
/// the bucket stops being watched, so a cursor from before that finds a gap. The logs share one size limit, and the
/// oldest entry of any log is trimmed first.
/// </remarks>
internal sealed class WatchBufferServer
{
    /// <summary>The time after which a waiting request gets an empty response.</summary>
    public static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(2);

    private const int MaxLogs = 100_000;
    private static readonly TimeSpan BatchInterval = TimeSpan.FromMilliseconds(10);
    private readonly NodeSettings _settings;
    private readonly Prng _random;
    private readonly SortedDictionary<string, ServedLog> _logs = new(StringComparer.Ordinal);
    private readonly BucketTimers _timers = new();

    // The log of every entry, oldest entry first. A discarded log stays here, and counts, until it is trimmed.
    private readonly Queue<WatchBuffer> _entries = new();

    /// <summary>
    /// Creates the server from the content of <see cref="WatchBufferStore.MetadataName"/>, which may be empty.
    /// </summary>
    public WatchBufferServer(NodeSettings settings, ReadOnlySpan<byte> saved, ulong entropy)
    {
        (_settings, _random) = (settings, new Prng(entropy));
        var (lineage, logs) = WatchBufferStore.Decode(saved, NewLogId);
        Lineage = lineage != 0 ? lineage : (uint)_random.Next() | 1;
        foreach (var log in logs)
        {
            _logs[log.Bucket] = new ServedLog(log);
            foreach (var key in log.Keys) Track(log, key);
        }

        Trim();
    }

    /// <inheritdoc cref="LogPosition.Lineage"/>
    public uint Lineage { get; private set; }

    /// <summary>The total size of the entries.</summary>
    public long Bytes { get; private set; }

    public bool HasLogs => _logs.Count > 0;

    public Instant Deadline => _timers.Deadline;

    /// <summary>Appends a key to its bucket's log; returns false if the bucket has none.</summary>
    public bool Append(Key key, Instant now)
    {
        if (!_logs.TryGetValue(DataBucket.WithoutMarker(key.Bucket), out var served)) return false;
        var name = key.UserName.ToArray();
        served.Log.Append(name);
        Track(served.Log, name);
        Trim();
        if (served.Waiting.Count > 0) _timers.Set(served.Log.Bucket, served.NextBatch > now ? served.NextBatch : now);
        return true;
    }

    /// <summary>Handles a request. It is ignored until this node knows that the bucket is watched.</summary>
    public void OnGet(NodeId from, ChangesGet get, ClusterView view, Instant now, Effects effects)
    {
        if (!_logs.TryGetValue(get.Bucket, out var served))
        {
            if (view.PropertiesOf(get.Bucket) is not { Watch: true } properties) return;
            if (_logs.Count >= MaxLogs) DiscardLeastRecentlyRead();
            var start = new LogPosition(NewLogId(Lineage), 0);
            _logs.Add(get.Bucket, served = new ServedLog(new WatchBuffer(get.Bucket, properties.NVal, start, [])));
        }

        served.LastRead = now;
        if (!get.Waits || get.From.LogId != served.Log.Start.LogId)
        {
            effects.Send(from, served.Log.Read(get.From));
            return;
        }

        served.Waiting.RemoveAll(waiter => waiter.Node == from);
        served.Waiting.Add(new Waiter(from, get.From, now + HoldTime));
        Respond(served, now, effects);
    }

    /// <summary>Replaces the lineage and all logs, which resets every cursor.</summary>
    public void OnDataLoss(Effects effects)
    {
        // It stays odd, because 0 means none.
        Lineage += 2 * (uint)(1 + _random.Below(int.MaxValue));
        foreach (var (bucket, served) in _logs.ToList())
        {
            Discard(served);
            var log = new WatchBuffer(bucket, served.Log.NVal, new LogPosition(NewLogId(Lineage), 0), []);
            _logs.Add(bucket, new ServedLog(log) { LastRead = served.LastRead });
            foreach (var waiter in served.Waiting) effects.Send(waiter.Node, log.Read(waiter.From));
        }
    }

    /// <summary>Discards the logs of buckets that are no longer watched, or whose n_val has changed.</summary>
    public void OnProperties(ClusterView view)
    {
        foreach (var served in _logs.Values.ToList())
        {
            var properties = view.PropertiesOf(served.Log.Bucket);
            if (!properties.Watch || properties.NVal != served.Log.NVal) Discard(served);
        }
    }

    public void OnTime(Instant now, Effects effects)
    {
        while (_timers.TakeDue(now) is { } bucket) Respond(_logs[bucket], now, effects);
    }

    /// <summary>Returns the change that saves the logs at a clean shutdown.</summary>
    public StoreChange Seal() =>
        WatchBufferStore.Sealed(Lineage, [.. _logs.Values.Select(static served => served.Log)], Bytes);

    private ulong NewLogId(uint lineage) => ((ulong)lineage << 32) | (uint)_random.Next();

    // The first change after a pause is sent at once, and further ones in batches.
    private void Respond(ServedLog served, Instant now, Effects effects)
    {
        var (isBatchDue, next) = (now >= served.NextBatch, Instant.Never);
        for (var i = served.Waiting.Count - 1; i >= 0; i--)
        {
            var waiter = served.Waiting[i];
            var hasEntries = waiter.From != served.Log.End;
            if (hasEntries ? !isBatchDue : now < waiter.Until)
            {
                next = Instant.Min(next, hasEntries ? served.NextBatch : waiter.Until);
                continue;
            }

            effects.Send(waiter.Node, served.Log.Read(waiter.From));
            served.Waiting.RemoveAt(i);
            if (hasEntries) served.NextBatch = now + BatchInterval;
        }

        _timers.Set(served.Log.Bucket, next);
    }

    private void Track(WatchBuffer log, ReadOnlyMemory<byte> key)
    {
        _entries.Enqueue(log);
        Bytes += WatchBuffer.SizeOf(key);
    }

    private void Trim()
    {
        while (Bytes > _settings.WatchLogBytes) Bytes -= _entries.Dequeue().TrimOldest();
    }

    private void DiscardLeastRecentlyRead()
    {
        foreach (var served in _logs.Values.OrderBy(static served => served.LastRead).Take(MaxLogs / 10).ToList())
            Discard(served);
    }

    private void Discard(ServedLog served)
    {
        _logs.Remove(served.Log.Bucket);
        _timers.Set(served.Log.Bucket, Instant.Never);
    }

    private readonly record struct Waiter(NodeId Node, LogPosition From, Instant Until);

    private sealed class ServedLog(WatchBuffer log)
    {
        public WatchBuffer Log => log;

        /// <summary>The waiting requests, at most one per node.</summary>
        public List<Waiter> Waiting { get; } = [];

        public Instant NextBatch { get; set; }

        public Instant LastRead { get; set; }
    }
}
