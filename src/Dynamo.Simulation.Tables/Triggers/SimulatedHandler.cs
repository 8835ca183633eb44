using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>A trigger's handler, which processes each batch in order until it fails.</summary>
internal sealed class SimulatedHandler
{
    private readonly TableCluster _cluster;

    public SimulatedHandler(TableCluster cluster, string table, string name, bool isLambda = false)
    {
        (_cluster, Table, Name) = (cluster, table, name);
        Url = $"http://handler.invalid/{(isLambda ? $"2015-03-31/functions/{name}/invocations" : name)}";
        cluster.Handlers.Add(Url, this);
    }

    /// <summary>The request that creates the dead-letter table <c>failed</c>.</summary>
    public static JsonElement DeadLetterTable { get; } = JsonElement.Parse("""
        {"TableName":"failed","BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
         "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]}
        """);

    public string Table { get; }

    public string Name { get; }

    public string Url { get; }

    /// <summary>The processed records, including duplicates.</summary>
    public List<JsonElement> Records { get; } = [];

    /// <summary>The number of calls that nodes have started.</summary>
    public int Calls { get; set; }

    /// <summary>The probability that a call fails in one of several ways.</summary>
    public double Flakiness { get; set; }

    /// <summary>The microseconds that a record takes without a fault.</summary>
    public long Duration { get; set; } = 2_000;

    /// <summary>Returns the response with which a whole batch is rejected, or null to process it.</summary>
    public Func<List<JsonElement>, HandlerResponse?> Rejects { get; set; } = static _ => null;

    /// <summary>Returns the failure with which a call ends at a record, or null to process that.</summary>
    public Func<JsonElement, HandlerFailure?> FailsAt { get; set; } = static _ => null;

    private Prng Random => _cluster.Random;

    public static long ValueOf(JsonElement record) => Requests.ValueOf(record.Find("dynamodb", "NewImage"));

    /// <summary>Returns a request about this handler's trigger.</summary>
    public Dictionary<string, object> Request(params (string Name, object Value)[] members) =>
        new(members.ToDictionary()) { ["TableName"] = Table, ["TriggerName"] = Name, ["Url"] = Url };

    public Dictionary<string, object> RandomSettings(string from = "start") => Request(
        ("From", from), ("BatchSize", 2 << Random.Below(7)), ("Concurrency", 1 + Random.Below(5)),
        ("TimeoutSeconds", 1 + Random.Below(3)));

    /// <summary>Returns the trigger's entry in ListTriggers, or null.</summary>
    public async Task<JsonElement?> Status() =>
        (await _cluster.Insist("ListTriggers", new { TableName = Table }, ApiResponse.NotFound)).Body.List("Result")
            .FindAll(trigger => trigger.Text("name") == Name) is [var found] ? found : null;

    /// <summary>Returns the response to a batch, or null if the connection breaks.</summary>
    public async Task<HandlerResponse?> Serve(List<JsonElement> batch)
    {
        var isLate = Random.Chance(Flakiness / 5);
        await _cluster.Delay(isLate ? Random.Jitter(3 * Second) : Duration * batch.Count);
        if (Rejects(batch) is { } rejection) return rejection;
        if (batch.Select(FailsAt).Index().FirstOrDefault(static it => it.Item is not null) is (var at, { } failure))
        {
            Records.AddRange(batch.Take(at));
            await _cluster.Delay(failure.Delay);
            return failure.Response;
        }

        var done = Random.Chance(Flakiness) ? Random.Below(batch.Count) : batch.Count;
        Records.AddRange(batch.Take(done));
        var failures = batch.Skip(done).Reverse()
            .Select(static record => new { itemIdentifier = record.Text("dynamodb", "SequenceNumber") });
        return (done == batch.Count ? 0 : Random.Below(7)) switch
        {
            < 2 => new(200, JsonSerializer.Serialize(new { batchItemFailures = failures })),
            2 => new(200, """{"errorType":"Error"}"""),
            3 => new(200, HasErrorHeader: true),
            < 6 => new(_cluster.Pick([302, 401, 429, 500, 503, 504])),
            _ => null,
        };
    }
}

/// <summary>The end of a call that fails.</summary>
/// <param name="Response">The response, or null if the connection breaks.</param>
/// <param name="Delay">The microseconds until then.</param>
internal sealed record HandlerFailure(HandlerResponse? Response, long Delay = 0);

/// <summary>The connections from one process to the cluster's handlers.</summary>
internal sealed class SimulatedSender(TableCluster cluster, SimulatedNode node) : ITriggerSender
{
    public string? WhyForbidden(Uri url) => cluster.Handlers.ContainsKey($"{url}") ? null : $"{url} is not allowed.";

    public Task<HandlerResponse> Post(Uri url, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancel)
    {
        var (handler, call) = (cluster.Handlers[$"{url}"], new TaskCompletionSource<HandlerResponse>());
        var incarnation = node.Incarnation;
        handler.Calls++;
        cluster.Runtime.Post(node: null, () => cluster.Watch(Serve()));
        cluster.Runtime.After(node, (long)timeout.TotalMicroseconds, () => Fail(new TimeoutException()));
        return cluster.Mutant?.Await(call.Task) ?? call.Task;

        async Task Serve()
        {
            var response = await handler.Serve(JsonElement.Parse(body.Span).List("Records"));
            if (node.Incarnation != incarnation) return;
            if (response is null) cluster.Runtime.Post(node, () => Fail(new EndOfStreamException("No response.")));
            else cluster.Runtime.Post(node, () => call.TrySetResult(response));
        }

        void Fail(Exception error) => call.TrySetException(error);
    }
}
