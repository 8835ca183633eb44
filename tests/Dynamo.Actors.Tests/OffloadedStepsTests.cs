using System.Collections.Concurrent;
using Dynamo.Storage;

namespace Dynamo.Actors.Tests;

public sealed class OffloadedStepsTests
{
    private readonly ReadThreads _threads = new(4);
    private readonly ConcurrentQueue<object> _handled = [];

    [Fact]
    public async Task Steps_keep_their_order_on_any_thread()
    {
        var steps = new OffloadedSteps(_handled.Enqueue, _handled.Enqueue);

        for (var i = 0; i < 10_000; i++) steps.Run(i, i % 3 == 0 ? _threads : null);

        await Eventually(() => _handled.Count == 10_000);
        Assert.Equal(Enumerable.Range(0, 10_000), _handled.Cast<int>());
    }

    [Fact]
    public async Task An_offloaded_step_that_throws_is_reported_and_is_the_last()
    {
        var (oneThread, ended) = (new ReadThreads(1), new TaskCompletionSource());
        var steps = new OffloadedSteps(input => _handled.Enqueue((int)input), _handled.Enqueue);

        steps.Run("not a number", oneThread);
        steps.Run(1);
        oneThread.Run(ended.SetResult);

        await ended.Task;
        Assert.IsType<InvalidCastException>(Assert.Single(_handled));
    }
}
