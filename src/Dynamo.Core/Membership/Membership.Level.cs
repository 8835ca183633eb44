using System.Collections.Immutable;

namespace Dynamo.Core;

/// <content>Which formats may be used: a level begins when every member has said that it knows it (<see cref="FormatLevel"/>).</content>
/// <remarks>
/// Until then each node asks all others at every gossip. What counts is what was said lately, since a node that went back to an older
/// program is silent again, and by who knows of the same members. What has begun is remembered for good, and told to whoever asks.
/// From then on a node that is to join is let in only when it has said that it knows the level.
/// Messages may be of a level as soon as it is known to have begun; what is stored waits until that is written down. A node
/// that has lost its memory first asks for the level, as it asks for the ring.
/// </remarks>
public sealed partial class Membership
{
    /// <summary>The name of the cell that the level is kept in.</summary>
    public const string LevelCell = "level";

    // Gossips for which a word counts, and after which a node that is to join has been silent for long.
    private const int Lately = 5;
    private readonly SortedDictionary<NodeId, (FormatLevel Said, long Turn)> _levels = [];
    private int _level;
    private int _spoken;
    private bool _knowsLevel;
    private (long Turn, int Count) _heardWithoutLevel;
    private (WriteId Id, int Level) _levelWrite;
    private ImmutableArray<NodeId> _unsaid = [];
    private long _turn;
    private long _waitsSince;
    private bool _isBehind;

    /// <summary>The bytes of <see cref="LevelCell"/>, for a store whose cluster is known to use a level.</summary>
    public static StoreChange.PutCell Begun(int level)
    {
        var writer = new WireWriter();
        writer.Count(level);
        return new StoreChange.PutCell(LevelCell, writer.ToArray());
    }

    private void RecallLevel()
    {
        var reader = new WireReader(_store.Cell(LevelCell) is { } cell ? cell.Span : default);
        _level = reader.Count(ushort.MaxValue);
        _isBehind = _level > _settings.FormatLevel;
        _spoken = _level;
        // Who lost its disk may have heard of the rings and died before anybody told it the level.
        var beganEmpty = _isUnfilled && (_stay.IsNew || _store.Cell(UnfilledCell) is not null);
        _knowsLevel = (_hasHeard && !beganEmpty) || _level > 0 || _settings.FormatLevel == 0;
    }

    private bool OnLevel(NodeId from, FormatLevel said, Effects effects)
    {
        if (!ListensTo(from) || _settings.FormatLevel == 0) return false;
        var isNews = !_levels.TryGetValue(from, out var before) || before.Said.Known != said.Known;
        _levels[from] = (said, _turn);
        if (said.WantsReply) effects.Send(from, Levels(wantsReply: false));
        _isBehind |= said.Begun > _settings.FormatLevel;
        if (said.Begun > _level) Begin(said.Begun, effects);
        // Another that has lost its disk knows of none either.
        var isFirst = !_knowsLevel && said.Begun > 0;
        _knowsLevel |= isFirst;
        return CheckLevels(effects) | ((isFirst || isNews || _isBehind || State.SpokenLevel < Speakable) && GoOn(effects));
    }

    // Members of the first release answer about the rings and say nothing of levels. Gossips that nobody answers say nothing either: members may
    // be heard that do not hear this node.
    private bool OnWordWithoutLevel(NodeId from)
    {
        if (_knowsLevel || !ListensTo(from) || _heardWithoutLevel.Turn == _turn) return false;
        _heardWithoutLevel = (_turn, _heardWithoutLevel.Count + 1);
        return _knowsLevel = _heardWithoutLevel.Count > Lately;
    }

    // A node that went back to an older program is silent again.
    private ImmutableArray<NodeId> NamesVersions() => Speakable >= VersionAsk.Level || _settings.FormatLevel < VersionAsk.Level
        ? [] : [.. _levels.Where(node => node.Value.Said.Known >= VersionAsk.Level && _turn - node.Value.Turn <= Lately).Select(static node => node.Key)];

    private int Speakable => Math.Min(_spoken, _settings.FormatLevel);

    private bool OnLevelWritten(WriteId id, WriteResult result)
    {
        if (id != _levelWrite.Id) return false;
        var level = _levelWrite.Level;
        _levelWrite = default;
        // One that failed is asked for again at the next gossip.
        if (!result.Ok || level <= _level) return false;
        _level = level;
        _knowsLevel = true;
        State = State with { FormatLevel = Math.Min(level, _settings.FormatLevel), SpokenLevel = Speakable, KnowsLevel = true };
        return true;
    }

    private void AskForLevels(Effects effects)
    {
        _turn++;
        foreach (var peer in _level < _settings.FormatLevel ? Peers : State.Newcomers.Where(node => !Knows(node, _level)))
            effects.Send(peer, Levels(wantsReply: true));
    }

    // Whether all have said that they know the next level, and who has not. True when that has changed.
    private bool CheckLevels(Effects effects)
    {
        var known = _settings.FormatLevel;
        if (known == 0) return false;
        if (_level < known && !_isBehind)
        {
            List<NodeId> peers = [.. Peers];
            var common = peers.Aggregate(known, (least, node) => Math.Min(least, KnownLately(node)));
            if (common > _level && State.TakesPart) Begin(common, effects);
            return SetUnsaid([.. peers.Where(node => KnownLately(node) <= _level)]);
        }

        ImmutableArray<NodeId> silent = [.. State.Newcomers.Where(node => !Knows(node, _level))];
        if (silent.IsEmpty) _waitsSince = _turn;
        return SetUnsaid(_turn - _waitsSince >= Lately ? silent : []);
    }

    private bool SetUnsaid(ImmutableArray<NodeId> nodes)
    {
        if (nodes.SequenceEqual(_unsaid)) return false;
        _unsaid = nodes;
        State = State with { Unsaid = nodes };
        return true;
    }

    private void Begin(int level, Effects effects)
    {
        _spoken = Math.Max(_spoken, level);
        if (_levelWrite.Level >= level) return;
        _levelWrite = (new WriteId(++_nextWrite), level);
        effects.Write(_levelWrite.Id, [Begun(level)]);
    }

    // A node that is to join, silent about the level that is in use: an older program, which could not read what it would be given.
    private bool IsOutdated(NodeId node) => State.Newcomers.Contains(node) && !Knows(node, _level);

    private bool Knows(NodeId node, int level) =>
        level == 0 || (_levels.TryGetValue(node, out var heard) && heard.Said.Known >= level);

    private int KnownLately(NodeId node) =>
        _levels.TryGetValue(node, out var heard) && _turn - heard.Turn <= Lately && heard.Said.History == FormatLevel.MarkOf(History)
            ? heard.Said.Known : 0;

    private MembershipDigest Levels(bool wantsReply) =>
        new FormatLevel(_settings.FormatLevel, _level, wantsReply, FormatLevel.MarkOf(History)).ToMessage();
}
