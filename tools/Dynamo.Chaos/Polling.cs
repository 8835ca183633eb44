namespace Dynamo.Chaos;

/// <summary>Waits for conditions of other processes.</summary>
internal static class Polling
{
    /// <summary>Checks a condition every 100 ms, and returns false if it does not hold within the timeout.</summary>
    public static async Task<bool> Until(Func<Task<bool>> condition, TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            while (!await condition()) await Task.Delay(100, limit.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
    }
}
