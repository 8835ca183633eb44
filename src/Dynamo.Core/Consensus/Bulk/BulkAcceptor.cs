using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>Votes on all keys of a <see cref="BulkVote"/> or on none, by the rules of <see cref="Acceptor"/>.</summary>
internal static class BulkAcceptor
{
    public static void OnVote(ConsensusNode node, ConsensusGroup group, NodeId from, BulkVote vote)
    {
        if (node.IsStoreOverloaded || ReadForVote(node, group, vote) is not { } rows)
        {
            if (vote.IsAccept && node.IsStoreOverloaded) node.Groups.Lag.ShedVotes.Note();
            node.Send(from, PaxosReply.Abstention(vote.Id));
            return;
        }

        var ballot = vote.Ballot;
        if (!rows.TrueForAll(row => ballot > group.Acceptor.PromiseOf(row)
            || (vote.IsAccept && (ballot == row.Promised || ballot == row.Accepted))))
        {
            // The rows of a swap keep their items or lose them, so only new ones need a round each.
            foreach (var ((key, record), old) in vote.Page.Rows.Zip(rows))
                if (vote.IsAccept && !old.HasContent && !record.IsDeleted && ballot > old.Accepted)
                    group.Rejected.Add(key, ballot);
            var highest = rows.Select(group.Acceptor.PromiseOf).Aggregate(Ballot.Max);
            node.Send(from, new PaxosReply(vote.Id, Vote.Preempted, highest, default, Record.Empty));
            return;
        }

        // The rows of a swap are adjacent and are not written again soon, so a log would save no work. Tombstones are
        // the exception, because they are about to be reaped.
        var isBulk = rows.TrueForAll(static row => row.HasContent)
            && !(vote.IsAccept && vote.Page.Rows[0].Record.IsDeleted);
        var changes = new List<StoreChange>(rows.Count);
        foreach (var ((key, record), old) in vote.Page.Rows.Zip(rows))
        {
            // Storing a duplicate could lower the row's promise.
            if (old.Accepted == ballot) continue;
            var row = vote.IsAccept ? ConsistentRow.Accept(ballot, record) : old with { Promised = ballot };
            if (vote.IsAccept) node.ReportToWatchers(key);
            if (vote.IsAccept) node.Journal.Add(key, ballot);
            var put = group.Rows.Put(key, row, mayChangeVersion: vote.IsAccept);
            changes.Add(put with
            {
                SkipsCache = vote.IsAccept,
                IsBulk = isBulk,
                IsPromise = isBulk && !vote.IsAccept,
                IsReindexed = isBulk && vote.IsAccept,
            });
            if (group.IsServing) group.Reaper.Track(key, row);
        }

        var granted = new PaxosReply(vote.Id, Vote.Granted, ballot, default, Record.Empty);
        node.Write(changes, () => node.Send(from, granted));
        if (ballot.Round > Ballot.HighRound) group.Reconfigurer.OnRoundsRunningOut();
    }

    /// <summary>Returns the local rows of a page's keys, or null if one cannot be read. The role may change.</summary>
    public static RowPage? Read(ConsensusNode node, ConsensusGroup group, KeyedRecords page, bool withValues)
    {
        var rows = new List<(Key Key, ConsistentRow Row)>(page.Rows.Length);
        Dictionary<Key, StoredRecord?> scanned = [];
        foreach (var (key, _) in page.Rows)
        {
            if (node.Quarantine.Contains(key)) return null;
            var stored = scanned.GetValueOrDefault(key);
            if ((stored is null ? group.Rows.Read(key, out _, !withValues) : ConsistentRow.Of(stored)) is not { } row)
                return null;
            rows.Add((key, row));

            // The keys of a swap come from a scan, so another scan finds most of them, and leaves the row cache alone.
            // A cold store has prefetched single rows.
            if (rows.Count > 1 || !row.HasContent || node.IsStoreCold) continue;
            var following = group.Rows.CheckedScan(store => store.ScanBetween(
                group.Id.Partition, new RowBounds(key, null), page.Rows.Length - 1,
                withValues ? RangeReadRequest.PageBytes : null));
            if (following is null) return null;
            foreach (var next in following) scanned[next.Key] = next.Stored;
        }

        return new RowPage(rows, IsLast: true);
    }

    // The promise of a swap stands for a report of the proposer's own records.
    private static List<ConsistentRow>? ReadForVote(ConsensusNode node, ConsensusGroup group, BulkVote vote)
    {
        return MayVote() && Read(node, group, vote.Page, withValues: !vote.IsAccept) is { } page && MayVote()
            && (vote.Digest is null || vote.Digest == page.Digest())
                ? page.Rows.ConvertAll(static entry => entry.Row)
                : null;

        // A syncing voter only accepts, because a promise would mark a row as synced.
        bool MayVote() => vote.IsAccept ? group.VotesIn(vote.Ballot.Epoch) : group.Serves(vote.Ballot.Epoch);
    }
}
