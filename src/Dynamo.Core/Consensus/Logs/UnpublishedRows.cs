namespace Dynamo.Core;

/// <summary>A voter's table of the rows that have pending changes, which it announces again if they stay.</summary>
/// <remarks>The table is not durable. After a restart, drains and the comparison of voters find the rows.</remarks>
internal sealed class UnpublishedRows(ConsensusNode node) : ConsensusTask(node)
{
    private const int MaxRoundsPerTick = 128, MaxBytesPerTick = 1 << 20, MaxBackoff = 4;

    private readonly Dictionary<Key, Entry> _rows = [];
    private bool _hasReported;

    /// <summary>Asks the publishers to publish the changes of a record that has been chosen.</summary>
    public void Announce(Key key, Record chosen)
    {
        if (chosen.Changes.IsEmpty) return;
        foreach (var log in chosen.Changes.Select(static change => change.Log).Distinct())
        {
            var publisher = LogShard.Of(key, log).PublisherIn(Node.View, Node.IsSuspect);
            Node.Send(publisher, ChangeCapture.Announce(key, chosen, log)!);
        }
    }

    /// <summary>Notes a row that a scan has found, which may have changed in this step.</summary>
    public void TrackIfNew(ConsensusGroup group, Key key, Record record)
    {
        if (!record.Changes.IsEmpty && !_rows.ContainsKey(key)) Track(group, key, record);
    }

    /// <summary>Notes a row that was written or removed.</summary>
    public void Track(ConsensusGroup group, Key key, Record record)
    {
        if (record.Changes is not [var oldest, ..])
        {
            if (_rows.Count > 0) _rows.Remove(key);
            return;
        }

        if (_rows.TryGetValue(key, out var known) && known.Version == oldest.Version) return;
        var delay = PhaseTimeout(group, record.EstimatedSize) * (2 + Math.Max(0, group.VoterIndex));
        _rows[key] = new Entry(group, oldest.Version, record.EstimatedSize, Node.Now, Node.Now + delay);
        WakeBy(Node.Now + Node.Settings.ReplicaTimeout);
    }

    /// <summary>
    /// Reports the gauges soon, because the table that this one replaces may have left them above zero.
    /// </summary>
    public void Replace(UnpublishedRows previous)
    {
        if (previous._hasReported) WakeBy(Node.Now);
    }

    // A round announces the changes if they are chosen, and otherwise brings this voter's row up to date.
    public override void OnTimer()
    {
        var due = _rows.Where(row => row.Value.DueAt <= Node.Now).OrderBy(static row => row.Value.DueAt.Microseconds);
        var bytes = 0L;
        foreach (var (key, entry) in due.Take(MaxRoundsPerTick).ToList())
        {
            if (!Node.MayStartBackgroundRound || bytes >= MaxBytesPerTick) break;
            bytes += entry.Bytes;
            _rows[key] = Postpone(entry);
            if (entry.Group.VoterIndex < 0 || entry.Group.Role == GroupRole.None) _rows.Remove(key);
            else Refresh(entry.Group, key);
        }

        var lag = _rows.Count == 0 ? TimeSpan.Zero : _rows.Values.Max(entry => Node.Now - entry.Since);
        Node.Effects.Observe(new Observation.ChangesPending(_rows.Count, lag));
        _hasReported = _rows.Count > 0;
        if (_rows.Count > 0) WakeAfter(Node.Settings.ReplicaTimeout);
    }

    private TimeSpan PhaseTimeout(ConsensusGroup group, long bytes) =>
        TimeSpan.FromTicks(Math.Max(Node.Settings.TimeoutFor(bytes).Ticks, group.Proposer.MinPhaseTimeout.Ticks));

    // The rounds of all voters must leave gaps even on slow disks, or they would preempt every clear.
    private Entry Postpone(Entry entry)
    {
        var backoff = Math.Min(entry.Backoff + 1, MaxBackoff);
        var phases = 2 * Math.Max(1, entry.Group.Configuration.Voters.Length) * backoff;
        var delay = Node.Jitter(PhaseTimeout(entry.Group, entry.Bytes) * phases);
        return entry with { DueAt = Node.Now + delay, Backoff = backoff };
    }

    private void Refresh(ConsensusGroup group, Key key)
    {
        Node.Scope = new StepScope(group.Id, key, IsRequest: true);
        group.Proposer.Refresh(key);
    }

    private readonly record struct Entry(
        ConsensusGroup Group, long Version, long Bytes, Instant Since, Instant DueAt, int Backoff = 0);
}
