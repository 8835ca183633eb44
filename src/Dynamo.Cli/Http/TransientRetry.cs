namespace Dynamo.Cli.Http;

/// <summary>Retries transient failures, such as a restarting or overloaded node, with exponential backoff.</summary>
/// <param name="maxBackoff">The total backoff time after which to give up.</param>
/// <param name="attemptTimeout">The timeout of each attempt; null for two minutes.</param>
internal sealed class TransientRetry(TimeSpan maxBackoff, TimeSpan? attemptTimeout = null)
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(100), MaxDelay = TimeSpan.FromSeconds(5), DefaultAttemptTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Returns the result of the first successful attempt.</summary>
    /// <exception cref="CommandFailure">The error is permanent, or every attempt failed.</exception>
    public async Task<T> Try<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancel)
    {
        var wait = InitialDelay;
        for (var waited = TimeSpan.Zero; ; waited += wait, wait = wait * 2 > MaxDelay ? MaxDelay : wait * 2)
        {
            using var timeout = TimeoutAfter(attemptTimeout ?? DefaultAttemptTimeout, cancel);
            try
            {
                return await work(timeout.Token);
            }
            catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable && waited < maxBackoff)
            {
            }
            catch (Exception fault) when (fault is HttpRequestException or IOException or OperationCanceledException && !cancel.IsCancellationRequested)
            {
                // The response was interrupted or timed out.
                if (waited >= maxBackoff) throw new CommandFailure(ExitCode.Unreachable, $"The response was interrupted on every attempt: {fault.Message}");
            }

            await Task.Delay(wait, Time, cancel);
        }
    }
}
