namespace Dynamo.Core;

/// <summary>Anti-entropy for a group: it finds the keys for which this voter has missed an accept.</summary>
/// <remarks>
/// Such a key gets a Paxos round and is never copied, because a copy would bypass this voter's promises. The voter
/// reads its own rows first, which finds damage, tombstones and expiring values.
/// </remarks>
internal sealed class VoterComparison(ConsensusNode node, ConsensusGroup group) : RowReader(node, group)
{
    private readonly Queue<NodeId> _sources = new();
    private Key? _cursor;
    private bool _mustRepeat;

    /// <summary>Schedules a comparison after a random delay, which spreads those of many groups.</summary>
    public void ScheduleSoon()
    {
        if (_sources.Count > 0) _mustRepeat = true;
        else WakeBy(Node.Now + Node.Jitter(Node.Settings.SyncAfterReturn + Node.Settings.ReplicaTimeout));
    }

    public override void Stop()
    {
        base.Stop();
        _sources.Clear();
        (_cursor, _mustRepeat) = (null, false);
    }

    protected override void Continue()
    {
        if (_sources.Count == 0)
            foreach (var voter in Group.Configuration.Nodes.OrderBy(voter => voter != Node.Self))
                _sources.Enqueue(voter);

        if (Node.MayStartBackgroundRound)
        {
            Request(_sources.Peek(), _cursor, []);
            return;
        }

        Node.RowRequests.Exit(this);
        WakeAfter(Node.Jitter(Node.Settings.ReplicaTimeout));
    }

    protected override void OnRows(RowsReply reply)
    {
        foreach (var entry in reply.Rows)
        {
            var read = Group.Rows.Read(entry.Key, out _, mayOmitValue: true);
            if (read is { } local)
            {
                Group.Reaper.TrackIfNew(entry.Key, local);

                // A tombstone for a missing row is left to the voter that still has it.
                if (entry.Accepted > local.Accepted && (entry.HasValue || local.Exists))
                    Group.Proposer.Refresh(entry.Key);
            }

            if (!Group.IsServing) return;
            _cursor = entry.Key;
        }

        if (reply.IsLast) NextSource();
        else WakeAfter(Node.Settings.SyncPause);
    }

    // An unreachable voter is compared when it returns.
    protected override void OnFailure()
    {
        _mustRepeat |= Node.IsReachable(_sources.Peek());
        NextSource();
    }

    private void NextSource()
    {
        _sources.Dequeue();
        _cursor = null;
        if (_sources.Count > 0) WakeAfter(Node.Settings.SyncPause);
        else if (_mustRepeat) ScheduleSoon();
        else if (Node.Settings.SyncEvery > TimeSpan.Zero) WakeAfter(Node.Jitter(Node.Settings.SyncEvery * 2));
        if (_sources.Count == 0) _mustRepeat = false;
    }
}
