namespace Dynamo.Client;

/// <summary>One acquisition of a <see cref="DistributedLock"/>, renewed until it is released or lost.</summary>
public sealed class LockHandle : IAsyncDisposable
{
    private readonly ILockStore _store;
    private readonly LockOptions _options;
    private readonly CancellationTokenSource _lost = new();
    private readonly Lock _gate = new();
    private readonly ITimer _renewalTimer, _expiryTimer;
    private State _state = State.Held;

    // The timestamp at which the last acknowledged write was sent.
    private long _confirmedAt;

    // The renewal or release in flight. Only that task uses _record and _version.
    private Task _operation = Task.CompletedTask;
    private LockRecord _record;
    private string _version;

    internal LockHandle(
        ILockStore store, LockOptions options, LockRecord record, ConditionalResult written, long sentAt)
    {
        (_store, _options, _record, _version, _confirmedAt) = (store, options, record, written.Version!, sentAt);
        (FencingToken, Lost) = (written.Revision, _lost.Token);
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
    public long FencingToken { get; }

    /// <summary>A token that is cancelled when the lock may be lost, and when it is released.</summary>
    /// <remarks>
    /// If renewals fail, it is cancelled a quarter of <see cref="LockOptions.Duration"/> before another client can
    /// acquire the lock. A lock that was lost is never regained through this handle.
    /// </remarks>
    public CancellationToken Lost { get; }

    /// <summary>Whether the lock is held. It reads the clock, so it is correct even if a timer is late.</summary>
    public bool IsHeld
    {
        get
        {
            lock (_gate) return _state == State.Held && Remaining > TimeSpan.Zero;
        }
    }

    private TimeSpan Remaining =>
        _options.Validity - _options.TimeProvider.GetElapsedTime(_confirmedAt) is { Ticks: > 0 } left ? left : default;

    /// <summary>Stops the renewals and frees the lock. Calling it again has no further effect.</summary>
    /// <remarks>A lock that was lost is left to expire, because work that it protected may still be stopping.</remarks>
    /// <exception cref="DynamoException">The lock could not be freed, so others must wait for its duration.</exception>
    public Task ReleaseAsync()
    {
        lock (_gate)
        {
            if (_state == State.Held && Remaining == TimeSpan.Zero) End(State.Lost);
            if (_state == State.Held)
            {
                End(State.Released);
                _operation = Delete(after: _operation);
            }

            return _state == State.Released ? _operation : Task.CompletedTask;
        }
    }

    /// <summary>Releases the lock. If that fails, the lock is left to expire.</summary>
    public async ValueTask DisposeAsync() =>
        await ReleaseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void OnRenewalDue()
    {
        lock (_gate)
        {
            if (_state == State.Held && Remaining > TimeSpan.Zero && _operation.IsCompleted) _operation = Renew();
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
            var isRenewed = await WriteIfOwned(_record).ConfigureAwait(false);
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

    private async Task Delete(Task after)
    {
        await after.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await WriteIfOwned(null).ConfigureAwait(false);
    }

    // Returns false if the key no longer holds this acquisition.
    private async Task<bool> WriteIfOwned(LockRecord? record)
    {
        while (true)
        {
            var written = await _store.CompareAndSet(_version, record, CancellationToken.None).ConfigureAwait(false);
            if (written.IsApplied)
            {
                _version = written.Version;
                return true;
            }

            // An earlier renewal with an unknown outcome may have changed the version.
            var current = await _store.Read(CancellationToken.None).ConfigureAwait(false);
            if (current.Value?.Id != _record.Id) return false;
            _version = current.Version;
        }
    }
}
