using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using static Dynamo.Chaos.Tables.RawRequest;

namespace Dynamo.Bench.Loads;

/// <summary>The HTTP requests that read and write numbered items in one kind of store.</summary>
internal abstract class HttpWorkload
{
    private const int DefaultValueBytes = 1000;
    private static readonly string Letters = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", 1 << 19);

    public abstract string HealthPath { get; }

    /// <summary>The size of an item's payload, which is at least the default of 1 KB.</summary>
    public int ValueBytes { get; init; } = DefaultValueBytes;

    /// <summary>The number of items in each request of the preload, and the number of requests in flight.</summary>
    public virtual (int Items, int InFlight) Batches => (1, 64);

    public abstract HttpRequestMessage Get(Uri node, int item);

    public abstract HttpRequestMessage Put(Uri node, int item);

    public virtual HttpRequestMessage PutBatch(Uri node, int[] items) => Put(node, items.Single());

    /// <summary>Returns whether a successful response to a get is large enough to contain the item.</summary>
    public static bool HasItem(byte[] response) => response.Length >= DefaultValueBytes;

    /// <summary>Gets or puts an item once, and returns the error or null.</summary>
    public Task<string?> Send(HttpCalls calls, Uri node, int item, bool isGet) =>
        isGet ? calls.Send(Get(node, item), HasItem) : calls.Send(Put(node, item));

    /// <summary>Writes the items below a count.</summary>
    public Task Fill(HttpCalls calls, int items) => Write(calls, Enumerable.Range(0, items));

    /// <summary>Writes items in batches.</summary>
    public Task Write(HttpCalls calls, IEnumerable<int> items)
    {
        var batches = items.Chunk(Batches.Items).ToList();
        return calls.ForEach(batches.Count, Batches.InFlight, i => calls.Insist(node => PutBatch(node, batches[i])));
    }

    protected string Value() => Letters.Substring(Random.Shared.Next(Letters.Length - ValueBytes), ValueBytes);

    protected static HttpRequestMessage Request(HttpMethod method, Uri address, string contentType, string body)
    {
        var content = new ByteArrayContent(Encoding.ASCII.GetBytes(body));
        content.Headers.TryAddWithoutValidation("Content-Type", contentType);
        return new HttpRequestMessage(method, address) { Content = content };
    }
}

/// <summary>Consistent GetItem and PutItem on nodes without access keys.</summary>
/// <param name="hasStream">Whether the table has a stream, and each item the time of its write.</param>
internal sealed class TableWorkload(bool hasStream) : HttpWorkload
{
    public const string Table = "bench";

    private const string Stream =
        """ "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_AND_OLD_IMAGES"}, """;

    private const string GroupAttribute = """,{"AttributeName":"group","AttributeType":"S"}""";

    private const string SortKey = """,{"AttributeName":"sk","KeyType":"RANGE"}""";
    private const string SortAttribute = """,{"AttributeName":"sk","AttributeType":"N"}""";

    private const string Index = """
        "GlobalSecondaryIndexes":[{"IndexName":"by-group","Projection":{"ProjectionType":"ALL"},
          "KeySchema":[{"AttributeName":"group","KeyType":"HASH"}]}],
        """;

    /// <summary>A table with a stream, point-in-time recovery, TTL and a global index.</summary>
    public static TableWorkload Full => new(hasStream: true) { HasFeatures = true };

    public string Name { get; init; } = Table;

    public override string HealthPath => "/";

    public override (int Items, int InFlight) Batches => (25, 9);

    /// <summary>Whether the table has TTL and a global index, and with a stream also recovery.</summary>
    public bool HasFeatures { get; init; }

    /// <summary>The number of items with the same partition key. If it exceeds one, the table has a sort key.</summary>
    public int ItemsPerKey { get; init; } = 1;

    /// <summary>Whether each item has a random index key of its own, instead of one of a thousand.</summary>
    public bool HasDistinctIndexKeys { get; init; }

    private bool IsSorted => ItemsPerKey > 1;

    /// <summary>Creates the table, turns its features on, and writes a number of items.</summary>
    public async Task Create(HttpCalls calls, int items = 0)
    {
        await Change("CreateTable", $$"""
            "BillingMode":"PAY_PER_REQUEST", {{(hasStream ? Stream : "")}}
            "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"} {{(IsSorted ? SortKey : "")}}],
            {{(HasFeatures ? Index : "")}}
            "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}
              {{(IsSorted ? SortAttribute : "")}} {{(HasFeatures ? GroupAttribute : "")}}]
            """);
        if (HasFeatures)
            await Change("UpdateTimeToLive", "'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'expires'}");
        if (HasFeatures && hasStream)
            await Change(
                "UpdateContinuousBackups", "'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':true}");
        await Fill(calls, items);

        async Task Change(string operation, string members) =>
            await calls.Call(operation, $"'TableName':'{Name}',{members}");
    }

    public HttpRequestMessage AddReplica(Uri node, string region) => Call(node, "UpdateTable", $$"""
        { "TableName":"{{Name}}", "ReplicaUpdates":[{"Create":{"RegionName":"{{region}}"} }] }
        """);

    /// <summary>Returns a Scan of one page of 1 MB, from the start of a random segment.</summary>
    public HttpRequestMessage Scan(Uri node) =>
        Call(node, "Scan", $$"""{"TableName":"{{Name}}","TotalSegments":8,"Segment":{{Random.Shared.Next(8)}} }""");

    /// <summary>Returns a Query for the first ten items with an item's partition key or index key.</summary>
    public HttpRequestMessage Query(Uri node, int item, bool usesIndex) => Call(node, "Query", $$"""
        { "TableName":"{{Name}}", {{(usesIndex ? "\"IndexName\":\"by-group\"," : "")}} "Limit":10,
          "KeyConditionExpression":"#k = :v", "ExpressionAttributeNames":{"#k":"{{(usesIndex ? "group" : "pk")}}"},
          "ExpressionAttributeValues":{":v":{"S":"{{(usesIndex ? GroupOf(item) : $"k{item / ItemsPerKey}")}}"} } }
        """);

    public override HttpRequestMessage Get(Uri node, int item) =>
        Call(node, "GetItem", $$"""{"TableName":"{{Name}}","ConsistentRead":true,"Key":{ {{KeyOf(item)}} } }""");

    public override HttpRequestMessage Put(Uri node, int item) =>
        Call(node, "PutItem", $$"""{"TableName":"{{Name}}",{{Item(item)}} }""");

    public override HttpRequestMessage PutBatch(Uri node, int[] items)
    {
        var puts = string.Join(',', items.Select(item => $$"""{"PutRequest":{ {{Item(item)}} } }"""));
        return Call(node, "BatchWriteItem", $$"""{"RequestItems":{"{{Name}}":[{{puts}}]} }""");
    }

    private string GroupOf(int item) => HasDistinctIndexKeys
        ? Convert.ToHexStringLower(SHA256.HashData(BitConverter.GetBytes(item)), 0, 16)
        : $"g{item % 1000}";

    private string KeyOf(int item) => $$""" "pk":{"S":"k{{item / ItemsPerKey}}"}"""
        + (IsSorted ? $$""","sk":{"N":"{{item % ItemsPerKey}}"}""" : "");

    private string Item(int item)
    {
        var sent = hasStream ? $$""" "sent":{"N":"{{Stopwatch.GetTimestamp()}}"},""" : "";
        var expires = DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeSeconds();
        var indexed = HasFeatures ? $$""" "group":{"S":"{{GroupOf(item)}}"},"expires":{"N":"{{expires}}"},""" : "";
        return $$""" "Item":{ {{KeyOf(item)}},{{sent}}{{indexed}}"payload":{"S":"{{Value()}}"} }""";
    }
}

/// <summary>Gets and puts with the default quorums on an eventually consistent bucket.</summary>
internal sealed class BucketWorkload : HttpWorkload
{
    public const string Bucket = "bench";

    /// <summary>The bucket's properties. The puts carry no context, and would otherwise accumulate siblings.</summary>
    public const string Properties = """{"allow_mult":false,"last_write_wins":true}""";

    public override string HealthPath => "/health/ready";

    public override HttpRequestMessage Get(Uri node, int item) => new(HttpMethod.Get, Address(node, item));

    public override HttpRequestMessage Put(Uri node, int item) =>
        Request(HttpMethod.Put, Address(node, item), "text/plain", Value());

    private static Uri Address(Uri node, int item) => new(node, $"/buckets/{Bucket}/keys/k{item}");
}

/// <summary>Linearizable reads and puts through etcd's JSON gateway.</summary>
internal sealed class EtcdWorkload : HttpWorkload
{
    public override string HealthPath => "/health";

    public override (int Items, int InFlight) Batches => (100, 4);

    public override HttpRequestMessage Get(Uri node, int item) =>
        Call(node, "range", $$"""{"key":"{{Base64($"k{item}")}}"}""");

    public override HttpRequestMessage Put(Uri node, int item) => Call(node, "put", Pair(item));

    public override HttpRequestMessage PutBatch(Uri node, int[] items)
    {
        var puts = string.Join(',', items.Select(item => $$"""{"requestPut":{{Pair(item)}} }"""));
        return Call(node, "txn", $$"""{"success":[{{puts}}]}""");
    }

    private string Pair(int item) => $$"""{"key":"{{Base64($"k{item}")}}","value":"{{Base64(Value())}}"}""";

    private static string Base64(string text) => Convert.ToBase64String(Encoding.ASCII.GetBytes(text));

    private static HttpRequestMessage Call(Uri node, string operation, string json) =>
        Request(HttpMethod.Post, new Uri(node, $"/v3/kv/{operation}"), "application/json", json);
}
