namespace Dynamo.DynamoDb;

/// <summary>A FIFO semaphore whose waiters resume through <see cref="TableRuntime"/>. It is thread-safe.</summary>
/// <param name="count">The most tasks that run at once.</param>
internal sealed class TaskSlots(int count)
{
    private readonly Lock _lock = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private int _free = count;

    /// <summary>Runs a task once a slot is free, unless it has been canceled by then.</summary>
    public async Task Run(Func<Task> work, CancellationToken cancel)
    {
        await Enter().ConfigureAwait(false);
        try
        {
            cancel.ThrowIfCancellationRequested();
            await work().ConfigureAwait(false);
        }
        finally
        {
            Leave();
        }
    }

    private Task Enter()
    {
        lock (_lock)
        {
            if (_free > 0)
            {
                _free--;
                return Task.CompletedTask;
            }

            var turn = new TaskCompletionSource();
            _waiting.Enqueue(turn);
            return turn.Task;
        }
    }

    private void Leave()
    {
        lock (_lock)
        {
            if (_waiting.TryDequeue(out var next)) TableRuntime.Current.Post(next.SetResult);
            else _free++;
        }
    }
}
