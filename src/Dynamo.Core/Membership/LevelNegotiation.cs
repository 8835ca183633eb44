using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Negotiates the protocol level (<see cref="FormatLevel"/>): the highest that all members support.</summary>
/// <remarks>
/// Until its own highest level is active, each node queries all others in every gossip round. Only recent announcements
/// count, because a node may have been downgraded, and only those with the same history. Activation is permanent, and a
/// joining node is then admitted only if it supports the level. Messages may use a level as soon as it is known to be
/// active, but stored data must wait until the level is durable. A node that has lost its state queries it first.
/// </remarks>
internal sealed class LevelNegotiation
{
    // Gossip rounds for which an announcement is valid, and after which a missing one is reported.
    private const int RecentRounds = 5;
    private readonly int _supported;
    private readonly MembershipWrites _writes;
    private readonly SortedDictionary<NodeId, (FormatLevel Announcement, long Round)> _announcements = [];
    private Status _status;
    private int _active, _durable;
    private (WriteId Id, int Level) _pendingWrite;
    private (long Round, int Count) _responsesWithoutLevel;
    private long _round, _waitingSinceRound;

    /// <summary>Creates the negotiation from the node's stored state.</summary>
    /// <param name="supported">The highest level that this node supports.</param>
    /// <param name="stored">The metadata entry <see cref="Membership.LevelCell"/>, or null.</param>
    /// <param name="hasCompleteState">Whether no state was lost, so that a missing entry means level 0.</param>
    /// <param name="writes">The issuer of store writes.</param>
    public LevelNegotiation(int supported, ReadOnlyMemory<byte>? stored, bool hasCompleteState, MembershipWrites writes)
    {
        (_supported, _writes) = (supported, writes);
        var reader = new WireReader(stored is { } bytes ? bytes.Span : default);
        _active = _durable = reader.Count(ushort.MaxValue);
        _status = _durable > supported ? Status.Unsupported
            : hasCompleteState || _durable > 0 || supported == 0 ? Status.Known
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

    /// <summary>Returns the message that announces this node's levels.</summary>
    public MembershipDigest Announcement(MembershipHistory history, bool wantsReply) =>
        new FormatLevel(_supported, _durable, wantsReply, FormatLevel.FingerprintOf(history)).ToMessage();

    /// <summary>Handles a peer's announcement; returns whether the ring state has to be derived again.</summary>
    public bool OnAnnouncement(NodeId from, FormatLevel announcement, MembershipHistory history, Effects effects)
    {
        var isNews = !_announcements.TryGetValue(from, out var before)
            || before.Announcement.Supported != announcement.Supported;
        _announcements[from] = (announcement, _round);
        if (announcement.WantsReply) effects.Send(from, Announcement(history, wantsReply: false));
        if (announcement.Active > _durable) Activate(announcement.Active, effects);
        // Level 0 proves nothing, because the sender may have lost its disk too.
        if (!IsKnown && announcement.Active > 0) (_status, isNews) = (Status.Known, true);
        if (announcement.Active > _supported) _status = Status.Unsupported;
        return isNews || IsUnsupported;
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
        if (!IsKnown) _status = Status.Known;
        return true;
    }

    /// <summary>Starts a gossip round by querying the nodes whose announcement is needed.</summary>
    public void Query(MembershipHistory history, RingState state, IEnumerable<NodeId> peers, Effects effects)
    {
        _round++;
        foreach (var peer in _durable < _supported ? peers : state.Newcomers.Where(LacksActiveLevel))
            effects.Send(peer, Announcement(history, wantsReply: true));
    }

    /// <summary>Activates the level that all peers support; returns whether the blocking nodes changed.</summary>
    public bool Evaluate(MembershipHistory history, RingState state, IEnumerable<NodeId> peers, Effects effects)
    {
        if (_supported == 0) return false;
        ImmutableArray<NodeId> blocking;
        if (_durable < _supported && !IsUnsupported)
        {
            var levels = peers.Select(node => (Node: node, Level: RecentLevelOf(node, history))).ToList();
            var common = levels.Aggregate(_supported, static (min, peer) => Math.Min(min, peer.Level));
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

    private void Activate(int level, Effects effects)
    {
        _active = Math.Max(_active, level);
        if (_pendingWrite.Level < level) _pendingWrite = (_writes.Write(Membership.Begun(level), effects), level);
    }

    private int RecentLevelOf(NodeId node, MembershipHistory history) =>
        _announcements.TryGetValue(node, out var latest) && _round - latest.Round <= RecentRounds
            && latest.Announcement.HistoryFingerprint == FormatLevel.FingerprintOf(history)
            ? latest.Announcement.Supported : 0;
}
