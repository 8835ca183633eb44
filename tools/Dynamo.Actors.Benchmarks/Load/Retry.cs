using System.Diagnostics;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>Retries unmeasured requests while a cluster starts.</summary>
internal static class Retry
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1), Delay = TimeSpan.FromMilliseconds(200);

    /// <summary>Repeats a request until it succeeds. After a minute, its exception is passed on.</summary>
    public static async Task Run(Func<Task> request)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await request();
                return;
            }
            catch (Exception) when (Stopwatch.GetElapsedTime(began) < Limit)
            {
                await Task.Delay(Delay);
            }
        }
    }
}
