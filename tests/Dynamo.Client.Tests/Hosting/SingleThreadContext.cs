using System.Collections.Concurrent;

namespace Dynamo.Hosting.Tests;

/// <summary>
/// A single-threaded <see cref="SynchronizationContext"/>, like that of a Blazor circuit or a UI. Blocking on a
/// continuation that is posted to it deadlocks.
/// </summary>
internal sealed class SingleThreadContext : SynchronizationContext
{
    private readonly BlockingCollection<Action> _work = [];

    private SingleThreadContext()
    {
    }

    /// <summary>A description of the first continuation posted to the context, if any.</summary>
    private string? Posted { get; set; }

    public override void Post(SendOrPostCallback d, object? state)
    {
        Posted ??= $"{state}";
        _work.Add(() => d(state));
    }

    /// <summary>Runs an action on such a thread. Fails the test if it would deadlock.</summary>
    public static async Task Run(Action action)
    {
        var context = new SingleThreadContext();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = new Thread(() =>
        {
            SetSynchronizationContext(context);
            try
            {
                action();
                done.SetResult();
            }
            catch (Exception fault)
            {
                done.SetException(fault);
            }
        })
        {
            IsBackground = true,
        };
        thread.Start();
        // Posted work never runs while the thread is busy, so a single continuation is enough to deadlock.
        while (!done.Task.IsCompleted && context.Posted is null) await Task.WhenAny(done.Task, Task.Delay(20));
        Assert.True(context.Posted is null, $"{context.Posted} was posted to the thread that is blocked on it.");
        await done.Task;
    }
}
