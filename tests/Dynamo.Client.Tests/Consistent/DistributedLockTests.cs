using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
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
        ResponseLostThenUnreachable,
        WriteDelayed,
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
        _connection.Fault = Fault.ResponseLostThenUnreachable;
        await Assert.ThrowsAsync<DynamoException>(() => _lock.TryAcquireAsync());
        _connection.Fault = Fault.None;
        Assert.Null(await _rival.TryAcquireAsync());
        var held = (await _lock.TryAcquireAsync())!;

        // The first attempt is still being undone, which must not affect the second.
        Assert.Null(await RivalWithin(Duration * 4));
        Assert.True(held.IsHeld);
    }

    [Fact]
    public async Task A_write_that_is_applied_after_its_acquisition_has_failed_is_deleted()
    {
        _connection.Fault = Fault.WriteDelayed;
        await Assert.ThrowsAsync<DynamoException>(() => _lock.TryAcquireAsync());
        _connection.Fault = Fault.None;
        _time.Advance(Step * 4);
        _connection.ApplyDelayedWrite();
        Assert.NotNull(_key.Record);
        await AdvanceUntilFree();
    }

    [Fact]
    public async Task A_cancelled_acquisition_frees_the_lock_before_it_throws()
    {
        var response = _connection.Response = new TaskCompletionSource();
        using var cancel = new CancellationTokenSource();
        var attempt = _lock.AcquireAsync(cancel.Token);
        await cancel.CancelAsync();
        Assert.NotNull(_key.Record);
        response.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => attempt);
        Assert.Null(_key.Record);
    }

    [Fact]
    public async Task An_acquisition_that_is_acknowledged_too_late_is_written_again()
    {
        var response = _connection.Response = new TaskCompletionSource();
        var attempt = _lock.TryAcquireAsync();
        var late = _key.Version;
        _time.Advance(Duration);
        response.SetResult();
        Assert.True(await attempt is { IsHeld: true } held && held.FencingToken > late);
    }

    [Fact]
    public async Task A_release_is_retried_until_it_succeeds()
    {
        var held = (await _lock.TryAcquireAsync())!;
        _connection.Fault = Fault.Unreachable;
        var release = held.ReleaseAsync();
        _time.Advance(Step);
        _connection.Fault = Fault.None;
        await AdvanceUntilFree();
        await release;
        Assert.Empty(_connection.Unreleased);
    }

    [Fact]
    public async Task A_release_that_keeps_failing_is_reported_and_continues_in_the_background()
    {
        var held = (await _lock.TryAcquireAsync())!;
        _connection.Fault = Fault.Unreachable;
        var release = held.ReleaseAsync();
        await AdvanceUntil("the release fails", () => release.IsCompleted);
        await Assert.ThrowsAsync<DynamoException>(() => release);
        await held.DisposeAsync();
        await Eventually("the failure is logged", () => !_connection.Unreleased.IsEmpty);
        _connection.Fault = Fault.None;
        await AdvanceUntilFree();
        Assert.Single(_connection.Unreleased);
    }

    [Fact]
    public async Task A_repeated_release_does_not_delete_the_next_holders_record()
    {
        var held = (await _lock.TryAcquireAsync())!;
        _connection.Fault = Fault.ResponseLostThenUnreachable;
        var release = held.ReleaseAsync();
        Assert.NotNull(await _rival.TryAcquireAsync());
        _connection.Fault = Fault.None;
        await AdvanceUntil("the release ends", () => release.IsCompleted);
        await release;
        Assert.NotNull(_key.Record);
    }

    [Fact]
    public async Task The_first_attempt_takes_over_once_the_nodes_report_the_holders_duration_as_the_age()
    {
        await _lock.TryAcquireAsync();
        _key.Age = Duration - TimeSpan.FromTicks(1);
        Assert.Null(await _rival.TryAcquireAsync());
        _key.Age = Duration;
        Assert.NotNull(await _rival.TryAcquireAsync());
    }

    [Fact]
    public void The_record_has_the_format_of_version_0_4()
    {
        const string json =
            """{"id":"0f8fad5b-d9cb-469f-a165-70867728950e","renewal":3,"duration":"00:00:20","owner":"web:7"}""";
        var record = new LockRecord(Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e"), 3, Duration, "web:7");
        var value = record.ToValue();
        Assert.Equal((json, "application/json"), (Encoding.UTF8.GetString(value.Body.Span), value.ContentType));
        Assert.Equal(record, LockRecord.Parse(Key.Of("locks", "k"), value));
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

    private Task AdvanceUntilFree() => AdvanceUntil("the lock is free", () => _key.Record is null);

    private Task AdvanceUntil(string description, Func<bool> condition) => Eventually(description, () =>
    {
        _time.Advance(Step);
        return condition();
    });

    private sealed class Register
    {
        public LockRecord? Record { get; set; }

        public long Version { get; set; }

        public TimeSpan Age { get; set; }

        public string VersionText => Version.ToString(CultureInfo.InvariantCulture);

        public ConditionalResult CompareAndSet(string version, LockRecord? record)
        {
            lock (this)
            {
                if (version != VersionText) return new ConditionalResult(null, 0);
                Record = record;
                Version++;
                return new ConditionalResult(VersionText, Version);
            }
        }

        public LockState Read()
        {
            lock (this) return new LockState(Record, VersionText, Age);
        }
    }

    private sealed class Connection(Register key) : ILockStore
    {
        public Fault Fault { get; set; }

        /// <summary>Holds back the response to a write that has been applied.</summary>
        public TaskCompletionSource? Response { get; set; }

        public Action ApplyDelayedWrite { get; private set; } = static () => Assert.Fail("No write was delayed.");

        public ConcurrentQueue<Exception> Unreleased { get; } = new();

        public Task<LockState> Read(CancellationToken cancellationToken) =>
            Fault == Fault.Unreachable ? throw Timeout(mayTakeEffect: false) : Task.FromResult(key.Read());

        public async Task<ConditionalResult> CompareAndSet(string version, LockRecord? record)
        {
            if (Fault == Fault.Unreachable) throw Timeout(mayTakeEffect: false);
            if (Fault == Fault.WriteDelayed)
            {
                ApplyDelayedWrite = () => key.CompareAndSet(version, record);
                throw Timeout(mayTakeEffect: true);
            }

            var result = key.CompareAndSet(version, record);
            if (!result.IsApplied) return result;
            if (Response is { } response) await response.Task.ConfigureAwait(false);
            if (Fault is not (Fault.ResponseLost or Fault.ResponseLostThenUnreachable)) return result;
            if (Fault == Fault.ResponseLostThenUnreachable) Fault = Fault.Unreachable;
            throw Timeout(mayTakeEffect: true);
        }

        public void ReportUnreleased(Exception fault) => Unreleased.Enqueue(fault);

        private static DynamoException Timeout(bool mayTakeEffect) =>
            new(Key.Of("locks", "k"), new TimedOut(QuorumKind.PW, 2, 0, mayTakeEffect));
    }
}
