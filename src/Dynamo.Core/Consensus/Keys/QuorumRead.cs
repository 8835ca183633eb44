namespace Dynamo.Core.Consensus;

/// <summary>A read that writes nothing: it succeeds if a majority has accepted the same ballot as this node.</summary>
/// <remarks>
/// Such a ballot was chosen, and a later one that was chosen before the read began would show at one of those voters.
/// A row of an earlier epoch may have been copied without being chosen, and another voter may have a higher ballot that
/// a round would prefer. Such a row therefore needs every voter. Each has synced the key and so copies no other ballot,
/// which leaves this row as the only one that any round of this epoch or a later one can start from. An
/// <see cref="EpochSettlement"/> rules out such higher ballots for all rows at once, and a majority then suffices.
/// <see cref="UnsyncedReads"/> covers the time before the voters have synced the key.
/// </remarks>
internal sealed class QuorumRead(ConsensusNode node, ConsensusGroup group, Key key, PendingOperation pending)
    : ConsensusTask(node)
{
    private readonly GroupConfiguration _configuration = group.Configuration;
    private readonly int _ownIndex = group.VoterIndex;
    private readonly Instant _startedAt = node.Now;
    private readonly bool _isEpochSettled = group.Settlement.IsComplete;
    private (NodeId Voter, Instant At) _latestQuery;
    private ConsistentRow _row;
    private VoteCount _votes;
    private PaxosRead? _request;

    // The voters that have no objection to the row, but lack it.
    private int _lacking;

    // Null unless the key has no value.
    private ulong? _stamp;

    private bool NeedsEveryVoter =>
        !_isEpochSettled && !_row.Accepted.IsNone && _row.Accepted.Epoch != _configuration.Epoch;

    private bool IsClear => pending.Operation.Kind == OperationKind.Clear;

    public void Start()
    {
        // This voter counts itself, which requires its row to be durable.
        if (group.Rows.ReadForGet(key, out var isQueued) is not { } row || isQueued || !MayReturn(row))
        {
            FallBack();
            return;
        }

        Node.Effects.Observe(Observation.ReplicaRead.Instance);
        _row = row;
        _votes = new VoteCount(_configuration);
        _votes.Expect(_ownIndex);
        if (NeedsEveryVoter && !QueryEveryVoter())
        {
            FallBack();
            return;
        }

        if (row.Accepted.IsNone && !IsClear && group.Acceptor.IsFloorDurable
            && Node.View.WireLevel >= AbsenceStamp.Level) _stamp = 0;
        Count(Node.Self, group.Acceptor.PromiseOf(row), agrees: true);
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not PaxosReply reply) return;
        Node.Reads.Add(from == _latestQuery.Voter ? _latestQuery.At : _startedAt, Node.Now);
        var hasRow = reply.Accepted == _row.Accepted;
        var isUnsynced = NeedsEveryVoter && UnsyncedReads.Admits(reply, _row.Accepted);
        var agrees = isUnsynced || (reply.Vote == Vote.Granted && hasRow);
        Count(from, reply.Promised, agrees, lacksRow: isUnsynced && !hasRow);
    }

    public override void OnTimer()
    {
        if (Node.Reads.DueAt(_latestQuery.At, Node.Now) is var dueAt && Node.Now < dueAt) WakeAt(dueAt);
        else if (!QueryNextVoter()) FallBack();
    }

    private bool MayReturn(ConsistentRow row) =>
        (group.HasSynced(row)
            || (!row.Accepted.IsNone && group.IsOwnSource && UnsyncedReads.AreSafeIn(group.Configuration)))
        && row.IsReadableAt(Node.Now, Node.View) && (!IsClear || row.Record.Changes.IsEmpty);

    // Only as many voters are queried as a majority needs. Another is added for each that disagrees or is slow.
    private void Count(NodeId voter, Ballot promised, bool agrees, bool lacksRow = false)
    {
        if (!_votes.Add(voter, agrees)) return;
        if (agrees && _stamp is not null) _stamp += AbsenceStamp.PartOf(_configuration, voter, promised);
        if (lacksRow && _configuration.Voters.Length - ++_lacking < _configuration.Majority)
        {
            FallBack();
            return;
        }

        if (NeedsEveryVoter ? _votes.IsUnanimous : _votes.HasMajority)
        {
            pending.Respond(Node, CallStatus.Done, IsClear ? Record.Empty : _row.Record, _stamp ?? AbsenceStamp.None);
            Stop();
            return;
        }

        if (!agrees) WakeBy(Node.Now + Node.HedgeDelay(_configuration));
        while (NeedsEveryVoter ? !agrees : !_votes.MayReachMajority)
        {
            if (QueryNextVoter()) continue;
            FallBack();
            return;
        }

        if (!agrees && _votes.IsExhausted && _votes.NeedsSuspect(Node)) FallBack();
    }

    // A round needs only a majority, so it is the alternative to waiting for a slow voter.
    private bool QueryEveryVoter()
    {
        if (!_configuration.Voters.All(voter => Node.IsReachable(voter.Node) && !Node.IsSuspect(voter.Node)))
            return false;
        while (!_votes.IsExhausted) QueryNextVoter();
        WakeAfter(Node.HedgeDelay(_configuration));
        return true;
    }

    private bool QueryNextVoter()
    {
        if (_votes.ExpectNext(Node, _ownIndex) is not { } voter) return false;
        _latestQuery = (voter, Node.Now);
        Node.Send(voter, _request ??= new PaxosRead(NewRequest(), key, _configuration.Epoch));

        // If all voters are slow, so is a round. After a disagreement, though, it needs none of the slow ones.
        WakeAfter(_votes.IsExhausted && !_votes.HasRejection
            ? Node.TimeoutFor(_configuration)
            : Node.HedgeDelay(_configuration));
        return true;
    }

    private void FallBack()
    {
        if (pending.Operation.Kind == OperationKind.ReadIfAgreed) pending.Respond(Node, CallStatus.Busy);
        else group.Proposer.Enqueue(key, pending);
        Stop();
    }
}
