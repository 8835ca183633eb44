using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Consistent;

/// <summary>Sends operations on a consistent bucket over HTTP, each exactly once, and records them. Thread-safe.</summary>
/// <remarks>A value is the id of its put, a space, and a count that only the counter uses.</remarks>
internal sealed class RegisterHttp(Fleet fleet) : IDisposable
{
    public const string BucketType = "accounts";

    private readonly HttpClient _http = new(fleet.Testbed.HttpHandler()) { Timeout = TimeSpan.FromSeconds(12) };
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly List<RegisterOperation> _history = [];
    private readonly SortedSet<string> _unexpected = new(StringComparer.Ordinal);
    private long _lastId;

    /// <summary>The microseconds since this object was created.</summary>
    public long Now => (long)Stopwatch.GetElapsedTime(_started).TotalMicroseconds;

    /// <summary>The operations that have ended. Read it only while no request is in flight.</summary>
    public IReadOnlyList<RegisterOperation> History => _history;

    /// <summary>The distinct responses that no fault explains, such as a 400 or siblings.</summary>
    public IEnumerable<string> UnexpectedResponses => _unexpected;

    public long NextId() => Interlocked.Increment(ref _lastId);

    /// <summary>Returns an unconditional operation that begins now.</summary>
    public RegisterOperation Begin(RegisterAction action, string key) =>
        new() { Id = NextId(), Key = key, Action = action, Began = Now };

    public async Task<RegisterResponse> Send(
        int node, RegisterOperation operation, ReadOnlyMemory<byte> context = default, long count = 0)
    {
        RegisterResponse result;
        try
        {
            using var request = RequestOf(node, operation, context, count);
            using var response = await _http.SendAsync(request);
            result = Parse(operation, response, await response.Content.ReadAsStringAsync());
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException or IOException)
        {
            var wasSent = error is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            result = new(operation with { Outcome = wasSent ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied });
        }

        result = result with { Operation = result.Operation with { Ended = Now } };
        lock (_history) _history.Add(result.Operation);
        return result;
    }

    public void Dispose() => _http.Dispose();

    private HttpRequestMessage RequestOf(int node, RegisterOperation operation, ReadOnlyMemory<byte> context, long count)
    {
        var url = $"{fleet.Testbed.Url(node)}/types/{BucketType}/buckets/registers/keys/{operation.Key}";
        if (operation.Action == RegisterAction.Get) return new HttpRequestMessage(HttpMethod.Get, url);
        var isPut = operation.Action == RegisterAction.Put;
        // A delete gets an empty body, because HttpClient resends a request without content if its connection closes.
        var request = new HttpRequestMessage(isPut ? HttpMethod.Put : HttpMethod.Delete, url)
        {
            Content = new StringContent(isPut ? $"{operation.Id} {count}" : ""),
        };
        var (header, value) = operation.Condition switch
        {
            _ when !context.IsEmpty => ("X-Riak-Vclock", Encoding.ASCII.GetString(context.Span)),
            RegisterCondition.Absent => ("If-None-Match", "*"),
            RegisterCondition.Exists => ("If-Match", "*"),
            _ => ("X-Dynamo-Overwrite", "true"),
        };
        request.Headers.Add(header, value);
        if (operation.Ttl > 0) request.Headers.Add("X-Dynamo-Ttl", $"{operation.Ttl / 1_000_000}");
        return request;
    }

    private RegisterResponse Parse(RegisterOperation operation, HttpResponseMessage response, string body)
    {
        var isGet = operation.Action == RegisterAction.Get;
        var context = Encoding.ASCII.GetBytes(Header("X-Riak-Vclock") ?? "");
        var ok = operation with { Outcome = RegisterOutcome.Ok, Version = Number(Header("X-Dynamo-Version")) };
        switch (response.StatusCode)
        {
            case HttpStatusCode.OK when isGet && body.Split(' ') is [var value, var count]:
                return new(ok with { Value = Number(value) }, context, Number(count));
            case HttpStatusCode.NotFound when isGet:
            case HttpStatusCode.NoContent when !isGet:
                return new(ok, context);
            case HttpStatusCode.PreconditionFailed when !isGet:
                return new(operation with { Outcome = RegisterOutcome.ConditionFailed });
            case HttpStatusCode.ServiceUnavailable:
                var isUnknown = Header("X-Dynamo-Outcome") == "unknown";
                return new(operation with { Outcome = isUnknown ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied });
            default:
                lock (_unexpected) _unexpected.Add($"{operation.Action} returned {(int)response.StatusCode}: {body.Trim()}");
                return new(operation with { Outcome = RegisterOutcome.Unknown });
        }

        string? Header(string name) => response.Headers.TryGetValues(name, out var values) ? values.First() : null;

        static long Number(string? text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : -1;
    }
}

/// <summary>A completed operation, with the context and the count of its response.</summary>
internal sealed record RegisterResponse(RegisterOperation Operation, ReadOnlyMemory<byte> Context = default, long Count = 0);
