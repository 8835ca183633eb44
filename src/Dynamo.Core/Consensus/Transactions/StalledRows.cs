namespace Dynamo.Core;

/// <summary>A voter's table of intents and unfinished transaction records, which it has recovered if they stay.</summary>
/// <remarks>
/// The table is not durable. After a restart, the comparison of voters finds the rows again, and so does any write that
/// meets one. The timeout affects only liveness.
/// </remarks>
internal sealed class StalledRows(ConsensusNode node) : ConsensusTask(node)
{
    private const int MaxRecoveriesPerTick = 256;

    private readonly Dictionary<Key, Entry> _rows = [];
    private (int LockedKeys, int Stalled)? _reported;

    /// <summary>Returns the time after which the first voter recovers a row. The others follow one by one.</summary>
    public static TimeSpan TimeoutOf(NodeSettings settings) => settings.ReplicaTimeout * 6;

    /// <summary>Notes a row that a scan has found, which may have changed in this step.</summary>
    public void TrackIfNew(ConsensusGroup group, Key key, Record record)
    {
        if (!_rows.ContainsKey(key)) Track(group, key, record);
    }

    /// <summary>Notes a row that was written or removed.</summary>
    public void Track(ConsensusGroup group, Key key, Record record)
    {
        var intent = record.Intent;
        if (intent is null && !(SortedBucket.IsReserved(key.Bucket) && record.Siblings is [{ IsTombstone: false, ExpiresAt: 0 }]))
        {
            if (_rows.Count > 0) _rows.Remove(key);
            return;
        }

        // A round that leaves the row as it is must not postpone its recovery.
        var id = intent?.Id ?? ConsistentRow.VersionOf(record);
        if (_rows.TryGetValue(key, out var known) && known.Id == id) return;
        var delay = TimeoutOf(Node.Settings) + (Node.Settings.ReplicaTimeout * Math.Max(0, group.VoterIndex));
        _rows[key] = new Entry(group, id, intent?.Header(), Node.Now + delay, Recoveries: 0);
        WakeBy(Node.Now + Node.Settings.ReplicaTimeout);
    }

    /// <summary>Reports the gauges soon, because the table that this one replaces may have left them above zero.</summary>
    public void Replace(StalledRows previous)
    {
        _reported = previous._reported;
        if (_reported is not null) WakeBy(Node.Now);
    }

    public override void OnTimer()
    {
        var due = _rows.Where(row => row.Value.DueAt <= Node.Now).OrderBy(static row => row.Value.DueAt.Microseconds);
        foreach (var (key, entry) in due.Take(MaxRecoveriesPerTick).ToList()) Recover(key, entry);
        Report();
        if (_rows.Count > 0) WakeAfter(Node.Settings.ReplicaTimeout);
    }

    private void Recover(Key key, Entry entry)
    {
        // A node that is no voter gets no more accepts, so its row would never change.
        if (entry.Group.VoterIndex < 0 || entry.Group.Role == GroupRole.None)
        {
            _rows.Remove(key);
            return;
        }

        _rows[key] = entry with { DueAt = Node.Now + (TimeoutOf(Node.Settings) / 2), Recoveries = entry.Recoveries + 1 };
        Node.Send(Node.Self, new RecoverRow(key, entry.Intent, entry.Id));
    }

    // A transaction counts as stalled once the first recovery of one of its intents has not helped.
    private void Report()
    {
        var intents = _rows.Values.Where(static entry => entry.Intent is not null).ToList();
        var stalled = intents.Where(static entry => entry.Recoveries > 1).DistinctBy(static e => e.Intent!.Attempt).Count();
        if (_reported == (intents.Count, stalled)) return;
        _reported = (intents.Count, stalled);
        Node.Effects.Observe(new Observation.LocksHeld(intents.Count, stalled));
    }

    private readonly record struct Entry(ConsensusGroup Group, long Id, Intent? Intent, Instant DueAt, int Recoveries);
}
