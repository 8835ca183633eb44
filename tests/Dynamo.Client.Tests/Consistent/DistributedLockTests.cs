using System.Globalization;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>The lock's timing and failure handling, with fake time and a key in memory.</summary>
public sealed class DistributedLockTests
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(20), Step = TimeSpan.FromMilliseconds(500);
    private readonly FakeTimeProvider _time = new();
    private readonly Register _key = new();
    private readonly Connection _connection;
    private readonly DistributedLock _lock, _rival;

    public DistributedLockTests()
    {
        _connection = new Connection(_key);
        _lock = new DistributedLock(_connection, new LockOptions { Duration = Duration, TimeProvider = _time });
        // The rival's own duration is shorter, and must not matter.
        _rival = new DistributedLock(new Connection(_key), new LockOptions { Duration = Step * 2, TimeProvider = _time });
    }

    private enum Fault
    {
        None,
        Unreachable,
        ResponseLost,
    }

    [Fact]
    public async Task A_renewed_lock_excludes_others_until_it_is_released()
    {
        var held = (await _lock.TryAcquireAsync())!;
        Assert.Null(await _lock.TryAcquireAsync());
        Assert.Null(await RivalWithin(Duration * 5));
        Assert.True(held.IsHeld && !held.Lost.IsCancellationRequested);
        await held.ReleaseAsync();
        Assert.True(!held.IsHeld && held.Lost.IsCancellationRequested);
        var next = (await _rival.TryAcquireAsync())!;
        Assert.True(next.FencingToken > held.FencingToken);
        await held.DisposeAsync();
        Assert.NotNull(_key.Record);
    }

    [Fact]
    public async Task An_isolated_holder_is_cancelled_a_quarter_of_the_duration_before_the_takeover()
    {
        var held = (await _lock.TryAcquireAsync())!;
        _connection.Fault = Fault.Unreachable;
        Assert.Null(await RivalWithin((Duration * 0.75) - Step));
        Assert.False(held.Lost.IsCancellationRequested);
        _time.Advance(Step);
        Assert.True(held.Lost.IsCancellationRequested && !held.IsHeld);

        // Releasing a lost lock must not shorten the time that its work has to stop.
        _connection.Fault = Fault.None;
        await held.ReleaseAsync();
        Assert.Null(await RivalWithin((Duration * 0.25) - Step));
        Assert.True((await RivalWithin(Step))!.FencingToken > held.FencingToken);
    }

    [Fact]
    public async Task A_slow_renewal_counts_from_when_it_was_sent()
    {
        var held = (await _lock.TryAcquireAsync())!;
        var response = _connection.Response = new TaskCompletionSource();
        _time.Advance(Duration * 0.1);
        _connection.Fault = Fault.Unreachable;
        _time.Advance(Duration * 0.6);
        await Task.Run(response.SetResult);
        _time.Advance((Duration * 0.15) - Step);
        Assert.True(held.IsHeld);
        _time.Advance(Step);
        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_renewal_with_an_unknown_outcome_prevents_neither_renewal_nor_release(bool isRenewedAgain)
    {
        var held = (await _lock.TryAcquireAsync())!;
        _connection.Fault = Fault.ResponseLost;
        Assert.Null(await RivalWithin(Duration / 2));
        _connection.Fault = Fault.None;
        if (isRenewedAgain) Assert.Null(await RivalWithin(Duration * 2));
        Assert.True(held.IsHeld);
        await held.ReleaseAsync();
        Assert.Null(_key.Record);
    }

    [Fact]
    public async Task An_acquisition_with_an_unknown_outcome_does_not_block_the_next_attempt()
    {
        _connection.Fault = Fault.ResponseLost;
        await Assert.ThrowsAsync<DynamoException>(() => _lock.TryAcquireAsync());
        _connection.Fault = Fault.None;
        Assert.Null(await _rival.TryAcquireAsync());
        Assert.NotNull(await _lock.TryAcquireAsync());
    }

    [Fact]
    public async Task An_acquisition_that_is_acknowledged_too_late_returns_no_handle()
    {
        var response = _connection.Response = new TaskCompletionSource();
        var attempt = _lock.TryAcquireAsync();
        _time.Advance(Duration);
        response.SetResult();
        Assert.Null(await attempt);
    }

    [Fact]
    public async Task The_next_renewal_notices_that_the_key_was_deleted()
    {
        var held = (await _lock.TryAcquireAsync())!;
        (_key.Record, _key.Version) = (null, _key.Version + 1);
        _time.Advance(Duration * 0.1);
        Assert.True(held.Lost.IsCancellationRequested);
        Assert.Null(_key.Record);
    }

    [Fact]
    public async Task A_waiter_outlasts_an_outage_and_can_be_cancelled()
    {
        _connection.Fault = Fault.Unreachable;
        using var cancel = new CancellationTokenSource();
        var (cancelled, waiting) = (_lock.AcquireAsync(cancel.Token), _lock.AcquireAsync());
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        _connection.Fault = Fault.None;
        _time.Advance(Step);
        Assert.True((await waiting).IsHeld);
    }

    // Lets the rival try now and after each step of the given time.
    private async Task<LockHandle?> RivalWithin(TimeSpan time)
    {
        for (var left = time; ; left -= Step)
        {
            var handle = await _rival.TryAcquireAsync();
            if (handle is not null || left <= TimeSpan.Zero) return handle;
            _time.Advance(Step);
        }
    }

    private sealed class Register
    {
        public LockRecord? Record { get; set; }

        public long Version { get; set; }

        public string VersionText => Version.ToString(CultureInfo.InvariantCulture);
    }

    private sealed class Connection(Register key) : ILockStore
    {
        public Fault Fault { get; set; }

        /// <summary>Holds back the response to a write that has been applied.</summary>
        public TaskCompletionSource? Response { get; set; }

        public Task<DynamoEntry<LockRecord>> Read(CancellationToken cancellationToken) => Fault == Fault.Unreachable
            ? throw Timeout(mayTakeEffect: false)
            : Task.FromResult(new DynamoEntry<LockRecord>("k", key.Record) { Version = key.VersionText });

        public async Task<ConditionalResult> CompareAndSet(
            string version, LockRecord? record, CancellationToken cancellationToken)
        {
            if (Fault == Fault.Unreachable) throw Timeout(mayTakeEffect: false);
            if (version != key.VersionText) return new ConditionalResult(null, 0);
            (key.Record, key.Version) = (record, key.Version + 1);
            var result = new ConditionalResult(key.VersionText, key.Version);
            if (Response is { } response) await response.Task.ConfigureAwait(false);
            return Fault == Fault.ResponseLost ? throw Timeout(mayTakeEffect: true) : result;
        }

        private static DynamoException Timeout(bool mayTakeEffect) =>
            new(Key.Of("locks", "k"), new TimedOut(QuorumKind.PW, 2, 0, mayTakeEffect));
    }
}
