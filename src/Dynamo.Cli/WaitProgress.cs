namespace Dynamo.Cli;

/// <summary>Prints the phase of a long wait every few seconds. It is thread-safe.</summary>
/// <param name="output">The destination.</param>
/// <param name="activity">Describes work whose counts move more often than those of the phase; null for none.</param>
internal sealed class WaitProgress(TextWriter output, Func<CancellationToken, Task<string>>? activity = null)
{
    private const int IntervalSeconds = 5;

    private readonly long _began = Time.GetTimestamp();
    private long _interval;

    private long Seconds => (long)Time.GetElapsedTime(_began).TotalSeconds;

    public void Report(string phase)
    {
        if (IsDue()) output.WriteLine($"Waiting ({Seconds} s): {phase}");
    }

    /// <summary>Reports the phase, and the activity.</summary>
    public async Task Report(string phase, CancellationToken cancel)
    {
        if (!IsDue()) return;
        var work = activity is null ? "" : await activity(cancel);
        output.WriteLine($"Waiting ({Seconds} s): {phase} {work}".TrimEnd());
    }

    private bool IsDue() => Seconds / IntervalSeconds is var now && Interlocked.Exchange(ref _interval, now) != now;
}
