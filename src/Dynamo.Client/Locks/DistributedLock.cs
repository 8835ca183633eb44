namespace Dynamo.Client;

/// <summary>A mutual-exclusion lock in a consistent bucket. Thread-safe, not reentrant and not fair.</summary>
/// <remarks>
/// <code>
/// await using var held = await dynamo.CreateLock(bucket, "report").AcquireAsync();
/// await WriteReport(held.FencingToken, held.Lost);
/// </code>
/// The holder rewrites the lock's key periodically. A contender takes the lock over once it has seen the same write for
/// the holder's whole <see cref="LockOptions.Duration"/>. Each side measures only elapsed time on its own clock, so the
/// clients' clocks need not be synchronized, but must run at about the same rate.
/// </remarks>
public sealed class DistributedLock
{
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);
    private readonly ILockStore _store;
    private readonly LockOptions _options;
    private readonly Lock _gate = new();

    // The other holder's latest write, and the timestamp at which this instance first saw it.
    private (LockRecord? Record, long Since) _observed;

    // The last acquisition that may have been stored although no handle was returned for it.
    private Guid _unconfirmed;

    internal DistributedLock(ILockStore store, LockOptions options) => (_store, _options) = (store, options);

    /// <summary>Acquires the lock, waiting for as long as it is held or the cluster is unavailable.</summary>
    /// <param name="cancellationToken">Ends the wait. It has no effect on a lock that has been acquired.</param>
    /// <returns>The handle, which renews the lock until it is disposed.</returns>
    /// <exception cref="DynamoException">The bucket does not exist or is not consistent.</exception>
    /// <exception cref="FormatException">The key holds a value that is not a lock.</exception>
    public async Task<LockHandle> AcquireAsync(CancellationToken cancellationToken = default)
    {
        var interval = _options.EffectiveRenewalInterval;
        if (interval > MaxPollInterval) interval = MaxPollInterval;
        while (true)
        {
            try
            {
                if (await TryAcquireAsync(cancellationToken).ConfigureAwait(false) is { } handle) return handle;
            }
            catch (DynamoException fault)
                when (fault.IsTransient && !ReferenceEquals(fault.Outcome, RequestRouter.Stopped))
            {
                // The next attempt recognizes a write of this one that took effect.
            }

            var jitter = (1 + Random.Shared.NextDouble()) / 2;
            await Task.Delay(interval * jitter, _options.TimeProvider, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Attempts to acquire the lock without waiting for its holder.</summary>
    /// <remarks>
    /// To take over an abandoned lock, call this method again on the same instance after the lock's duration. A new
    /// instance succeeds at once only after the key has expired, five minutes later than that.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on a lock that has been acquired.</param>
    /// <returns>The handle, which renews the lock until it is disposed, or null if it was not acquired.</returns>
    /// <exception cref="DynamoException">A request failed, or the bucket is not consistent.</exception>
    /// <exception cref="FormatException">The key holds a value that is not a lock.</exception>
    public async Task<LockHandle?> TryAcquireAsync(CancellationToken cancellationToken = default)
    {
        var current = await _store.Read(cancellationToken).ConfigureAwait(false);
        if (current.Value is { } holder && !IsAbandoned(holder)) return null;

        var record = new LockRecord(Guid.NewGuid(), 0, _options.Duration, _options.Owner);
        var sentAt = _options.TimeProvider.GetTimestamp();
        try
        {
            var written = await _store.CompareAndSet(current.Version, record, cancellationToken).ConfigureAwait(false);
            if (!written.IsApplied) return null;
            // After a pause of this process, the lock might be lost before its first renewal.
            if (_options.TimeProvider.GetElapsedTime(sentAt) <= _options.RequestTimeout)
                return new LockHandle(_store, _options, record, written, sentAt);
            MarkUnconfirmed(record);
            return null;
        }
        catch (Exception fault) when (fault is DynamoException { MayTakeEffect: true } or OperationCanceledException)
        {
            MarkUnconfirmed(record);
            throw;
        }
    }

    private void MarkUnconfirmed(LockRecord record)
    {
        lock (_gate) _unconfirmed = record.Id;
    }

    // The holder counts from before it sent its write, and this instance from after it read that write. So the holder
    // always gives up first, whatever the latencies are.
    private bool IsAbandoned(LockRecord holder)
    {
        lock (_gate)
        {
            if (holder.Id == _unconfirmed) return true;
            if (holder != _observed.Record) _observed = (holder, _options.TimeProvider.GetTimestamp());
            return _options.TimeProvider.GetElapsedTime(_observed.Since) >= holder.Duration;
        }
    }
}
