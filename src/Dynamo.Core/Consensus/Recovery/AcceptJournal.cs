using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The keys and ballots that a node has accepted, from which a returning voter learns what it lacks.</summary>
/// <remarks>
/// Recent accepts are always kept, because a voter starts to miss them before its failure is detected. Older ones are
/// kept, in the store, only while a peer has yet to read them. No vote depends on the journal: if it is incomplete, a
/// key merely stays on a bare majority until it is used or compared.
/// </remarks>
internal sealed class AcceptJournal(ConsensusNode node, long firstPosition) : ConsensusTask(node)
{
    // These count segments, which have up to 256 accepts each.
    private const int MaxRecent = 4096, MinCapacity = 4096, MaxCapacity = 65_536, PerSpill = 16, PerPage = 16;

    // The allowance for failure detection, or for a restart that was too quick for it.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(15);

    private readonly JournalSegments _segments = new(node, firstPosition);
    private readonly SortedDictionary<NodeId, Reader> _readers = [];

    // The position at which each peer last finished, in case the response that told it so is lost.
    private readonly Dictionary<NodeId, long> _finishedAt = [];

    // Sweeps wait for the first accept. On a full disk, each would otherwise fail and cause the next reload.
    private bool _hasAccepted;

    private TimeSpan Interval => Node.Settings.ReplicaTimeout * 10;

    /// <summary>Starts the journal when the groups are first loaded.</summary>
    /// <param name="saved">The state of a clean stop, or nothing.</param>
    /// <param name="hasVoted">Whether the store may have accepted anything before.</param>
    public void Open(ReadOnlySpan<byte> saved, bool hasVoted)
    {
        if (!saved.IsEmpty) Load(saved);
        else if (hasVoted) _segments.CompleteAfter = Node.Now;
        foreach (var peer in Node.View.Peers) OnLost(peer);
    }

    public void Add(Key key, Ballot ballot)
    {
        Invariant.Holds(!ballot.IsNone, "The journal lists only accepted ballots.");
        _hasAccepted = true;
        if (_segments.Add(new KeyBallot(key, ballot))) WakeBy(Node.Now + Node.Settings.ReplicaTimeout);
    }

    /// <summary>Keeps accepts for a peer from now on, in addition to those that it has yet to read.</summary>
    public void OnLost(NodeId peer)
    {
        if (_readers.TryGetValue(peer, out var reader)) reader.End = null;
        else if (SharesGroupWith(peer)) StartReader(peer, Node.Now);
        Review();
    }

    /// <summary>Returns whether a peer may have missed accepts that it has yet to replay.</summary>
    public bool IsUnreadBy(NodeId peer) => _readers.ContainsKey(peer);

    /// <summary>Reminds the peers that have not begun to read, and so may not know that they are behind.</summary>
    public void Remind()
    {
        foreach (var (peer, reader) in _readers)
            if (_hasAccepted && reader.End is null && Node.IsReachable(peer))
                Node.Send(peer, new JournalNotice(reader.HasGap));
    }

    public void OnRequest(NodeId peer, JournalGet get)
    {
        // This node sends no accepts to such a peer, so the end of what it misses is not known yet.
        if (!Node.IsReachable(peer)) return;
        var isRepeat = get.Done != 0 && get.Done == _finishedAt.GetValueOrDefault(peer);
        var page = isRepeat ? null : NextPage(peer, get);
        Node.Send(peer, page ?? new JournalReply(get.Id, End: 0, Left: 0, HasGap: false, []));
    }

    public override void OnTimer()
    {
        foreach (var (peer, reader) in _readers.ToArray())
        {
            if (Node.Now < reader.ActiveAt + Interval) continue;
            reader.ActiveAt = Node.Now;

            // The peer may never have noticed that this node took it for unreachable.
            if (!SharesGroupWith(peer)) _readers.Remove(peer);
            else if (Node.IsReachable(peer)) Node.Send(peer, new JournalNotice(reader.HasGap));
        }

        var recent = Trim();
        var changes = recent - _segments.FirstInMemory >= PerSpill ? _segments.SpillBefore(recent) : [];
        if (_hasAccepted) changes.AddRange(_segments.Sweep());
        if (changes.Count > 0) Node.Write(changes);
        if (_hasAccepted && _segments.NeedsSweep) WakeAfter(Node.Settings.ReplicaTimeout);
        Review();
    }

    /// <summary>Writes the state for a clean stop, and returns the changes that store the segments.</summary>
    public List<StoreChange> Save(WireWriter to)
    {
        foreach (var peer in Node.View.Peers) OnLost(peer);
        Trim();
        var changes = _segments.Save(to);
        to.Count(_readers.Count);
        foreach (var (peer, reader) in _readers)
        {
            to.Text(peer.Name);
            to.Signed(reader.LostAt.Microseconds);
            to.Signed(reader.From);
            to.Bool(reader.HasGap);
        }

        return changes;
    }

    private void Load(ReadOnlySpan<byte> saved)
    {
        var from = new WireReader(saved);
        _segments.Load(ref from);
        for (var left = from.Count(WireFields.MaxListed); left > 0; left--)
        {
            _readers[from.Node()] = new Reader(new Instant(from.Signed()))
            {
                From = from.Signed(),
                HasGap = from.Bool(),
                ActiveAt = Node.Now,
            };
        }
    }

    private void Review()
    {
        if (_readers.Count > 0) WakeBy(Node.Now + Interval);
    }

    private bool SharesGroupWith(NodeId peer) =>
        Node.Groups.All.Any(group => group.VoterIndex >= 0 && group.Configuration.IndexOf(peer) >= 0);

    private Reader StartReader(NodeId peer, Instant lostAt) => _readers[peer] = new Reader(lostAt)
    {
        From = _segments.PositionAt(lostAt + -Margin),
        HasGap = _segments.CompleteAfter + Margin >= lostAt || _readers.GetValueOrDefault(peer)?.HasGap == true,
        ActiveAt = Node.Now,
    };

    // Returns null if the peer has replayed everything. Every reader gets a page, so it cannot miss a gap.
    private JournalReply? NextPage(NodeId peer, JournalGet get)
    {
        var lostAt = Node.Now + -get.Absence;
        if (!_readers.TryGetValue(peer, out var reader) || lostAt + Margin < reader.LostAt)
            reader = StartReader(peer, lostAt);
        reader.ActiveAt = Node.Now;
        if (get.Done > reader.From && get.Done <= reader.Sent) reader.From = get.Done;
        if (get.Done == 0 || reader.End is null)
        {
            _segments.Close();
            reader.End = _segments.End;
        }

        Review();
        if (reader.From < reader.End) return ReadPage(peer, get.Id, reader);
        _readers.Remove(peer);
        _finishedAt[peer] = get.Done;
        return null;
    }

    private JournalReply ReadPage(NodeId peer, RequestId id, Reader reader)
    {
        Invariant.Holds(reader.End <= _segments.End, "A reader ends at or before the open segment.");
        var page = ImmutableArray.CreateBuilder<KeyBallot>();
        reader.Sent = Math.Min(reader.From + PerPage, reader.End!.Value);
        for (var position = reader.From; position < reader.Sent; position++)
        {
            if (_segments.Read(position) is not { } accepts) reader.HasGap = true;
            else page.AddRange(accepts.Where(a => Node.Groups.Find(a.Key)?.Configuration.IndexOf(peer) >= 0));
        }

        var left = (int)(reader.End.Value - reader.From);
        return new JournalReply(id, reader.Sent, left, reader.HasGap, page.DrainToImmutable());
    }

    // Drops the segments that no peer needs, and returns the position of the first recent one.
    private long Trim()
    {
        var recent = Math.Max(_segments.PositionAt(Node.Now + (Margin * -2)), _segments.End - MaxRecent);
        foreach (var reader in _readers.Values.Where(reader => reader.From < recent))
        {
            // Another journal or a comparison makes up for a gap, and then covers these accepts too.
            if (!reader.HasGap && !ExceedsCapacity(recent - reader.From)) continue;
            reader.HasGap = true;
            reader.From = recent;
            reader.End = null;
        }

        _segments.DropBefore(_readers.Values.Select(static reader => reader.From).Append(recent).Min());
        return recent;
    }

    // Beyond a tenth of the rows, comparing them in key order costs no more than looking up each key.
    private bool ExceedsCapacity(long segments) => segments > MinCapacity && segments > Math.Min(
        MaxCapacity, (Node.Store.Sizes()?.Values.Sum(static size => size.Keys) ?? 0) / 10 / GroupRows.PageSize);

    private sealed class Reader(Instant lostAt)
    {
        public Instant LostAt => lostAt;

        /// <summary>The first segment that the peer has yet to replay.</summary>
        public required long From { get; set; }

        public required bool HasGap { get; set; }

        /// <summary>The time of the latest request or reminder.</summary>
        public required Instant ActiveAt { get; set; }

        /// <summary>The end of the latest page.</summary>
        public long Sent { get; set; }

        /// <summary>The position from which the peer gets accepts directly, or null while it is missing them.</summary>
        public long? End { get; set; }
    }
}
