namespace Dynamo.Core;

/// <summary>Repairs the keys that this node has missed, from the <see cref="RecentAccepts"/> of its peers.</summary>
/// <remarks>
/// From <see cref="JournalGet.Level"/> on, the <see cref="JournalReader"/> takes its place.
/// It reads one peer at a time, and runs a round for each key whose local row is behind. Whatever it skips is left to
/// the <see cref="VoterComparison"/>, which takes time in proportion to all rows.
/// </remarks>
internal sealed class CatchUp(ConsensusNode node, GroupTable groups) : ConsensusTask(node)
{
    private const int MaxAttempts = 4;

    private static readonly TimeSpan ReadCost = TimeSpan.FromMicroseconds(20), RoundCost = TimeSpan.FromMilliseconds(1);

    // The first peer is the one that is being read.
    private readonly Queue<NodeId> _peers = [];
    private MissedKeysReply? _page;
    private long _before = long.MaxValue;
    private int _attempts;

    public void OnPeerReturned(NodeId peer)
    {
        if (Node.View.SpokenLevel < MissedKeysGet.Level || _peers.Skip(1).Contains(peer)) return;
        _peers.Enqueue(peer);

        // The peer may not be sending its accepts to this node yet.
        if (_peers.Count == 1) WakeAfter(Node.Settings.ReplicaTimeout * 2);
    }

    public override void OnTimer()
    {
        if (_page is not null)
        {
            if (!Node.MayStartBackgroundRound) WakeAfter(Node.Settings.ReplicaTimeout);
            else if (TryPrefetch(Plan)) Repair(_page);
        }
        else if (_before > 0 && _attempts++ < MaxAttempts && Node.IsReachable(_peers.Peek()))
        {
            Node.Send(_peers.Peek(), new MissedKeysGet(NewRequest(), _before));
            WakeAfter((Node.Settings.ReplicaTimeout * _attempts) + Node.View.WayTo(_peers.Peek()));
        }
        else
        {
            ForgetRequest();
            _peers.Dequeue();
            _before = long.MaxValue;
            _attempts = 0;
            if (_peers.Count > 0) WakeAt(Node.Now);
        }
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not MissedKeysReply page) return;
        ForgetRequest();
        _page = page;
        _before = page.Next;
        _attempts = 0;
        WakeAt(Node.Now);
    }

    private FetchPlan Plan()
    {
        var (accepts, ring) = (_page!.Accepts, Node.View.Ring);
        return new FetchPlan(ReadLane.Background, store =>
        {
            foreach (var (key, _) in accepts)
                GroupRows.ReadStored(store, ring.PartitionOf(key), key, mayOmitValue: true);
        });
    }

    private void Repair(MissedKeysReply page)
    {
        var cost = ReadCost * page.Accepts.Length;
        foreach (var (key, accepted) in page.Accepts)
        {
            if (groups.Find(key) is not { } group || !group.Serves(accepted.Epoch)) continue;
            Node.Scope = new StepScope(group.Id, key);

            // A key without a row may have been reaped, which has raised the floor.
            if (group.Rows.Read(key, out _, mayOmitValue: true) is not { } row
                || accepted <= (row.Exists ? row.Accepted : group.State.Floor)) continue;
            group.Proposer.Refresh(key);
            cost += RoundCost;
        }

        _page = null;
        WakeAfter(cost / Node.BackgroundShare());
    }
}
