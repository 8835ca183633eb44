namespace Dynamo.Core.Consensus;

/// <summary>Deletes a group's rows, page by page, for the roles Clearing and Discarding.</summary>
/// <remarks>A voter of a forced configuration is also a source, and deletes only corrupt or stale rows.</remarks>
internal sealed class RowRemoval(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private readonly GroupReport _report = group.State.Report;
    private Key? _cursor;
    private int _waits;

    // At the pace of comparisons, a busy node would drop rows more slowly than it hands them over.
    public override bool IsTransfer => true;

    private bool IsCurrent => ReferenceEquals(_report, group.State.Report);

    // The rows, even those of a backup, may hold the last intact copy of a value, which accepting a loss would recover.
    private bool MustKeepRows => _report.Role == GroupRole.Clearing && _cursor is null
        && (!_report.IsSource || (group.Rows.AreStale && CanAnotherVoterMerge)) && !group.Peers.AreRowsDispensable();

    private bool CanAnotherVoterMerge => group.Configuration.Nodes.Intersect(group.Configuration.Sources)
        .Except(group.Configuration.StaleSources).Any();

    private ConcurrencyLimit Limit => Node.RowThrottle.Of(Node.Self).Limit;

    public override void Stop()
    {
        base.Stop();
        Limit.Exit(this);
        Node.Budget.Cancel(this);
    }

    public override void OnTimer()
    {
        if (group.VotesWhileSyncing && !Node.Budget.TryEnter(this)) return;
        if (!TryPrefetch(() => FetchPlans.Page(ReadLane.Background, group.Id, _cursor))) return;
        if (group.Rows.ScanKeys(_cursor) is not { } keys)
        {
            Pause(Node.Settings.ReplicaTimeout);
            return;
        }

        // The scan may have found damage that ended the role.
        if (!IsCurrent) return;
        if (keys.Count == 0)
        {
            var next = _report.Role == GroupRole.Clearing ? GroupRole.Syncing : GroupRole.None;
            group.ChangeRole(group.State.WithRole(next, _report.IsSource));
        }
        else if (MustKeepRows)
        {
            Pause(Node.Backoff(_waits++, Node.Settings.ReplicaTimeout / 4, Node.Settings.ReplicaTimeout * 10));
        }
        else if (Limit.TryEnter(this))
        {
            _cursor = keys[^1];
            if (group.VotesWhileSyncing) Node.Budget.Transfers.Charge(keys.Count, bytes: 0, Node.Now);
            var keepsIntactRows = _report.IsSource && !group.Rows.AreStale;
            var removed = keepsIntactRows ? keys.FindAll(IsCorrupt) : keys;
            if (keepsIntactRows && removed.Count > 0) group.OnDamage();
            if (!IsCurrent) return;

            // No copy may follow, and the key is then gone without a write.
            if (keepsIntactRows) removed.ForEach(Node.ReportToWatchers);
            Node.Budget.Write([.. removed.Select(group.Rows.Remove)], () =>
            {
                if (IsCurrent) WakeAt(Node.Now);
            });
        }
    }

    private void Pause(TimeSpan delay)
    {
        Limit.Exit(this);
        WakeAfter(delay);
    }

    private bool IsCorrupt(Key key) => Node.Store.Read(group.Id.Partition, key).Status == StoreReadStatus.Corrupt;
}
