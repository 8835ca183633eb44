namespace Dynamo.Core.Consensus;

/// <summary>Makes a voter that has shed votes read its peers' journals, since no peer knows what it missed.</summary>
internal sealed class ShedVotes(ConsensusNode node) : ConsensusTask(node)
{
    // Reading at once would add to the overload. A journal goes back 15 seconds from the start of the read.
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(10);

    private readonly LateRead _late = new(node);

    /// <summary>Whether a vote has been shed since the journals were last read.</summary>
    public bool IsOwed { get; private set; }

    public void Note()
    {
        if (IsOwed) return;
        IsOwed = true;
        WakeAfter(Delay);
    }

    /// <summary>Starts to read the journals if a vote has been shed.</summary>
    public void CatchUp()
    {
        if (!IsOwed) return;
        IsOwed = false;
        if (Node.JournalReader.IsReading) _late.Watch();
        var voters = Node.Groups.All.Where(static group => group.IsServing)
            .SelectMany(static group => group.Configuration.Nodes).Distinct();
        foreach (var voter in voters)
            if (voter != Node.Self && Node.IsReachable(voter)) Node.JournalReader.OnPeerReturned(voter);
    }

    public override void OnTimer() => CatchUp();

    // A read that has to wait for an earlier one may not go back far enough, so the rows are compared instead.
    private sealed class LateRead(ConsensusNode node) : ConsensusTask(node)
    {
        public void Watch() => WakeBy(Node.Now + TimeSpan.FromSeconds(4));

        public override void OnTimer()
        {
            if (!Node.JournalReader.IsReading) return;
            foreach (var group in Node.Groups.All)
                if (group.IsServing) group.Comparison.OnJournalGap();
        }
    }
}
