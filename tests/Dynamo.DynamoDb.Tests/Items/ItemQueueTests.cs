using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class ItemQueueTests
{
    private static readonly Key A = Key.Of("bucket", "a");
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Hour = TimeSpan.FromHours(1);
    private readonly FakeTimeProvider _time = new();
    private readonly ItemQueue _queue;

    public ItemQueueTests() => _queue = new ItemQueue(_time);

    [Fact]
    public async Task A_request_that_times_out_loses_its_place()
    {
        Assert.True(await _queue.Enter(A, Second));
        Assert.True(await _queue.Enter(Key.Of("bucket", "b"), Second));
        var impatient = _queue.Enter(A, Second).AsTask();
        var patient = _queue.Enter(A, Hour).AsTask();

        _time.Advance(Second);
        Assert.False(await impatient);
        Assert.False(patient.IsCompleted);
        _queue.Leave(A);
        Assert.True(await patient);

        _queue.Leave(A);
        Assert.True(await _queue.Enter(A, TimeSpan.Zero));
    }

    [Fact]
    public async Task A_busy_queue_pauses_so_that_other_nodes_can_write()
    {
        await _queue.Enter(A, Hour);
        var waiters = Enumerable.Range(0, 16).Select(_ => _queue.Enter(A, Hour).AsTask()).ToList();
        foreach (var waiter in waiters[..^1])
        {
            _queue.Leave(A);
            Assert.True(await waiter);
        }

        var leftAt = _time.GetTimestamp();
        _queue.Leave(A);

        await Eventually("the last request has its turn", () =>
        {
            if (waiters[^1].IsCompleted) return true;
            _time.Advance(TimeSpan.FromMilliseconds(0.25));
            return false;
        });
        Assert.True(_time.GetElapsedTime(leftAt) >= TimeSpan.FromMilliseconds(1));
    }
}
