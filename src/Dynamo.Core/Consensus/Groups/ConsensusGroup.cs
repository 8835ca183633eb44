using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>One node's part in a group: its durable state, and the activity that its role requires.</summary>
/// <remarks>
/// A role ends as soon as the next one is set, and the next one begins when that is durable. A node therefore stops
/// voting in an epoch before any other node can learn that it has.
/// Source: Lamport, Malkhi and Zhou, Stoppable Paxos (2008) and Vertical Paxos (2009).
/// </remarks>
internal sealed class ConsensusGroup
{
    private readonly ConsensusNode _node;
    private readonly VoterDirectory _voters;
    private readonly GroupGauge _gauge;
    private readonly string _metadataName;
    private readonly HandledDiscards _discards;
    private readonly PageServer _pages;
    private ConsensusTask? _transfer;

    public ConsensusGroup(
        ConsensusNode node, VoterDirectory voters, GroupGauge gauge, ConsistentType type, PartitionId partition,
        GroupState state)
    {
        _node = node;
        _voters = voters;
        _gauge = gauge;
        _metadataName = type.GroupEntryName(partition);
        Type = type;
        Id = new GroupId(type.Name, partition);
        State = state;
        RestoreFloor = node.RestoreFloor.GetValueOrDefault();
        _discards = new HandledDiscards(node.Store, Id);
        node.Scope = new StepScope(Id);
        _pages = new PageServer(node, this);
        Move = new GroupMove(node, this);
        Rows = new GroupRows(node, this);
        Repair = new RowRepair(node, this, gauge);
        Acceptor = new Acceptor(node, this);
        Rejected = new RejectedAccepts(node, this);
        Position = new VoterPosition(node, this);
        Proposer = new Proposer(node, this);
        Reaper = new TombstoneReaper(node, this);
        Comparison = new VoterComparison(node, this);
        Saved = new SavedKeys(node, this);
        Settlement = new EpochSettlement(node, this);
        Reconfigurer = new Reconfigurer(node, this, voters);
        Peers = new GroupPeers(node, this);
    }

    public ConsistentType Type { get; }

    public GroupId Id { get; }

    /// <summary>The latest state, which may not be durable yet.</summary>
    public GroupState State { get; private set; }

    /// <summary>Whether the current role is durable, so that the node may act on it.</summary>
    public bool HasResumed { get; private set; }

    /// <summary>The monotonic counter when the first role since loading began; see <see cref="VersionAges"/>.</summary>
    public TimeSpan? ActivatedAt { get; private set; }

    public GroupConfiguration Configuration => State.Report.Configuration;

    public GroupRole Role => State.Report.Role;

    public int VoterIndex => Configuration.IndexOf(_node.Self);

    public bool IsActive => HasResumed && Role == GroupRole.Active;

    /// <inheritdoc cref="Core.Consensus.RestoreFloor"/>
    public Ballot RestoreFloor { get; }

    /// <summary>Whether the epoch is that of a restored snapshot, in which the node only chooses the next.</summary>
    public bool IsInRestoredEpoch => Configuration.Epoch > 0 && Configuration.Epoch < RestoreFloor.Epoch;

    /// <summary>Whether the node has all the rows, and so also reaps and compares them.</summary>
    public bool IsServing => IsActive && Configuration.Epoch > 0 && !IsInRestoredEpoch;

    /// <summary>Whether the node proposes and votes on keys, which it starts to do while it is still syncing.</summary>
    public bool IsVoting => IsServing || (HasResumed && Role == GroupRole.Syncing && VotesWhileSyncing);

    /// <summary>Whether requests are served during a copy.</summary>
    /// <remarks>
    /// A voter of a forced configuration waits, because it clears and syncs again if it finds damage.
    /// </remarks>
    public bool VotesWhileSyncing => !Configuration.IsForced && !IsInRestoredEpoch;

    /// <summary>Whether the node's own rows count as one of the sources that it needs.</summary>
    /// <remarks>Only members are sources, but a forced configuration may reach a node that has joined since.</remarks>
    public bool IsOwnSource => State.Report.IsSource && Configuration.Sources.Contains(_node.Self);

    /// <summary>Whether the node serves in an up-to-date configuration, or rightly has no role.</summary>
    public bool IsSettled =>
        Role == GroupRole.None ? !Owners.Contains(_node.Self) : IsServing && !Reconfigurer.IsNeeded;

    /// <summary>Whether the node is an owner that has yet to copy the group, instead of only comparing it.</summary>
    public bool AwaitsRows =>
        Role != GroupRole.Active && !(Role == GroupRole.Syncing && IsOwnSource) && Owners.Contains(_node.Self);

    /// <inheritdoc cref="GroupSync.CopiedBytes"/>
    public long CopiedBytes => (_transfer as GroupSync)?.CopiedBytes ?? 0;

    /// <summary>The report for a survey, in which a voter with a corrupt row does not count as complete.</summary>
    public GroupReport SurveyReport
    {
        get
        {
            var report = Repair.Qualify(State.Report);
            return report.Fault != GroupFault.None ? report
                : State.IsUnmerged ? report with { Fault = GroupFault.Unmerged }
                : Rows.AreUnreadable ? report with { Fault = GroupFault.Unreadable }
                : State.IsRestoredVoter ? report with { Fault = GroupFault.Restored }
                : report.Role == GroupRole.Syncing && Role == GroupRole.Syncing && _gauge.IsStalled
                    ? report with { Fault = GroupFault.Stalled }
                : report;
        }
    }

    /// <summary>The report for a survey that may lead to a forced merge.</summary>
    public GroupReport LossReport
    {
        get
        {
            var report = SurveyReport;
            if (_node.View.WireLevel < RowAge.Level) return report;
            var isIntact = report.Fault == GroupFault.None && report.Role == Role && report.OffersRows;
            return report with { Age = new RowAge(isIntact ? State.CompleteThrough : default, State.Age.BackedUpAt) };
        }
    }

    public GroupRows Rows { get; }

    public RowRepair Repair { get; }

    public Acceptor Acceptor { get; }

    public RejectedAccepts Rejected { get; }

    public VoterPosition Position { get; }

    public Proposer Proposer { get; }

    public TombstoneReaper Reaper { get; }

    public VoterComparison Comparison { get; }

    public SavedKeys Saved { get; }

    public EpochSettlement Settlement { get; }

    public Reconfigurer Reconfigurer { get; }

    public GroupMove Move { get; }

    public GroupPeers Peers { get; }

    /// <summary>The nodes that should vote: the owners in the target ring, or their fallbacks.</summary>
    public ImmutableArray<NodeId> Owners => GroupOwners.Target(_node.View, Type, Id.Partition, Configuration);

    /// <summary>Whether the node is a voter that lacks the rows, or that has too few fit voters.</summary>
    public bool IsUnderReplicated => Role > GroupRole.Retired && Configuration.Epoch > 0 && (!State.Report.OffersRows
        || Configuration.Nodes.Count(_node.IsFit)
            < Math.Min(Math.Max(Type.NVal, Configuration.Majority + 1), Configuration.Voters.Length));

    /// <summary>Whether the node has left the group, but lists its sealed rows for ranges and polls.</summary>
    public bool IsRetiredSource =>
        Role == GroupRole.Retired && HasResumed && IsOwnSource && !Configuration.IsForced;

    /// <summary>Whether the node is a member that has just left a group which it does not own.</summary>
    public bool IsRetiredFallback =>
        Role == GroupRole.Retired && IsOwnSource && IsMember && !RingOwners.Contains(_node.Self);

    private ImmutableArray<NodeId> RingOwners =>
        GroupOwners.Of(GroupConfiguration.TargetRingOf(_node.View).Ring, Type, Id.Partition);

    private bool IsMember => _node.View.Rings?.Settled.Ring.Nodes.Contains(_node.Self) == true
        || GroupConfiguration.TargetRingOf(_node.View).Ring.Nodes.Contains(_node.Self);

    public bool Serves(int epoch) => IsServing && Configuration.Epoch == epoch;

    public bool VotesIn(int epoch) => IsVoting && Configuration.Epoch == epoch;

    /// <summary>Returns whether a voter's row reflects every value that was chosen in an earlier epoch.</summary>
    /// <remarks>
    /// A syncing voter's row gets a promise of this epoch in two ways: with the result of a <see cref="KeyFetch"/>, or
    /// with a value that was proposed in this epoch, and so on top of the rows of a majority that had synced the key.
    /// From then on only votes change the row, as on an active voter.
    /// </remarks>
    public bool HasSynced(ConsistentRow row) => HasSyncedIn(State.Report, row.Promised);

    /// <inheritdoc cref="HasSynced"/>
    public static bool HasSyncedIn(GroupReport state, Ballot promised) =>
        state.Role == GroupRole.Active || promised.Epoch == state.Configuration.Epoch;

    /// <summary>Returns whether a node is a voter, or is named in a configuration that may still be chosen.</summary>
    public bool Needs(NodeId node) => Role != GroupRole.None
        && (Configuration.IndexOf(node) >= 0 || State.Next.Value?.IndexOf(node) >= 0 || Reconfigurer.Proposes(node));

    public void OnMessage(NodeId from, Message message)
    {
        switch (message)
        {
            case GroupStatus status:
                // In a forced configuration, only these roles precede the end of the merge.
                var isMerging = status.Report.Role is GroupRole.Retired or GroupRole.Clearing or GroupRole.Syncing;
                Learn(status.Report.Configuration, isSynced: !isMerging && from != _node.Self);
                Peers.OnStatus(from, status);
                break;
            case ConfigurationVote vote:
                Reconfigurer.OnVoteRequest(from, vote);
                break;
            case RowsGet get:
                Learn(get.Configuration);
                _pages.OnRequest(from, get.Id, get);
                break;
            case PageGet get:
                Learn(get.Configuration);
                _pages.OnRequest(from, get.Id, get);
                break;
            case TombstoneCheck check:
                Acceptor.OnTombstoneCheck(from, check);
                break;
            case TombstoneRemove remove:
                Acceptor.OnTombstoneRemove(remove);
                break;
        }
    }

    /// <summary>Adopts a chosen configuration if it is later than the current one.</summary>
    /// <param name="configuration">The configuration.</param>
    /// <param name="isSynced">Whether one of its voters is known to have finished its copy.</param>
    public void Learn(GroupConfiguration configuration, bool isSynced = false)
    {
        if (configuration.Epoch <= Configuration.Epoch) return;
        foreach (var voter in configuration.Voters) _voters.Verify(voter);
        if (configuration.IsForced && Id.Type == TableType.Name)
            _node.Effects.Observe(new Observation.TableGroupForced());

        // No merge expects the rows of a node that has left or was removed. The gap after a restore is no sign of one.
        var followsRestore = IsInRestoredEpoch && configuration.ForcedEpoch == Configuration.ForcedEpoch;
        var keepsRows = State.IsMissedBy(configuration, _node.Voter, isSynced) && Rows.MayExist()
            && (State.IsUnmerged || (IsMember && !followsRestore));
        var next = keepsRows ? State.KeepUnmerged(configuration) : State.Adopt(configuration, _node.Voter);
        if (_node.View.FormatLevel < RowAge.Level && State.Age == default) next = next with { Age = default };
        var rows = next.Report.IsSource ? LogGeneration.OnAdopted(this, configuration, _node.View) : [];
        if (rows is not null) ChangeRole(next, rows);
    }

    /// <summary>Notes a stored row, in case it is to be reaped, expired, recovered or published.</summary>
    public void TrackIfNew(Key key, ConsistentRow row)
    {
        Reaper.TrackIfNew(key, row);
        _node.Stalled.TrackIfNew(this, key, row.Record);
        _node.Unpublished.TrackIfNew(this, key, row.Record);
    }

    /// <summary>Returns whether the node is active as the fallback of an owner.</summary>
    public bool SubstitutesFor(NodeId owner) =>
        IsServing && owner != _node.Self && Owners.ElementAtOrDefault(RingOwners.IndexOf(owner)) == _node.Self;

    /// <summary>Returns whether the node knows that the group has yet to move to an owner, now or later.</summary>
    public bool Awaits(NodeId owner) => (Owners.Contains(owner) || RingOwners.Contains(owner))
        && (owner == _node.Self ? !IsServing : Role > GroupRole.Retired && Configuration.IndexOf(owner) < 0);

    /// <inheritdoc cref="GroupSync.Restart"/>
    public void RestartCopy() => (_transfer as GroupSync)?.Restart();

    public void OnDamage()
    {
        ChangeRole(State.AfterDamage());
        if (_discards.IsBehind) Save(State, [_discards.CatchUp()]);
    }

    /// <summary>Whether <see cref="CheckDiscards"/> would find damage.</summary>
    public bool HasUnhandledDiscards => _discards.IsBehind;

    /// <summary>Treats rows that the store has discarded as damage. Returns whether that ended the role.</summary>
    public bool CheckDiscards()
    {
        var before = State.Report;
        if (_discards.IsBehind) OnDamage();
        return !ReferenceEquals(before, State.Report);
    }

    /// <summary>Ends the current role, and begins that of the given state once it is durable.</summary>
    /// <param name="state">The state.</param>
    /// <param name="changes">Other changes to write in the same transaction.</param>
    public void ChangeRole(GroupState state, params StoreChange[] changes)
    {
        if (state.Report == State.Report) return;

        _node.Scope = new StepScope(Id);
        var (before, after) = (State.Report, state.Report);
        Invariant.Holds(after.Configuration.Epoch >= before.Configuration.Epoch, "A node never returns to an epoch.");

        // From here on the node abstains, so the rows that it offers later include every vote of the old role.
        State = state;
        HasResumed = false;
        _transfer?.Stop();
        _transfer = null;
        Reaper.Stop();
        Position.Stop();
        Rejected.Stop();
        Comparison.Stop();
        Saved.Stop();
        Repair.OnRoleChanged();
        _gauge.OnProgress();
        Reconfigurer.OnRoleChanged();
        Peers.OnRoleChanged(isNewEpoch: after.Configuration.Epoch != before.Configuration.Epoch);
        Proposer.Interrupt(staysVoter: after.Role is GroupRole.Syncing or GroupRole.Active);
        Save(state, changes, () =>
        {
            // Another role may have replaced this one while the write was in flight.
            if (ReferenceEquals(State.Report, after)) Resume();
        });
    }

    /// <summary>Writes the state, and other changes in the same transaction.</summary>
    public void Save(GroupState state, IReadOnlyList<StoreChange> changes, Action? onDurable = null)
    {
        State = state;
        _node.Guard?.OnGroupChanged(this);
        _node.Write([.. changes, new StoreChange.PutMetadata(_metadataName, state.Encode())], onDurable);
    }

    /// <summary>Sends a message that reveals the current role, once that role is durable.</summary>
    public void SendWhenDurable(NodeId to, Message message)
    {
        if (HasResumed) _node.Send(to, message);
        else _node.SendWhenDurable(to, message);
    }

    /// <summary>Starts the activity of the current role, which must be durable.</summary>
    /// <param name="saved">The state from before a restart, or null if the rows must be compared.</param>
    public void Resume(SavedGroup? saved = null)
    {
        _node.Scope = new StepScope(Id);
        HasResumed = true;
        _node.HasReachedRestoreFloor |= Configuration.Epoch >= RestoreFloor.Epoch;
        ActivatedAt ??= _node.MonotonicTime();
        _transfer = Role switch
        {
            GroupRole.Clearing or GroupRole.Discarding => new RowRemoval(_node, this),
            GroupRole.Syncing => new GroupSync(_node, this, _gauge),
            _ => null,
        };
        _transfer?.WakeAt(_node.Now);
        if (Rows.AreStale && !State.Age.BackedUpAt.IsNone) _node.Send(_node.Self, new RestoredRowsIgnored(Id.Type));
        if (IsServing) Comparison.Start(saved);
        if (IsServing && saved is not null) Saved.Start(saved);
        if (IsServing) Peers.Announce();
        Review();
    }

    /// <summary>Reconsiders what to do after a change in the ring, in reachability or in a peer's state.</summary>
    public void Review()
    {
        _gauge.OnChange();
        Move.Review();
        if (!HasResumed || Role == GroupRole.None) return;
        Reconfigurer.Review();
        Reaper.Review();
        Settlement.Review();
        (_transfer as GroupSync)?.Review();
        Peers.Review();
    }
}
