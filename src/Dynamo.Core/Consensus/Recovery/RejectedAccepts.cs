namespace Dynamo.Core.Consensus;

/// <summary>Updates the rows for which a voter has rejected an accept that the others may have chosen.</summary>
/// <remarks>
/// Normally the round that caused the rejection does that. None follows if the voter's ballot floor was higher than the
/// others', as it is for an insert that meets a removal of tombstones.
/// </remarks>
internal sealed class RejectedAccepts(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private const int MaxKeys = 1024, MaxRounds = 8;

    private readonly Dictionary<Key, (Ballot Ballot, Instant DueAt, int Rounds)> _keys = [];

    public bool IsEmpty => _keys.Count == 0;

    // A round must not preempt the one that has caused the rejection. The last phase may date from an outage.
    private TimeSpan Delay => Node.HedgeDelay(group.Configuration)
        + TimeSpan.FromTicks(Math.Min(4 * Node.LastPhaseTime.Ticks, Node.Settings.ReplicaTimeout.Ticks));

    /// <summary>Notes a rejected ballot that is above the row's. A voter that is not serving compares later.</summary>
    public void Add(Key key, Ballot ballot)
    {
        if (!group.IsServing || _keys.GetValueOrDefault(key).Ballot >= ballot) return;
        _keys[key] = (ballot, Node.Now + Delay, Rounds: 0);
        if (_keys.Count > MaxKeys) LeaveToComparison();
        else WakeBy(Node.Now + Delay);
    }

    /// <summary>Notes a row that is being stored.</summary>
    public void OnStored(Key key, Ballot accepted)
    {
        if (!IsEmpty && _keys.TryGetValue(key, out var missed) && accepted >= missed.Ballot) _keys.Remove(key);
    }

    public override void Stop()
    {
        base.Stop();
        _keys.Clear();
    }

    public override void OnTimer()
    {
        foreach (var (key, (ballot, dueAt, rounds)) in _keys.ToArray())
        {
            if (dueAt > Node.Now || !Node.MayStartBackgroundRound || !group.IsServing) continue;
            if (rounds == MaxRounds)
            {
                LeaveToComparison();
                return;
            }

            _keys[key] = (ballot, Node.Now + Node.Backoff(rounds + 1, Delay, Node.Settings.RequestTimeout), rounds + 1);
            Node.Scope = new StepScope(group.Id, key);
            group.Proposer.Refresh(key);
        }

        if (!IsEmpty) WakeAfter(Delay);
    }

    private void LeaveToComparison()
    {
        Stop();
        group.Comparison.OnJournalGap();
    }
}
