namespace Dynamo.Client;

/// <summary>One acquisition of a <see cref="DistributedLock"/>, renewed until it is released or lost.</summary>
public class LockHandle : IAsyncDisposable
{
    private readonly ILockStore _store;
    private readonly LockOptions _options;
    private readonly LockReleaser _releaser;
    private readonly CancellationTokenSource _lost = new();
    private readonly Lock _gate = new();
    private readonly ITimer _renewalTimer, _expiryTimer;
    private State _state = State.Held;

    // The timestamp at which the last acknowledged write was sent.
    private long _confirmedAt;

    private Task _renewal = Task.CompletedTask, _release = Task.CompletedTask;

    // Only the renewal in flight changes these.
    private LockRecord _record;
    private volatile string _version;

    /// <summary>Creates a test double. Unless its members are overridden, it behaves as a released lock.</summary>
    protected LockHandle()
    {
        // A released handle uses none of these.
        _state = State.Released;
        (_store, _options, _releaser, _record, _version) = (null!, null!, null!, null!, null!);
        _renewalTimer = _expiryTimer = null!;
    }

    internal LockHandle(
        ILockStore store, LockOptions options, LockReleaser releaser, LockRecord record, ConditionalResult written,
        long sentAt)
    {
        _store = store;
        _options = options;
        _releaser = releaser;
        _record = record;
        _version = written.Version!;
        _confirmedAt = sentAt;
        FencingToken = written.Revision;
        Lost = _lost.Token;
        var interval = options.EffectiveRenewalInterval;
        // The callbacks take the gate too, so they cannot run before both timers are assigned.
        lock (_gate)
        {
            _renewalTimer = options.TimeProvider.CreateTimer(_ => OnRenewalDue(), null, interval, interval);
            _expiryTimer =
                options.TimeProvider.CreateTimer(_ => OnExpiryDue(), null, Remaining, Timeout.InfiniteTimeSpan);
        }
    }

    private enum State
    {
        Held,
        Lost,
        Released,
    }

    /// <summary>A number that is greater than that of every earlier acquisition of this lock.</summary>
    /// <remarks>
    /// Send it with each request to the protected resource, which should reject numbers below the highest that it has
    /// seen. Only this protects the resource from a holder that was paused for longer than the lock's duration.
    /// </remarks>
    public virtual long FencingToken { get; }

    /// <summary>A token that is cancelled when the lock may be lost, and when it is released.</summary>
    /// <remarks>
    /// If renewals fail, it is cancelled a quarter of <see cref="LockOptions.Duration"/> before another client can
    /// acquire the lock. A lock that was lost is never regained through this handle.
    /// </remarks>
    public virtual CancellationToken Lost { get; }

    /// <summary>Whether the lock is held. It reads the clock, so it is correct even if a timer is late.</summary>
    public virtual bool IsHeld
    {
        get
        {
            lock (_gate) return _state == State.Held && Remaining > TimeSpan.Zero;
        }
    }

    private TimeSpan Remaining =>
        _options.Validity - _options.TimeProvider.GetElapsedTime(_confirmedAt) is { Ticks: > 0 } left ? left : default;

    /// <summary>Stops the renewals and frees the lock. Calling it again has no further effect.</summary>
    /// <remarks>
    /// Transient failures are retried. If they last for more than ten seconds, the task fails and the retries continue
    /// in the background. A lock that was lost is left to expire, because work that it protected may still be stopping.
    /// </remarks>
    /// <exception cref="DynamoException">The lock was not freed, so others may wait for its duration.</exception>
    public virtual Task ReleaseAsync()
    {
        lock (_gate)
        {
            if (_state == State.Held && Remaining == TimeSpan.Zero) End(State.Lost);
            if (_state == State.Held)
            {
                End(State.Released);
                // A renewal in flight cannot bring the record back, because its condition fails after the delete.
                _release = _releaser.Release(_record.Id, _version);
            }

            return _release;
        }
    }

    /// <summary>Calls <see cref="ReleaseAsync"/>. A failure is logged as a warning instead of being thrown.</summary>
    public async ValueTask DisposeAsync()
    {
        await ReleaseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        GC.SuppressFinalize(this);
    }

    /// <summary>Stops the renewals without freeing the lock, as if this process had crashed.</summary>
    internal void Abandon()
    {
        lock (_gate)
        {
            if (_state == State.Held) End(State.Lost);
        }
    }

    private void OnRenewalDue()
    {
        lock (_gate)
        {
            if (_state == State.Held && Remaining > TimeSpan.Zero && _renewal.IsCompleted) _renewal = Renew();
        }
    }

    private void OnExpiryDue()
    {
        lock (_gate)
        {
            if (_state != State.Held) return;
            if (Remaining is { Ticks: > 0 } left) _expiryTimer.Change(left, Timeout.InfiniteTimeSpan);
            else End(State.Lost);
        }
    }

    private void End(State state)
    {
        _state = state;
        _renewalTimer.Dispose();
        _expiryTimer.Dispose();
        // The token is cancelled at once, but the application's callbacks run on the thread pool, outside the gate.
        _ = _lost.CancelAsync();
    }

    private async Task Renew()
    {
        var sentAt = _options.TimeProvider.GetTimestamp();
        _record = _record with { Renewal = _record.Renewal + 1 };
        try
        {
            var isRenewed = await WriteIfOwned().ConfigureAwait(false);
            lock (_gate)
            {
                if (_state != State.Held) return;
                // IsHeld may already have returned false, so a late acknowledgement does not count.
                if (isRenewed && Remaining > TimeSpan.Zero) _confirmedAt = sentAt;
                else End(State.Lost);
            }
        }
        catch (Exception fault) when (fault is DynamoException or FormatException)
        {
            // The next renewal tries again, and the expiry timer ends the hold if none succeeds.
        }
    }

    // Returns false if the key no longer holds this acquisition.
    private async Task<bool> WriteIfOwned()
    {
        while (true)
        {
            var written = await _store.CompareAndSet(_version, _record).ConfigureAwait(false);
            if (written.IsApplied)
            {
                _version = written.Version;
                return true;
            }

            // An earlier renewal with an unknown outcome may have changed the version.
            var current = await _store.Read(CancellationToken.None).ConfigureAwait(false);
            if (current.Record?.Id != _record.Id) return false;
            _version = current.Version;
        }
    }
}
