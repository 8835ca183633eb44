namespace Dynamo.Core.Consensus;

/// <summary>The rounds for many keys of one group, under one ballot.</summary>
/// <remarks>
/// A bulk write is two calls: the prepare, which returns its ballot as a version, and the accept. A bulk swap runs both
/// phases in one call. A prepare collects no records. Those of a write do not depend on the old ones, and for a swap
/// a voter promises only if it has the same records as the proposer.
/// </remarks>
internal sealed class BulkProposer(ConsensusNode node, ConsensusGroup group, Key first, PendingOperation pending)
    : ConsensusTask(node)
{
    private readonly GroupConfiguration _configuration = group.Configuration;
    private readonly KeyedRecords _page = pending.Operation.Page!;
    private Ballot _ballot = new(pending.Operation.Version), _highestSeen;
    private bool _isAccept = pending.Operation.Version != 0;
    private VoteCount _votes;
    private int _timeouts, _phases;

    // The rows that a swap replaces, or null for a write.
    private RowPage? _replaced;

    // A promise costs a voter almost as much as an accept, so a swap's first prepare goes only to a majority.
    private bool IsThrifty => _phases == 1 && _replaced is not null;

    public void Start()
    {
        if (!group.VotesIn(_configuration.Epoch)) End(CallStatus.NotVoter);
        else if (Node.Now >= pending.Deadline || !Node.ReachesMajority(_configuration)) End(CallStatus.NoQuorum);
        else if (!_isAccept) Prepare();
        else if (_ballot.Epoch != _configuration.Epoch) End(CallStatus.FailedOnExistingKey);
        else Broadcast(_page with { Rows = [.. _page.Rows.Select(Proposed)] }, digest: null);
    }

    public override void OnTimer()
    {
        _timeouts++;
        if (_isAccept && _votes.HasRejection) End(CallStatus.FailedOnExistingKey);
        else Start();
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not PaxosReply reply || !_votes.Add(from, reply.Vote == Vote.Granted)) return;
        if (reply.Vote == Vote.Preempted) _highestSeen = Ballot.Max(_highestSeen, reply.Promised);
        if (_votes.HasMajority) OnMajority();
        else if (_votes.MayReachMajority) return;
        else if (!_isAccept && (_highestSeen >= _ballot || IsThrifty)) Start();
        else End(CallStatus.FailedOnExistingKey);
    }

    private void OnMajority()
    {
        if (_isAccept || _replaced is null)
        {
            End(CallStatus.Done, ConsistentRow.Vacancy(_ballot));
            return;
        }

        _isAccept = true;
        Start();
    }

    private void Prepare()
    {
        if (pending.Operation.Condition == WriteCondition.Unchanged && (_replaced = ReadReplaced()) is null)
        {
            End(CallStatus.FailedOnExistingKey);
            return;
        }

        var highest = Ballot.Max(Ballot.Max(_highestSeen, _ballot), Ballot.Max(group.State.Floor, group.RestoreFloor));
        highest = Ballot.Max(highest, group.State.Era);
        foreach (var (_, row) in _replaced?.Rows ?? []) highest = Ballot.Max(highest, row.Promised);
        if (highest.Above(_configuration.Epoch, group.VoterIndex) is not { } ballot)
        {
            End(CallStatus.NoQuorum);
            return;
        }

        _ballot = ballot;
        var keys = _page.Rows.Select(static row => row with { Record = Record.Empty });
        Broadcast(_page with { Rows = [.. keys] }, _replaced?.Digest());
    }

    // Returns null if a key has changed, or needs the rules of a single round. A swap replaces this voter's last-write
    // entries, so none of its rounds may still need one to learn that a write was chosen.
    private RowPage? ReadReplaced()
    {
        if (Node.View.Clock.IsWrong || BulkAcceptor.Read(Node, group, _page, withValues: false) is not { } own
            || !group.VotesIn(_configuration.Epoch)) return null;
        foreach (var ((key, expected), (_, row)) in _page.Rows.Zip(own.Rows))
        {
            if (group.Proposer.IsBusyWith(key)
                || row.Record is not { Intent: null, Changes.IsEmpty: true, Siblings: [{ ExpiresAt: 0 }] }
                || ConsistentRow.VersionOf(row.Record) != ConsistentRow.VersionOf(expected)) return null;
        }

        return own;
    }

    // An accept may be sent again, so its records must not depend on the time.
    private KeyedRecord Proposed(KeyedRecord row, int index)
    {
        var (sibling, voters) = (row.Record.Siblings[0], _configuration.Voters);
        if (_replaced?.Rows[index].Row.Record is not { } old)
            return row with { Record = ConsistentRow.Successor(Record.Empty, sibling, voters, voters[0]) };
        sibling = sibling with { Dot = ConsistentRow.DotOf(_ballot.Value), Timestamp = old.LatestTimestamp + 1 };
        return row with { Record = ConsistentRow.Successor(old, sibling, voters, Node.Voter) };
    }

    private void Broadcast(KeyedRecords page, UInt128? digest)
    {
        // A second proposer would only preempt this one.
        pending.ReportQueued(Node);
        _phases++;
        var vote = new BulkVote(NewRequest(), first, _ballot, page, digest);
        _votes = IsThrifty ? SendToMajority(vote) : Node.Broadcast(_configuration, vote);
        var timeout = Node.TimeoutFor(_configuration, _page.Rows.Sum(static row => (long)row.Record.EstimatedSize));
        WakeAt(Instant.Min(pending.Deadline, Node.Now + (timeout * (2 << Math.Min(_timeouts, 4)))));
    }

    private VoteCount SendToMajority(BulkVote vote)
    {
        var (votes, voters) = (new VoteCount(_configuration), _configuration.Voters);
        var chosen = Enumerable.Range(group.VoterIndex, voters.Length).Select(i => i % voters.Length)
            .Where(i => Node.IsReachable(voters[i].Node))
            .OrderBy(i => !Node.IsFit(voters[i].Node) || Node.IsSuspect(voters[i].Node));
        foreach (var index in chosen.Take(_configuration.Majority))
        {
            votes.Expect(index);
            Node.Send(voters[index].Node, vote);
        }

        return votes;
    }

    private void End(CallStatus status, Record? record = null)
    {
        Stop();
        pending.Respond(Node, status, record);
    }
}
