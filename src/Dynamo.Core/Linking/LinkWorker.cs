using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's part in cross-cluster replication: it brings the remote cluster up to date with this one.</summary>
/// <remarks>
/// <code>
///   a local row changes (LinkStandby) -----.
///   Merkle trees differ (LinkComparisons) -+--> keys (LinkSender) --> remote owner's outline --> ForwardMerge
///   the reaper finds a difference ---------'
/// </code>
/// A partition's first reachable owner is its sender. A node that becomes the sender compares the Merkle trees at once.
/// The remote cluster does the same in the other direction. The worker itself exchanges cluster status with it.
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
    private LinkStandby _standby;
    private LinkBarrier? _barrier;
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
        (_sender, _comparisons, _standby) = Begin();
    }

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline =>
        _link is null ? Instant.Never : Instant.Min(Instant.Min(_askAt, _standby.Deadline), SendingDeadline);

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

    private Instant SendingDeadline => !IsOpen ? Instant.Never
        : Instant.Min(Instant.Min(_sender.Deadline, _comparisons.Deadline), _barrier?.Deadline ?? Instant.Never);

    /// <summary>Whether a question has a number of this worker.</summary>
    public static bool IsOwn(RequestId id) => id.IsSync && (id.Value & LinkBit) != 0;

    /// <summary>A new view of the cluster.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // What waits outlasts a pause, but not the link.
        if (view.Rings?.AnyLink?.Id != _view?.Rings?.AnyLink?.Id) (_sender, _comparisons, _standby) = Begin();
        var link = view.Rings?.Link;
        if (_barrier is not null && (link != _link || HasMovedKeys(_view!, view))) _barrier = null;
        _view = view;
        if (link != _link)
        {
            (_link, _askAt) = (link, now);
            See(null, effects);
        }

        if (_link is not null) _comparisons.TakeOver(view, now);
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
                {
                    if (from != _self) Enqueue(key, now);
                    else if (_view.PropertiesOf(key.Key.Bucket).Replicate) _standby.Add(key, _view, now);
                }

                break;
            case OutlineGetReply reply when IsOwn(reply.Id):
                if (_view is not null && !_standby.OnReply(from, reply, _view, now)) _sender.OnOutlines(reply, now);
                break;
            case ForwardReply reply when IsOwn(reply.Id):
                _sender.OnMerged(reply, now);
                break;
            case TreeGetReply reply when IsOwn(reply.Id):
                OnComparisonReply(from, reply.Id, reply, now, effects);
                break;
            case LeafGetReply reply when IsOwn(reply.Id):
                OnComparisonReply(from, reply.Id, reply, now, effects);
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
            _sender.RetryTimedOut(now);
        }

        GoOn(now, effects);
    }

    /// <summary>Starts a new <see cref="LinkBarrier"/>, unless the state of either cluster prevents it.</summary>
    public void StartBarrier(Instant now, Effects effects)
    {
        _barrier = BarrierObstacle() is null ? new LinkBarrier(_view!, _peers, _sender, NextId, now) : null;
        GoOn(now, effects);
    }

    /// <summary>Returns the status of the most recently started barrier.</summary>
    public LinkBarrierStatus CheckBarrier()
    {
        _barrier?.Check();
        var state = _barrier is null ? LinkBarrierState.None
            : _barrier.IsComplete ? LinkBarrierState.Complete
            : LinkBarrierState.Running;
        var problem = state == LinkBarrierState.Complete ? null
            : BarrierObstacle() ?? (Progress!.Problem is { Length: > 0 } failure ? failure : null);
        var hints = _store.HintOwners().Sum(_store.HintCount);
        return new LinkBarrierStatus(state, problem, hints, _barrier?.TreesLeft ?? 0, _sender.Count);
    }

    private static bool HasMovedKeys(ClusterView before, ClusterView after) =>
        !ReferenceEquals(before.Ring, after.Ring) || (!ReferenceEquals(before.Buckets, after.Buckets)
            && after.Buckets.MovedSince(before.Buckets)?.Any() != false);

    private string? BarrierObstacle()
    {
        if (_link is null || _view is not { } view)
            return "The cluster is not linked, or not every node knows of the latest change to the link.";
        if (_peers.Abroad is not { Problem.Length: 0 } remote) return Progress!.Problem;
        if (view.Everybody.FirstOrDefault(node => !view.IsReachable(node)) is { IsNone: false } unreachable)
            return $"{unreachable} is unreachable, and may hold writes that no other node has.";
        if (!IsSettled(view)) return "A membership change is in progress.";
        if (remote.Away is [var away, ..]) return $"{Abroad.OwnNameOf(away)} of {_link.Name} is unreachable.";
        if (!remote.IsAtRest) return $"A membership change is in progress in {_link.Name}.";
        return _sender.HasSkippedKeys ? $"The properties of a bucket differ in {_link.Name}." : null;
    }

    private static bool IsSettled(ClusterView view) =>
        view.Rings is { Next: null, Leaving.IsEmpty: true, Newcomers.IsEmpty: true };

    private (LinkSender, LinkComparisons, LinkStandby) Begin()
    {
        var sender = new LinkSender(_store, _peers, _settings.LinkBytesPerSecond, NextId);
        var comparisons = new LinkComparisons(_self, _peers, sender, _settings.SyncEvery, NextId);
        return (sender, comparisons, new LinkStandby(_self, _settings, _store, NextId, Enqueue));
    }

    private RequestId NextId() => new(++_nextId);

    private void Enqueue(KeyIn key, Instant now)
    {
        if (!_sender.TryAdd(key, now)) _comparisons.Hurry(key.Partition, now);
    }

    private void OnComparisonReply(NodeId from, RequestId id, Message reply, Instant now, Effects effects)
    {
        _comparisons.OnMessage(from, id, reply, now, effects);
        _barrier?.OnMessage(from, id, reply, now, effects);
    }

    private void GoOn(Instant now, Effects effects)
    {
        if (_link is not null) _standby.Advance(_view!, now, effects);
        if (IsOpen)
        {
            _sender.GoOn(_view!, now, effects);
            var hasQueued = _comparisons.GoOn(now, effects);
            hasQueued |= _barrier?.Advance(now, effects) == true;
            if (hasQueued) _sender.GoOn(_view!, now, effects);
        }

        // What a barrier has compared so far is valid only while the owners stay the same and no key is skipped.
        if (_barrier is { IsComplete: false } && BarrierObstacle() is not null) _barrier = null;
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
            IsSettled = IsSettled(view),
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
        _peers.OnHeard(from, now - answer.Asked);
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
        if (!_sender.TakeAgreed(view) && known?.RingDigest == answer.RingDigest) return;
        _comparisons.HurryAll(now);
        _barrier = null;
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
