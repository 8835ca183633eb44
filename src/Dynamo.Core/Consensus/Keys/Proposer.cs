namespace Dynamo.Core.Consensus;

/// <summary>The CASPaxos proposer for the keys of one group, with a <see cref="KeyProposer"/> per busy key.</summary>
internal sealed class Proposer(ConsensusNode node, ConsensusGroup group)
{
    private const int MaxQueuedPerKey = 1024;

    private readonly Dictionary<Key, KeyProposer> _busyKeys = [];
    private TimeSpan _phaseTime;
    private bool _isSlow;

    // The latest era that a majority is known to have begun.
    private Ballot _era;

    /// <summary>The lower bound on the timeout of a prepare or accept: twice the time that the last one took.</summary>
    /// <remarks>
    /// A <see cref="KeyProposer"/> lasts only while its key is busy. If its timeouts grew from the start for each
    /// request, slow voters could make every request spend its time on attempts that are abandoned too early.
    /// </remarks>
    public TimeSpan MinPhaseTimeout => TimeSpan.FromTicks(
        Math.Min(2 * Math.Max(_phaseTime.Ticks, node.LastPhaseTime.Ticks), node.Settings.RequestTimeout.Ticks));

    /// <summary>The duration from which a prepare or accept counts as slow.</summary>
    public TimeSpan SlowPhase => node.Settings.ReplicaTimeout / 4;

    /// <summary>Notes the time that a majority took to grant a prepare or accept.</summary>
    public void OnPhaseCompleted(TimeSpan elapsed)
    {
        _phaseTime = elapsed;
        _isSlow = elapsed > SlowPhase;
        node.LastPhaseTime = elapsed;
    }

    /// <summary>Notes a time within which no majority granted a prepare or accept.</summary>
    public void OnPhaseTimedOut(TimeSpan elapsed)
    {
        if (elapsed > _phaseTime) _phaseTime = elapsed;
    }

    /// <summary>Notes a ballot that a majority has accepted.</summary>
    public void OnChosen(Ballot ballot)
    {
        // The voters of the previous release accept a ballot without beginning its era.
        if (node.View.WireLevel >= Eras.Level) _era = Ballot.Max(_era, Eras.Of(ballot));
    }

    public bool IsBusyWith(Key key) => _busyKeys.ContainsKey(key);

    /// <summary>Starts a client's operation. A read first tries to complete without a Paxos round.</summary>
    public void Start(Key key, PendingOperation pending)
    {
        var kind = pending.Operation.Kind;

        // Competing publishers repeat each other's clears, which a read can confirm.
        var needsRound = kind == OperationKind.Clear ? node.Unpublished.Contains(key) : kind >= OperationKind.Write;
        if (pending.Operation is { Kind: OperationKind.NextEra } or { Kind: OperationKind.Range, Era.IsNone: false })
            new EraRound(node, group, key, pending).Start();
        else if (pending.IsOutdatedAt(_era)) pending.Respond(node, CallStatus.EraEnded, ConsistentRow.Vacancy(_era));
        else if (kind == OperationKind.Range) new RangeRead(node, group, key, pending).Start();
        else if (kind == OperationKind.Bulk) new BulkProposer(node, group, key, pending).Start();
        else if (pending.Operation is { IsWrite: true, Capture.Log: var log } && node.Unpublished.IsFull(key, log))
            pending.Respond(node, CallStatus.Backlogged);
        else if (needsRound || !group.IsVoting || IsBusyWith(key)) Enqueue(key, pending);
        else new QuorumRead(node, group, key, pending).Start();

        // The read has just found out whether the key has a row.
        if (pending.Operation.PrecedesInsert && group.IsServing && node.Absences.Of(key) && !IsBusyWith(key))
            ProposerFor(key).PrepareAhead();
    }

    /// <summary>Hands the ballot that follows a chosen one to another voter, if this node still holds it.</summary>
    /// <remarks>Taking the entry ensures that only one proposer uses the ballot, so that it has one value.</remarks>
    public void OnBallotRequest(NodeId from, BallotRequest request)
    {
        var vote = IsBusyWith(request.Key) ? Vote.Preempted
            : node.ChosenBallots.Take(request.Key) == request.Chosen ? Vote.Granted
            : Vote.Abstained;
        node.Send(from, new PaxosReply(request.Id, vote, default, default, Record.Empty));
    }

    /// <summary>Has the voters accept a key's current value again, or a tombstone if it has expired.</summary>
    public void Refresh(Key key)
    {
        if (!node.IsStoreCold || !node.Prefetcher!.MustWait(group.Id.Partition, key))
        {
            Begin();
            return;
        }

        node.BackgroundRounds++;
        node.Prefetcher.Defer(group.Id.Partition, key, needsValue: true, () =>
        {
            node.BackgroundRounds--;
            node.Scope = new StepScope(group.Id, key);
            if (node.Prefetcher is not null) Begin();
        });

        void Begin()
        {
            if (IsBusyWith(key)) return;
            Enqueue(key, new PendingOperation(default, null, node.Now + node.Settings.RequestTimeout));
        }
    }

    /// <summary>Queues an operation for a Paxos round.</summary>
    public void Enqueue(Key key, PendingOperation pending)
    {
        var proposer = _busyKeys.GetValueOrDefault(key);
        if (!group.IsVoting || node.Quarantine.Contains(key)) pending.Respond(node, CallStatus.NotVoter);
        else if (node.View.Clock.IsWrong) pending.Respond(node, CallStatus.UntrustedClock);
        else if (proposer is { QueueLength: >= MaxQueuedPerKey }) pending.Respond(node, CallStatus.Busy);
        else Queue(proposer ?? ProposerFor(key), pending);
    }

    /// <summary>Ends the rounds in flight, because this node has stopped voting in their epoch.</summary>
    /// <param name="staysVoter">
    /// Whether the node votes in the next epoch too. Nothing can then be reaped without its consent, so a write whose
    /// outcome is open can wait and learn it there.
    /// </param>
    public void Interrupt(bool staysVoter)
    {
        foreach (var proposer in _busyKeys.Values.ToArray()) proposer.Interrupt(staysVoter);
    }

    public void OnIdle(Key key) => _busyKeys.Remove(key);

    private KeyProposer ProposerFor(Key key) => _busyKeys[key] = new KeyProposer(node, group, key);

    // A coordinator sends an idempotent operation to the next voter after one replica timeout. If a round takes about
    // that long, every voter would become a proposer of the key, and they would preempt one another forever.
    private void Queue(KeyProposer proposer, PendingOperation pending)
    {
        if (_isSlow || node.LastPhaseTime > SlowPhase) pending.ReportQueued(node);
        proposer.Enqueue(pending);
    }
}
