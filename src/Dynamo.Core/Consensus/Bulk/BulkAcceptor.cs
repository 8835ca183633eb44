namespace Dynamo.Core;

/// <summary>Votes on all keys of a <see cref="BulkVote"/> or on none, by the rules of <see cref="Acceptor"/>.</summary>
internal static class BulkAcceptor
{
    public static void OnVote(ConsensusNode node, ConsensusGroup group, NodeId from, BulkVote vote)
    {
        if (node.IsStoreOverloaded || Read(node, group, vote) is not { } rows)
        {
            node.Send(from, PaxosReply.Abstention(vote.Id));
            return;
        }

        var ballot = vote.Ballot;
        if (!rows.TrueForAll(row => ballot > group.Acceptor.PromiseOf(row)
            || (vote.IsAccept && (ballot == row.Promised || ballot == row.Accepted))))
        {
            var highest = rows.Select(group.Acceptor.PromiseOf).Aggregate(Ballot.Max);
            node.Send(from, new PaxosReply(vote.Id, Vote.Preempted, highest, default, Record.Empty));
            return;
        }

        var changes = new List<StoreChange>(rows.Count);
        foreach (var ((key, record), old) in vote.Page.Rows.Zip(rows))
        {
            // Storing a duplicate could lower the row's promise.
            if (old.Accepted == ballot) continue;
            var row = vote.IsAccept ? ConsistentRow.Accept(ballot, record) : old with { Promised = ballot };
            if (vote.IsAccept) node.ReportToWatchers(key);
            if (vote.IsAccept) node.Journal.Add(key, ballot);
            var put = group.Rows.Put(key, row, mayChangeVersion: vote.IsAccept);
            changes.Add(vote.IsAccept ? put with { SkipsCache = true } : put);
            if (group.IsServing) group.Reaper.Track(key, row);
        }

        var granted = new PaxosReply(vote.Id, Vote.Granted, ballot, default, Record.Empty);
        node.Write(changes, () => node.Send(from, granted));
        if (ballot.Round > Ballot.HighRound) group.Reconfigurer.OnRoundsRunningOut();
    }

    // A syncing voter only accepts, because a promise would mark a row as synced.
    private static List<ConsistentRow>? Read(ConsensusNode node, ConsensusGroup group, BulkVote vote)
    {
        if (!(vote.IsAccept ? group.VotesIn(vote.Ballot.Epoch) : group.Serves(vote.Ballot.Epoch))) return null;
        var rows = new List<ConsistentRow>(vote.Page.Rows.Length);
        foreach (var (key, _) in vote.Page.Rows)
        {
            if (node.Quarantine.Contains(key) || group.Rows.Read(key, out _, vote.IsAccept) is not { } row) return null;
            rows.Add(row);
        }

        // The promise of a swap stands for a report of the proposer's own records.
        return vote.Digest is { } digest
            && digest != new RowPage([.. vote.Page.Rows.Select(static row => row.Key).Zip(rows)], IsLast: true).Digest()
                ? null
                : rows;
    }
}
