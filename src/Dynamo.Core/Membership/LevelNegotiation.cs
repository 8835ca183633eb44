using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Negotiates the protocol level (<see cref="FormatLevel"/>): the highest that all members support.</summary>
/// <remarks>
/// While it may activate a higher level, a node queries all others in every gossip round. Only recent announcements
/// count, because a node may have been downgraded, and only those with the same history. In an existing cluster, levels
/// above <see cref="FormatLevel.LastAutomatic"/> wait for an <see cref="UpgradeFinalization"/>. Activation is
/// permanent, and a joining node is then admitted only if it supports the level. Messages may use a level as soon as it
/// is known to be active, but stored data must wait until it is durable. A node that has lost its state queries it.
/// </remarks>
internal sealed class LevelNegotiation
{
    // Gossip rounds for which an announcement is valid, and after which a missing one is reported.
    private const int RecentRounds = 5;
    private readonly int _supported;
    private readonly bool _finalizesAutomatically;
    private readonly MembershipWrites _writes;
    private readonly SortedDictionary<NodeId, (FormatLevel Announcement, long Round)> _announcements = [];
    private Status _status;
    private int _active, _durable, _restored;
    private (WriteId Id, int Level) _pendingWrite;
    private (long Round, int Count) _responsesWithoutLevel;
    private long _round, _waitingSinceRound;

    /// <summary>Creates the negotiation from the node's stored state.</summary>
    /// <param name="settings">The settings, which give the highest level that this node supports.</param>
    /// <param name="stored">The metadata entry <see cref="Membership.LevelCell"/>, or null.</param>
    /// <param name="hasCompleteState">Whether no state was lost, so that a missing entry means level 0.</param>
    /// <param name="writes">The issuer of store writes.</param>
    public LevelNegotiation(
        NodeSettings settings, ReadOnlyMemory<byte>? stored, bool hasCompleteState, MembershipWrites writes)
    {
        (_supported, _finalizesAutomatically, _writes) = (settings.FormatLevel, settings.FinalizesUpgrades, writes);
        _active = _durable = Decode(stored);
        _status = _durable > _supported ? Status.Unsupported
            : hasCompleteState || _durable > 0 || _supported == 0 ? Status.Known
            : Status.Unknown;
    }

    // This node's knowledge of the cluster's active level. It only moves forward.
    private enum Status { Unknown, Known, Unsupported }

    /// <summary>Whether this node knows the cluster's active level.</summary>
    public bool IsKnown => _status != Status.Unknown;

    /// <summary>Whether the active level is higher than this node supports.</summary>
    public bool IsUnsupported => _status == Status.Unsupported;

    /// <summary>Whether requests should still wait for the level; they wait for a few gossip rounds at most.</summary>
    public bool HoldsRequests => !IsKnown && _round <= RecentRounds;

    /// <summary>The level that stored data may use.</summary>
    public int StorageLevel => Math.Min(_durable, _supported);

    /// <summary>The level that messages may use.</summary>
    public int WireLevel => Math.Min(_active, _supported);

    /// <inheritdoc cref="RingState.Unsaid"/>
    public ImmutableArray<NodeId> BlockingNodes { get; private set; } = [];

    // Nodes that are restored from backups all start empty, and must not be taken for a new cluster.
    private int OfferedLevel => _durable == 0 && _restored > 0 ? Math.Min(_supported, _restored) : _supported;

    // Whether a higher level may become active without an operator.
    private bool IsNegotiating =>
        _durable < _supported && (_finalizesAutomatically || _durable < FormatLevel.LastAutomatic);

    /// <summary>Returns the level that a store or a backup records, or 0.</summary>
    public static int StoredIn(INodeStore store) => Decode(store.Cell(Membership.LevelCell));

    /// <summary>Records that this node's data comes from a backup or a salvage, which may lack the level.</summary>
    public void OnRestore(INodeStore source) => _restored = Math.Max(StoredIn(source), FormatLevel.LastAutomatic);

    /// <summary>Returns whether a node has recently announced its levels under the given history.</summary>
    public bool SharesHistory(NodeId node, MembershipHistory history) => RecentLevelOf(node, history) > 0;

    /// <summary>Returns the message that announces this node's levels.</summary>
    /// <remarks>A <paramref name="substitute"/> is announced in place of a finalized level.</remarks>
    public MembershipDigest Announcement(MembershipHistory history, bool wantsReply, int? substitute)
    {
        var active = _durable <= FormatLevel.LastAutomatic ? _durable : substitute ?? _durable;
        return new FormatLevel(OfferedLevel, active, wantsReply, FormatLevel.FingerprintOf(history)).ToMessage();
    }

    /// <summary>Handles a peer's announcement; returns whether the ring state has to be derived again.</summary>
    public bool OnAnnouncement(
        NodeId from, FormatLevel announcement, MembershipHistory history, RingState state, Effects effects)
    {
        var isNews = !_announcements.TryGetValue(from, out var before)
            || before.Announcement.Supported != announcement.Supported;
        _announcements[from] = (announcement, _round);
        // Level 0 proves nothing, because the sender may have lost its disk too.
        if (!IsKnown && announcement.Active > 0) (_status, isNews) = (Status.Known, true);
        Adopt(announcement, history, state, effects);
        return isNews || IsUnsupported;
    }

    /// <summary>Adopts a level that was announced before its history arrived; returns whether there was one.</summary>
    public bool OnHistory(MembershipHistory history, RingState state, Effects effects)
    {
        var before = _active;
        foreach (var (announcement, _) in _announcements.Values)
            if (announcement.Active > _active) Adopt(announcement, history, state, effects);
        return _active > before;
    }

    /// <summary>Writes a level, which becomes active once it is durable.</summary>
    public void Store(int level, Effects effects)
    {
        Invariant.Holds(level >= _durable, "A stored level is never replaced by a lower one.");
        if (_pendingWrite.Level < level) _pendingWrite = (_writes.Write(Membership.Begun(level), effects), level);
    }

    /// <summary>Counts a response that carried no level; returns true if the level has now become known.</summary>
    /// <remarks>
    /// The first release responds about rings but not about levels, so enough such responses imply level 0. A lack of
    /// responses implies nothing: the connection may work in one direction only.
    /// </remarks>
    public bool OnResponseWithoutLevel()
    {
        if (IsKnown || _responsesWithoutLevel.Round == _round) return false;
        _responsesWithoutLevel = (_round, _responsesWithoutLevel.Count + 1);
        if (_responsesWithoutLevel.Count > RecentRounds) _status = Status.Known;
        return IsKnown;
    }

    /// <summary>Handles a completed write; returns true if a higher level is now durable.</summary>
    public bool OnWritten(WriteId id, WriteResult result)
    {
        if (id != _pendingWrite.Id) return false;
        var level = _pendingWrite.Level;
        _pendingWrite = default;
        // A failed write is retried in the next gossip round.
        if (!result.Ok || level <= _durable) return false;
        _durable = level;
        _active = Math.Max(_active, level);
        if (!IsKnown) _status = Status.Known;
        return true;
    }

    /// <summary>Starts a gossip round, and returns the nodes to query.</summary>
    public IEnumerable<NodeId> StartRound(RingState state, IEnumerable<NodeId> peers)
    {
        _round++;
        if (IsNegotiating) return peers;
        var joining = state.Newcomers.Where(LacksActiveLevel);
        if (_durable >= _supported) return joining;

        // An upgrade can be pending for weeks. One query per round is enough to learn of a missed finalization.
        List<NodeId> all = [.. peers];
        return all.Count == 0 ? [] : joining.Union([all[(int)(_round % all.Count)]]);
    }

    /// <summary>Activates the level that all peers support; returns whether the blocking nodes changed.</summary>
    public bool Evaluate(MembershipHistory history, RingState state, IEnumerable<NodeId> peers, Effects effects)
    {
        if (_supported == 0) return false;
        ImmutableArray<NodeId> blocking;
        if (IsNegotiating && !IsUnsupported)
        {
            var levels = peers.Select(node => (Node: node, Level: RecentLevelOf(node, history))).ToList();
            var common = levels.Aggregate(OfferedLevel, static (min, peer) => Math.Min(min, peer.Level));
            var isNewCluster = _durable == 0 && _announcements.Values.All(static peer => peer.Announcement.Active == 0);
            if (!_finalizesAutomatically && !isNewCluster) common = Math.Min(common, FormatLevel.LastAutomatic);
            Invariant.Holds(
                common <= FormatLevel.LastAutomatic || _finalizesAutomatically || _durable == 0,
                "An existing cluster activates a later level only by finalization.");
            if (common > _durable && state.TakesPart) Activate(common, effects);
            blocking = [.. levels.Where(peer => peer.Level <= _durable).Select(static peer => peer.Node)];
        }
        else
        {
            blocking = [.. state.Newcomers.Where(LacksActiveLevel)];
            if (blocking.IsEmpty) _waitingSinceRound = _round;
            if (_round - _waitingSinceRound < RecentRounds) blocking = [];
        }

        if (blocking.SequenceEqual(BlockingNodes)) return false;
        BlockingNodes = blocking;
        return true;
    }

    /// <summary>Returns true unless a node has announced that it supports the active level.</summary>
    public bool LacksActiveLevel(NodeId node) => _durable > 0
        && !(_announcements.TryGetValue(node, out var latest) && latest.Announcement.Supported >= _durable);

    /// <summary>Returns the peers that recently announced support for a level; empty once it is active.</summary>
    public ImmutableArray<NodeId> EarlySupportersOf(int level) => WireLevel >= level || _supported < level ? []
        : [.. _announcements
            .Where(peer => peer.Value.Announcement.Supported >= level && _round - peer.Value.Round <= RecentRounds)
            .Select(static peer => peer.Key)];

    private static int Decode(ReadOnlyMemory<byte>? stored) =>
        new WireReader(stored.GetValueOrDefault().Span).Count(ushort.MaxValue);

    // A sender with another history may have taken its empty disk for a new cluster.
    private void Adopt(FormatLevel announcement, MembershipHistory history, RingState state, Effects effects)
    {
        var isSameCluster = state.TakesPart && announcement.HistoryFingerprint == FormatLevel.FingerprintOf(history);
        var level = isSameCluster ? announcement.Active : Math.Min(announcement.Active, FormatLevel.LastAutomatic);
        if (level > _durable) Activate(level, effects);
        if (level > _supported) _status = Status.Unsupported;
    }

    private void Activate(int level, Effects effects)
    {
        _active = Math.Max(_active, level);
        Store(level, effects);
    }

    private int RecentLevelOf(NodeId node, MembershipHistory history) =>
        _announcements.TryGetValue(node, out var latest) && _round - latest.Round <= RecentRounds
            && latest.Announcement.HistoryFingerprint == FormatLevel.FingerprintOf(history)
            ? latest.Announcement.Supported : 0;
}
