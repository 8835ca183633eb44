using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The CASPaxos acceptor for the keys of one group. It responds only with durable state.</summary>
/// <remarks>Source: Rystsov, CASPaxos: Replicated State Machines without logs (2018).</remarks>
internal sealed class Acceptor(ConsensusNode node, ConsensusGroup group)
{
    /// <summary>Promises a ballot, and returns the accepted record if the proposer does not have it.</summary>
    public void OnPrepare(NodeId from, PaxosPrepare prepare)
    {
        if (ReadForVote(from, prepare.Id, prepare.Key, prepare.Ballot.Epoch, out _) is not { } row) return;

        // An equal ballot is rejected too, because a proposer that has restarted may have used it for another value.
        if (prepare.Ballot <= PromiseOf(row))
        {
            Reject(from, prepare.Id, row);
            return;
        }

        var record = row.Accepted > prepare.Known ? row.Record : Record.Empty;
        var reply = new PaxosReply(prepare.Id, Vote.Granted, prepare.Ballot, row.Accepted, record);
        Store(prepare.Key, row with { Promised = prepare.Ballot }, from, reply);
    }

    /// <summary>Accepts a record, and promises the proposer's next ballot so that it can skip the prepare.</summary>
    public void OnAccept(NodeId from, PaxosAccept accept)
    {
        var (id, key, ballot, record) = accept;
        if (ReadForVote(from, id, key, ballot.Epoch, out _, mayOmitValue: true) is not { } row) return;

        var reply = new PaxosReply(id, Vote.Granted, ballot.Next(), ballot, Record.Empty);
        if (row.Accepted == ballot) node.SendWhenDurable(from, reply);
        else if (row.Exists ? ballot < row.Promised : ballot <= group.State.Floor) Reject(from, id, row);
        else Store(key, ConsistentRow.Accept(ballot, record), from, reply, !record.HasSameVersions(row.Record));
    }

    /// <summary>Reports the accepted ballot without promising anything.</summary>
    public void OnRead(NodeId from, PaxosRead read)
    {
        if (ReadForVote(from, read.Id, read.Key, read.Epoch, out var isQueued, mayOmitValue: true) is not { } row)
            return;

        node.Effects.Observe(Observation.ReplicaRead.Instance);
        var reply = new PaxosReply(read.Id, Vote.Granted, row.Promised, row.Accepted, Record.Empty);
        if (isQueued) node.SendWhenDurable(from, reply);
        else node.Send(from, reply);
    }

    /// <summary>Reports the tombstones that must not be removed yet.</summary>
    public void OnTombstoneCheck(NodeId from, TombstoneCheck check)
    {
        if (!group.Serves(check.Epoch)) return;

        ImmutableArray<int> vetoed =
            [.. Enumerable.Range(0, check.Tombstones.Length).Where(i => !MayRemove(check.Tombstones[i]))];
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
            if (row.Accepted != accepted) continue;
            floor = Ballot.Max(floor, row.Promised);
            changes.Add(group.Rows.Remove(key));
            group.Reaper.Track(key, ConsistentRow.None);
        }

        if (changes.Count > 0 && group.Serves(remove.Epoch)) group.Save(group.State with { Floor = floor }, changes);
    }

    /// <summary>Returns a row's promise. The floor stands in for the promises of the rows that were removed.</summary>
    public Ballot PromiseOf(ConsistentRow row) => row.Exists ? row.Promised : group.State.Floor;

    private bool MayRemove(Tombstone tombstone)
    {
        // A proposer may need the row's last writes to learn whether its own write took effect.
        if (group.Proposer.IsBusyWith(tombstone.Key)) return false;
        if (group.Rows.Read(tombstone.Key, out _, mayOmitValue: true) is not { } row) return false;

        // Having no value is as good as having the tombstone, provided that no older value can still be accepted.
        return row.Accepted == tombstone.Accepted || (row.Accepted.IsNone
            && (PromiseOf(row) >= tombstone.Accepted || tombstone.Accepted.Epoch < group.Configuration.Epoch));
    }

    // Returns null, after responding, if this node cannot vote.
    private ConsistentRow? ReadForVote(
        NodeId from, RequestId id, Key key, int epoch, out bool isQueued, bool mayOmitValue = false)
    {
        isQueued = false;
        if (group.Serves(epoch) && group.Rows.Read(key, out isQueued, mayOmitValue) is { } row) return row;
        node.Send(from, PaxosReply.Abstention(id));
        return null;
    }

    private void Reject(NodeId from, RequestId id, ConsistentRow row) =>
        node.Send(from, new PaxosReply(id, Vote.Preempted, PromiseOf(row), row.Accepted, Record.Empty));

    private void Store(Key key, ConsistentRow row, NodeId from, PaxosReply reply, bool isChange = false)
    {
        if (node.IsStoreOverloaded)
        {
            node.Effects.Observe(new Observation.Shed(ShedPlace.Store));
            node.Send(from, PaxosReply.Abstention(reply.Id));
            return;
        }

        if (isChange) node.ReportToWatchers(key);
        node.Write([group.Rows.Put(key, row)], () =>
        {
            node.Effects.Observe(Observation.ReplicaWritten.Instance);
            node.Send(from, reply);
        });
        group.Reaper.Track(key, row);
        if (row.Promised.Round > Ballot.HighRound) group.Reconfigurer.OnRoundsRunningOut();
    }
}
