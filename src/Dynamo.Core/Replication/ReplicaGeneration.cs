namespace Dynamo.Core.Replication;

/// <summary>The generation in which a replica issues dots, and the checks that decide whether it may continue.</summary>
/// <remarks>See <see cref="ReplicaId"/> for generations and <see cref="DotIssuer"/> for leases.</remarks>
internal sealed class ReplicaGeneration(ReplicaContext node, Prng random)
{
    private readonly LeaseCheck _leaseCheck = new();
    private readonly Queue<(NodeId From, Message Write)> _deferred = new();
    private DotIssuer? _dots;

    // The store's count of failed transactions when the last dot was issued.
    private long _knownFailures = node.Store.FailedTransactions;
    private Instant _knownRollback;

    /// <summary>The issuer. It is created lazily, so an unreadable lease fails one message, not the replica.</summary>
    public DotIssuer Dots => _dots ??= new DotIssuer(
        node.Self, node.Partition, node.Store.Lease(node.Partition), node.Settings.LeaseBlock, random);

    /// <summary>The dots issued for writes that a non-owner coordinates.</summary>
    public DelegatedDots Delegated { get; } = new();

    public bool HasDeferredWrites => _deferred.Count > 0;

    /// <summary>The time at which the lease check times out or a deferred write can resume.</summary>
    public Instant Deadline => HasDeferredWrites && _leaseCheck.IsDecided ? default : _leaseCheck.Deadline;

    /// <summary>The lease to write at a clean shutdown, or null if the generation must not continue.</summary>
    /// <remarks>If a delegated dot is missing from the rows, the generation could claim it after a restart.</remarks>
    public GenerationLease? SealedLease =>
        _dots?.Seal is { } seal && !HasStoreFailed && LatestRollback == _knownRollback
            && Delegated.IsEmptyFor(_dots.Replica) ? seal : null;

    private Instant LatestRollback => node.View?.Rings?.RollbackDetectedAt ?? default;

    private bool HasStoreFailed => node.Store.FailedTransactions != _knownFailures;

    /// <summary>Defers a write until the other owners have confirmed a lease sealed before the last restart.</summary>
    /// <returns>False if the write can proceed now.</returns>
    public bool TryDefer(NodeId from, Message write, Instant now, Effects effects)
    {
        if (_leaseCheck.IsDecided) return false;
        if (!_leaseCheck.HasBegun)
        {
            if (node.Store.Lease(node.Partition) is not { IsSealed: true } lease) _leaseCheck.Skip();
            else _leaseCheck.Begin(
                node.View, node.Partition, lease, new RequestId(random.Next() | 1), now + node.Settings.ReplicaTimeout, effects);
            EndIfUnconfirmed(effects);
            if (_leaseCheck.IsDecided) return false;
        }

        _deferred.Enqueue((from, write));
        return true;
    }

    /// <summary>Returns the oldest deferred write once the lease check is decided, otherwise null.</summary>
    public (NodeId From, Message Write)? TakeDeferredWrite(Effects effects)
    {
        if (!HasDeferredWrites || !_leaseCheck.IsDecided) return null;
        EndIfUnconfirmed(effects);
        return _deferred.Dequeue();
    }

    public void OnLeaseReply(NodeId from, LeaseReply reply) =>
        _leaseCheck.OnReply(from, reply, node.Store.Lease(node.Partition)?.LeasedUpTo ?? 0);

    public void OnTime(Instant now) => _leaseCheck.OnTime(now);

    /// <summary>Starts a new generation if the store has failed or was rolled back since the last dot.</summary>
    /// <remarks>
    /// Other nodes may hold writes that the local store failed to keep, and the rolled-back row would claim their dots
    /// with its next write. In a new generation it claims none of them, and a counter starts a new entry.
    /// </remarks>
    public void EndAfterLoss(Effects effects)
    {
        if (LatestRollback != _knownRollback)
        {
            Dots.EndAfterRollback(LatestRollback, effects);
            _knownRollback = LatestRollback;
        }

        if (!HasStoreFailed) return;
        _knownFailures = node.Store.FailedTransactions;
        Dots.End("a store transaction failed", effects);
    }

    /// <summary>Records a dot that is handed to another node instead of being written here.</summary>
    public void Delegate(Key key, Dot dot, Effects effects, int limit = DelegatedDots.Limit)
    {
        // The dot remains safe to use, because a generation that has ended claims no more dots.
        if (!Delegated.TryAdd(key, dot, limit))
            Dots.End("too many dots issued to other nodes or clients were never written", effects);
    }

    private void EndIfUnconfirmed(Effects effects)
    {
        if (_leaseCheck.TakeFailure() is { } reason) Dots.End(reason, effects);
    }
}
