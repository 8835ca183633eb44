using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The CASPaxos acceptor for the keys of one group. It responds only with durable state.</summary>
/// <remarks>
/// Only a voter of a request's epoch may vote: a sealed one has offered its rows as final.
/// Source: Rystsov, CASPaxos: Replicated State Machines without logs (2018).
/// </remarks>
internal sealed class Acceptor(ConsensusNode node, ConsensusGroup group)
{
    private int _queuedFloors;
    private Ballot _durableEra;

    /// <summary>Whether no crash can lower the ballot floor.</summary>
    public bool IsFloorDurable => _queuedFloors == 0;

    private Ballot Era => group.State.Era;

    private bool MayStoreEra => node.View.FormatLevel >= Eras.Level;

    /// <summary>Promises a ballot, and returns the accepted record if the proposer does not have it.</summary>
    /// <param name="from">The proposer.</param>
    /// <param name="prepare">The request.</param>
    /// <param name="fetched">The result of the <see cref="KeyFetch"/> for this request, if it needed one.</param>
    public void OnPrepare(NodeId from, PaxosPrepare prepare, ConsistentRow? fetched = null)
    {
        if (!group.VotesIn(prepare.Ballot.Epoch) || group.Rows.Read(prepare.Key, out _) is not { } row)
        {
            node.Send(from, PaxosReply.Abstention(prepare.Id));
            return;
        }

        // A promise reports the row, so the row must not lack a value that was chosen in an earlier epoch.
        if (!group.HasSynced(row) && fetched is null)
        {
            new KeyFetch(node, group, from, prepare).Start();
            return;
        }

        var isCopied = !group.HasSynced(row) && fetched!.Value.Accepted > row.Accepted;
        if (isCopied) row = fetched!.Value;

        // An equal ballot is rejected too, because a proposer that has restarted may have used it for another value.
        if (prepare.Ballot <= PromiseInEra(row))
        {
            Reject(from, prepare.Id, row);
            return;
        }

        // The promise and the report of the accepted ballot come from one read and one write. No accept can fall
        // between them, so the proposer learns of every lower ballot that this voter will ever accept.
        var record = row.Accepted > prepare.Known ? row.Record : Record.Empty;
        var reply = new PaxosReply(prepare.Id, Vote.Granted, prepare.Ballot, row.Accepted, record);
        Store(prepare.Key, row with { Promised = prepare.Ballot }, from, reply, isChange: isCopied);
    }

    /// <summary>Accepts a record, and promises the proposer's next ballot so that it can skip the prepare.</summary>
    /// <remarks>The key need not be synced: the record supersedes everything from earlier epochs.</remarks>
    public void OnAccept(NodeId from, PaxosAccept accept)
    {
        var (id, key, ballot, record) = accept;

        // Coordinators learn the eras of chosen ballots, and the next backfill must find them in any majority.
        if (group.VotesIn(ballot.Epoch) && !HasBegun(Eras.Of(ballot)) && MayStoreEra)
        {
            AcceptInNewEra(from, accept);
            return;
        }

        // The row's record serves only to tell whether this is a change, and another version always is one.
        var version = ConsistentRow.VersionOf(record);
        var read = !group.VotesIn(ballot.Epoch) ? null
            : group.Rows.TryPeek(key, out var cached) && version != 0 && version != cached.Version ? cached.Ballots
            : group.Rows.Read(key, out _, mayOmitValue: true);
        if (read is not { } row)
        {
            if (group.VotesIn(ballot.Epoch)) group.Rejected.Add(key, ballot);
            node.Send(from, PaxosReply.Abstention(id));
            return;
        }

        var reply = new PaxosReply(id, Vote.Granted, ballot.Next(), ballot, Record.Empty);
        if (row.Accepted == ballot)
        {
            // A ballot has one value, so this is a duplicate. The row may have a higher promise by now, which storing
            // the accept again would lower. The first copy may still be queued.
            node.SendWhenDurable(from, reply);
        }
        else if (BreaksPromise(row, ballot) || ballot < Era)
        {
            // A key without a value has nothing to delete.
            if (ballot > row.Accepted && (row.HasContent || !record.IsDeleted)) group.Rejected.Add(key, ballot);
            Reject(from, id, row);
        }
        else
        {
            Invariant.Holds(ballot > row.Accepted, "A voter accepts ballots in increasing order.");
            node.Journal.Add(key, ballot);
            if (record.Intent is not null) node.LockProposers.Set(key, from);
            Store(key, ConsistentRow.Accept(ballot, record), from, reply, IsChange(row, record));
        }
    }

    /// <summary>Votes on a clear as on an accept, and returns whether it is granted.</summary>
    /// <param name="clear">The clear.</param>
    /// <param name="row">The local row, whose record may already lack the published changes.</param>
    /// <param name="changes">The step's next write, which must be durable before the vote is sent.</param>
    public bool TryAccept(ClearAccept clear, ConsistentRow row, List<StoreChange> changes)
    {
        var (key, ballot) = (clear.Published.Key, clear.Chosen.Next());
        node.Scope = new StepScope(group.Id, key, IsRequest: true);
        if (!group.VotesIn(ballot.Epoch)) return false;
        if (row.Accepted == ballot) return true;

        // A record that was derived from any other row would give the ballot a second value.
        if (row.Accepted != clear.Chosen || BreaksPromise(row, ballot) || ballot < Era) return false;
        var accepted = ConsistentRow.Accept(ballot, row.Record.Without(clear.Published));
        node.Journal.Add(key, ballot);
        changes.Add(group.Rows.Put(key, accepted, mayChangeVersion: false));
        if (group.IsServing) group.Reaper.Track(key, accepted);
        return true;
    }

    /// <summary>Votes on a peer's row as on a late accept. Returns the change, or null for a rejection.</summary>
    /// <param name="accept">The peer's row, with its whole record.</param>
    /// <param name="row">The local row. The step that has read it must make the change its next write.</param>
    public StoreChange? Replay(RowEntry accept, ConsistentRow row)
    {
        // An ended era is no obstacle, because a conclusive scan has found or superseded whatever a voter has.
        if (!group.Serves(accept.Accepted.Epoch) || BreaksPromise(row, accept.Accepted)) return null;
        Invariant.Holds(accept.Accepted > row.Accepted, "A voter accepts ballots in increasing order.");
        var (accepted, isChange) = (ConsistentRow.Accept(accept.Accepted, accept.Record), IsChange(row, accept.Record));
        if (isChange) node.ReportToWatchers(accept.Key);
        group.Reaper.Track(accept.Key, accepted);
        return group.Rows.Put(accept.Key, accepted, isChange) with { SkipsCache = true };
    }

    /// <summary>Reports the accepted and the promised ballot, without promising anything.</summary>
    public void OnRead(NodeId from, PaxosRead read)
    {
        var isQueued = false;
        var found = !group.VotesIn(read.Epoch) ? null
            : group.Rows.TryPeek(read.Key, out var cached) ? cached.Ballots
            : group.Rows.ReadForGet(read.Key, out isQueued, mayOmitValue: true);

        // A queued accept is no vote yet: a crash would undo it after the reader has counted it towards a majority.
        // The sync may still replace the row with any ballot of an earlier epoch.
        if (found is not { } row || (!group.HasSynced(row) && !UnsyncedReads.AreSafeIn(group.Configuration)))
        {
            node.Send(from, PaxosReply.Abstention(read.Id));
            return;
        }

        node.Effects.Observe(Observation.ReplicaRead.Instance);
        var reply = group.HasSynced(row)
            ? new PaxosReply(read.Id, Vote.Granted, PromiseOf(row), row.Accepted, Record.Empty)
            : UnsyncedReads.Report(read.Id, group.IsOwnSource, row.Accepted);
        if (isQueued || (!row.Exists && !IsFloorDurable)) node.SendWhenDurable(from, reply);
        else node.Send(from, reply);
    }

    /// <summary>Rejects the ballots of all eras before the given one from now on, and reports its era.</summary>
    public void OnEraVote(NodeId from, EraVote vote)
    {
        if (!group.VotesIn(vote.Epoch) || vote.Era.Epoch > vote.Epoch) node.Send(from, PaxosReply.Abstention(vote.Id));
        else if (HasBegun(vote.Era)) Grant();
        else if (MayStoreEra) Begin(vote.Era, Grant);
        else node.Send(from, PaxosReply.Abstention(vote.Id));

        void Grant() => node.Send(from, new PaxosReply(vote.Id, Vote.Granted, Era, default, Record.Empty));
    }

    /// <summary>Reports the tombstones that must not be removed yet.</summary>
    public void OnTombstoneCheck(NodeId from, TombstoneCheck check)
    {
        if (!group.Serves(check.Epoch)) return;

        // Reaping would raise the floor above the inserts that are yet to be replayed, and each would need a round.
        if (node.JournalReader.IsReading || group.Comparison.IsFillingGap) return;
        if (!check.Number.IsNone && !TryConsent(from, check)) return;

        ImmutableArray<int> vetoed =
            [.. Enumerable.Range(0, check.Tombstones.Length).Where(i => !MayRemove(check.Tombstones[i]))];

        // The reads may have found damage, which ends the role. Consent must not rest on a tombstone that is queued.
        if (group.Serves(check.Epoch)) node.SendWhenDurable(from, new TombstoneCheckReply(check.Id, vetoed));
    }

    /// <summary>Removes the tombstones that are unchanged, and raises the floor to their promises.</summary>
    public void OnTombstoneRemove(TombstoneRemove remove)
    {
        if (!group.Serves(remove.Epoch)) return;

        var (floor, changes) = (group.State.Floor, new List<StoreChange>());
        foreach (var (key, accepted) in remove.Tombstones)
        {
            if (group.Rows.Read(key, out _, mayOmitValue: true) is not { Exists: true } row) continue;

            // The voters have agreed only on this ballot. A row that has changed since may hold a chosen value.
            if (row.Accepted != accepted || !group.AllowsReaping(row)) continue;
            Invariant.Holds(!row.HasContent, "Reaping removes no value and no intent.");
            floor = Ballot.Max(floor, row.Promised);
            changes.Add(group.Rows.Remove(key));
            group.Reaper.Track(key, ConsistentRow.None);
        }

        // One transaction removes the rows and raises the floor, so no crash can lose a promise.
        if ((changes.Count == 0 && remove.Number.IsNone) || !group.Serves(remove.Epoch)) return;
        _queuedFloors++;
        group.Save(group.Position.After(remove.Number) with { Floor = floor }, changes, () => _queuedFloors--);
    }

    /// <summary>Returns a row's promise. The floor stands in for the promises of the rows that were removed.</summary>
    public Ballot PromiseOf(ConsistentRow row) => row.Exists ? row.Promised : group.State.Floor;

    /// <summary>Works like <see cref="PromiseOf"/>, but is never below the start of the voter's era.</summary>
    public Ballot PromiseInEra(ConsistentRow row) => Ballot.Max(PromiseOf(row), Era);

    private static bool IsChange(ConsistentRow row, Record record)
    {
        var isVacancy = row.Accepted.IsNone && record.Siblings is [{ IsTombstone: true, Timestamp: 0 }];
        return !isVacancy && (record.OnlyDot != row.Record.OnlyDot || !record.HasSameVersions(row.Record));
    }

    // The voting rule of Paxos: never accept a ballot below a promise. The proposer that holds the promise has built
    // its value on this voter's report, so a lower ballot must not be chosen with this voter's help afterwards.
    // Without a row, the floor itself is excluded too. It may be the ballot of a promise whose accept is still in
    // flight, and the voters have agreed to forget the key on the assumption that no such accept can succeed.
    private bool BreaksPromise(ConsistentRow row, Ballot ballot) =>
        row.Exists ? ballot < row.Promised : ballot <= group.State.Floor;

    private bool HasBegun(Ballot era) =>
        era.Round == 0 || era <= _durableEra || era.Epoch < group.Configuration.Epoch || !group.HasEras();

    private void AcceptInNewEra(NodeId from, PaxosAccept accept) =>
        Begin(Eras.Of(accept.Ballot), () => OnAccept(from, accept));

    // Runs the action once the era is durable.
    private void Begin(Ballot era, Action then)
    {
        var scope = node.Scope;
        if (Era < era) group.Save(group.State with { Era = era }, [], OnDurable);
        else node.WhenDurable(OnDurable);
        if (era.Round > Ballot.HighRound) group.Reconfigurer.OnRoundsRunningOut();

        void OnDurable()
        {
            _durableEra = Ballot.Max(_durableEra, era);
            node.Scope = scope;
            then();
        }
    }

    // A voter that has yet to read this node's journal may not know that it lacks writes, and would advance its
    // position. A check with the same number is a duplicate.
    private bool TryConsent(NodeId from, TombstoneCheck check)
    {
        if (check.Number == group.State.Consent || group.Position.DelaysRemoval()
            || group.Configuration.Nodes.Any(node.Journal.IsUnreadBy)) return false;
        if (check.Number < group.State.Consent)
        {
            node.Send(from, new TombstoneCheckRefusal(check.Id, group.State.Consent));
            return false;
        }

        group.Save(group.State with { Consent = check.Number }, []);
        return true;
    }

    private bool MayRemove(Tombstone tombstone)
    {
        // A proposer may need the row's last writes to learn whether its own write took effect.
        if (group.Proposer.IsBusyWith(tombstone.Key)) return false;
        if (group.Rows.Read(tombstone.Key, out _, mayOmitValue: true) is not { } row) return false;

        // Having no value is as good as having the tombstone, provided that no older value can still be accepted.
        return row.Accepted == tombstone.Accepted || (row.Accepted.IsNone
            && (PromiseOf(row) >= tombstone.Accepted || tombstone.Accepted.Epoch < group.Configuration.Epoch));
    }

    // A rejection is no vote and can only delay the proposer, so it need not wait for the row to be durable.
    private void Reject(NodeId from, RequestId id, ConsistentRow row) =>
        node.Send(from, new PaxosReply(id, Vote.Preempted, PromiseInEra(row), row.Accepted, Record.Empty));

    private void Store(Key key, ConsistentRow row, NodeId from, PaxosReply reply, bool isChange = false)
    {
        Invariant.Holds(row.Promised > row.Accepted, "A voter's promise is above the ballot that it has accepted.");
        Invariant.Holds(group.VotesIn(row.Promised.Epoch), "A voter votes only in its current epoch.");
        if (node.IsStoreOverloaded)
        {
            node.Effects.Observe(new Observation.Shed(ShedPlace.Store));
            node.Groups.Lag.ShedVotes.Note();
            node.Send(from, PaxosReply.Abstention(reply.Id));
            return;
        }

        if (isChange) node.ReportToWatchers(key);
        node.WriteVote(group.Rows.Put(key, row, isChange), from, reply);
        if (group.IsServing) group.Reaper.Track(key, row);
        if (row.Promised.Round > Ballot.HighRound) group.Reconfigurer.OnRoundsRunningOut();
    }
}
