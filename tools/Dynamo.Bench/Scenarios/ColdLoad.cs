using System.Diagnostics;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios.Availability;

namespace Dynamo.Bench.Scenarios;

/// <summary>The loads of <see cref="ColdScenario"/>, on random nodes and without retries.</summary>
internal sealed class ColdLoad(HttpWorkload workload, Uri[] nodes, int items, CancellationToken cancel) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false });

    private Uri AnyNode => nodes[Random.Shared.Next(nodes.Length)];

    public Task Get() => Get(Random.Shared.Next(items));

    public Task Put() => Send(workload.Put(AnyNode, Random.Shared.Next(items)));

    /// <summary>Keeps a number of requests in flight. The rate counts those that succeed in time.</summary>
    public async Task<Sample> Closed(string name, int seconds, int inFlight, Func<Task> request)
    {
        var (record, clock, succeeded) = (new EventRecord(), Stopwatch.StartNew(), 0);
        await Task.WhenAll(Enumerable.Range(0, inFlight).Select(async _ =>
        {
            while (clock.Elapsed.TotalSeconds < seconds) await Record(record, Stopwatch.GetTimestamp(), Count);
        }));
        return record.ToSample(name).With((Sample.OpsPerSecond, (double)succeeded / seconds));

        async Task Count()
        {
            await request();
            if (clock.Elapsed.TotalSeconds < seconds) Interlocked.Increment(ref succeeded);
        }
    }

    /// <summary>Sends requests at a fixed rate, and measures each from the time at which it was due.</summary>
    public async Task<Sample> Open(string name, int seconds, int perSecond, Func<int, Task> request)
    {
        var (record, began, sent) = (new EventRecord(), Stopwatch.GetTimestamp(), new List<Task>());
        foreach (var i in Enumerable.Range(0, seconds * perSecond))
        {
            var due = began + (i * Stopwatch.Frequency / perSecond);
            while (Stopwatch.GetTimestamp() < due) await Task.Delay(1, cancel);
            sent.Add(Record(record, due, () => request(i)));
        }

        await Task.WhenAll(sent);
        return record.ToSample(name);
    }

    /// <summary>Reads one item 100 times a second, while one client scans the table or lists the bucket.</summary>
    public async Task<Sample> BesideScan(string name, int seconds)
    {
        var (reads, pages) = (Open(name, seconds, perSecond: 100, _ => Get(0)), 0);
        for (string? cursor = null; !reads.IsCompleted; pages++)
        {
            using var page = JsonDocument.Parse(await Send(workload is TableWorkload ? Scan(cursor) : List()));
            cursor = page.RootElement.TryGetProperty("LastEvaluatedKey", out var last) ? last.GetRawText() : null;
        }

        return (await reads).With(("scan_requests", pages));
    }

    public void Dispose() => _http.Dispose();

    private static async Task Record(EventRecord record, long due, Func<Task> request)
    {
        record.Begin();
        var (lag, now) = (Stopwatch.GetElapsedTime(due), DateTime.UtcNow);
        string? error = null;
        try
        {
            await request();
        }
        catch (Exception fault) when (fault is HttpRequestException or BenchException)
        {
            error = fault.Message;
        }

        record.End(new RequestOutcome(now - lag, lag, Stopwatch.GetElapsedTime(due), error));
    }

    private HttpRequestMessage List() =>
        new(HttpMethod.Get, new Uri(AnyNode, $"/buckets/{BucketWorkload.Bucket}/keys?keys=true"));

    // A Scan has the headers of any other call, except for its target.
    private HttpRequestMessage Scan(string? cursor)
    {
        var request = workload.Get(AnyNode, 0);
        request.Headers.Remove("X-Amz-Target");
        request.Headers.Add("X-Amz-Target", "DynamoDB_20120810.Scan");
        var start = cursor is null ? "" : $",\"ExclusiveStartKey\":{cursor}";
        request.Content = new StringContent(
            $$"""{"TableName":"{{TableWorkload.Table}}"{{start}} }""", request.Content!.Headers.ContentType);
        return request;
    }

    private async Task Get(int item)
    {
        if (!HttpWorkload.HasItem(await Send(workload.Get(AnyNode, item))))
            throw new BenchException("An item is missing.");
    }

    private async Task<byte[]> Send(HttpRequestMessage request)
    {
        using (request)
        {
            using var response = await _http.SendAsync(request, cancel);
            return response.IsSuccessStatusCode
                ? await response.Content.ReadAsByteArrayAsync(cancel)
                : throw new BenchException($"A request returned {(int)response.StatusCode}.");
        }
    }
}
