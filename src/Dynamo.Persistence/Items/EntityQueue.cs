namespace Dynamo.Persistence;

/// <summary>Runs the operations on each persistence ID one at a time, in the order of their calls.</summary>
/// <remarks>An actor that restarts must recover the writes that its previous instance still has in flight.</remarks>
internal sealed class EntityQueue
{
    private readonly Dictionary<string, Task> _last = [];

    public async Task<T> Run<T>(string id, Func<Task<T>> operation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? previous;
        lock (_last)
        {
            previous = _last.GetValueOrDefault(id);
            _last[id] = done.Task;
        }

        try
        {
            if (previous is not null) await previous.ConfigureAwait(false);
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            lock (_last)
                if (_last[id] == done.Task) _last.Remove(id);
            done.SetResult();
        }
    }

    public Task Run(string id, Func<Task> operation) => Run(id, async () =>
    {
        await operation().ConfigureAwait(false);
        return true;
    });
}
