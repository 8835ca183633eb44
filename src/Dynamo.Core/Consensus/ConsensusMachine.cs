using Dynamo.Core.Composition;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>The state machine for a node's consistent buckets, which routes inputs to its groups and tasks.</summary>
/// <remarks>
/// It is the only code that changes a consistent row. Without a consistent type or a voter id it does nothing.
/// Its memory runs ahead of the store, so after a failed write it discards everything and reloads, as in a restart.
/// docs/design/consistent-keys.md describes the protocol.
/// </remarks>
internal sealed class ConsensusMachine : INodeMachine
{
    private static readonly TimeSpan ReloadDelay = TimeSpan.FromMilliseconds(500);

    private readonly Prng _random;
    private UsedTickets _tickets = new();
    private ConsensusNode _node;
    private GroupTable _groups;
    private long _failedTransactions;

    /// <summary>Creates the state machine. <paramref name="entropy"/> must differ on each start.</summary>
    public ConsensusMachine(NodeId self, INodeStore store, NodeSettings settings, ulong entropy)
    {
        _random = new Prng(entropy);
        _node = new ConsensusNode(self, store, settings, session: _random.Next() | 1, _random.Next());
        _groups = new GroupTable(_node);
    }

    public Instant Deadline => Instant.Min(_node.Scheduler.Deadline, _node.Guard?.Deadline ?? Instant.Never);

    /// <summary>The cached vectors, which the simulator compares with the store.</summary>
    public VectorCache VectorCache => _node.Vectors.Cache;

    /// <inheritdoc cref="ConsensusNode.LatestView"/>
    public Func<ClusterView?> LatestView { init => _node.LatestView = value; }

    /// <inheritdoc cref="ConsensusNode.BackgroundShare"/>
    public Func<double> BackgroundShare { init => _node.BackgroundShare = value; }

    /// <inheritdoc cref="NodeMachines.TransferRate"/>
    public Func<double> TransferRate { init => _node.TransferRate = value; }

    /// <inheritdoc cref="NodeMachines.IdleCores"/>
    public Func<double> IdleCores { init => _node.IdleCores = value; }

    /// <inheritdoc cref="NodeMachines.MonotonicTime"/>
    public Func<TimeSpan> MonotonicTime { init => _node.MonotonicTime = value; }

    /// <summary>The node's quarantine, which a state machine passes on to its successor.</summary>
    public Quarantine Quarantine { init => _node.Quarantine = value; }

    /// <summary>The test of whether a message is part of a client's request.</summary>
    public required Func<Message, bool> ServesClient { private get; init; }

    /// <summary>Makes steps wait for a prefetch, instead of for the disk, while the store is cold.</summary>
    public void Use(Prefetcher prefetcher) => _node.Prefetcher = prefetcher;

    /// <summary>Makes vector scans run outside the state machine.</summary>
    public void Use(IVectorHost host) => _node.VectorHost = host;

    /// <inheritdoc cref="ChangeReporter.TakeAll"/>
    public RowsChanged? TakeUnreportedChanges() => _node.Changes.TakeAll();

    /// <summary>Returns the last changes of a clean shutdown, which save a <see cref="CleanStop"/>.</summary>
    /// <remarks>They must follow all earlier writes, and fail if one of those does. No step may follow.</remarks>
    public List<StoreChange> Seal(Instant now)
    {
        var hasLostWrites = _node.Store.FailedTransactions != _failedTransactions;
        if (hasLostWrites || !_groups.IsOpen) return [];
        _node.Now = now;
        try
        {
            return CleanStop.Save(_node);
        }
        catch (StoreFailedException)
        {
            return [];
        }
    }

    public void OnInvariantViolated(InvariantException violation) => _node.Quarantine.Add(_node.Scope, violation);

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (view.ConsistentTypes.IsEmpty || view.VoterId == 0) return;
        BeginStep(now, effects);
        _node.View = view;
        if (view.FormatLevel >= IReindexingStore.Level) (_node.Store as IReindexingStore)?.AllowReindexedFormat();
        if (_node.Guard?.VoterId != view.VoterId) BeginAsVoter();
        else if (_node.Guard.IsCleared) _groups.OnView();
        _node.Guard!.OnView();
    }

    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        BeginStep(now, effects);
        if (message is HeldMessage held) Route(held.From, held.Message);
        else if (message is PrefetchCompleted completed) Resume(completed);
        else if (message is OffloadedStep step) Resume(step);
        else if (_node.Guard?.Admits(from, message) != false) Route(from, message);
        _node.Scheduler.DropOutdated();
    }

    private void Route(NodeId from, Message message)
    {
        if (message is VoteRequests or VoteReplies)
        {
            RouteEach(from, message);
            return;
        }

        _node.OnMessageFrom(from);
        _node.Scope = ScopeOf(message);

        // Reads count as load too. The acceptor reports the votes that wait for the store.
        if (_node.Scope.IsRequest && message is not (IConsensusResponse or PaxosAccept or PaxosPrepare or AcceptClears))
            _node.Budget.OnVote(TimeSpan.Zero);
        if (!_node.IsStoreCold || message is ConsistentCall) Dispatch(from, message);
        else DispatchAfterPrefetch(from, message);
    }

    private void RouteEach(NodeId from, Message batch)
    {
        _node.Collected = batch is VoteRequests ? new CollectedVotes(_node, from) : null;
        foreach (var part in VoteBatcher.PartsOf(batch)) Route(from, part);
        _node.Collected?.Write();
        _node.Collected = null;
    }

    private StepScope ScopeOf(Message message) => new(Group: null, IsRequest: ServesClient(message));

    private void Resume(PrefetchCompleted completed)
    {
        if (completed.Owner == _node.Prefetcher) completed.Resume();
    }

    private void Resume(OffloadedStep step)
    {
        if (step.Owner == _node) step.Run();
    }

    // A message that is shed counts as lost.
    private void DispatchAfterPrefetch(NodeId from, Message message) => TryRunAfterPrefetch(message, () =>
    {
        _node.Scope = ScopeOf(message);
        Dispatch(from, message);
    });

    // Runs a message's step as soon as its rows are in memory. Returns false if it is shed instead.
    private bool TryRunAfterPrefetch(Message message, Action step)
    {
        var prefetcher = _node.Prefetcher!;
        if (FetchPlans.RowOf(message) is var (key, needsValue) && _groups.Find(key) is { IsVoting: true } group
            && prefetcher.MustWait(group.Id.Partition, key))
        {
            if (Sheds(ReadLane.Row)) return false;
            prefetcher.Defer(group.Id.Partition, key, needsValue, step);
        }
        else if (FetchPlans.Of(message, _node, _groups) is { } plan)
        {
            if (Sheds(plan.Lane)) return false;
            prefetcher.Defer(plan, step);
        }
        else
        {
            step();
        }

        return true;
    }

    private bool Sheds(ReadLane lane)
    {
        if (!_node.Prefetcher!.IsFull(lane)) return false;
        _node.Effects.Observe(new Observation.Shed(ShedPlace.Store));
        if (lane == ReadLane.Row) _groups.Lag.ShedVotes.Note();
        return true;
    }

    private void Dispatch(NodeId from, Message message)
    {
        switch (message)
        {
            case IConsensusResponse response:
                if (_node.Scheduler.Find(response.Id) is not { } task) break;
                _node.Scope = task.Scope;
                task.OnResponse(from, message);
                break;
            case ConsistentCall call:
                OnCall(from, call);
                break;
            case PaxosRead read when GroupForVote(from, read.Id, read.Key) is { } group:
                group.Acceptor.OnRead(from, read);
                break;
            case PaxosAccept accept when GroupForVote(from, accept.Id, accept.Key) is { } group:
                group.Acceptor.OnAccept(from, accept);
                break;
            case PaxosPrepare prepare when GroupForVote(from, prepare.Id, prepare.Key) is { } group:
                group.Acceptor.OnPrepare(from, prepare);
                break;
            case BulkVote vote when GroupForVote(from, vote.Id, vote.First) is { } group:
                BulkAcceptor.OnVote(_node, group, from, vote);
                break;
            case EraVote vote when GroupForVote(from, vote.Id, vote.Scope) is { } group:
                group.Acceptor.OnEraVote(from, vote);
                break;
            case BallotRequest request when GroupForVote(from, request.Id, request.Key) is { } group:
                group.Proposer.OnBallotRequest(from, request);
                break;
            case VoteBatchDue:
                _node.Batcher.OnDue();
                break;
            case ClearChanges request:
                _node.Unpublished.LearnEnd(request);
                _node.Clears.Add(from, request);
                break;
            case AcceptClears accept:
                ClearAcceptor.OnAccept(_node, from, accept);
                break;
            case TransactionHeartbeat heartbeat:
                _node.Stalled.OnHeartbeat(heartbeat);
                break;
            case RangeCheck check:
                RangeRead.OnCheck(_node, _groups.Find(check.Partition), from, check);
                break;
            case IPollRequest poll:
                Polls.OnRequest(_node, _groups, from, poll);
                break;
            case VersionAgeGet get:
                var age = _node.Ages.AgeOf(_groups.Find(get.Key), get.Key, get.Version);
                _node.Send(from, new VersionAgeReply(get.Id, age));
                break;
            case IGroupMessage addressed:
                _node.Scope = new StepScope(addressed.Group);
                _groups.Find(addressed.Group)?.OnMessage(from, message);
                break;
            default:
                _groups.OnMessage(from, message);
                break;
        }
    }

    public void OnTime(Instant now, Effects effects)
    {
        BeginStep(now, effects);
        _node.Guard?.OnTime();
        _node.Scheduler.RunDue(now);
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        BeginStep(now, effects);
        if (_node.Guard?.OnWritten(id, result) == true || _node.Complete(id, result)) return;
        effects.Observe(new Observation.StoreFailed(result.Error!));
        Reload();
    }

    private void BeginStep(Instant now, Effects effects)
    {
        _node.Now = now;
        _node.Effects = effects;
        _node.Scope = default;
        _node.Collected = null;
        if (_node.Quarantine.TakeUnreported() is { } violation)
        {
            // The operations in flight are lost with the memory, which the failed step may have left inconsistent.
            effects.Observe(violation);
            effects.Send(_node.Self, new PeerDisconnected(_node.Self));
            if (_node.Guard is not null) BeginAsVoter();
        }

        // The store discards pending writes before it reports their failure.
        var failures = _node.Store.FailedTransactions;
        if (failures != _failedTransactions && _node.HasPendingWrites) Reload();
        _failedTransactions = failures;
    }

    // The groups load once the guard has checked the store. A new session makes the peers query the voter id again.
    private void BeginAsVoter()
    {
        var isReplacement = _node.Guard is not null;
        _node.Guard = new RollbackGuard(() => _node, _random.Next(), () => _groups.OnView(), onRolledBack: Reload);
        if (!isReplacement)
        {
            _groups.OnStart(CleanStop.Take(_node));
            return;
        }

        _node.Session = _random.Next() | 1;
        Reload();
    }

    private void Reload()
    {
        var (old, oldGroups) = (_node, _groups);
        // Some of the pending writes may have succeeded, and their completions will be ignored.
        if (TakeUnreportedChanges() is { } changed) old.Send(old.Self, changed);
        oldGroups.AbortOperations();
        _node = new ConsensusNode(old.Self, old.Store, old.Settings, old.Session, _random.Next())
        {
            View = old.View,
            Guard = old.Guard,
            Prefetcher = old.Prefetcher,
            VectorHost = old.VectorHost,
            Quarantine = old.Quarantine,
            LatestView = old.LatestView,
            BackgroundShare = old.BackgroundShare,
            TransferRate = old.TransferRate,
            IdleCores = old.IdleCores,
            MonotonicTime = old.MonotonicTime,
            Now = old.Now,
            Effects = old.Effects,
        };
        old.Prefetcher = null;

        // The write that erased the state of a clean stop may be among those that failed.
        _ = CleanStop.Take(_node);
        _node.Stalled.Replace(old.Stalled);
        _node.Unpublished.Replace(old.Unpublished);
        _groups = new GroupTable(_node, oldGroups.DamageReports);
        if (!_node.Guard!.IsCleared) return;
        _groups.WakeAfter(ReloadDelay);

        // A probe makes the peers keep their journals. While writes fail, the groups may never load to send theirs.
        foreach (var peer in _node.View.Peers.Where(_node.IsReachable))
            _node.Send(peer, new VoterProbe(RequestId.None, _node.Session));
    }

    private void OnCall(NodeId from, ConsistentCall call)
    {
        if (_tickets.IsFull)
        {
            _tickets = new UsedTickets();
            _node.Session = _random.Next() | 1;
        }

        if (call.Operation.IsWrite && call.Ticket.Session != _node.Session)
        {
            _node.Send(from, call.Reply(CallStatus.WrongSession, _node.Session));
            return;
        }

        // A rejection uses up the ticket too, because the coordinator then sends the write elsewhere.
        if (call.Operation.IsWrite && !_tickets.TryUse(from, call.Ticket)) return;

        var pending = new PendingOperation(from, call, _node.Now + call.Remaining) { LastEra = LastEraOf(call) };
        if (_node.IsStoreCold) StartAfterPrefetch(from, call, pending);
        else StartOperation(from, call, pending);
    }

    // A write that names an era proves the protocol level to a voter that has yet to learn it.
    private Ballot LastEraOf(ConsistentCall call) =>
        call.Operation is { IsChange: true, Era.IsNone: false } ? call.Operation.Era
        : call.Operation.PutsItem(call.Key) && _node.View?.WireLevel >= Eras.Level ? Eras.First
        : default;

    private void StartAfterPrefetch(NodeId from, ConsistentCall call, PendingOperation pending)
    {
        var isAdmitted = TryRunAfterPrefetch(call, () =>
        {
            if (_node.Now > pending.Deadline) pending.Respond(_node, CallStatus.Busy);
            else StartOperation(from, call, pending);
        });
        if (!isAdmitted) pending.Respond(_node, CallStatus.Busy);
    }

    private void StartOperation(NodeId from, ConsistentCall call, PendingOperation pending)
    {
        if (GroupOf(call.Key) is not { } group)
        {
            pending.Respond(_node, CallStatus.NotVoter);
        }
        else if (!(call.Operation.Range is null ? group.IsVoting : group.ReadsRanges()))
        {
            var rejection = call.Reply(CallStatus.NotVoter, _node.Session);
            _node.Send(from, rejection with { Voters = [.. group.Configuration.Nodes] });
        }
        else
        {
            group.Proposer.Start(call.Key, pending);
        }
    }

    // Makes a key the subject of the step. Returns null if this node takes no part in it.
    private ConsensusGroup? GroupOf(Key key)
    {
        if (_node.Quarantine.Contains(key) || _groups.Find(key) is not { } group) return null;
        _node.Scope = new StepScope(group.Id, key, IsRequest: true);
        return group;
    }

    private ConsensusGroup? GroupForVote(NodeId from, RequestId id, Key key)
    {
        var group = GroupOf(key);
        if (group is null) _node.Send(from, PaxosReply.Abstention(id));
        return group;
    }
}
