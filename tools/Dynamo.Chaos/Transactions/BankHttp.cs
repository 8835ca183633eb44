using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Chaos.Consistent;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>Accounts in a consistent bucket, accessed through the HTTP API.</summary>
/// <remarks>A value is the id of its transaction, a space, and the balance.</remarks>
internal sealed class BankHttp(Fleet fleet) : Bank
{
    private const string Bucket = "bank";

    private readonly SortedSet<string> _unexpected = new(StringComparer.Ordinal);

    public override IEnumerable<string> UnexpectedResponses => _unexpected;

    public override Task Create(CancellationToken cancel) =>
        fleet.MakeType(RegisterHttp.BucketType, """{"consistent":true}""", cancel, needsActivation: false);

    protected override async Task<(MapOperation Read, string[] Contexts)> SendRead(int node, MapOperation read)
    {
        var keys = new JsonArray([.. read.Accesses.Select(static get => KeyOf(get.Key))]);
        var (outcome, response) = await Post(node, "snapshot", new() { ["keys"] = keys });
        if (outcome != RegisterOutcome.Ok) return (read with { Outcome = outcome }, []);
        JsonElement[] items = [.. response.GetProperty("items").EnumerateArray()];
        read = read with { Outcome = outcome, Accesses = [.. read.Accesses.Zip(items, WithValue)] };
        return (read, [.. items.Select(static item => item.GetProperty("context").GetString()!)]);
    }

    protected override async Task<MapOperation> SendCommit(
        int node, MapOperation commit, string[] contexts, string? token)
    {
        var body = new JsonObject { ["actions"] = new JsonArray([.. commit.Accesses.Zip(contexts, ActionOf)]) };
        if (token is not null) body["token"] = token;
        var (outcome, response) = await Post(node, "transaction", body);
        return commit with { Outcome = outcome, Accesses = [.. commit.Accesses.Select(ResultOf)] };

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

    private static JsonNode KeyOf(string account) => new JsonObject { ["bucket"] = Bucket, ["key"] = account };

    private static KeyAccess WithValue(KeyAccess get, JsonElement item) =>
        item.GetProperty("found").GetBoolean() && item.GetProperty("value").GetString()!.Split(' ') is var parts
            ? get with { Value = Number(parts[0]), Balance = Number(parts[1]), Version = VersionOf(item) }
            : get;

    private static long VersionOf(JsonElement item) => Number(item.GetProperty("version").GetString()!);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private async Task<(RegisterOutcome Outcome, JsonElement Body)> Post(int node, string endpoint, JsonObject body)
    {
        var content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        var url = $"{fleet.Testbed.Url(node)}/types/{RegisterHttp.BucketType}/{endpoint}";
        var reply = await HttpReply.Send(fleet.ClientHttp, HttpMethod.Post, url, content);
        if (reply.OutcomeOfFault is { } outcome) return (outcome, default);
        if (reply.Status == HttpStatusCode.OK) return (RegisterOutcome.Ok, JsonElement.Parse(reply.Body));
        if (reply.Status is HttpStatusCode.Conflict or HttpStatusCode.PreconditionFailed)
            return (RegisterOutcome.ConditionFailed, JsonElement.Parse(reply.Body));
        lock (_unexpected) _unexpected.Add($"POST {endpoint} returned {(int?)reply.Status}: {reply.Body.Trim()}");
        return (RegisterOutcome.Unknown, default);
    }
}
