using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;

namespace Dynamo.Bench.Scenarios;

/// <summary>Calls the DynamoDB API of a fleet's nodes in turn, at less cost to the client than an SDK.</summary>
internal sealed class TableCalls(NodeFleet fleet, CancellationToken cancel) : IDisposable
{
    private static readonly TimeSpan RetryFor = TimeSpan.FromMinutes(1), PollEvery = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _http = BalancedLoad.Client(timeoutSeconds: 60);
    private int _calls;

    public Uri[] Nodes { get; } = [.. fleet.DynamoDbUrls.Split(',').Select(static url => new Uri(url))];

    /// <summary>Repeats a call until it succeeds completely. Its members are JSON with single quotes.</summary>
    public async Task<JsonElement> Call(string operation, string members)
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(PollEvery, cancel))
        {
            var node = Nodes[Interlocked.Increment(ref _calls) % Nodes.Length];
            using var request = new HttpRequestMessage(HttpMethod.Post, node)
            {
                Content = new ByteArrayContent(Encoding.UTF8.GetBytes($"{{{members.Replace('\'', '"')}}}")),
                Headers = { { "X-Amz-Target", $"DynamoDB_20120810.{operation}" } },
            };
            request.Content.Headers.ContentType = new("application/x-amz-json-1.0");
            using var response = await _http.SendAsync(request, cancel);
            var body = JsonElement.Parse(await response.Content.ReadAsByteArrayAsync(cancel));
            if (response.IsSuccessStatusCode
                && !(body.TryGetProperty("UnprocessedItems", out var left) && left.GetPropertyCount() > 0)) return body;
            if (Stopwatch.GetElapsedTime(began) > RetryFor) throw new BenchException($"{operation} failed: {body}");
        }
    }

    /// <summary>Runs an action for the numbers below a count, a limited number at a time.</summary>
    public Task ForEach(int count, int inFlight, Func<int, Task> action) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = inFlight, CancellationToken = cancel },
        async (number, _) => await action(number));

    /// <summary>Waits until a table and its indexes are active.</summary>
    public async Task UntilActive(string table)
    {
        while ((await Call("DescribeTable", $"'TableName':'{table}'")).GetRawText()
            .Contains("CREATING", StringComparison.Ordinal)) await Task.Delay(PollEvery, cancel);
    }

    /// <summary>Throws unless a Scan counts the expected number of items.</summary>
    public async Task CheckCount(string members, int expected)
    {
        var count = 0;
        for (string? start = ""; start is not null;)
        {
            var page = await Call("Scan", $"{members},'Select':'COUNT'{start}");
            count += page.GetProperty("Count").GetInt32();
            start = page.TryGetProperty("LastEvaluatedKey", out var key) ? $",'ExclusiveStartKey':{key}" : null;
        }

        if (count != expected) throw new BenchException($"{members} has {count} items instead of {expected}.");
    }

    public void Dispose() => _http.Dispose();
}
