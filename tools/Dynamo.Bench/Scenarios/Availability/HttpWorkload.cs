using System.Diagnostics;
using System.Text;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>The HTTP requests that read and write numbered items of 1 KB in one kind of store.</summary>
internal abstract class HttpWorkload
{
    private const int ValueBytes = 1000;
    private static readonly string Letters = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", 1 << 16);

    public abstract string HealthPath { get; }

    /// <summary>The number of items in each request of the preload, and the number of requests in flight.</summary>
    public virtual (int Items, int InFlight) Batches => (1, 64);

    public abstract HttpRequestMessage Get(Uri node, int item);

    public abstract HttpRequestMessage Put(Uri node, int item);

    public virtual HttpRequestMessage PutBatch(Uri node, int[] items) => Put(node, items.Single());

    /// <summary>Returns whether a successful response to a get is large enough to contain the item.</summary>
    public static bool HasItem(byte[] response) => response.Length >= ValueBytes;

    /// <summary>Returns whether a successful response to a batch reports items that were not written.</summary>
    public virtual bool IsPartial(byte[] response) => false;

    protected static string Value() => Letters.Substring(Random.Shared.Next(Letters.Length - ValueBytes), ValueBytes);

    protected static HttpRequestMessage Request(HttpMethod method, Uri address, string contentType, string body)
    {
        var content = new ByteArrayContent(Encoding.ASCII.GetBytes(body));
        content.Headers.TryAddWithoutValidation("Content-Type", contentType);
        return new HttpRequestMessage(method, address) { Content = content };
    }
}

/// <summary>Consistent GetItem and PutItem on nodes without access keys.</summary>
/// <param name="hasStream">Whether the table has a stream, and each item the attribute <see cref="Sent"/>.</param>
internal sealed class TableWorkload(bool hasStream) : HttpWorkload
{
    public const string Table = "bench";

    /// <summary>The attribute with the <see cref="Stopwatch"/> timestamp of an item's write.</summary>
    public const string Sent = "sent";

    private const string Stream =
        """ "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_AND_OLD_IMAGES"}, """;

    private static readonly string Authorization =
        "AWS4-HMAC-SHA256 Credential=bench/20260101/us-east-1/dynamodb/aws4_request, "
        + $"SignedHeaders=host;x-amz-date, Signature={new string('0', 64)}";

    public override string HealthPath => "/";

    public override (int Items, int InFlight) Batches => (25, 9);

    public HttpRequestMessage CreateTable(Uri node, string name = Table) => Call(node, "CreateTable", $$"""
        { "TableName":"{{name}}", "BillingMode":"PAY_PER_REQUEST", {{(hasStream ? Stream : "")}}
          "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
          "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}] }
        """);

    public override HttpRequestMessage Get(Uri node, int item) =>
        Call(node, "GetItem", $$"""{"TableName":"bench","ConsistentRead":true,"Key":{"pk":{"S":"k{{item}}"} } }""");

    public override HttpRequestMessage Put(Uri node, int item) =>
        Call(node, "PutItem", $$"""{"TableName":"bench",{{Item(item)}} }""");

    public override HttpRequestMessage PutBatch(Uri node, int[] items)
    {
        var puts = string.Join(',', items.Select(item => $$"""{"PutRequest":{ {{Item(item)}} } }"""));
        return Call(node, "BatchWriteItem", $$"""{"RequestItems":{"bench":[{{puts}}]} }""");
    }

    public override bool IsPartial(byte[] response) => response.AsSpan().IndexOf("\"PutRequest\""u8) >= 0;

    private string Item(int item)
    {
        var sent = hasStream ? $$""" "{{Sent}}":{"N":"{{Stopwatch.GetTimestamp()}}"},""" : "";
        return $$""" "Item":{"pk":{"S":"k{{item}}"},{{sent}}"payload":{"S":"{{Value()}}"} }""";
    }

    private static HttpRequestMessage Call(Uri node, string operation, string json)
    {
        var request = Request(HttpMethod.Post, node, "application/x-amz-json-1.0", json);
        request.Headers.TryAddWithoutValidation("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        request.Headers.TryAddWithoutValidation("X-Amz-Date", "20260101T000000Z");
        request.Headers.TryAddWithoutValidation("Authorization", Authorization);
        return request;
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
        var puts = string.Join(',', items.Select(static item => $$"""{"requestPut":{{Pair(item)}} }"""));
        return Call(node, "txn", $$"""{"success":[{{puts}}]}""");
    }

    private static string Pair(int item) => $$"""{"key":"{{Base64($"k{item}")}}","value":"{{Base64(Value())}}"}""";

    private static string Base64(string text) => Convert.ToBase64String(Encoding.ASCII.GetBytes(text));

    private static HttpRequestMessage Call(Uri node, string operation, string json) =>
        Request(HttpMethod.Post, new Uri(node, $"/v3/kv/{operation}"), "application/json", json);
}
