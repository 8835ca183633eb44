using System.Collections.Immutable;

namespace Dynamo.Core;

// Negotiation of the protocol level (FormatLevel): a level becomes active once every member has announced support.
//
// Until then each node queries all others in every gossip round. Only recent announcements count, because a node may
// have been downgraded, and only those from nodes with the same membership history. Activation is permanent, and a
// joining node is then admitted only if it supports the level. Messages may use a level as soon as it is known to be
// active, but stored data must wait until the level is durable. A node that has lost its state queries the level first.
public sealed partial class Membership
{
    /// <summary>The name of the metadata entry that holds the active protocol level.</summary>
    public const string LevelCell = "level";

    // Gossip rounds for which an announcement is valid, and after which a missing one is reported.
    private const int RecentRounds = 5;
    private readonly SortedDictionary<NodeId, (FormatLevel Announcement, long Round)> _levels = [];
    private int _level;
    private int _wireLevel;
    private bool _knowsLevel;
    private (long Round, int Count) _responsesWithoutLevel;
    private (WriteId Id, int Level) _levelWrite;
    private ImmutableArray<NodeId> _blockingNodes = [];
    private long _round;
    private long _waitingSinceRound;
    private bool _isSelfOutdated;

    /// <summary>Returns the store change that records an active level in <see cref="LevelCell"/>.</summary>
    public static StoreChange.PutCell Begun(int level)
    {
        var writer = new WireWriter();
        writer.Count(level);
        return new StoreChange.PutCell(LevelCell, writer.ToArray());
    }

    private void LoadLevel()
    {
        var reader = new WireReader(_store.Cell(LevelCell) is { } cell ? cell.Span : default);
        _level = reader.Count(ushort.MaxValue);
        _isSelfOutdated = _level > _settings.FormatLevel;
        _wireLevel = _level;
        // After a disk loss, the node may have stored the rings and crashed before it learned the level.
        var beganEmpty = _isUnfilled && (_epoch.IsNew || _store.Cell(UnfilledMetadataName) is not null);
        _knowsLevel = (_knowsMembership && !beganEmpty) || _level > 0 || _settings.FormatLevel == 0;
    }

    private bool OnLevel(NodeId from, FormatLevel announcement, Effects effects)
    {
        if (!AcceptsFrom(from) || _settings.FormatLevel == 0) return false;
        var isChanged = !_levels.TryGetValue(from, out var before) || before.Announcement.Supported != announcement.Supported;
        _levels[from] = (announcement, _round);
        if (announcement.WantsReply) effects.Send(from, LevelAnnouncement(wantsReply: false));
        _isSelfOutdated |= announcement.Active > _settings.FormatLevel;
        if (announcement.Active > _level) Activate(announcement.Active, effects);
        // Level 0 proves nothing, because the sender may have lost its disk too.
        var isFirst = !_knowsLevel && announcement.Active > 0;
        _knowsLevel |= isFirst;
        return CheckLevels(effects) | ((isFirst || isChanged || _isSelfOutdated || State.SpokenLevel < WireLevel)
            && Advance(effects));
    }

    // The first release responds about rings but not about levels, so enough such responses imply level 0. A lack of
    // responses implies nothing: the connection may work in one direction only.
    private bool OnResponseWithoutLevel(NodeId from)
    {
        if (_knowsLevel || !AcceptsFrom(from) || _responsesWithoutLevel.Round == _round) return false;
        _responsesWithoutLevel = (_round, _responsesWithoutLevel.Count + 1);
        return _knowsLevel = _responsesWithoutLevel.Count > RecentRounds;
    }

    // Only recent announcements count, because a node may have been downgraded.
    private ImmutableArray<NodeId> PeersSupportingVersionAsk() =>
        WireLevel >= VersionAsk.Level || _settings.FormatLevel < VersionAsk.Level
        ? [] : [.. _levels.Where(node => node.Value.Announcement.Supported >= VersionAsk.Level
            && _round - node.Value.Round <= RecentRounds).Select(static node => node.Key)];

    private int WireLevel => Math.Min(_wireLevel, _settings.FormatLevel);

    private bool OnLevelWritten(WriteId id, WriteResult result)
    {
        if (id != _levelWrite.Id) return false;
        var level = _levelWrite.Level;
        _levelWrite = default;
        // A failed write is retried in the next gossip round.
        if (!result.Ok || level <= _level) return false;
        _level = level;
        _knowsLevel = true;
        State = State with
        {
            FormatLevel = Math.Min(level, _settings.FormatLevel),
            SpokenLevel = WireLevel,
            KnowsLevel = true
        };
        return true;
    }

    private void QueryLevels(Effects effects)
    {
        _round++;
        foreach (var peer in _level < _settings.FormatLevel ? Peers : State.Newcomers.Where(node => !Supports(node, _level)))
            effects.Send(peer, LevelAnnouncement(wantsReply: true));
    }

    // Activates the level that all peers support and lists those that block it; returns whether that list changed.
    private bool CheckLevels(Effects effects)
    {
        var known = _settings.FormatLevel;
        if (known == 0) return false;
        if (_level < known && !_isSelfOutdated)
        {
            List<NodeId> peers = [.. Peers];
            var common = peers.Aggregate(known, (min, node) => Math.Min(min, RecentLevelOf(node)));
            if (common > _level && State.TakesPart) Activate(common, effects);
            return SetBlockingNodes([.. peers.Where(node => RecentLevelOf(node) <= _level)]);
        }

        ImmutableArray<NodeId> unannounced = [.. State.Newcomers.Where(node => !Supports(node, _level))];
        if (unannounced.IsEmpty) _waitingSinceRound = _round;
        return SetBlockingNodes(_round - _waitingSinceRound >= RecentRounds ? unannounced : []);
    }

    private bool SetBlockingNodes(ImmutableArray<NodeId> nodes)
    {
        if (nodes.SequenceEqual(_blockingNodes)) return false;
        _blockingNodes = nodes;
        State = State with { Unsaid = nodes };
        return true;
    }

    private void Activate(int level, Effects effects)
    {
        _wireLevel = Math.Max(_wireLevel, level);
        if (_levelWrite.Level >= level) return;
        _levelWrite = (new WriteId(++_nextWrite), level);
        effects.Write(_levelWrite.Id, [Begun(level)]);
    }

    // A joining node that has not announced the active level could not read the data that it would be sent.
    private bool IsOutdated(NodeId node) => State.Newcomers.Contains(node) && !Supports(node, _level);

    private bool Supports(NodeId node, int level) =>
        level == 0 || (_levels.TryGetValue(node, out var latest) && latest.Announcement.Supported >= level);

    private int RecentLevelOf(NodeId node) =>
        _levels.TryGetValue(node, out var latest) && _round - latest.Round <= RecentRounds
            && latest.Announcement.HistoryFingerprint == FormatLevel.FingerprintOf(History)
            ? latest.Announcement.Supported : 0;

    private MembershipDigest LevelAnnouncement(bool wantsReply) =>
        new FormatLevel(_settings.FormatLevel, _level, wantsReply, FormatLevel.FingerprintOf(History)).ToMessage();
}
