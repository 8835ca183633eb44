using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Dynamo.Bench.Figures;
using Dynamo.Cli.Bench;

namespace Dynamo.Bench.Processes;

/// <summary>A fixed-rate HTTP load that puts and then gets new keys, round-robin over some nodes.</summary>
/// <param name="http">The connections.</param>
/// <param name="urls">The nodes.</param>
/// <param name="query">Parameters of every request, such as <c>?r=1</c>.</param>
internal sealed class PacedHttp(HttpClient http, IReadOnlyList<string> urls, string query = "")
{
    private const int AtOnce = 64;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly string _prefix = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<string> _written = new();
    private readonly ConcurrentDictionary<string, long> _errors = new(StringComparer.Ordinal);
    private int _last;
    private LatencyHistogram _gets = new(), _puts = new();

    /// <summary>Keys whose puts were acknowledged.</summary>
    public IReadOnlyCollection<string> Written => _written;

    /// <summary>Runs the load for the given time.</summary>
    public async Task Run(int perSecond, TimeSpan length, CancellationToken cancel)
    {
        (_gets, _puts) = (new LatencyHistogram(), new LatencyHistogram());
        _errors.Clear();
        List<Task> all = [];
        using var timer = new PeriodicTimer(Second / perSecond);
        for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < length;)
        {
            await timer.WaitForNextTickAsync(cancel);
            all.Add(Pair(++_last, cancel));
        }

        await Task.WhenAll(all);
    }

    /// <summary>Returns the measurements as a sample.</summary>
    public Sample Sample(string name) => new(
        name,
        new SortedDictionary<string, double>(StringComparer.Ordinal)
        {
            ["get_p50_ms"] = _gets.Percentile(0.5).TotalMilliseconds,
            ["get_p90_ms"] = _gets.Percentile(0.9).TotalMilliseconds,
            ["get_max_ms"] = _gets.Max.TotalMilliseconds,
            ["put_p50_ms"] = _puts.Percentile(0.5).TotalMilliseconds,
            ["put_p90_ms"] = _puts.Percentile(0.9).TotalMilliseconds,
            ["put_max_ms"] = _puts.Max.TotalMilliseconds,
        },
        new SortedDictionary<string, long>(_errors, StringComparer.Ordinal));

    /// <summary>Counts the acknowledged keys that a node does not return.</summary>
    public async Task<int> Lost(HttpClient client, string url, CancellationToken cancel)
    {
        var lost = 0;
        await Parallel.ForEachAsync(_written, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancel }, async (key, token) =>
        {
            using var answer = await client.GetAsync(new Uri(Address(url, key)), token);
            if (answer.StatusCode == HttpStatusCode.NotFound) Interlocked.Increment(ref lost);
            else answer.EnsureSuccessStatusCode();
        });
        return lost;
    }

    private static string Address(string url, string key) => $"{url}/buckets/places/keys/{key}";

    private async Task Pair(int number, CancellationToken cancel)
    {
        var key = $"{_prefix}-{number}";
        var address = new Uri(Address(urls[number % urls.Count], key) + query);
        using var value = new StringContent($"{number}");
        if (!await Timed(_puts, () => http.PutAsync(address, value, cancel))) return;
        _written.Enqueue(key);
        await Timed(_gets, () => http.GetAsync(address, cancel));
    }

    private async Task<bool> Timed(LatencyHistogram took, Func<Task<HttpResponseMessage>> request)
    {
        var began = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            using var answer = await request();
            if (!answer.IsSuccessStatusCode) error = $"{(int)answer.StatusCode}";
        }
        catch (HttpRequestException fault)
        {
            error = $"{fault.HttpRequestError}";
        }

        took.Record(Stopwatch.GetElapsedTime(began));
        if (error is not null) _errors.AddOrUpdate(error, 1, static (_, count) => count + 1);
        return error is null;
    }
}
