using System.Collections.Concurrent;
using System.Diagnostics;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Loads;

/// <summary>The outcome of one request.</summary>
/// <param name="Due">The UTC time at which it was scheduled.</param>
/// <param name="Lag">The time by which the load generator sent it late.</param>
/// <param name="Latency">The time from <paramref name="Due"/> to the response or failure.</param>
/// <param name="Error">The node, operation and error, or null on success.</param>
/// <param name="HitKilledNode">Whether it failed at a killed node that was not ready again yet.</param>
internal readonly record struct RequestOutcome(
    DateTime Due, TimeSpan Lag, TimeSpan Latency, string? Error = null, bool HitKilledNode = false)
{
    /// <summary>Times a request from the <see cref="Stopwatch"/> timestamp at which it was due, or from now.</summary>
    public static async Task<RequestOutcome> Of(Func<Task<string?>> request, long? due = null)
    {
        var began = due ?? Stopwatch.GetTimestamp();
        var (lag, now) = (Stopwatch.GetElapsedTime(began), DateTime.UtcNow);
        var error = await request();
        return new RequestOutcome(now - lag, lag, Stopwatch.GetElapsedTime(began), error);
    }
}

/// <summary>The requests that were scheduled during one event. Thread-safe.</summary>
internal sealed class EventRecord
{
    private readonly ConcurrentQueue<RequestOutcome> _outcomes = new();
    private readonly ConcurrentQueue<(DateTime At, string Text)> _notes = new();
    private int _inFlight;

    public bool HasRequestsInFlight => Volatile.Read(ref _inFlight) > 0;

    public int Count => _outcomes.Count;

    public void Add(RequestOutcome outcome) => _outcomes.Enqueue(outcome);

    /// <summary>Adds a request in flight, and returns whether it has succeeded.</summary>
    public async Task<bool> Add(Task<RequestOutcome> request)
    {
        Interlocked.Increment(ref _inFlight);
        Add(await request);
        Interlocked.Decrement(ref _inFlight);
        return (await request).Error is null;
    }

    /// <summary>Returns a quantile of the latencies, in milliseconds.</summary>
    public double Permille(long rank) => _outcomes.Select(static o => o.Latency.TotalMilliseconds).Order()
        .ElementAtOrDefault((int)(((rank * Count) - 1) / 1000));

    /// <summary>Adds a step of the event to the timeline.</summary>
    public void Note(DateTime at, string text) => _notes.Enqueue((at, text));

    /// <summary>Summarizes the event. The latencies include those of failed requests.</summary>
    public Sample ToSample(string name)
    {
        var errors = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var (error, count) in Errors(_outcomes.Where(static o => !o.HitKilledNode))) errors[error] = count;
        var sample = new Sample(
            name, ("requests", Count), ("failed", errors.Values.Sum()), (Sample.P50, Permille(500)),
            (Sample.P99, Permille(990)), (Sample.P999, Permille(999)), ("max_ms", Permille(1000)),
            ("client_max_lag_ms", _outcomes.DefaultIfEmpty().Max(static o => o.Lag.TotalMilliseconds)));
        var atKilledNode = _outcomes.Count(static o => o.HitKilledNode);
        if (atKilledNode > 0) sample = sample.With(("failed_at_killed_node", atKilledNode));
        return sample with { Errors = errors };
    }

    /// <summary>Writes the timeline to a new file in a directory.</summary>
    public Task Save(string directory, string name, CancellationToken cancel)
    {
        var file = FormattableString.Invariant($"{DateTime.UtcNow:HHmmss}-{string.Join('-', name.Split(' ', '/'))}");
        return File.WriteAllLinesAsync(Path.Combine(directory, $"{file}.csv"), ToCsv(), cancel);
    }

    /// <summary>Returns a CSV with one line for each second in which requests were scheduled.</summary>
    public IEnumerable<string> ToCsv()
    {
        yield return "utc,requests,failed,max_ms,client_max_lag_ms,notes";
        var notes = _notes.ToLookup(static note => Second(note.At), static note => note.Text);
        foreach (var second in _outcomes.GroupBy(static o => Second(o.Due)).OrderBy(static group => group.Key))
        {
            var failed = second.Count(static o => o.Error is not null);
            var max = second.Max(static o => o.Latency.TotalMilliseconds);
            var lag = second.Max(static o => o.Lag.TotalMilliseconds);
            var text = string.Join("; ", notes[second.Key].Concat(Errors(second).Select(e => $"{e.Value} {e.Key}")));
            yield return FormattableString.Invariant(
                $"{second.Key:HH:mm:ss},{second.Count()},{failed},{max:0},{lag:0},\"{text.Replace('"', '\'')}\"");
        }
    }

    private static DateTime Second(DateTime time) => time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));

    private static IEnumerable<KeyValuePair<string, int>> Errors(IEnumerable<RequestOutcome> outcomes) =>
        outcomes.Select(static o => o.Error).OfType<string>().CountBy(static error => error);
}
