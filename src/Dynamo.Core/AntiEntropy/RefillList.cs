namespace Dynamo.Core;

/// <summary>The exchanges that refill a store that started empty: each replica with each other owner.</summary>
/// <remarks>
/// After a raised n_val, only the replicas that have gained keys are compared.
/// An unreachable owner is skipped if the replica has been compared with an owner that was not refilling itself.
/// If all owners are refilling, as in a new cluster, every one of them must be compared.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.7.
/// </remarks>
internal sealed class RefillList
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private readonly SortedSet<SyncPair> _pending = [];

    // Replicas that have been compared with an owner that was not refilling.
    private readonly SortedSet<(PartitionId Partition, int NVal)> _filled = [];
    private Ring? _ring;
    private NValSet _nVals;
    private (bool IsUnfilled, ulong? Raise) _reason;
    private NValRaise? _raise;

    /// <summary>A number that changes when the refill starts over, so that earlier exchanges prove nothing.</summary>
    public int Attempt { get; private set; }

    /// <summary>The time at which <see cref="OnTime"/> must be called.</summary>
    public Instant RetryAt { get; private set; } = Instant.Never;

    /// <summary>Applies a new cluster view. Refilling waits for a restore, so its rows reach other owners.</summary>
    public void OnView(ClusterView view, bool isRestoring, Instant now)
    {
        if (!isRestoring && IsFinishingEarlierRaise(view))
        {
            RetryAt = now;
            return;
        }

        if (isRestoring || view is not { SelfIndex: >= 0, Rings: { IsAsking: false, TakesPart: true } rings }
            || (rings.Raise is { } raise ? raise.Unaware.Any(view.IsReachable) : !rings.IsUnfilled))
        {
            (_ring, RetryAt) = (null, Instant.Never);
            return;
        }

        // A peer may have become reachable.
        RetryAt = now;
        var nVals = view.Buckets.NVals;
        var reason = (rings.IsUnfilled, rings.Raise?.Id);
        if (ReferenceEquals(_ring, view.Ring) && _nVals == nVals && _reason == reason) return;
        (_ring, _nVals, _reason) = (view.Ring, nVals, reason);
        _raise = rings.IsUnfilled ? null : rings.Raise;
        Attempt++;
        _filled.Clear();
        _pending.Clear();
        _pending.UnionWith(
            SyncPair.Of(view).Where(pair => rings.IsUnfilled || rings.Raise!.IsNewOwner(view, pair.Partition)));
    }

    /// <summary>Returns whether a pair has yet to be compared.</summary>
    public bool Contains(SyncPair pair) => _ring is not null && _pending.Contains(pair);

    /// <summary>Records an exchange that left nothing to repair.</summary>
    public void OnCompared(SyncPair pair, bool isPeerRefilling, Instant now)
    {
        if (_ring is null || !_pending.Remove(pair)) return;
        if (!isPeerRefilling) _filled.Add((pair.Partition, pair.NVal));
        if (_pending.Count == 0) RetryAt = now;
    }

    /// <summary>Reschedules the remaining pairs, or reports that the store has been refilled.</summary>
    public void OnTime(ClusterView view, SyncSchedule schedule, Instant now, Effects effects)
    {
        if (now < RetryAt) return;
        RetryAt = now + RetryInterval;
        var isComplete = true;
        foreach (var pair in _pending)
        {
            var isReachable = view.IsReachable(pair.Peer);
            if (isReachable) schedule.Hurry(pair, now);
            isComplete &= !isReachable && _filled.Contains((pair.Partition, pair.NVal));
        }

        if (isComplete) effects.Send(view.Self, new StoreFilled { Raise = _reason.Raise });
    }

    // Later raises wait for the next attempt. If each started the refill over, frequent ones would let none finish.
    private bool IsFinishingEarlierRaise(ClusterView view) =>
        _raise is not null && ReferenceEquals(_ring, view.Ring) && _nVals == view.Buckets.NVals
        && view.Rings is { IsUnfilled: false, TakesPart: true, Raise: { } latest }
        && latest.NamesUpTo(_raise.Id).Any() && !_raise.Unaware.Intersect(latest.Unaware).Any(view.IsReachable);
}
