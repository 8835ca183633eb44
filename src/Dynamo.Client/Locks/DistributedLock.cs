namespace Dynamo.Client;

/// <summary>A mutual-exclusion lock in a consistent bucket. Thread-safe, not reentrant and not fair.</summary>
/// <remarks>
/// <code>
/// await using var held = await dynamo.CreateLock(bucket, "report").AcquireAsync();
/// await WriteReport(held.FencingToken, held.Lost);
/// </code>
/// The holder rewrites the lock's key periodically. A contender takes the lock over once the key has been unchanged for
/// the holder's whole <see cref="LockOptions.Duration"/>. Clients and nodes measure only elapsed time, so their clocks
/// need not be synchronized, but must run at about the same rate.
/// </remarks>
public class DistributedLock
{
    private const int MaxWritesPerAttempt = 3;
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);
    private readonly ILockStore _store;
    private readonly LockOptions _options;
    private readonly LockReleaser _releaser;
    private readonly Lock _gate = new();

    // The other holder's latest write, and the timestamp at which this instance first saw it.
    private (LockRecord? Record, long Since) _observed;

    /// <summary>Creates a test double, which must override <see cref="TryAcquireAsync"/>.</summary>
    protected DistributedLock()
        : this(null!, new LockOptions())
    {
    }

    internal DistributedLock(ILockStore store, LockOptions options)
    {
        _store = store;
        _options = options;
        _releaser = new LockReleaser(store, options);
    }

    /// <summary>Acquires the lock, waiting for as long as it is held or the cluster is unavailable.</summary>
    /// <param name="cancellationToken">Ends the wait. It has no effect on a lock that has been acquired.</param>
    /// <returns>The handle, which renews the lock until it is disposed.</returns>
    /// <exception cref="DynamoException">The bucket does not exist or is not consistent.</exception>
    /// <exception cref="FormatException">The key holds a value that is not a lock.</exception>
    public virtual async Task<LockHandle> AcquireAsync(CancellationToken cancellationToken = default)
    {
        var interval = _options.EffectiveRenewalInterval;
        if (interval > MaxPollInterval) interval = MaxPollInterval;
        while (true)
        {
            try
            {
                if (await TryAcquireAsync(cancellationToken).ConfigureAwait(false) is { } handle) return handle;
            }
            catch (DynamoException fault) when (IsRetryable(fault))
            {
                // The next attempt recognizes a write of this one that took effect.
            }

            await Task.Delay(_options.Jittered(interval), _options.TimeProvider, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Attempts to acquire the lock without waiting for its holder.</summary>
    /// <remarks>
    /// It takes over a lock that has not been renewed for its duration. If the attempt fails or is cancelled, whatever
    /// it has written is deleted in the background.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on a lock that has been acquired.</param>
    /// <returns>The handle, which renews the lock until it is disposed, or null if it was not acquired.</returns>
    /// <exception cref="DynamoException">A request failed, or the bucket is not consistent.</exception>
    /// <exception cref="FormatException">The key holds a value that is not a lock.</exception>
    public virtual async Task<LockHandle?> TryAcquireAsync(CancellationToken cancellationToken = default)
    {
        if (_store is null) throw new NotSupportedException($"A test double must override {nameof(TryAcquireAsync)}.");

        // A failed write does not mean that the lock is held: the key may have changed because it was released.
        for (var writes = 0; writes < MaxWritesPerAttempt; writes++)
        {
            var current = await _store.Read(cancellationToken).ConfigureAwait(false);
            if (current.Record is { } holder && !IsAbandoned(holder, current.Age)) return null;
            if (await TryWrite(current.Version, cancellationToken).ConfigureAwait(false) is { } handle) return handle;
        }

        return null;
    }

    /// <summary>Returns whether a failed request may succeed if the same client repeats it.</summary>
    internal static bool IsRetryable(Exception fault) =>
        fault is DynamoException { IsTransient: true, Outcome: var outcome }
        && !ReferenceEquals(outcome, RequestRouter.Stopped);

    // The condition is the version that was judged to be free, so a renewal since then makes the write fail.
    private async Task<LockHandle?> TryWrite(string version, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var record = new LockRecord(Guid.NewGuid(), 0, _options.Duration, _options.Owner);
        var sentAt = _options.TimeProvider.GetTimestamp();
        var write = _store.CompareAndSet(version, record);
        try
        {
            var written = await write.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (!written.IsApplied) return null;
            // After a pause of this process, the lock might be lost before its first renewal.
            if (_options.TimeProvider.GetElapsedTime(sentAt) <= _options.RequestTimeout)
                return new LockHandle(_store, _options, _releaser, record, written, sentAt);
        }
        catch (DynamoException)
        {
            _ = _releaser.Undo(record.Id, write);
            throw;
        }
        catch (OperationCanceledException)
        {
            // The caller may be about to dispose the client, which would leave the record behind.
            await _releaser.Undo(record.Id, write)
                .WaitAsync(_options.UndoWait, _options.TimeProvider, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        _ = _releaser.Undo(record.Id, write);
        return null;
    }

    // The holder counts from before it sent its write. The nodes count from after they received that write, and this
    // instance from after it read it. So the holder always gives up first, whatever the latencies are.
    private bool IsAbandoned(LockRecord holder, TimeSpan age)
    {
        if (age >= holder.Duration || _releaser.IsReleasing(holder.Id)) return true;

        // Nodes below protocol level 7 report no age, and nodes that have restarted report too little.
        lock (_gate)
        {
            if (holder != _observed.Record) _observed = (holder, _options.TimeProvider.GetTimestamp());
            return _options.TimeProvider.GetElapsedTime(_observed.Since) >= holder.Duration;
        }
    }
}
