using System.Collections.Immutable;

namespace Dynamo.Core.Linking;

/// <summary>The state machine that keeps a copy of a linked cluster's disks from using the link.</summary>
/// <remarks>
/// Each node stores the address at which it uses the link. One that has another address now, or has stored none, holds
/// the link and collects both addresses of its peers, until <see cref="DiskCopy"/> clears the cluster or an operator
/// resumes the link. The remote cluster cannot decide this, because it need not be able to connect to this one.
/// </remarks>
internal sealed class LinkOrigin
{
    /// <summary>The protocol level of the metadata entry and of <see cref="LinkOriginNotice"/>.</summary>
    public const int Level = 13;

    public const string MetadataName = "link-origin";

    private const ulong WriteBit = 1UL << 58;

    private readonly string? _address;
    private readonly TimeSpan _retryInterval;
    private readonly SortedDictionary<NodeId, LinkOriginNotice> _notices = [];
    private Entry _entry = new(0, 0, "");
    private ulong _link;
    private (MembershipHistory? History, int Count) _resumes;
    private WriteId _lastWrite = new(WriteBit);
    private bool _isSaved = true;

    /// <exception cref="StoreFailedException">The metadata entry cannot be read.</exception>
    public LinkOrigin(INodeStore store, NodeSettings settings)
    {
        (_address, _retryInterval) = (settings.Address, settings.GossipEvery);
        if (_address is null || store.MetadataEntry(MetadataName) is not { } stored) return;
        var from = new WireReader(stored.Span);
        var entry = new Entry(from.Fixed64(), from.Count(int.MaxValue), from.Text(ClusterLink.MaxAddressBytes));
        if (!from.Failed) _entry = entry;
    }

    public LinkHold Hold { get; private set; }

    /// <summary>The time at which <see cref="OnTime"/> must be called.</summary>
    public Instant Deadline { get; private set; } = Instant.Never;

    /// <summary>Updates <see cref="Hold"/>. Call this before each view is published.</summary>
    /// <param name="rings">The membership state.</param>
    /// <param name="history">The membership history.</param>
    /// <param name="peers">The other nodes.</param>
    /// <param name="isReachable">The test whether a peer is reachable.</param>
    public void Review(
        RingState rings, MembershipHistory history, ImmutableArray<NodeId> peers, Func<NodeId, bool> isReachable)
    {
        if (_address is null) return;
        if ((rings.AnyLink?.Id ?? 0) is var link && link != _link)
        {
            (_link, _resumes, Deadline) = (link, default, link == 0 ? Instant.Never : default);
            Hold = link == 0 ? LinkHold.None : LinkHold.Checking;
            _notices.Clear();
        }

        if (_link == 0 || rings.AgreedLevel == 0) return;
        if (!ReferenceEquals(_resumes.History, history)) _resumes = (history, CountResumes(history));
        if (Hold != LinkHold.None)
            Hold = rings.WireLevel < Level ? LinkHold.None : Decide(peers, [.. peers.Where(isReachable)]);
        if (Hold != LinkHold.None || rings.FormatLevel < Level) return;

        var entry = new Entry(_link, _resumes.Count, _address);
        if (entry != _entry) (_entry, _isSaved, Deadline) = (entry, false, default);
    }

    /// <summary>Stores the entry if it has changed, and queries the peers while the link is held.</summary>
    public void OnTime(RingState rings, ImmutableArray<NodeId> peers, Instant now, Effects effects)
    {
        if (now < Deadline) return;
        Deadline = Hold == LinkHold.None ? Instant.Never : now + _retryInterval;
        if (!_isSaved) Save(effects);
        if (Hold == LinkHold.None || rings.WireLevel < Level) return;
        foreach (var peer in peers) effects.Send(peer, NoticeOf(_link, wantsReply: true));
    }

    public void OnNotice(NodeId from, LinkOriginNotice notice, Effects effects)
    {
        if (notice.Link == _link) _notices[from] = notice;
        if (notice.WantsReply) effects.Send(from, NoticeOf(notice.Link, wantsReply: false));
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now)
    {
        if (id == _lastWrite && !result.Ok) (_isSaved, Deadline) = (false, now + _retryInterval);
    }

    private LinkHold Decide(ImmutableArray<NodeId> peers, List<NodeId> reachable)
    {
        if (_entry.Link == _link && _entry.Resumes < _resumes.Count) return LinkHold.None;
        LinkOriginNotice[] notices = [NoticeOf(_link, wantsReply: false), .. _notices.Values];
        string[] stored = [.. notices.Select(static node => node.Stored).Where(static address => address.Length > 0)];
        if (DiskCopy.IsSuspected(stored, notices.Select(static node => node.Current))) return LinkHold.NewAddresses;

        // Without any stored address the link is new, unless this node has an empty disk and belongs to a copy.
        var hasAllNotices = peers.IsEmpty || (reachable.Count > 0 && reachable.TrueForAll(_notices.ContainsKey));
        return stored.Length > 0 || hasAllNotices ? LinkHold.None : LinkHold.Checking;
    }

    private int CountResumes(MembershipHistory history) => history.Commits.SelectMany(static commit => commit.Changes)
        .Count(change => change is MembershipChange.Link { With: { IsPaused: false } link } && link.Id == _link);

    private LinkOriginNotice NoticeOf(ulong link, bool wantsReply) =>
        new(link, _address ?? "", _entry.Link == link ? _entry.Address : "", wantsReply);

    private void Save(Effects effects)
    {
        var to = new WireWriter();
        to.Fixed64(_entry.Link);
        to.Count(_entry.Resumes);
        to.Text(_entry.Address);
        (_isSaved, _lastWrite) = (true, new WriteId(_lastWrite.Value + 1));
        effects.Write(_lastWrite, new StoreChange.PutMetadata(MetadataName, to.ToArray()));
    }

    // Resumes counts the commits that have created or resumed the link. A later one accepts any address.
    private readonly record struct Entry(ulong Link, int Resumes, string Address);
}
