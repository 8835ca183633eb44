namespace Dynamo.DynamoDb;

/// <summary>Throttles a task of the sweep by pausing after each page, and times its checkpoints.</summary>
/// <remarks>A pause is proportional to the time that the page took, so the sweep slows down under load.</remarks>
/// <param name="time">The clock.</param>
/// <param name="pauseRatio">The length of a pause, as a multiple of the time that the page took.</param>
internal sealed class SweepPace(TimeProvider time, int pauseRatio)
{
    /// <summary>The ratio for work that a user is waiting for.</summary>
    public const int Prompt = 1;

    /// <summary>The ratio for periodic passes, which therefore work for 5% of their time.</summary>
    public const int Routine = 19;

    // Both are well below the lifetime of a claim.
    private static readonly TimeSpan CheckpointEvery = TimeSpan.FromSeconds(2), MaxPause = TimeSpan.FromSeconds(5);

    private long _pageStartedAt = time.GetTimestamp(), _checkpointAt = time.GetTimestamp();

    /// <summary>Pauses after a page. Returns whether it is time to store the progress and renew the claim.</summary>
    public async Task<bool> EndPage(CancellationToken cancel)
    {
        var pause = time.GetElapsedTime(_pageStartedAt) * pauseRatio;
        await Task.Delay(pause < MaxPause ? pause : MaxPause, time, cancel).ConfigureAwait(false);
        _pageStartedAt = time.GetTimestamp();
        if (time.GetElapsedTime(_checkpointAt) < CheckpointEvery) return false;
        _checkpointAt = _pageStartedAt;
        return true;
    }
}
