namespace Dynamo.Core.Consensus;

/// <summary>Finds a group's next era, or has the voters begin an era and then reads a range conclusively.</summary>
/// <remarks>
/// A coordinator learns only eras that a majority has begun, so the one after the highest in any majority is above
/// them all. Both steps are idempotent, and concurrent backfills do not preempt one another.
/// </remarks>
internal sealed class EraRound(ConsensusNode node, ConsensusGroup group, Key scope, PendingOperation pending)
    : ConsensusTask(node)
{
    private readonly GroupConfiguration _configuration = group.Configuration;
    private Ballot _highest = Ballot.Of(group.Configuration.Epoch, round: 0, voter: 0);
    private VoteCount _votes;
    private int _timeouts;

    private bool IsQuery => pending.Operation.Kind == OperationKind.NextEra;

    // If a voter is missing, each old row of the range needs a round.
    private bool AwaitsEveryVoter =>
        !IsQuery && _votes.IsWaiting && !_votes.HasRejection && _configuration.Nodes.All(Node.IsFit);

    // The reader counts its own rows.
    private bool HasQuorum => _votes.HasMajority && (IsQuery || !_votes.Lacks(Node.Self));

    public void Start()
    {
        if (!group.VotesIn(_configuration.Epoch))
        {
            Fail(CallStatus.NotVoter);
        }
        else if (Node.Now >= pending.Deadline || !Node.ReachesMajority(_configuration))
        {
            Fail(CallStatus.NoQuorum);
        }
        else
        {
            var vote = new EraVote(NewRequest(), scope, _configuration.Epoch, pending.Operation.Era);
            var timeout = Node.TimeoutFor(_configuration) * ConsensusNode.TimeoutFactor(_timeouts++);
            _votes = Node.Broadcast(_configuration, vote);
            WakeAt(Instant.Min(pending.Deadline, Node.Now + timeout));
        }
    }

    public override void OnTimer()
    {
        if (HasQuorum) Complete();
        else Start();
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not PaxosReply reply || !_votes.Add(from, reply.Vote == Vote.Granted)) return;
        _highest = Ballot.Max(_highest, reply.Promised);
        if (HasQuorum && !AwaitsEveryVoter) Complete();
        else if (!_votes.MayReachMajority) Fail(CallStatus.NoQuorum);
        else if (!IsQuery && from == Node.Self && reply.Vote != Vote.Granted) Fail(CallStatus.NotVoter);
    }

    private void Complete()
    {
        Stop();
        if (IsQuery) pending.Respond(Node, CallStatus.Done, ConsistentRow.Vacancy(Eras.After(_highest)));
        else if (!group.VotesIn(_configuration.Epoch)) Fail(CallStatus.NotVoter);
        else new RangeRead(Node, group, scope, pending) { EraVotes = _votes }.Start();
    }

    private void Fail(CallStatus rejection)
    {
        Stop();
        pending.Respond(Node, rejection);
    }
}
