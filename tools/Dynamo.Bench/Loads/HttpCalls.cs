using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Loads;

/// <summary>The HTTP and DynamoDB client of the scenarios, which costs less CPU time than an SDK.</summary>
internal sealed partial class HttpCalls(Uri[] nodes, CancellationToken cancel, int timeoutSeconds = 30) : IDisposable
{
    private const int MaxErrorLength = 200;
    private static readonly TimeSpan RetryFor = TimeSpan.FromMinutes(2), PollEvery = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false })
    {
        Timeout = TimeSpan.FromSeconds(timeoutSeconds),
    };

    private int _calls;

    public Uri AnyNode => nodes[Random.Shared.Next(nodes.Length)];

    /// <summary>Sends a request once. Returns its error, or null if it succeeds with a complete body.</summary>
    public async Task<string?> Send(HttpRequestMessage request, Func<byte[], bool>? isComplete = null)
    {
        using var sent = request;
        try
        {
            using var response = await _http.SendAsync(sent, cancel);
            var body = await response.Content.ReadAsByteArrayAsync(cancel);
            if (response.IsSuccessStatusCode) return isComplete?.Invoke(body) is false ? "items are missing" : null;
            var text = Noise().Replace(Encoding.UTF8.GetString(body), "").ReplaceLineEndings(" ").Trim();
            return $"{(int)response.StatusCode} {text[..Math.Min(text.Length, MaxErrorLength)]}";
        }
        catch (HttpRequestException fault)
        {
            return fault.GetBaseException().Message;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return "client timeout";
        }
    }

    /// <summary>Sends a request to the nodes in turn until it leaves no item unprocessed. Returns the body.</summary>
    /// <param name="request">Creates the request for a node.</param>
    /// <param name="done">Part of the error that shows that a failed attempt has taken effect, or null.</param>
    public async Task<byte[]> Insist(Func<Uri, HttpRequestMessage> request, string? done = null)
    {
        byte[] body = [];
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(PollEvery, cancel))
        {
            var error = await Send(
                request(nodes[Interlocked.Increment(ref _calls) % nodes.Length]),
                response => !(body = response).AsSpan().StartsWith("{\"UnprocessedItems\":{\""u8));
            if (error is null || (done is not null && error.Contains(done, StringComparison.Ordinal))) return body;
            if (done is not null) await Console.Error.WriteLineAsync($"Retrying after: {error}");
            if (Stopwatch.GetElapsedTime(began) > RetryFor) throw new BenchException($"A request failed: {error}");
        }
    }

    /// <summary>Repeats a DynamoDB call until it succeeds. Its members are JSON with single quotes.</summary>
    public async Task<JsonElement> Call(string operation, string members) =>
        JsonElement.Parse(await Insist(node => RawRequest.Call(node, operation, $"{{{members.Replace('\'', '"')}}}")));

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

    // JSON syntax, and the keys and numbers that would put each error in a group of its own.
    [GeneratedRegex("""__type[^#]*#|["{}]|\bk\d+|\d{2,}""")]
    private static partial Regex Noise();
}
