namespace Dynamo.Core.Consensus;

/// <summary>Advances a voter's <see cref="RowAge.CompleteThrough"/> to a removal once it lacks no write.</summary>
/// <remarks>
/// From then on, its rows supersede the earlier backups of the other voters. Until then a merge includes those, which
/// can bring deleted keys back but loses nothing.
/// </remarks>
internal sealed class VoterPosition(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private Ballot _removal;

    private bool MayLackWrites => Node.JournalReader.IsReading || Node.JournalReader.IsBehind(group)
        || group.Comparison.IsBehind || Node.Groups.Lag.ShedVotes.IsOwed || !group.Rejected.IsEmpty;

    /// <summary>Returns whether a removal should wait until the voter has caught up, which it then hurries.</summary>
    /// <remarks>Keeping the number of tombstones bounded has priority.</remarks>
    public bool DelaysRemoval()
    {
        group.Comparison.Hurry();
        return MayLackWrites && !group.Reaper.HasBacklog;
    }

    /// <summary>Returns the state to store with a removal.</summary>
    public GroupState After(Ballot removal)
    {
        _removal = Ballot.Max(_removal, removal);
        var state = group.State;
        if (_removal <= state.Age.CompleteThrough) return state;
        if (!MayLackWrites) return state with { Age = state.Age with { CompleteThrough = _removal } };
        WakeBy(Node.Now + Node.Settings.ReplicaTimeout);
        return state;
    }

    public override void Stop()
    {
        base.Stop();
        _removal = default;
    }

    public override void OnTimer()
    {
        if (After(_removal) is var state && !ReferenceEquals(state, group.State)) group.Save(state, []);
    }
}
