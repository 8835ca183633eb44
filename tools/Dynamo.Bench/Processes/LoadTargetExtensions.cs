using System.Diagnostics;

namespace Dynamo.Bench.Processes;

/// <summary>Detects background work in the servers under load from their CPU time.</summary>
internal static class LoadTargetExtensions
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250), MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>Waits up to five seconds until the servers have finished the work that a load left behind.</summary>
    public static async Task WhenIdle(this ILoadTarget servers, CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        while (await servers.IsBusy(cancel))
            if (Stopwatch.GetElapsedTime(began) > MaxWait) return;
    }

    /// <summary>Watches the servers briefly and returns whether they used more than a quarter of a core.</summary>
    public static async Task<bool> IsBusy(this ILoadTarget servers, CancellationToken cancel)
    {
        var before = servers.Processor;
        await Task.Delay(Interval, cancel);
        return servers.Processor - before > Interval / 4;
    }
}
