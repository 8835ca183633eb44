using System.Diagnostics;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>The latencies and errors of the operations that began in one interval. Not thread-safe.</summary>
internal sealed class LoadTally
{
    private readonly LatencyHistogram _gets = new(), _puts = new();
    private readonly SortedDictionary<string, long> _errors = new(StringComparer.Ordinal);

    private long _lastSuccess;
    private TimeSpan _longestPause;

    /// <summary>Records a successful operation.</summary>
    public void Record(BenchOperation step, TimeSpan took)
    {
        (step == BenchOperation.Get ? _gets : _puts).Record(took);
        var now = Stopwatch.GetTimestamp();
        if (_lastSuccess != 0 && Stopwatch.GetElapsedTime(_lastSuccess, now) is var pause && pause > _longestPause) _longestPause = pause;
        _lastSuccess = now;
    }

    /// <summary>Records a failed operation.</summary>
    public void Fail(string error) => _errors[error] = _errors.GetValueOrDefault(error) + 1;

    /// <summary>Summarizes the tally for an interval of the given length.</summary>
    public LoadCounts Over(TimeSpan time)
    {
        var all = new LatencyHistogram();
        all.Add(_gets);
        all.Add(_puts);
        return new LoadCounts(
            Math.Round(time.TotalSeconds, 3), Math.Round(all.Count / time.TotalSeconds, 1), Of(all), Of(_gets), Of(_puts), _errors)
        {
            LongestPauseMs = Round(_longestPause),
        };
    }

    private static LoadLatencies? Of(LatencyHistogram seen)
    {
        return seen.Count == 0 ? null : new LoadLatencies(
            seen.Count, Round(seen.Mean), At(0.5), At(0.99), At(0.999), Round(seen.Max))
        {
            P90Ms = At(0.9),
        };

        double At(double share) => Round(seen.Percentile(share));
    }

    private static double Round(TimeSpan span) => Math.Round(span.TotalMilliseconds, 3);
}
