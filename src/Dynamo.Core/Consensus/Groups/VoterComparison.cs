namespace Dynamo.Core;

/// <summary>Anti-entropy for a group: it finds the keys for which this voter has missed an accept.</summary>
/// <remarks>
/// Such a key gets a Paxos round and is never copied, because a copy would bypass this voter's promises. A pass reads
/// the voter's own rows page by page, which finds damage, tombstones and expiring values, and compares each page with
/// the other voters. <see cref="RowThrottle"/> limits the rate, so more keys make a pass longer but not more costly
/// per second.
/// </remarks>
internal sealed class VoterComparison(ConsensusNode node, ConsensusGroup group) : RowReader(node, group)
{
    private const int MaxTimeouts = 4;

    // The voters that the pass compares, and the reachable ones with which it has failed.
    private readonly List<NodeId> _peers = [], _failed = [];
    private Pass _pass;
    private Instant _promptAt = Instant.Never, _routineAt = Instant.Never;

    // The own page that is being compared, the key before it, and how far the comparison with which peer has got.
    private RowPage? _page;
    private Key? _cursor, _peerCursor;
    private int _peerIndex;

    private enum Pass
    {
        None,

        /// <summary>The periodic pass, at a low rate.</summary>
        Routine,

        /// <summary>A pass after an event that makes differences likely.</summary>
        Prompt,

        /// <summary>A prompt pass with only the voters that failed in the previous one.</summary>
        Retry,
    }

    private Instant Soon => Node.Now + Node.Jitter(Node.Settings.SyncAfterReturn + Node.Settings.ReplicaTimeout);

    /// <summary>Schedules a prompt pass after a random delay, which spreads those of many groups.</summary>
    public void ScheduleSoon() => ScheduleBy(Soon);

    /// <summary>Schedules a prompt pass, which follows one that is running.</summary>
    public void ScheduleBy(Instant at)
    {
        _promptAt = Instant.Min(_promptAt, at);
        if (_pass == Pass.Routine) Abandon();
        if (_pass == Pass.None) WakeBy(_promptAt);
    }

    public override void Stop()
    {
        Abandon();
        _failed.Clear();
        _promptAt = Instant.Never;
        _routineAt = Instant.Never;
    }

    public override FetchPlan? PlanFor(RowsReply reply) => NewerRows(_page!, reply) is { Count: > 0 } newer
        ? FetchPlans.Rows(ReadLane.Scan, Group.Id.Partition, [.. newer.Select(static at => at.Key)], withValues: false)
        : null;

    protected override void Continue()
    {
        if (_pass == Pass.None) BeginPass();
        if (_page is null && !Node.Budget.TryEnter(this)) return;
        if (_page is null && Node.MayStartBackgroundRound
            && !TryPrefetch(() => FetchPlans.Page(ReadLane.Background, Group.Id, _cursor))) return;
        if (!Node.MayStartBackgroundRound || (_page is null && !TryReadPage()))
        {
            Release();
            if (Group.IsServing) WakeAfter(Node.Jitter(Node.Settings.ReplicaTimeout));
        }
        else if (_peerIndex == _peers.Count)
        {
            var wait = Group.Settlement.AwaitRepairs();
            if (!Group.IsServing) return;
            if (wait is { } delay) WakeAfter(delay);
            else EndPage();
        }
        else if (TryAcquire(_peers[_peerIndex]))
        {
            RequestBallots(_peerCursor, ReferenceEquals(_peerCursor, _cursor) ? _page : null);
        }
    }

    protected override void OnRows(RowsReply reply, Key? lastKey)
    {
        Release();
        var page = _page!;
        if (reply.Report.Role != GroupRole.Active) Group.Settlement.OnGap();
        if (!reply.Rows.IsEmpty) RepairMissed(page, reply);
        if (!Group.IsServing) return;

        // A peer that has more keys needs several pages to cover this one.
        if (reply.IsLast || lastKey is null || (!page.IsLast && lastKey.CompareTo(page.LastKey) >= 0))
        {
            _peerIndex++;
            _peerCursor = _cursor;
        }
        else
        {
            _peerCursor = lastKey;
        }

        Continue();
    }

    // An unreachable voter is compared when it returns.
    protected override void OnFailure()
    {
        if (Node.IsReachable(_peers[_peerIndex])) _failed.Add(_peers[_peerIndex]);
        _peers.RemoveAt(_peerIndex);
        Group.Settlement.OnGap();
        _peerCursor = _cursor;
        WakeAt(Node.Now);
    }

    protected override bool OnOverdue(int timeouts) => timeouts < MaxTimeouts;

    private void BeginPass()
    {
        _pass = Node.Now >= _promptAt ? Pass.Prompt : Node.Now >= _routineAt ? Pass.Routine : Pass.Retry;
        if (_pass == Pass.Prompt) _promptAt = Instant.Never;
        Group.Settlement.BeginPass(hasAllVoters: _pass != Pass.Retry);
        _peers.AddRange(_pass == Pass.Retry ? _failed : Group.Configuration.Nodes.Where(voter => voter != Node.Self));
        _failed.Clear();
    }

    private bool TryReadPage()
    {
        if (Group.Rows.Scan(_cursor) is not { } page || !Group.IsServing) return false;
        foreach (var (key, row) in page.Rows)
        {
            Group.Reaper.TrackIfNew(key, row);
            Node.Stalled.TrackIfNew(Group, key, row.Record);
            Node.Unpublished.TrackIfNew(Group, key, row.Record);
        }

        _page = page;
        _peerIndex = 0;
        _peerCursor = _cursor;
        return true;
    }

    private static List<RowEntry> NewerRows(RowPage page, RowsReply reply)
    {
        var own = page.Rows.ToDictionary(static entry => entry.Key, static entry => entry.Row.Accepted);
        return [.. reply.Rows.Where(row => page.Covers(row.Key) && row.Accepted > own.GetValueOrDefault(row.Key))];
    }

    private void RepairMissed(RowPage page, RowsReply reply)
    {
        foreach (var entry in NewerRows(page, reply))
        {
            // The page may be outdated by now. A tombstone for a missing row is left to the voter that still has it.
            if (Group.Rows.Read(entry.Key, out _, mayOmitValue: true) is not { } local)
            {
                Group.Settlement.OnGap();
            }
            else if (entry.Accepted > local.Accepted && (entry.HasValue || local.Exists))
            {
                Group.Settlement.OnBehind(entry.Key, local);
                Group.Proposer.Refresh(entry.Key);
                Node.Budget.OnRepair();
            }

            if (!Group.IsServing) return;
        }
    }

    private void EndPage()
    {
        var page = _page!;
        var resumeAt = _pass == Pass.Routine
            ? Node.RowThrottle.ChargeRoutine(page.Rows.Count * (1 + _peers.Count))
            : Node.RowThrottle.ChargePrompt(page.Rows.Count);
        _page = null;
        _cursor = page.LastKey;
        if (page.IsLast || (_pass == Pass.Retry && _peers.Count == 0)) EndPass(resumeAt);
        else WakeAt(resumeAt);
    }

    private void EndPass(Instant resumeAt)
    {
        if (_pass != Pass.Retry && Node.Settings.SyncEvery > TimeSpan.Zero)
            _routineAt = resumeAt + Node.Jitter(Node.Settings.SyncEvery * 2);
        if (!Group.Settlement.EndPass()) _promptAt = Instant.Min(_promptAt, Soon);
        Abandon();
        WakeAt(Instant.Min(Instant.Min(_promptAt, _routineAt), _failed.Count > 0 ? Soon : Instant.Never));
    }

    private void Abandon()
    {
        base.Stop();
        _pass = Pass.None;
        _peers.Clear();
        _page = null;
        _cursor = null;
    }
}
