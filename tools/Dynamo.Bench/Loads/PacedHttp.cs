using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Loads;

/// <summary>A fixed-rate HTTP load that puts and then gets new keys, round-robin over some nodes.</summary>
/// <param name="http">The connections.</param>
/// <param name="urls">The nodes.</param>
/// <param name="query">Parameters of every request, such as <c>?r=1</c>.</param>
internal sealed class PacedHttp(HttpCalls http, IReadOnlyList<string> urls, string query)
{
    private readonly string _prefix = Guid.NewGuid().ToString("N");
    private int _last;

    /// <summary>Runs the load for the given time.</summary>
    public async Task<Sample> Run(string name, int perSecond, TimeSpan length, CancellationToken cancel)
    {
        EventRecord gets = new(), puts = new();
        await Loop.Open(perSecond, Task.Delay(length, cancel), async (_, _) =>
        {
            var key = $"{_prefix}-{++_last}";
            var address = Address(urls[_last % urls.Count], key) + query;
            var put = new HttpRequestMessage(HttpMethod.Put, address) { Content = new StringContent($"{_last}") };
            if (!await puts.Add(RequestOutcome.Of(() => http.Send(put)))) return;
            await gets.Add(RequestOutcome.Of(() => http.Send(new(HttpMethod.Get, address))));
        });
        var errors = gets.ToSample(name).Errors.Concat(puts.ToSample(name).Errors)
            .AggregateBy(static error => error.Key, 0L, static (sum, error) => sum + error.Value);
        return new Sample(name, [.. Figures("get", gets), .. Figures("put", puts)]) { Errors = errors.ToDictionary() };
    }

    private static string Address(string url, string key) => $"{url}/buckets/places/keys/{key}";

    private static (string, double)[] Figures(string op, EventRecord of) =>
        [($"{op}_p50_ms", of.Permille(500)), ($"{op}_p90_ms", of.Permille(900)), ($"{op}_max_ms", of.Permille(1000))];
}
