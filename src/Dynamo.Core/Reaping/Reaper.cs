namespace Dynamo.Core;

/// <summary>The state machine that reaps tombstones and prunes clocks once no older version exists anywhere.</summary>
/// <remarks>
/// <code>
///   location of an old version      how it is ruled out                            stage
///   an owner's row                  each owner durably holds this record           Agree
///   a hint on any node              none exists, and none is accepted              Guard
///   a request or exchange           none is in flight for the key                  Idle, IdleSync
///   a message in flight             every fence advances twice, which rejects it   Fence
///   a node that lost its guard      every node is checked again                    Verify, Agree
///   -> the owners remove the row, in any order and at any time                     Remove
/// </code>
/// A stage starts when every recipient has responded to the previous one. Every member must respond, so nothing is
/// reaped while one is unreachable, and safety does not depend on clocks. A late or duplicate removal is harmless.
/// The protocol relies on mailboxes being FIFO: a state machine's response accounts for all messages sent to it before.
/// A live record whose clock has more than <see cref="NodeSettings.PruneAbove"/> ranges goes through the same stages,
/// and its clock is then pruned to the dots of its siblings. docs/design/deletes.md has the safety argument.
/// A partition's first owner runs the protocol. With a link, the nodes of both clusters take part. At Guard, remote
/// nodes also confirm that their ring is the known one, so a node that joins there gets its rows from participants.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4, which truncates the oldest clock entries and accepts the
/// consequences. The paper does not describe deletion.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Reaper : INodeMachine
{
    private const int MaxPartitionsPerRound = 64;
    private readonly NodeSettings _settings;
    private readonly Func<double> _share;
    private readonly string _clusterId;
    private int _batchLimit;

    // Of two linked clusters, the one with the lower id reaps for both. The other reaps only its unreplicated buckets.
    private bool _reapsAll;
    private ulong _nextId;
    private ClusterView? _view;
    private List<PartitionId> _ownedPartitions = [];
    private int _next;
    private int _pendingReplicas;
    private ulong _roundStartId;
    private ReapBatch? _batch;
    private bool _isBatchRunning;
    private Instant _nextRound;

    /// <summary>Creates a reaper, which is idle until it receives a cluster view.</summary>
    /// <param name="settings">The interval and batch size.</param>
    /// <param name="entropy">A random seed, so that request ids differ from those used before a restart.</param>
    /// <param name="share">The fraction of the batch size that <see cref="BackgroundPace"/> allows; 1 if null.</param>
    public Reaper(NodeSettings settings, ulong entropy, Func<double>? share = null)
        : this(settings, entropy, share, "")
    {
    }

    internal Reaper(NodeSettings settings, ulong entropy, Func<double>? share, string clusterId)
    {
        _clusterId = clusterId;
        _share = share ?? (static () => 1);
        _settings = settings;
        _nextId = entropy >> 16;
    }

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline => _isBatchRunning ? _batch!.Deadline : _settings.ReapEvery == TimeSpan.Zero ? Instant.Never : _nextRound;

    void INodeMachine.OnView(ClusterView view, Instant now, Effects effects) => OnView(view);

    public void OnView(ClusterView view)
    {
        if (!ReferenceEquals(_view?.Ring, view.Ring))
        {
            _ownedPartitions = [];
            for (var p = 0; p < view.Ring.PartitionCount; p++)
                if (view.Ring.OwnerOf(new PartitionId(p)) == view.Self) _ownedPartitions.Add(new PartitionId(p));
            _next = 0;
        }

        _view = view;
    }

    /// <summary>Handles a response, which may be late or a duplicate.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case ReapCandidatesReply reply when !_isBatchRunning && _pendingReplicas > 0 && reply.Id.Value > _roundStartId:
                _pendingReplicas--;
                if (_batch!.Count < _batchLimit) _batch.Add(reply.Partition, _reapsAll ? reply.Items : [.. reply.Items.Where(IsLocalOnly)]);
                if (_pendingReplicas > 0) break;
                if (_batch.IsEmpty) _batch = null;
                else
                {
                    _isBatchRunning = true;
                    _batch.StartStage(now, effects);
                }

                break;
            case ReapReply reply when _isBatchRunning:
                _batch!.OnReply(from, reply, now, effects);
                break;
        }

        FinishBatchIfDone(now, effects);
    }

    /// <summary>Retries the current stage, or starts a new round if one is due.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (_view is null || now < Deadline) return;
        if (_isBatchRunning) _batch!.OnTime(now, effects);
        else CollectCandidates(now, effects);
        FinishBatchIfDone(now, effects);
    }

    private void CollectCandidates(Instant now, Effects effects)
    {
        _nextRound = now + _settings.ReapEvery;
        _batchLimit = Math.Max(1, (int)(_settings.ReapBatch * _share()));
        // Abandon the previous round, to which a busy replica may not have responded yet.
        (_batch, _pendingReplicas) = (null, 0);
        if (_ownedPartitions.Count == 0 || !_view!.Clock.IsTrusted || !AreAllMembersAvailable()) return;
        _reapsAll = _view.Rings?.AnyLink is not { } link
            || (_view.RemoteCluster is { IsStable: true, Error: null } && string.CompareOrdinal(_clusterId, link.ClusterId) < 0);
        if (!_reapsAll && !_view.Buckets.HasUnreplicatedBuckets) return;
        _batch = new ReapBatch(_view!, () => new RequestId(++_nextId));
        _pendingReplicas = Math.Min(MaxPartitionsPerRound, _ownedPartitions.Count);
        _roundStartId = _nextId;
        for (var i = 0; i < _pendingReplicas; i++)
        {
            effects.Send(_view!.Self, new ReapCandidates(new RequestId(++_nextId), _ownedPartitions[_next]));
            _next = (_next + 1) % _ownedPartitions.Count;
        }
    }

    private void FinishBatchIfDone(Instant now, Effects effects)
    {
        if (!_isBatchRunning || !_batch!.IsFinished) return;
        if (_batch.Removed > 0) effects.Observe(new Observation.Reaped(_batch.Removed));
        // A full batch suggests that more tombstones are waiting.
        if (_batch.Removed >= _batchLimit) _nextRound = now;
        _batch = null;
        _isBatchRunning = false;
    }

    private bool AreAllMembersAvailable()
    {
        // During a membership change, the other ring's owners and leaving nodes may hold old versions.
        if (_view!.Other is not null || _view.Rings is { Leaving.IsEmpty: false }) return false;
        for (var i = 0; i < _view!.Ring.Nodes.Length; i++)
            if (!_view.IsReachable(i)) return false;
        return true;
    }

    private bool IsLocalOnly(ReapItem item) => !_view!.PropertiesOf(item.Key.Bucket).Replicate;
}
