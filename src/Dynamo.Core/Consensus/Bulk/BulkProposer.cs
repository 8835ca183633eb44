namespace Dynamo.Core;

/// <summary>One phase of a bulk write: the prepare, which returns its ballot as a version, or the accept.</summary>
/// <remarks>The new values do not depend on the old ones, so a prepare collects no records.</remarks>
internal sealed class BulkProposer(ConsensusNode node, ConsensusGroup group, Key first, PendingOperation pending)
    : ConsensusTask(node)
{
    private readonly GroupConfiguration _configuration = group.Configuration;
    private Ballot _ballot = new(pending.Operation.Version), _highestSeen;
    private VoteCount _votes;
    private int _timeouts;

    private bool IsAccept => pending.Operation.Version != 0;

    public void Start()
    {
        if (!group.VotesIn(_configuration.Epoch)) End(CallStatus.NotVoter);
        else if (Node.Now >= pending.Deadline || !Node.ReachesMajority(_configuration)) End(CallStatus.NoQuorum);
        else if (!IsAccept) Prepare();
        else if (_ballot.Epoch != _configuration.Epoch) End(CallStatus.FailedOnExistingKey);
        else Broadcast(pending.Operation.Page! with { Rows = [.. pending.Operation.Page!.Rows.Select(WithWriter)] });
    }

    public override void OnTimer()
    {
        _timeouts++;
        if (IsAccept && _votes.HasRejection) End(CallStatus.FailedOnExistingKey);
        else Start();
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not PaxosReply reply || !_votes.Add(from, reply.Vote == Vote.Granted)) return;
        if (reply.Vote == Vote.Preempted) _highestSeen = Ballot.Max(_highestSeen, reply.Promised);
        if (_votes.HasMajority) End(CallStatus.Done, ConsistentRow.Vacancy(_ballot));
        else if (_votes.MayReachMajority) return;
        else if (!IsAccept && _highestSeen >= _ballot) Start();
        else End(CallStatus.FailedOnExistingKey);
    }

    private void Prepare()
    {
        var highest = Ballot.Max(Ballot.Max(_highestSeen, _ballot), group.State.Floor);
        if (highest.Above(_configuration.Epoch, group.VoterIndex) is not { } ballot)
        {
            End(CallStatus.NoQuorum);
            return;
        }

        _ballot = ballot;
        Broadcast(pending.Operation.Page!);
    }

    private RangeRow WithWriter(RangeRow row) => row with
    {
        Record = ConsistentRow.Successor(
            Record.Empty, row.Record.Siblings[0], _configuration.Voters, _configuration.Voters[0]),
    };

    private void Broadcast(RangeRows page)
    {
        // A second proposer would only preempt this one.
        pending.ReportQueued(Node);
        _votes = Node.Broadcast(_configuration, new BulkVote(NewRequest(), first, _ballot, page));
        var timeout = Node.TimeoutFor(_configuration, page.Rows.Sum(static row => (long)row.Record.EstimatedSize));
        WakeAt(Instant.Min(pending.Deadline, Node.Now + (timeout * (2 << Math.Min(_timeouts, 4)))));
    }

    private void End(CallStatus status, Record? record = null)
    {
        Stop();
        pending.Respond(Node, status, record);
    }
}
