using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Chaos.Consistent;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>Sends snapshot reads and transactions over HTTP, and records them. Thread-safe.</summary>
/// <remarks>A value is the id of its transaction, a space, and the balance.</remarks>
internal sealed class BankHttp(Fleet fleet) : IDisposable
{
    public static readonly string[] Accounts = [.. Enumerable.Range(0, 20).Select(static number => $"a{number}")];

    private const string Bucket = "bank";

    private readonly HttpClient _http = new(fleet.Testbed.HttpHandler()) { Timeout = TimeSpan.FromSeconds(12) };
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly List<MapOperation> _history = [];
    private readonly List<(int Node, MapOperation Commit)> _withoutToken = [];
    private readonly SortedSet<string> _unexpected = new(StringComparer.Ordinal);
    private long _lastId, _commitLatency;

    /// <summary>The microseconds since this object was created.</summary>
    public long Now => (long)Stopwatch.GetElapsedTime(_started).TotalMicroseconds;

    /// <summary>The operations that have ended. Read it only while no request is in flight.</summary>
    public IReadOnlyList<MapOperation> History => _history;

    /// <summary>The distinct responses that no fault explains, such as a 400.</summary>
    public IEnumerable<string> UnexpectedResponses => _unexpected;

    /// <summary>The duration of the latest successful commit.</summary>
    public TimeSpan CommitLatency => TimeSpan.FromMicroseconds(Volatile.Read(ref _commitLatency));

    /// <summary>Returns the commits without a token that are in flight at a node.</summary>
    public List<MapOperation> CommitsWithoutToken(int node)
    {
        lock (_withoutToken) return [.. _withoutToken.Where(item => item.Node == node).Select(static item => item.Commit)];
    }

    /// <summary>Returns an operation that begins now.</summary>
    public MapOperation Begin(IEnumerable<KeyAccess> accesses) =>
        new() { Id = Interlocked.Increment(ref _lastId), Accesses = [.. accesses], Began = Now };

    /// <summary>Reads accounts at one instant, and returns the result with the context of each account.</summary>
    public async Task<(MapOperation Read, string[] Contexts)> Read(int node, string[] accounts)
    {
        var read = Begin(accounts.Select(static account => new KeyAccess(account, AccessKind.Get)));
        var (outcome, response) = await Post(node, "snapshot", new() { ["keys"] = new JsonArray([.. accounts.Select(KeyOf)]) });
        if (outcome != RegisterOutcome.Ok) return (Record(read with { Outcome = outcome }), []);
        JsonElement[] items = [.. response.GetProperty("items").EnumerateArray()];
        read = read with { Outcome = outcome, Accesses = [.. read.Accesses.Select((access, i) => WithValue(access, items[i]))] };
        return (Record(read), [.. items.Select(static item => item.GetProperty("context").GetString()!)]);
    }

    /// <summary>Sends a commit of conditional puts once, and returns its outcome.</summary>
    public async Task<RegisterOutcome> Commit(int node, MapOperation commit, string[] contexts, bool hasToken)
    {
        var body = new JsonObject { ["actions"] = new JsonArray([.. commit.Accesses.Zip(contexts, ActionOf)]) };
        if (hasToken) body["token"] = $"transfer-{commit.Transaction}";
        else lock (_withoutToken) _withoutToken.Add((node, commit));
        var (outcome, response) = await Post(node, "transaction", body);
        lock (_withoutToken) _withoutToken.Remove((node, commit));
        if (outcome == RegisterOutcome.Ok) Volatile.Write(ref _commitLatency, Now - commit.Began);
        return Record(commit with { Outcome = outcome, Accesses = [.. commit.Accesses.Select(ResultOf)] }).Outcome;

        JsonNode ActionOf(KeyAccess put, string context)
        {
            var action = KeyOf(put.Key);
            action["action"] = "put";
            action["context"] = context;
            action["value"] = string.Create(CultureInfo.InvariantCulture, $"{commit.Transaction} {put.Balance}");
            return action;
        }

        KeyAccess ResultOf(KeyAccess put, int index) => outcome switch
        {
            RegisterOutcome.Ok => put with { Version = VersionOf(response.GetProperty("results")[index]) },
            RegisterOutcome.ConditionFailed => put with
            {
                HasFailed = response.GetProperty("failures").EnumerateArray().Any(failure =>
                    failure.GetProperty("key").ValueEquals(put.Key) && !failure.GetProperty("reason").ValueEquals("conflict")),
            },
            _ => put,
        };
    }

    public void Dispose() => _http.Dispose();

    private static JsonNode KeyOf(string account) => new JsonObject { ["bucket"] = Bucket, ["key"] = account };

    private static KeyAccess WithValue(KeyAccess get, JsonElement item) =>
        item.GetProperty("found").GetBoolean() && item.GetProperty("value").GetString()!.Split(' ') is var parts
            ? get with { Value = Number(parts[0]), Balance = Number(parts[1]), Version = VersionOf(item) }
            : get;

    private static long VersionOf(JsonElement item) => Number(item.GetProperty("version").GetString()!);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private MapOperation Record(MapOperation operation)
    {
        var ended = operation with { Ended = Now };
        lock (_history) _history.Add(ended);
        return ended;
    }

    private async Task<(RegisterOutcome Outcome, JsonElement Body)> Post(int node, string endpoint, JsonObject body)
    {
        try
        {
            using var content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
            var url = new Uri($"{fleet.Testbed.Url(node)}/types/{RegisterHttp.BucketType}/{endpoint}");
            using var response = await _http.PostAsync(url, content);
            var text = await response.Content.ReadAsStringAsync();
            switch (response.StatusCode)
            {
                case HttpStatusCode.OK:
                    return (RegisterOutcome.Ok, JsonElement.Parse(text));
                case HttpStatusCode.Conflict or HttpStatusCode.PreconditionFailed:
                    return (RegisterOutcome.ConditionFailed, JsonElement.Parse(text));
                case HttpStatusCode.ServiceUnavailable:
                    var isUnknown = response.Headers.TryGetValues("X-Dynamo-Outcome", out var values) && values.Contains("unknown");
                    return (isUnknown ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied, default);
                default:
                    lock (_unexpected) _unexpected.Add($"POST {endpoint} returned {(int)response.StatusCode}: {text.Trim()}");
                    return (RegisterOutcome.Unknown, default);
            }
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException or IOException)
        {
            var wasSent = error is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            return (wasSent ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied, default);
        }
    }
}
