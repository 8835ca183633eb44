using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Consistent;

/// <summary>Sends operations on a consistent bucket over HTTP, each exactly once, and records them. Thread-safe.</summary>
/// <remarks>A value is the id of its put, a space, and a count that only the counter uses.</remarks>
internal sealed class RegisterHttp(Fleet fleet)
{
    public const string BucketType = "accounts";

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
        var reply = await Request(node, operation, context, count);
        var result = reply.OutcomeOfFault is { } outcome
            ? new(operation with { Outcome = outcome })
            : Parse(operation, reply);
        result = result with { Operation = result.Operation with { Ended = Now } };
        lock (_history) _history.Add(result.Operation);
        return result;
    }

    private Task<HttpReply> Request(int node, RegisterOperation operation, ReadOnlyMemory<byte> context, long count)
    {
        var url = $"{fleet.Testbed.Url(node)}/types/{BucketType}/buckets/registers/keys/{operation.Key}";
        if (operation.Action == RegisterAction.Get) return HttpReply.Send(fleet.ClientHttp, HttpMethod.Get, url);
        var isPut = operation.Action == RegisterAction.Put;
        // A delete gets an empty body, because HttpClient resends a request without content if its connection closes.
        var body = new StringContent(isPut ? $"{operation.Id} {count}" : "");
        var condition = operation.Condition switch
        {
            _ when !context.IsEmpty => ("X-Riak-Vclock", Encoding.ASCII.GetString(context.Span)),
            RegisterCondition.Absent => ("If-None-Match", "*"),
            RegisterCondition.Exists => ("If-Match", "*"),
            _ => ("X-Dynamo-Overwrite", "true"),
        };
        (string, string)[] headers =
            operation.Ttl > 0 ? [condition, ("X-Dynamo-Ttl", $"{operation.Ttl / 1_000_000}")] : [condition];
        return HttpReply.Send(fleet.ClientHttp, isPut ? HttpMethod.Put : HttpMethod.Delete, url, body, headers);
    }

    private RegisterResponse Parse(RegisterOperation operation, HttpReply reply)
    {
        var isGet = operation.Action == RegisterAction.Get;
        var context = Encoding.ASCII.GetBytes(reply.Header("X-Riak-Vclock") ?? "");
        var ok = operation with { Outcome = RegisterOutcome.Ok, Version = Number(reply.Header("X-Dynamo-Version")) };
        switch (reply.Status)
        {
            case HttpStatusCode.OK when isGet && reply.Body.Split(' ') is [var value, var count]:
                return new(ok with { Value = Number(value) }, context, Number(count));
            case HttpStatusCode.NotFound when isGet:
            case HttpStatusCode.NoContent when !isGet:
                return new(ok, context);
            case HttpStatusCode.PreconditionFailed when !isGet:
                return new(operation with { Outcome = RegisterOutcome.ConditionFailed });
            default:
                lock (_unexpected)
                    _unexpected.Add($"{operation.Action} returned {(int?)reply.Status}: {reply.Body.Trim()}");
                return new(operation with { Outcome = RegisterOutcome.Unknown });
        }

        static long Number(string? text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : -1;
    }
}

/// <summary>A completed operation, with the context and the count of its response.</summary>
internal sealed record RegisterResponse(RegisterOperation Operation, ReadOnlyMemory<byte> Context = default, long Count = 0);
