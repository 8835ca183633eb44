using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's part in a link with another cluster: it sees that the other one comes to know what this one knows.</summary>
/// <remarks>
/// <code>
///   an owner's row changes -------------.
///   hash trees differ (LinkComparisons) -+--> keys (LinkSender) --> what does an owner there know? --> ForwardMerge
///   a reaper finds no agreement --------'
/// </code>
/// The first owner of a partition that can be reached does it for the partition; when another one becomes that, it
/// compares the trees. The other cluster does the same for what it knows. The worker itself asks how the other cluster
/// stands, and tells it the same of this one.
/// </remarks>
internal sealed class LinkWorker
{
    // In the numbers of its questions, beside that of anti-entropy, whose mailbox it shares.
    private const ulong LinkBit = 1UL << 60;
    private readonly NodeId _self;
    private readonly NodeSettings _settings;
    private readonly Prng _random;
    private readonly Func<ContextCodec> _contexts;
    private readonly INodeStore _store;
    private readonly LinkPeers _peers = new();
    private LinkSender _sender;
    private LinkComparisons _comparisons;
    private ulong _nextId;
    private ClusterView? _view;
    private ClusterLink? _link;
    private PropertyTable? _digested;
    private ulong _agreement;
    private Instant _askAt, _heardAt;

    /// <summary>A worker that knows no cluster yet.</summary>
    /// <param name="self">The node.</param>
    /// <param name="settings">Times and limits.</param>
    /// <param name="random">Chooses whom to ask, and where its numbers begin.</param>
    /// <param name="store">The node's store.</param>
    /// <param name="contexts">Answers what makes this cluster's contexts now.</param>
    public LinkWorker(NodeId self, NodeSettings settings, Prng random, INodeStore store, Func<ContextCodec> contexts)
    {
        (_self, _settings, _random, _store, _contexts) = (self, settings, random, store, contexts);
        _nextId = (random.Next() >> 16) | RequestId.SyncBit | LinkBit;
        (_sender, _comparisons) = Begin();
    }

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => _link is null ? Instant.Never
        : IsOpen ? Instant.Min(_askAt, Instant.Min(_sender.Deadline, _comparisons.Deadline))
        : _askAt;

    /// <summary>How far the other cluster is behind, as far as this node sees to it; null when there is no link.</summary>
    public LinkProgress? Progress => _link is null ? null : new LinkProgress(_link.Name)
    {
        Problem = _peers.Abroad is not { } abroad ? $"No node of {_link.Name} answers."
            : abroad.Problem.Length > 0 ? abroad.Problem
            : _sender.Failure is { Length: > 0 } failure ? $"{_link.Name} does not take {failure}"
            : "",
        Keys = _sender.Count,
        Pairs = _comparisons.Behind,
        Since = _sender.Since,
    };

    private bool IsOpen => _peers.Abroad is { IsOpen: true };

    /// <summary>Whether a question has a number of this worker.</summary>
    public static bool IsOwn(RequestId id) => id.IsSync && (id.Value & LinkBit) != 0;

    /// <summary>A new view of the cluster.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // What waits outlasts a pause, but not the link.
        if (view.Rings?.AnyLink?.Id != _view?.Rings?.AnyLink?.Id) (_sender, _comparisons) = Begin();
        var link = view.Rings?.Link;
        var isNew = !ReferenceEquals(_view?.Ring, view.Ring) || link != _link;
        _view = view;
        if (link != _link)
        {
            (_link, _askAt) = (link, now);
            See(null, effects);
        }

        if (_link is not null) _comparisons.TakeOver(view, isNew ? now : now + _settings.SyncAfterReturn);
        GoOn(now, effects);
    }

    /// <summary>Takes a message; false when it is for somebody else.</summary>
    public bool OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case AbroadAsk ask:
                if (_view is not null) effects.Send(from, Describe(ask, _view, now));
                return true;
            case AbroadIs answer:
                OnAnswer(from, answer, now, effects);
                break;
            case LinkKeys keys:
                if (_view?.Rings?.AnyLink is null) return true;
                foreach (var key in keys.Keys)
                    if ((from != _self || IsOurs(key, _view)) && !_sender.TryAdd(key, now)) _comparisons.Hurry(key.Partition, now);
                break;
            case OutlineGetReply reply when IsOwn(reply.Id):
                _sender.OnOutlines(reply, now);
                break;
            case ForwardReply reply when IsOwn(reply.Id):
                _sender.OnMerged(reply, now);
                break;
            case TreeGetReply { Id: var id } when IsOwn(id):
            case LeafGetReply { Id: var other } when IsOwn(other):
                _comparisons.OnMessage(from, message, now, effects);
                break;
            default:
                return false;
        }

        GoOn(now, effects);
        return true;
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (_link is null || _view is null || now < Deadline) return;
        if (now >= _askAt)
        {
            _askAt = now + _settings.GossipEvery;
            if (now > _heardAt + LinkPeers.Silence) See(null, effects);
            var asked = _peers.Any(_random, now) ?? Abroad.Anybody(_link);
            effects.Send(asked, new AbroadAsk(NextId(), _peers.Abroad?.RingDigest ?? 0, AgreementOf(_view), now));
            _sender.GiveUpUnanswered(now);
        }

        GoOn(now, effects);
    }

    private (LinkSender, LinkComparisons) Begin()
    {
        var sender = new LinkSender(_store, _peers, _settings.LinkBytesPerSecond, NextId);
        return (sender, new LinkComparisons(_self, _peers, sender, _settings.SyncEvery, NextId));
    }

    private RequestId NextId() => new(++_nextId);

    private bool IsOurs(KeyIn key, ClusterView view) => view.PropertiesOf(key.Key.Bucket) is { Replicate: true } properties
        && LinkComparisons.FirstOwner(view, key.Partition, properties.NVal) == _self;

    private void GoOn(Instant now, Effects effects)
    {
        if (!IsOpen) return;
        _sender.GoOn(_view!, now, effects);
        if (_comparisons.GoOn(now, effects)) _sender.GoOn(_view!, now, effects);
    }

    private ulong AgreementOf(ClusterView view)
    {
        if (!ReferenceEquals(_digested, view.Buckets)) (_digested, _agreement) = (view.Buckets, Agreement.DigestOf(view));
        return _agreement;
    }

    private AbroadIs Describe(AbroadAsk ask, ClusterView view, Instant now)
    {
        var rings = view.Rings;
        var digest = rings is null ? 0 : (rings.ReadsNext ? rings.Next! : rings.Settled).Digest;
        return new AbroadIs(
            ask.Id, digest, [.. view.Ring.Nodes], digest == ask.RingDigest ? [] : view.Ring.OwnerIndexes,
            [.. view.Ring.Nodes.ToArray().Where(node => !view.IsReachable(node))])
        {
            IsSettled = rings is { Next: null, Leaving.IsEmpty: true, Newcomers.IsEmpty: true },
            Partitions = view.Ring.PartitionCount,
            Properties = ask.Agreement == AgreementOf(view) ? null : view.Properties,
            ContextKeys = _contexts().Keys(),
            Asked = ask.Shown,
            Shown = now,
        };
    }

    private void OnAnswer(NodeId from, AbroadIs answer, Instant now, Effects effects)
    {
        if (_link is not { } link || _view is not { } view) return;
        if (!from.Name.StartsWith(Abroad.Anybody(link).Name, StringComparison.Ordinal)) return;
        _heardAt = now;
        _peers.OnHeard(from);
        var known = _peers.Abroad;
        var ring = known?.RingDigest == answer.RingDigest ? known.Ring : RingOf(link, answer);
        // It was asked when another ring was known.
        if (ring is null) return;
        var buckets = answer.Properties is { } entries ? PropertyTable.Of(entries) : view.Buckets;
        var stop = link.IsPaused ? $"It is paused: 'dynamo link resume {link.Name}' lets it go on."
            : Agreement.ComparePartitions(view.Ring.PartitionCount, link.Name, answer.Partitions) is { Length: > 0 } differ ? differ
            : ClocksDiffer(answer, now);
        var abroad = new Abroad(link, ring, answer.RingDigest, buckets)
        {
            IsAtRest = answer.IsSettled && answer.Away.IsEmpty,
            Away = [.. answer.Away.Select(node => Abroad.NameOf(link, node))],
            ContextKeys = answer.ContextKeys,
            IsOpen = stop.Length == 0,
            Problem = stop.Length > 0 ? stop : Agreement.Compare(view.Buckets, link.Name, buckets),
        };
        if (known?.ContextKeys.Span.SequenceEqual(answer.ContextKeys.Span) != true)
            effects.Write(new WriteId(++_nextId), [ContextsAbroad.Keep(link, answer.ContextKeys)]);
        See(abroad, effects);
        if (_sender.TakeAgreed(view) || known?.RingDigest != answer.RingDigest) _comparisons.HurryAll(now);
    }

    private string ClocksDiffer(AbroadIs answer, Instant now)
    {
        // As much as question and answer took may be the way of one of them.
        var way = (now - answer.Asked) / 2;
        var difference = (answer.Shown - answer.Asked - way).Duration();
        return difference <= _settings.MaxClockSkew + way ? ""
            : $"The clocks here and there differ by {difference.TotalSeconds:F0} s; {_settings.MaxClockSkew.TotalSeconds:F0} are allowed.";
    }

    private static Ring? RingOf(ClusterLink link, AbroadIs answer)
    {
        if (answer.Owners.IsEmpty || !PartitionId.IsValidCount(answer.Owners.Length)) return null;
        if (answer.Owners.Any(owner => owner >= answer.Members.Length)) return null;
        ImmutableArray<NodeId> names = [.. answer.Members.Select(node => Abroad.NameOf(link, node))];
        return new Ring(names.Select(static node => new RingMember(node)), [.. answer.Owners.Select(owner => names[owner])]);
    }

    private void See(Abroad? abroad, Effects effects)
    {
        var isSame = Equals(abroad, _peers.Abroad);
        _peers.Abroad = abroad;
        if (!isSame) effects.Send(_self, new AbroadSeen(abroad));
    }
}

/// <summary>Which nodes of the linked cluster are worth asking.</summary>
internal sealed class LinkPeers
{
    /// <summary>How long an answer is waited for.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>How long it takes until what has failed is tried again.</summary>
    public static readonly TimeSpan Again = TimeSpan.FromSeconds(1);

    /// <summary>For how long others are asked instead of a node that has failed, and a cluster that says nothing is believed.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<NodeId, Instant> _silent = [];

    /// <summary>What a node there has said lately; null when none has.</summary>
    public Abroad? Abroad { get; set; }

    /// <summary>A node has answered.</summary>
    public void OnHeard(NodeId node) => _silent.Remove(node);

    /// <summary>A node has failed, or not answered.</summary>
    public void OnSilent(NodeId node, Instant now) => _silent[node] = now + Silence;

    /// <summary>Whether an answer of a node is not worth waiting for: its own cluster misses it.</summary>
    public bool IsAway(NodeId node) => Abroad is { } abroad && (abroad.Away.Contains(node) || !abroad.Ring.Nodes.Contains(node));

    /// <summary>Draws a node that may answer; null when none is known.</summary>
    public NodeId? Any(Prng random, Instant now)
    {
        List<NodeId> nodes = Abroad is null ? [] : [.. Abroad.Ring.Nodes.ToArray().Where(node => !IsAway(node) && !IsSilent(node, now))];
        return nodes.Count == 0 ? null : nodes[random.Below(nodes.Count)];
    }

    /// <summary>The first owner of a partition there that may answer; none when all are away.</summary>
    public NodeId Owner(PartitionId partition, int nVal, Instant now)
    {
        NodeId first = default;
        foreach (var node in Abroad!.Ring.PreferenceList(partition, nVal))
        {
            if (Abroad.Away.Contains(node)) continue;
            if (!IsSilent(node, now)) return node;
            if (first.IsNone) first = node;
        }

        return first;
    }

    private bool IsSilent(NodeId node, Instant now) => _silent.GetValueOrDefault(node) > now;
}
