namespace Dynamo.Core.Consensus;

/// <summary>A voter's table of the rows that have pending changes, which it announces again if they stay.</summary>
/// <remarks>
/// Rows also stay when the cluster is merely slow, and work that grew with their number would keep it so. A clean stop
/// saves the table's keys. After a crash, drains and a scan find the rows.
/// </remarks>
internal sealed class UnpublishedRows(ConsensusNode node) : ConsensusTask(node)
{
    private const int MaxAnnouncementsPerTick = 512, MaxRoundsPerTick = 128, MaxBytesPerTick = 1 << 20;
    private const int RetriesPerRound = 4, MaxBackoff = 4, PhasesToPublish = 6, MaxKnownShards = 16_384;

    private readonly Dictionary<Key, Entry> _rows = [];
    private readonly Dictionary<LogShard, ShardBacklog> _shards = [];
    private readonly Dictionary<LogShard, long> _knownEnds = [];
    private readonly Dictionary<LogShard, Key> _headKeys = [];
    private readonly Func<NodeId, bool> _isSuspect = node.IsSuspect, _isUnresponsive = node.IsUnresponsive;
    private readonly PageCleanup _pages = new(node);
    private bool _hasReported;

    /// <summary>The keys of the rows with pending changes, and of the spill rows.</summary>
    public IEnumerable<Key> Keys => _rows.Keys.Concat(Cleanup.Keys);

    public SpillCleanup Cleanup => field ??= new SpillCleanup(
        Node, () => _rows.Values.Select(static entry => entry.SpillPrefix).OfType<string>());

    /// <summary>Notes the end of a shard that its publisher has reported.</summary>
    public void LearnEnd(ClearChanges request)
    {
        if (_knownEnds.Count >= MaxKnownShards) _knownEnds.Clear();
        if (request.Keys is [var any, ..]) _knownEnds[LogShard.Of(any.Key, any.Log)] = request.EndPage;
    }

    /// <summary>Returns the changes to announce if a proposal is chosen, or null if the key must be read.</summary>
    /// <remarks>Call it before the accept is sent. From then on, another node may publish the changes.</remarks>
    public FreshChanges? FreshChangesOf(Key key, Record latest, Record proposed)
    {
        if (proposed is not { Changes: [var first, ..] changes, Intent: null } || !latest.Changes.IsEmpty
            || Math.Max(proposed.BodyBytes, changes.Sum(static change => change.Bytes)) > FreshChanges.MaxBytes)
            return null;
        foreach (var change in changes)
            if (change.Log != first.Log) return null;
        return new FreshChanges(proposed, _knownEnds.GetValueOrDefault(LogShard.Of(key, first.Log)));
    }

    /// <summary>Asks the publishers to publish the changes of a record that has been chosen.</summary>
    public void Announce(Key key, Record chosen, FreshChanges? fresh = null)
    {
        for (var i = 0; i < chosen.Changes.Length; i++)
        {
            var log = chosen.Changes[i].Log;
            if (!chosen.Changes[..i].HasUpTo(log, long.MaxValue))
                Send(ChangeCapture.Announce(key, chosen, log, fresh)!);
        }
    }

    /// <summary>Makes room in a chosen record that is filling up while its log takes nothing.</summary>
    /// <remarks>A short delay only slows the key's writes, unless enough nodes are down to stall a log.</remarks>
    public void SpillIfStalled(Key key, Record chosen)
    {
        if (!chosen.Changes.IsHalfFull()) return;
        var isStalled = chosen.Changes.Any(static change => change.IsStub)
            || (_rows.TryGetValue(key, out var entry) && Node.Now - entry.Since >= Node.Settings.ReplicaTimeout * 2)
            || Node.View.Everybody.Count(member => !Node.IsReachable(member) && !Node.View.Out.IsOut(member)) > 1;
        var log = chosen.Changes.First(static change => !change.IsStub).Log;
        if (isStalled) Node.Send(Node.Self, ChangeCapture.Announce(key, chosen, log)! with { Overflow = chosen });
    }

    /// <summary>Returns whether this voter's row is known to have a pending change.</summary>
    public bool Contains(Key key) => _rows.ContainsKey(key);

    /// <summary>Returns whether this voter's row has a pending change, and is small enough for a batch.</summary>
    public bool FitsBatch(Key key) => _rows.TryGetValue(key, out var entry) && entry.Bytes <= ClearChanges.MaxRowBytes;

    /// <inheritdoc cref="ShardBacklog.IsFull"/>
    public bool IsFull(Key key, LogId log) =>
        _shards.TryGetValue(LogShard.Of(key, log), out var backlog) && backlog.IsFull(Node.Now);

    /// <summary>Notes a row that a scan has found, which may have changed in this step.</summary>
    public void TrackIfNew(ConsensusGroup group, Key key, Record record)
    {
        if (!record.Changes.IsEmpty && !_rows.ContainsKey(key)) Track(group, key, record);
        else if (SpillRow.Is(key) && record.Siblings is [{ IsTombstone: false }]) Cleanup.Add(key);
        else if (SortedBucket.IsReserved(key.Bucket) && record.Siblings is [{ IsTombstone: false }]) _pages.Track(key);
    }

    /// <summary>Notes a row that was written or removed.</summary>
    public void Track(ConsensusGroup group, Key key, Record record)
    {
        if (SpillRow.Is(key)) Cleanup.Track(key, exists: record.Siblings is [{ IsTombstone: false }]);
        var (oldest, since) = (record.Changes.FirstOrDefault(), Node.Now);
        var spillPrefix = oldest is { IsStub: true } ? SpillRow.PrefixOf(key, oldest.Log) : null;
        if (_rows.Count > 0 && _rows.TryGetValue(key, out var known))
        {
            if (known.OldestVersion == oldest?.Version)
            {
                known.Changes = ChangeCapture.Announce(key, record, oldest.Log)!;
                known.SpillPrefix = spillPrefix;
                known.Bytes = record.EstimatedSize;
                return;
            }

            // The rest of a stub may be as old as the part that was cleared.
            if (spillPrefix is not null) since = known.Since;
            Remove(known);
            if (Node.Now < known.RetriedAt + Node.Settings.ReplicaTimeout) known.Backlog.OnRetrySucceeded();
            else known.Backlog.OnCleared(known.Since, Node.Now);
        }

        if (oldest is null) return;
        var shard = LogShard.Of(key, oldest.Log);
        if (!_shards.TryGetValue(shard, out var backlog)) _shards.Add(shard, backlog = new(shard, Node.Settings));
        backlog.Rows++;
        _rows.Add(key, new Entry(group, backlog, oldest.Version, since)
        {
            Bytes = record.EstimatedSize,
            SpillPrefix = spillPrefix,
            Changes = ChangeCapture.Announce(key, record, oldest.Log)!,
            DueAt = Node.Now + (PhaseTimeout(group, record.EstimatedSize) * (2 + Math.Max(0, group.VoterIndex))),
        });
        WakeBy(Node.Now + Node.Settings.ReplicaTimeout);
    }

    /// <summary>
    /// Reports the gauges soon, because the table that this one replaces may have left them above zero.
    /// </summary>
    public void Replace(UnpublishedRows previous)
    {
        if (previous._hasReported) WakeBy(Node.Now);
    }

    public override void OnTimer()
    {
        Retry();
        var lag = _rows.Count == 0 ? TimeSpan.Zero : _rows.Values.Max(entry => Node.Now - entry.Since);
        Node.Effects.Observe(new Observation.ChangesPending(_rows.Count, lag));
        _hasReported = _rows.Count > 0;
        if (_rows.Count > 0) WakeAfter(Node.Settings.ReplicaTimeout);
    }

    // An announcement is one message, and is safe even for an unchosen row, because the publisher reads the key. If
    // it does not help, this voter may have missed the clear, which only a round repairs.
    private void Retry()
    {
        var (announcements, rounds, bytes) = (MaxAnnouncementsPerTick, MaxRoundsPerTick * Node.BackgroundShare(), 0L);
        foreach (var rows in OverdueRows())
        {
            var budget = rows.Key.TakeRetryBudget();
            foreach (var entry in rows.Where(static row => row.Backoff > 0).Take(budget / RetriesPerRound))
            {
                if (rounds <= 0 || bytes >= MaxBytesPerTick || !Node.MayStartBackgroundRound) break;
                rounds--;
                bytes += entry.Bytes;
                Postpone(entry);
                Node.Scope = new StepScope(entry.Group.Id, entry.Changes.Key, IsRequest: true);
                entry.Group.Proposer.Refresh(entry.Changes.Key);
            }

            foreach (var entry in rows.Where(row => row.DueAt <= Node.Now).Take(Math.Min(budget, announcements)))
            {
                announcements--;
                Postpone(entry);
                Send(entry.Changes);
            }
        }
    }

    // Publishing takes several rounds, so it is late only by comparison with the current time of a round.
    private ILookup<ShardBacklog, Entry> OverdueRows()
    {
        var normalLag = Node.Votes.AverageAt(Node.Now) * PhasesToPublish;
        List<Entry> overdue = [];
        foreach (var entry in _rows.Values)
        {
            if (entry.DueAt + normalLag > Node.Now) continue;
            if (entry.Group.VoterIndex < 0 || entry.Group.Role == GroupRole.None) Remove(entry);
            else if (!entry.Backlog.IsQueued(entry.Since, Node.Now)) overdue.Add(entry);
        }

        return overdue.OrderBy(static row => row.DueAt.Microseconds).ToLookup(static row => row.Backlog);
    }

    // Competing publishers discard each other's pages, so a short silence moves only the keys that cannot wait.
    private void Send(PublishChanges changes)
    {
        if (_headKeys.Count >= MaxKnownShards) _headKeys.Clear();
        var shard = LogShard.Of(changes.Key, changes.Log);
        if (!_headKeys.TryGetValue(shard, out var head)) _headKeys.Add(shard, head = shard.HeadKey());
        Node.Send(LogShard.PublisherOf(head, Node.View, changes.IsUrgent ? _isSuspect : _isUnresponsive), changes);
    }

    private void Remove(Entry entry)
    {
        if (_rows.Remove(entry.Changes.Key) && --entry.Backlog.Rows == 0) _shards.Remove(entry.Backlog.Shard);
    }

    private TimeSpan PhaseTimeout(ConsensusGroup group, long bytes) =>
        TimeSpan.FromTicks(Math.Max(Node.Settings.TimeoutFor(bytes).Ticks, group.Proposer.MinPhaseTimeout.Ticks));

    // The rounds of all voters must leave gaps even on slow disks, or they would preempt every clear.
    private void Postpone(Entry entry)
    {
        entry.RetriedAt = Node.Now;
        entry.Backoff = Math.Min(entry.Backoff + 1, MaxBackoff);
        var phases = 2 * Math.Max(1, entry.Group.Configuration.Voters.Length) * entry.Backoff;
        entry.DueAt = Node.Now + Node.Jitter(PhaseTimeout(entry.Group, entry.Bytes) * phases);
    }

    private sealed record Entry(ConsensusGroup Group, ShardBacklog Backlog, long OldestVersion, Instant Since)
    {
        public required long Bytes { get; set; }

        public required PublishChanges Changes { get; set; }

        public required Instant DueAt { get; set; }

        public string? SpillPrefix { get; set; }

        public Instant RetriedAt { get; set; }

        public int Backoff { get; set; }
    }
}
