namespace Dynamo.DynamoDb;

/// <summary>Stops work that a user has canceled, even while it retries a request or waits for a response.</summary>
internal static class Interruption
{
    /// <summary>Runs work, and checks every few seconds whether it is still wanted.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="whyCanceled">Returns the exception with which to end the work, or null. It may fail.</param>
    /// <param name="work">The work, which must pass its token to everything that it waits for.</param>
    /// <param name="cancel">The token that stops the node's jobs.</param>
    public static async Task<T> Run<T>(
        TimeProvider time, Func<Task<Exception?>> whyCanceled, Func<CancellationToken, Task<T>> work,
        CancellationToken cancel)
    {
        using var source = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var running = work(source.Token);
        Exception? reason = null;
        while (reason is null && !running.IsCompleted)
        {
            Task wait = running.WaitAsync(JobPoll.Every, time, CancellationToken.None);
            await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (running.IsCompleted) break;
            var check = whyCanceled();
            await ((Task)check).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (check.IsCompletedSuccessfully) reason = await check;
        }

#pragma warning disable CA1849 // CancelAsync resumes the work on the thread pool, outside the simulator.
        if (reason is not null) source.Cancel();
#pragma warning restore CA1849
        try
        {
            return await running;
        }
        catch (OperationCanceledException) when (reason is not null)
        {
            throw reason;
        }
    }

    /// <inheritdoc cref="Run{T}"/>
    public static Task Run(
        TimeProvider time, Func<Task<Exception?>> whyCanceled, Func<CancellationToken, Task> work,
        CancellationToken cancel) => Run(
        time, whyCanceled,
        async token =>
        {
            await work(token);
            return true;
        },
        cancel);
}
