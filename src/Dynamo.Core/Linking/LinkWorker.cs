using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Linking;

/// <summary>A node's part in cross-cluster replication: it brings the remote cluster up to date with this one.</summary>
/// <remarks>
/// <code>
///   a local row changes (LinkStandby) -----.
///   Merkle trees differ (LinkComparisons) -+--> keys (LinkSender) --> remote version metadata --> ForwardMerge
///   the remote cluster vetoes reaping -----'
/// </code>
/// A partition's first reachable owner is its sender. A node that becomes the sender compares the Merkle trees at once.
/// The remote cluster does the same in the other direction. The worker itself exchanges cluster status with it.
/// </remarks>
internal sealed class LinkWorker
{
    // Distinguishes this worker's request ids from those of anti-entropy, whose mailbox it shares.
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
    private PropertyTable? _digestedBuckets;
    private ulong _settingsDigest;
    private Instant _pollAt, _lastStatusAt;

    public LinkWorker(NodeId self, NodeSettings settings, Prng random, INodeStore store, Func<ContextCodec> contexts)
    {
        (_self, _settings, _random, _store, _contexts) = (self, settings, random, store, contexts);
        _nextId = (random.Next() >> 16) | RequestId.SyncBit | LinkBit;
        (_sender, _comparisons, _standby) = CreateQueues();
    }

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline =>
        _link is null ? Instant.Never : Instant.Min(Instant.Min(_pollAt, _standby.Deadline), SendingDeadline);

    /// <summary>This node's replication backlog, or null if there is no link.</summary>
    public LinkProgress? Progress => _link is null ? ProgressOfCopy : new LinkProgress(_link.Name)
    {
        Problem = _peers.Remote is not { } remote ? $"No node of {_link.Name} is responding."
            : remote.Error is { } error ? error.Message
            : _sender.Failure is var (key, reason) ? $"{_link.Name} does not accept a key of the bucket "
                + $"{TerminalText.Escape(TypedBucket.Show(key.Bucket))}: {reason}"
            : "",
        FailedKey = _peers.Remote is { Error: null } ? _sender.Failure?.Key : null,
        Keys = _sender.Count,
        Pairs = _comparisons.TreesLeft,
        Since = _sender.OldestChange,
    };

    private LinkProgress? ProgressOfCopy =>
        _view?.Rings is not { LinkHold: LinkHold.NewAddresses, AnyLink.Name: var name } ? null : new LinkProgress(name)
        {
            Problem = $"{DiskCopy.Reason} In a copy, run 'dynamo link remove {name}', which changes only the copy. "
                + $"If the cluster has moved, run 'dynamo link resume {name}'.",
        };

    private bool IsOpen => _peers.Remote is { IsOpen: true };

    private Instant SendingDeadline => !IsOpen ? Instant.Never
        : Instant.Min(Instant.Min(_sender.Deadline, _comparisons.Deadline), _barrier?.Deadline ?? Instant.Never);

    /// <summary>Returns whether a request id belongs to this worker.</summary>
    public static bool IsOwn(RequestId id) => id.IsSync && (id.Value & LinkBit) != 0;

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // The queues survive a pause, but not the removal of the link.
        if (view.Rings?.AnyLink?.Id != _view?.Rings?.AnyLink?.Id) (_sender, _comparisons, _standby) = CreateQueues();
        var link = view.Rings?.Link;
        if (_barrier is not null && (link != _link || HasMovedKeys(_view!, view))) _barrier = null;
        _view = view;
        if (link != _link)
        {
            (_link, _pollAt) = (link, now);
            SetRemoteCluster(null, effects);
        }

        if (_link is not null) _comparisons.TakeOver(view, now);
        Advance(now, effects);
    }

    /// <summary>Handles a message, or returns false if it is not for this worker.</summary>
    public bool OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case RemoteStatusGet ask:
                if (_view is not null) effects.Send(from, StatusFor(ask, _view, now));
                return true;
            case RemoteStatusReply status:
                OnStatus(from, status, now, effects);
                break;
            case LinkKeys keys:
                if (_view?.Rings?.AnyLink is null) return true;
                foreach (var key in keys.Keys)
                {
                    if (from != _self) Enqueue(key, now);
                    else if (_view.PropertiesOf(key.Key.Bucket).Replicate) _standby.Add(key, _view, now);
                }

                break;
            case VersionMetadataReply reply when IsOwn(reply.Id):
                if (_view is not null && !_standby.OnReply(from, reply, _view, now)) _sender.OnVersionMetadata(reply, now);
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

        Advance(now, effects);
        return true;
    }

    /// <summary>Polls the remote cluster's status and runs the work that is due.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (_link is null || _view is null || now < Deadline) return;
        if (now >= _pollAt)
        {
            _pollAt = now + _settings.GossipEvery;
            if (now > _lastStatusAt + LinkPeers.SuspicionTime) SetRemoteCluster(null, effects);
            var target = _peers.Any(_random, now) ?? RemoteCluster.AnyNode(_link);
            effects.Send(target, new RemoteStatusGet(NextId(), _peers.Remote?.RingDigest ?? 0, SettingsDigestOf(_view), now));
            _sender.RetryTimedOut(now);
        }

        Advance(now, effects);
    }

    /// <summary>Starts a new <see cref="LinkBarrier"/>, unless the state of either cluster prevents it.</summary>
    public void StartBarrier(Instant now, Effects effects)
    {
        _barrier = BarrierObstacle() is null ? new LinkBarrier(_view!, _peers, _sender, NextId, now) : null;
        Advance(now, effects);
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
            && after.Buckets.TreeChangesSince(before.Buckets)?.Any() != false);

    private string? BarrierObstacle()
    {
        if (ProgressOfCopy is { } copy) return copy.Problem;
        if (_link is null || _view is not { } view)
            return "The cluster is not linked, or not every node knows of the latest change to the link.";
        if (_peers.Remote is not { Error: null } remote) return Progress!.Problem;
        if (view.Everybody.FirstOrDefault(node => !view.IsReachable(node)) is { IsNone: false } unreachable)
            return $"{unreachable} is unreachable, and may hold writes that no other node has.";
        if (!IsSettled(view)) return "A membership change is in progress.";
        if (remote.Unreachable is [var unreachableRemote, ..]) return $"{RemoteCluster.UnqualifiedNameOf(unreachableRemote)} of {_link.Name} is unreachable.";
        if (!remote.IsStable) return $"A membership change is in progress in {_link.Name}.";
        return _sender.HasSkippedKeys ? $"The properties of a bucket differ in {_link.Name}." : null;
    }

    private static bool IsSettled(ClusterView view) =>
        view.Rings is { Next: null, Leaving.IsEmpty: true, Newcomers.IsEmpty: true };

    private (LinkSender, LinkComparisons, LinkStandby) CreateQueues()
    {
        var sender = new LinkSender(_store, _peers, _settings.LinkBytesPerSecond, NextId);
        var comparisons = new LinkComparisons(_self, _peers, sender, _settings.SyncEvery, NextId);
        return (sender, comparisons, new LinkStandby(_self, _settings, _store, NextId, Enqueue));
    }

    private RequestId NextId() => new(++_nextId);

    private void Enqueue(PartitionedKey key, Instant now)
    {
        if (!_sender.TryAdd(key, now)) _comparisons.Expedite(key.Partition, now);
    }

    private void OnComparisonReply(NodeId from, RequestId id, Message reply, Instant now, Effects effects)
    {
        _comparisons.OnMessage(from, id, reply, now, effects);
        _barrier?.OnMessage(from, id, reply, now, effects);
    }

    private void Advance(Instant now, Effects effects)
    {
        if (_link is not null) _standby.Advance(_view!, now, effects);
        if (IsOpen)
        {
            _sender.Advance(_view!, now, effects);
            var hasQueued = _comparisons.Advance(now, effects);
            hasQueued |= _barrier?.Advance(now, effects) == true;
            if (hasQueued) _sender.Advance(_view!, now, effects);
        }

        // What a barrier has compared so far is valid only while the owners stay the same and no key is skipped.
        if (_barrier is { IsComplete: false } && BarrierObstacle() is not null) _barrier = null;
    }

    private ulong SettingsDigestOf(ClusterView view)
    {
        if (!ReferenceEquals(_digestedBuckets, view.Buckets)) (_digestedBuckets, _settingsDigest) = (view.Buckets, LinkCompatibility.DigestOf(view));
        return _settingsDigest;
    }

    private RemoteStatusReply StatusFor(RemoteStatusGet ask, ClusterView view, Instant now)
    {
        var rings = view.Rings;
        var digest = rings is null ? 0 : (rings.ReadsNext ? rings.Next! : rings.Settled).Digest;
        return new RemoteStatusReply(
            ask.Id, digest, [.. view.Ring.Nodes], digest == ask.RingDigest ? [] : view.Ring.OwnerIndexes,
            [.. view.Ring.Nodes.ToArray().Where(node => !view.IsReachable(node))])
        {
            IsSettled = IsSettled(view),
            Partitions = view.Ring.PartitionCount,
            Properties = ask.SettingsDigest == SettingsDigestOf(view) ? null : view.Buckets.EntriesForLinkedCluster,
            ContextKeys = _contexts().Keys(),
            RequestedAt = ask.SentAt,
            RespondedAt = now,
        };
    }

    private void OnStatus(NodeId from, RemoteStatusReply status, Instant now, Effects effects)
    {
        if (_link is not { } link || _view is not { } view) return;
        if (!from.Name.StartsWith(RemoteCluster.AnyNode(link).Name, StringComparison.Ordinal)) return;
        _lastStatusAt = now;
        _peers.OnResponse(from, now - status.RequestedAt);
        var known = _peers.Remote;
        var ring = known?.RingDigest == status.RingDigest ? known.Ring : RingOf(link, status);
        // The ring is invalid, or was omitted because the request named a ring that is no longer cached.
        if (ring is null) return;
        var buckets = status.Properties is { } entries ? PropertyTable.Of(entries) : view.Buckets;
        // Unlike a difference in bucket properties, these errors stop all replication.
        var obstacle = link.IsPaused
            ? DynamoError.Precondition($"The link is paused: run 'dynamo link resume {link.Name}' to resume it.")
            : LinkCompatibility.CheckPartitions(view.Ring.PartitionCount, link.Name, status.Partitions)
                ?? CheckClockSkew(status, now);
        var remote = new RemoteCluster(link, ring, status.RingDigest, buckets)
        {
            IsStable = status.IsSettled && status.Unreachable.IsEmpty,
            Unreachable = [.. status.Unreachable.Select(node => RemoteCluster.QualifiedNameOf(link, node))],
            ContextKeys = status.ContextKeys,
            IsOpen = obstacle is null,
            Error = obstacle ?? LinkCompatibility.CheckProperties(view.Buckets, link.Name, buckets),
        };
        if (known?.ContextKeys.Span.SequenceEqual(status.ContextKeys.Span) != true)
            effects.Write(new WriteId(++_nextId), [RemoteContextKeys.Save(link, status.ContextKeys)]);
        SetRemoteCluster(remote, effects);
        if (!_sender.TakeCompatibleBuckets(view) && known?.RingDigest == status.RingDigest) return;
        _comparisons.ExpediteAll(now);
        _barrier = null;
    }

    private DynamoError? CheckClockSkew(RemoteStatusReply status, Instant now)
    {
        // The estimate can be off by half the round-trip time.
        var oneWay = (now - status.RequestedAt) / 2;
        var difference = (status.RespondedAt - status.RequestedAt - oneWay).Duration();
        return difference <= _settings.MaxClockSkew + oneWay ? null : DynamoError.Precondition(
            $"The clocks of the two clusters differ by {difference.TotalSeconds:F0} s; {_settings.MaxClockSkew.TotalSeconds:F0} s are allowed.");
    }

    private static Ring? RingOf(ClusterLink link, RemoteStatusReply status)
    {
        if (status.Owners.IsEmpty || !PartitionId.IsValidCount(status.Owners.Length)) return null;
        if (status.Owners.Any(owner => owner >= status.Members.Length)) return null;
        ImmutableArray<NodeId> names = [.. status.Members.Select(node => RemoteCluster.QualifiedNameOf(link, node))];
        return new Ring(names.Select(static node => new RingMember(node)), [.. status.Owners.Select(owner => names[owner])]);
    }

    private void SetRemoteCluster(RemoteCluster? remote, Effects effects)
    {
        var isSame = Equals(remote, _peers.Remote);
        _peers.Remote = remote;
        if (!isSame) effects.Send(_self, new RemoteStatusChanged(remote));
    }
}
