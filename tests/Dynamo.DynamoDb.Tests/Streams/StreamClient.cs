using System.Text.Json;

namespace Dynamo.DynamoDb.Tests;

/// <summary>
/// Calls the API with JSON in single quotes, and reads streams. The SDK for Streams is another package.
/// </summary>
/// <param name="post">Sends an operation, and returns the response or the error.</param>
internal sealed class StreamClient(Func<string, string, Task<JsonElement>> post)
{
    public static StreamClient Of(TestCluster cluster, int node = 0) =>
        new(async (operation, json) => (await cluster.Post(operation, json.Replace('\'', '"'), node)).Body);

    public static StreamClient Of(InterceptedNode node) => new(async (operation, json) =>
    {
        try
        {
            return await node.Call(ApiOperations.All.Single(known => known.Name == operation).Run, json);
        }
        catch (ApiException error)
        {
            return JsonSerializer.SerializeToElement(new Dictionary<string, string>
            {
                ["__type"] = error.Code,
                ["message"] = error.Message,
            });
        }
    });

    /// <summary>
    /// Returns a record as its event, key, old value and new value, for items with <c>pk</c> and <c>v</c>.
    /// </summary>
    public static string Show(JsonElement record)
    {
        string Image(string name) => record.At($"dynamodb.{name}") is not { } image ? "-"
            : image.At("v")?.EnumerateObject().Single().Value.GetString() ?? "?";
        return $"{record.Text("eventName")} {record.Text("dynamodb.Keys.pk.S")} "
            + $"{Image("OldImage")} {Image("NewImage")}";
    }

    public async Task<JsonElement> Call(string operation, string members)
    {
        var response = await post(operation, $"{{{members}}}");
        Assert.False(response.At("__type") is not null, $"{operation} failed: {response}");
        return response;
    }

    /// <summary>Returns the type of the error with which a call fails.</summary>
    public async Task<string> Fail(string operation, string members) =>
        (await post(operation, $"{{{members}}}")).At("__type")?.GetString()!.Split('#')[^1] ?? "none";

    /// <summary>Creates a table with the key <c>pk</c>, and returns its name and the ARN of its stream.</summary>
    public async Task<(string Table, string Arn)> CreateTable(
        string? viewType = "NEW_AND_OLD_IMAGES", string? name = null)
    {
        name ??= TestCluster.NewTableName();
        var members = SampleRequests.Of("CreateTable", name).First()[1..^1];
        var created = await Call("CreateTable", viewType is null ? members : $"{members},{Specification(viewType)}");
        return (name, created.At("TableDescription.LatestStreamArn")?.GetString() ?? "");
    }

    /// <summary>
    /// Enables a stream with a view type or, without one, disables it. Returns the latest stream's ARN.
    /// </summary>
    public async Task<string> SetStream(string table, string? viewType) =>
        (await Call("UpdateTable", $"'TableName':'{table}',{Specification(viewType)}"))
            .Text("TableDescription.LatestStreamArn");

    public Task Put(string table, string key, string value) =>
        Call("PutItem", $"'TableName':'{table}','Item':{{'pk':{{'S':'{key}'}},'v':{{'S':'{value}'}}}}");

    public Task Delete(string table, string key) =>
        Call("DeleteItem", $"'TableName':'{table}','Key':{{'pk':{{'S':'{key}'}}}}");

    /// <summary>Returns a table's items as <c>pk=v</c>, sorted.</summary>
    public async Task<string[]> Items(string table) =>
    [
        .. (await Call("Scan", $"'TableName':'{table}'")).List("Items")
            .Select(static item => $"{item.Text("pk.S")}={item.Text("v.S")}").Order(StringComparer.Ordinal),
    ];

    public async Task<JsonElement> Describe(string arn) =>
        (await Call("DescribeStream", $"'StreamArn':'{arn}'")).GetProperty("StreamDescription");

    public async Task<string[]> Shards(string arn) =>
        [.. (await Describe(arn)).List("Shards").Select(static shard => shard.Text("ShardId"))];

    public async Task<string> Iterator(
        string arn, string shard, string type = "TRIM_HORIZON", string? sequence = null) =>
        (await Call("GetShardIterator", IteratorRequest(arn, shard, type, sequence))).Text("ShardIterator");

    public static string IteratorRequest(string arn, string shard, string type, string? sequence = null) =>
        $"'StreamArn':'{arn}','ShardId':'{shard}','ShardIteratorType':'{type}'"
        + (sequence is null ? "" : $",'SequenceNumber':'{sequence}'");

    /// <summary>
    /// Reads until a shard has nothing more, and returns the iterator there, or null if the shard has ended.
    /// </summary>
    public async Task<(List<JsonElement> Records, string? Next)> ReadOn(string iterator, int limit = 1000)
    {
        for (List<JsonElement> records = []; ;)
        {
            var response = await Call("GetRecords", $"'ShardIterator':'{iterator}','Limit':{limit}");
            var (page, next) = (response.List("Records"), response.At("NextShardIterator")?.GetString());
            Assert.InRange(page.Count, 0, next is null ? 0 : limit);
            records.AddRange(page);
            if (next is null || next == iterator) return (records, next);
            iterator = next;
        }
    }

    /// <summary>Returns all records of a stream, ordered by key and then as in their shard.</summary>
    public async Task<List<JsonElement>> Records(string arn, int limit = 1000)
    {
        List<JsonElement> records = [];
        foreach (var shard in await Shards(arn))
            records.AddRange((await ReadOn(await Iterator(arn, shard), limit)).Records);
        return [.. records.OrderBy(static record => record.Text("dynamodb.Keys.pk.S"), StringComparer.Ordinal)];
    }

    public async Task<string[]> Changes(string arn) => [.. (await Records(arn)).Select(Show)];

    /// <summary>Returns the only shard that has records.</summary>
    public async Task<string> BusyShard(string arn) => await (await Shards(arn)).ToAsyncEnumerable()
        .SingleAsync(async (shard, _) => (await ReadOn(await Iterator(arn, shard))).Records.Count > 0);

    private static string Specification(string? viewType) => "'StreamSpecification':"
        + (viewType is null ? "{'StreamEnabled':false}" : $"{{'StreamEnabled':true,'StreamViewType':'{viewType}'}}");
}

/// <summary>Reads the members of JSON responses by dotted paths.</summary>
internal static class JsonPaths
{
    public static JsonElement? At(this JsonElement json, string path)
    {
        foreach (var name in path.Split('.'))
            if (!json.TryGetProperty(name, out json)) return null;
        return json;
    }

    public static string Text(this JsonElement json, string path) => json.At(path)!.Value.ToString();

    public static List<JsonElement> List(this JsonElement json, string path) =>
        [.. json.At(path)!.Value.EnumerateArray()];
}
