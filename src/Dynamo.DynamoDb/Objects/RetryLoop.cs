namespace Dynamo.DynamoDb;

/// <summary>Repeats one request of a job, so that a brief fault does not make a long step begin again.</summary>
internal static class RetryLoop
{
    /// <summary>The usual limit, which covers the restart of a node.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private const int MinAttempts = 3, DelayStepMs = 100, MaxDelayMs = 1000;

    /// <summary>Waits briefly. A canceled delay would resume on the thread pool, outside the simulator.</summary>
    public static Task Pause(TimeProvider time, TimeSpan pause, CancellationToken cancel) =>
        cancel.IsCancellationRequested
            ? Task.FromCanceled(cancel)
            : Task.Delay(pause, time, CancellationToken.None).WaitAsync(cancel);

    /// <summary>Returns the first result of a request.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="request">The request.</param>
    /// <param name="limitOf">Returns how long to retry an error: zero for twice, or null for not at all.</param>
    /// <param name="cancel">Stops the attempts.</param>
    public static async Task<T> Run<T>(
        TimeProvider time, Func<Task<T>> request, Func<Exception, TimeSpan?> limitOf, CancellationToken cancel)
    {
        var startedAt = time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            cancel.ThrowIfCancellationRequested();
            try
            {
                return await request();
            }
            catch (Exception error)
                when (limitOf(error) is { } limit && (attempt < MinAttempts || time.GetElapsedTime(startedAt) < limit))
            {
                await Pause(time, TimeSpan.FromMilliseconds(Math.Min(attempt * DelayStepMs, MaxDelayMs)), cancel);
            }
        }
    }
}
