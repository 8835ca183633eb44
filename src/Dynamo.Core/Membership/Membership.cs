using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's membership state machine: the history, each member's progress, and the rings to use.</summary>
/// <remarks>
/// There is no leader. Each node advances when the history and the statuses published by all participants allow it:
/// it writes to both rings, receives its new partitions, reads from the new ring, and finally writes only to that
/// ring (<see cref="RingState"/>). An unreachable participant blocks the change, but never requests.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.1, 4.8.2 and 4.9.
/// Differs: the paper does not specify when a node may rely on another's view; here no node reads from a ring until
/// all nodes write to it.
/// </remarks>
public sealed partial class Membership
{
    /// <summary>The name of the metadata entry that holds the history and the members' statuses.</summary>
    public const string Cell = "membership";

    /// <summary>The name of the metadata entry that holds the membership epoch of the store's rows.</summary>
    public const string StayCell = "stay";

    private const ulong WriteIdBit = 1UL << 62;
    private const int MaxPeersQueried = 3;
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(30);
    private readonly NodeId _self;
    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly Prng _random;
    private readonly StoreEpoch _epoch;
    private readonly Dictionary<WriteId, Standing> _writing = [];
    private ImmutableSortedDictionary<NodeId, Standing> _statuses = ImmutableSortedDictionary<NodeId, Standing>.Empty;
    private Standing _ownStatus;
    private Standing _durableStatus;
    private ulong _requestsEnded;
    private bool _knowsMembership;
    private bool _queryTimedOut;
    private Instant _queryDeadline = Instant.Never;
    private RingOwners? _snapshot;
    private ulong _nextWrite = WriteIdBit;
    private GainsHeld? _completedTransfers;
    private WriteId _epochWrite;
    private bool _stateWriteFailed, _epochWriteFailed;
    private bool _isWiping;

    /// <summary>Creates the state machine from the node's stored state.</summary>
    /// <param name="self">This node, which need not be a member.</param>
    /// <param name="founding">The cluster's bootstrap configuration.</param>
    /// <param name="kept">The contents of the metadata entry <see cref="Cell"/>, or null.</param>
    /// <param name="store">The node's store.</param>
    /// <param name="settings">The settings, which give the gossip interval and the supported protocol level.</param>
    /// <param name="entropy">The random seed.</param>
    public Membership(
        NodeId self, Founding founding, ReadOnlyMemory<byte>? kept, INodeStore store, NodeSettings settings, ulong entropy)
    {
        _self = self;
        _store = store;
        _epoch = new StoreEpoch(self, store);
        _isUnfilled = IsUnfilled(store);
        _settings = settings;
        _random = new Prng(entropy);
        History = MembershipHistory.Of(founding);
        _ownStatus = new Standing(self, 0, 0, 0, 0, 0, 0, default);
        _knowsMembership = kept is { } bytes && Load(bytes);
        LoadLevel();
        _durableStatus = _ownStatus;
        // No request survives a restart.
        _requestsEnded = _ownStatus.Stamp;
        _statuses = _statuses.SetItem(self, _ownStatus);
        State = ComputeState();
    }

    /// <summary>All commits known to this node.</summary>
    public MembershipHistory History { get; private set; }

    /// <summary>The rings that this node reads from and writes to.</summary>
    public RingState State { get; private set; }

    /// <summary>The source of the n_vals in use, whose replicas must move. Defaults to the standard n_val.</summary>
    public Func<NValSet> NVals { get; init; } = static () => NValSet.Of(BucketProperties.Standard.NVal);

    /// <summary>The changes staged on this node and not yet committed.</summary>
    public StagedChanges Staged { get; } = new();

    /// <summary>The source of the local partition sizes; it returns null, the default, if they are unknown.</summary>
    public Func<ImmutableSortedDictionary<PartitionId, PartitionSize>?> StoreSizes { get; init; } = static () => null;

    /// <summary>The time at which to call <see cref="OnTime"/>; an earlier call does nothing.</summary>
    public Instant Deadline { get; private set; }

    /// <summary>The other participants: current, joining and leaving members that are not declared dead.</summary>
    public IEnumerable<NodeId> Peers => Participants.Where(node => node != _self);

    /// <summary>Former members, whose messages are ignored except for membership queries.</summary>
    public IEnumerable<NodeId> Departed =>
        MembersOf(History.Fold().Versions).Where(node => node != _self).Except(Participants);

    /// <summary>The last known status of each node.</summary>
    public IEnumerable<Standing> Standings => _statuses.Values;

    /// <summary>Returns whether a former member has handed over its data and can be shut down permanently.</summary>
    public bool HasDeparted(NodeId node)
    {
        var versions = History.Fold().Versions;
        return versions[..State.Settled.Number].Any(version => version.HasMember(node))
            && versions[State.Settled.Number..].All(version => !version.HasMember(node))
            && !State.Leaving.Contains(node);
    }

    /// <summary>Returns whether a write id is in the range reserved for this state machine.</summary>
    internal static bool OwnsWrite(WriteId id) => (id.Value & WriteIdBit) != 0;

    /// <summary>Starts the state machine, resuming any change that was in progress before a restart.</summary>
    public void Start(Effects effects)
    {
        if (_isUnfilled) PersistFillState(effects);
        QueryPeers(effects);
        QueryLevels(effects);
        Advance(effects);
        CheckLevels(effects);
    }

    /// <summary>Stages a change, or returns the reason why it is rejected.</summary>
    /// <param name="change">The change.</param>
    /// <param name="view">This node's cluster view, or null if it has none yet.</param>
    /// <param name="force">Whether to declare a removed or replaced node dead even if it is reachable.</param>
    internal DynamoError? StageChange(MembershipChange change, ClusterView? view, bool force)
    {
        var reachable = false;
        if (change is MembershipChange.Remove { Node: var node })
        {
            if (History.Fold().Leavers.Contains(node) && !TakesPart(node))
                return new(ErrorCode.NotFound, $"{node} has already left.");
            reachable = view?.IsReachable(node) == true;
        }

        if (change is MembershipChange.Replace replace)
        {
            reachable = view?.IsReachable(replace.Old) == true;
            change = replace with { HandsOver = !force && CanHandOver(replace.Old, view) };
        }

        var levelError = change is not (MembershipChange.Link or MembershipChange.Unlink) ? null : State.RequireLevel(
            ClusterLink.Level, "Clusters cannot be linked until every member runs a version that supports links");
        return levelError ?? Staged.Stage(change, History, reachable, force);
    }

    /// <summary>Returns the staged changes as they would be committed now.</summary>
    /// <param name="view">This node's cluster view, or null if it has none yet.</param>
    public ImmutableArray<MembershipChange> StagedBy(ClusterView? view) => Staged.By(node => CanHandOver(node, view));

    /// <summary>Computes the effect of committing the staged changes.</summary>
    /// <param name="view">This node's cluster view, or null if it has none yet.</param>
    public MembershipPlan Plan(ClusterView? view) => MembershipPlan.OfChanges(
        History, StagedBy(view), SizeEstimate.Of(StoreSizes(), State.Ring, _self, History.Founding.TargetNVal),
        node => view?.IsReachable(node) == true);

    private bool CanHandOver(NodeId replaced, ClusterView? view) =>
        State.FormatLevel >= MembershipChange.Replace.HandoverLevel && view?.IsReachable(replaced) == true;

    /// <summary>Commits a plan, or returns the reason why it is rejected.</summary>
    internal DynamoError? CommitPlan(MembershipPlan plan, Effects effects)
    {
        // No member would accept a commit from this node.
        if (State.NotServingError is { } notServing) return notServing;
        if (!History.Fold().Current.HasMember(_self)) return DynamoError.Precondition($"{_self} is leaving the cluster.");
        // After a disk loss the node knows only the initial members, and a commit based on them could fork the ring.
        if (!_knowsMembership && Peers.Any()) return new(ErrorCode.Unavailable, RingState.AskingSentence(_self));
        if (plan.CreateCommit(History, History.Lamport + 1, _self, out var commit) is { } error) return error;
        History = History.Add(commit);
        Staged.Clear();
        Advance(effects);
        Persist(effects);
        return null;
    }

    /// <summary>Handles gossip or a local progress report; returns whether the ring state changed.</summary>
    public bool OnMessage(NodeId from, Message message, Effects effects)
    {
        switch (message)
        {
            case MembershipDigest digest when FormatLevel.TryRead(digest, out var levels):
                return OnLevel(from, levels, effects);
            case MembershipDigest digest when digest.ClusterId == History.Founding.ClusterId:
                // The sender may lack anything, even its whole state. A former member learns of its removal here.
                var heard = !_knowsMembership && digest.Digest == Digest && AcceptsFrom(from);
                _knowsMembership |= heard;
                if (digest.Digest != Digest) effects.Send(from, StateMessage(wantsReply: true, withRing: true));
                return heard && Advance(effects);
            case MembershipState when IsOutdated(from):
                effects.Send(from, LevelAnnouncement(wantsReply: true));
                return false;
            case MembershipState state when state.History.Founding.Equals(History.Founding):
                var isFirst = !_knowsMembership && AcceptsFrom(from);
                _knowsMembership |= isFirst;
                // WantsReply marks a response to our digest, which proves that the sender receives our queries.
                if (state.WantsReply) isFirst |= OnResponseWithoutLevel(from);
                var changed = (AcceptsFrom(from) || ExtendsHistory(state.History)) && Merge(state, effects);
                if (isFirst) changed |= Advance(effects);
                if (state.WantsReply)
                    effects.Send(from, StateMessage(wantsReply: false, withRing: state.History.Fold().Find(State.Settled.Digest) is null));
                return changed;
            case GainsHeld held when from == _self:
                _completedTransfers = held;
                // A joining node has now synchronized every partition that it will own.
                return (!State.Settled.HasMember(_self) && OnFilled(effects)) | Advance(effects);
            case StoreFilled when from == _self:
                return OnFilled(effects);
            case RequestsEnded ended when from == _self:
                _requestsEnded = Math.Max(_requestsEnded, ended.Stamp);
                return AnnounceStatus(effects);
            default:
                return false;
        }
    }

    /// <summary>Handles a completed write; returns whether the ring state changed.</summary>
    /// <remarks>A status is announced only once durable. A failed write is retried in the next gossip round.</remarks>
    public bool OnWritten(WriteId id, WriteResult result, Effects effects)
    {
        // With a full disk, an immediate retry would fail again, along with other writes in the same batch.
        _epochWriteFailed |= id == _epochWrite && !result.Ok;
        _fillStateWriteDue |= id == _fillStateWrite && !result.Ok;
        if (OnLevelWritten(id, result))
        {
            // Requests may be waiting for the level.
            Advance(effects);
            return true;
        }

        if (!_writing.Remove(id, out var written)) return false;
        if (!result.Ok)
        {
            _stateWriteFailed = true;
            return false;
        }

        if (written.Stamp > _durableStatus.Stamp) _durableStatus = written;
        return AnnounceStatus(effects);
    }

    // Announces this node's durable status, once all requests started under an earlier status have ended.
    private bool AnnounceStatus(Effects effects)
    {
        if (_durableStatus.Stamp > _requestsEnded || _statuses[_self].Stamp >= _durableStatus.Stamp) return false;
        _statuses = _statuses.SetItem(_self, _durableStatus);
        // Members ignore a joining node's status until it has announced its protocol level.
        if (_settings.FormatLevel > 0 && !State.Settled.HasMember(_self))
            foreach (var peer in Peers) effects.Send(peer, LevelAnnouncement(wantsReply: false));
        foreach (var peer in Peers)
            effects.Send(peer,
                StateMessage(wantsReply: false, _statuses.GetValueOrDefault(peer)?.Settled != _durableStatus.Settled));
        return Advance(effects);
    }

    /// <summary>Runs a gossip round if one is due; returns whether the ring state changed.</summary>
    public bool OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return false;
        Deadline = now + _settings.GossipEvery;
        if (_queryDeadline == Instant.Never) _queryDeadline = now + QueryTimeout;
        // No peer may be running, as when the first node of a new cluster is started alone.
        _queryTimedOut |= now >= _queryDeadline;
        if (_fillStateWriteDue && (_isUnfilled || _knowsLevel)) PersistFillState(effects);
        if (_epochWriteFailed) PersistEpoch(StoreEpoch.Change(_epoch.StartCommit), effects);
        if (_stateWriteFailed) Persist(effects);
        QueryPeers(effects);
        QueryLevels(effects);
        List<NodeId> peers = [.. Peers];
        // A departed node keeps gossiping until it learns that the change that removed it has finished.
        if (peers.Count > 0 && !(State is { HasDeparted: true, Next: null }))
            // An inverted digest forces a response, even from the first release.
            effects.Send(peers[_random.Below(peers.Count)],
                new MembershipDigest(History.Founding.ClusterId, _knowsLevel ? Digest : ~Digest));
        return CheckLevels(effects) | Advance(effects);
    }

    // After a disk loss the node has only the initial ring, so it queries peers instead of waiting for gossip.
    private void QueryPeers(Effects effects)
    {
        if (_knowsMembership || _queryTimedOut) return;
        List<NodeId> peers = [.. Peers];
        for (var i = 0; i < MaxPeersQueried && peers.Count > 0; i++)
        {
            var at = _random.Below(peers.Count);
            effects.Send(peers[at], StateMessage(wantsReply: true, withRing: false));
            peers.RemoveAt(at);
        }
    }

    private ulong Digest
    {
        get
        {
            var digest = History.Digest;
            foreach (var status in _statuses.Values)
                digest = (digest * 31) ^ StableHash.Of(status.Node.Name) ^ (status.Stamp * 0x9E3779B97F4A7C15);
            return digest;
        }
    }

    // The settled ring, or null for the initial ring, which every node computes itself.
    private RingOwners? Snapshot =>
        State.Settled.Number == 0 ? null
        : _snapshot?.Digest == State.Settled.Digest ? _snapshot
        : _snapshot = RingOwners.Of(State.Settled);

    private MembershipState StateMessage(bool wantsReply, bool withRing) =>
        new(History, [.. _statuses.Values], wantsReply, withRing ? Snapshot : null);

    private bool Merge(MembershipState state, Effects effects)
    {
        var (history, known) = (History, _statuses);
        foreach (var status in state.Standings)
            if (status.Node != _self && !(_statuses.GetValueOrDefault(status.Node)?.Stamp >= status.Stamp))
                _statuses = _statuses.SetItem(status.Node, status);
        // After a disk loss, recover our own published status: other nodes rely on it.
        foreach (var status in state.Standings)
            if (status.Node == _self && status.Stamp > _ownStatus.Stamp)
            {
                _ownStatus = _durableStatus = status;
                _statuses = _statuses.SetItem(_self, status);
            }

        History = WithoutOrphans(MergeHistory(state.History));
        state.Settled?.AdoptInto(History);
        if (ReferenceEquals(history, History) && ReferenceEquals(known, _statuses)) return false;
        var changed = Advance(effects);
        Persist(effects);
        return changed;
    }

    private void PersistEpoch(StoreChange epoch, Effects effects)
    {
        _epochWriteFailed = false;
        effects.Write(_epochWrite = new WriteId(++_nextWrite), [epoch]);
    }

    private void Persist(Effects effects)
    {
        _stateWriteFailed = false;
        var id = new WriteId(++_nextWrite);
        _writing.Add(id, _ownStatus);
        effects.Write(id, [new StoreChange.PutCell(Cell, Encode())]);
    }

    private byte[] Encode()
    {
        var writer = new WireWriter();
        History.Write(writer);
        _ownStatus.Write(writer);
        List<Standing> others = [.. _statuses.Values.Where(status => status.Node != _self)];
        writer.Count(others.Count);
        foreach (var status in others) status.Write(writer);
        Snapshot?.Write(writer);
        return writer.ToArray();
    }

    private bool Load(ReadOnlyMemory<byte> kept)
    {
        var reader = new WireReader(kept.Span);
        var history = MembershipHistory.Read(ref reader);
        var mine = Standing.Read(ref reader);
        var statuses = _statuses.ToBuilder();
        var count = reader.Count(PartitionId.MaxCount);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var status = Standing.Read(ref reader);
            statuses[status.Node] = status;
        }

        // The stored ring is only a cache, so damage to it must not fail the rest.
        var rest = reader;
        var settled = rest is { Failed: false, Remaining: > 0 } ? RingOwners.Read(ref rest) : null;

        // State that is unreadable or belongs to another cluster is recovered by gossip.
        if (reader.Failed || history is null || !history.Founding.Equals(History.Founding) || mine.Node != _self)
            return false;
        History = history;
        settled?.AdoptInto(history);
        _ownStatus = mine;
        _statuses = statuses.ToImmutable();
        // State stored before any peer responded does not count as knowledge of the membership.
        return count > 0 || !history.Commits.IsEmpty;
    }

    // A store that starts empty is marked "unfilled" (RingState.IsUnfilled) before any other write. It is "filled"
    // after an anti-entropy exchange with every other owner or, on a joining node, when all transfers are complete.
    //
    // A store without this entry counts as unfilled even if it has rows: an earlier release may have started it empty,
    // or it is a restored backup. It is compared once, and the result is recorded.

    /// <summary>The name of the metadata entry that records whether the store is unfilled.</summary>
    internal const string UnfilledMetadataName = "unfilled";

    private static readonly byte[] Unfilled = [1];
    private bool _isUnfilled, _fillStateWriteDue;
    private WriteId _fillStateWrite;

    /// <summary>Returns true unless the store records that it has been compared with the other owners.</summary>
    internal static bool IsUnfilled(INodeStore store) => store.Cell(UnfilledMetadataName) is not { Length: 0 };

    /// <summary>The marker of a fully synchronized store, for a new cluster in which no node has data.</summary>
    public static StoreChange.PutCell Filled => FillStateChange(isUnfilled: false);

    private static StoreChange.PutCell FillStateChange(bool isUnfilled) =>
        new(UnfilledMetadataName, isUnfilled ? Unfilled : ReadOnlyMemory<byte>.Empty);

    private void PersistFillState(Effects effects)
    {
        _fillStateWriteDue = false;
        effects.Write(_fillStateWrite = new WriteId(++_nextWrite), [FillStateChange(_isUnfilled)]);
    }

    // Returns whether the ring state changed.
    private bool OnFilled(Effects effects)
    {
        if (!_isUnfilled) return false;
        _isUnfilled = false;
        State = State with { IsUnfilled = false };
        // After a restart, a filled store implies that the level is known, so defer the write until it is.
        if (_knowsLevel) PersistFillState(effects);
        else _fillStateWriteDue = true;
        return true;
    }
}
