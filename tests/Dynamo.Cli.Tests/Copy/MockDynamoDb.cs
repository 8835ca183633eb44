using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>One DynamoDB table and its stream on separate ports, as AWS's service model documents them.</summary>
/// <remarks>
/// Shards split, close and expire. Listings, scans and batches come in small parts, and every other page of a shard is
/// empty. Signatures are verified, including those of the AWS SDK, which shows that the verification is right.
/// </remarks>
internal sealed class MockDynamoDb : IAsyncDisposable
{
    public const string Region = "eu-west-1", Secret = "secret", Token = "session/token=";

    /// <summary>The code for a response with status 500 that is not JSON.</summary>
    public const string Crash = "Crash";

    private const int PageSize = 3;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<int, string> _items = [];
    private readonly List<WebApplication> _hosts = [];
    private long _sequence;
    private int _stream, _iteratorEpoch;

    public string Url => _hosts[0].Urls.Single();

    public string StreamsUrl => _hosts[1].Urls.Single();

    public string TableId { get; set; } = Guid.NewGuid().ToString();

    public string Status { get; set; } = "DISABLED";

    public List<Shard> Shards { get; } = [];

    /// <summary>The number of scans that were started.</summary>
    public int Scans { get; private set; }

    /// <summary>Runs once an operation has its result, and returns an error code to send instead, or null.</summary>
    public Func<string, string?> OnCall { get; set; } = static _ => null;

    /// <summary>The items, such as "1=open 2=paid".</summary>
    public string States =>
        string.Join(' ', _items.Select(static item => $"{item.Key}={item.Value}").Order(StringComparer.Ordinal));

    private string Arn => $"arn:aws:dynamodb:{Region}:111122223333:table/orders/stream/{_stream}";

    public static async Task<MockDynamoDb> Start()
    {
        var mock = new MockDynamoDb();
        foreach (var api in (string[])["DynamoDB_20120810", "DynamoDBStreams_20120810"])
        {
            var builder = WebApplication.CreateEmptyBuilder(new());
            builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
            var host = builder.Build();
            mock._hosts.Add(host);
            host.Run(http => mock.Serve(api, http));
            await host.StartAsync();
        }

        return mock;
    }

    /// <summary>Changes the source from outside <see cref="OnCall"/>, while requests may be in flight.</summary>
    public void Change(Action change)
    {
        lock (_lock) change();
    }

    /// <summary>Puts an item, or deletes it for null.</summary>
    public void Write(int key, string? state)
    {
        if (state is null) _items.Remove(key);
        else _items[key] = state;
        var open = Shards.FindAll(static shard => shard.End is null);
        if (Status == "ENABLED") open[key % open.Count].Records.Add((++_sequence, key));
    }

    public void Enable()
    {
        (_stream, Status) = (_stream + 1, "ENABLED");
        Shards.Clear();
        Shards.Add(new Shard(++_sequence, parent: null));
    }

    public void Disable()
    {
        Status = "DISABLED";
        foreach (var shard in Shards) shard.End ??= _sequence;
    }

    /// <summary>Closes the oldest open shard, and gives it children.</summary>
    public void Split(int children = 2)
    {
        var parent = Shards.First(static shard => shard.End is null);
        parent.End = _sequence;
        for (var i = 0; i < children; i++) Shards.Add(new Shard(++_sequence, parent.Id));
    }

    public void ExpireIterators() => _iteratorEpoch++;

    public void Trim(Shard shard) => shard.Horizon = _sequence + 1;

    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts) await host.DisposeAsync();
    }

    private static long Number(JsonNode? text) => long.Parse((string)text!, CultureInfo.InvariantCulture);

    private static object KeyOf(int key) => new { sk = new { N = $"{key}" } };

    private static int KeyIn(JsonNode? key) => (int)Number(key!["sk"]!["N"]);

    private static bool IsSigned(IHeaderDictionary headers, string body)
    {
        var fields = headers.Authorization.ToString().Split(", ").Select(static part => part.Split('=')[1]).ToList();
        var time = headers["X-Amz-Date"].ToString();
        string[] scope = [time[..8], Region, "dynamodb", "aws4_request"];
        var signed = fields[1].Split(';').Order(StringComparer.Ordinal).Select(name => $"{name}:{headers[name]}\n");
        var request = string.Join('\n', "POST", "/", "", string.Concat(signed), fields[1], Hash(body));
        var key = Encoding.UTF8.GetBytes($"AWS4{Secret}");
        foreach (var part in scope.Append($"AWS4-HMAC-SHA256\n{time}\n{string.Join('/', scope)}\n{Hash(request)}"))
            key = HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(part));
        return Convert.ToHexStringLower(key) == fields[2] && headers["X-Amz-Security-Token"] == Token;

        static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private async Task Serve(string api, HttpContext http)
    {
        using var reader = new StreamReader(http.Request.Body);
        var body = await reader.ReadToEndAsync();
        var target = http.Request.Headers["X-Amz-Target"].ToString().Split('.');
        string? response, error;
        lock (_lock)
        {
            var result = target[0] != api ? "UnknownOperationException"
                : !IsSigned(http.Request.Headers, body) ? "InvalidSignatureException"
                : Respond(target[1], JsonNode.Parse(body)!);
            response = JsonSerializer.Serialize(result);
            error = OnCall(target[1]) ?? result as string;
        }

        http.Response.ContentType = "application/x-amz-json-1.0";
        http.Response.StatusCode = error is null ? 200 : error is Crash or "InternalServerError" ? 500 : 400;
        await http.Response.WriteAsync(error is null ? response : error is Crash ? "<html>"
            : $$"""{"__type":"com.amazonaws.dynamodb.v20120810#{{error}}","message":"{{error}}"}""");
    }

    // Returns the response, or an error code.
    private object Respond(string operation, JsonNode request) => operation switch
    {
        _ when request["StreamArn"] is { } arn && (string?)arn != Arn => "ResourceNotFoundException",
        "DescribeTable" => new
        {
            Table = new
            {
                TableName = "orders",
                TableArn = Arn.Split("/stream")[0],
                TableId,
                KeySchema = new[] { new { AttributeName = "sk", KeyType = "HASH" } },
                AttributeDefinitions = new[] { new { AttributeName = "sk", AttributeType = "N" } },
                LatestStreamArn = _stream > 0 ? Arn : null,
                StreamSpecification =
                    Status == "DISABLED" ? null : new { StreamEnabled = true, StreamViewType = "KEYS_ONLY" },
            },
        },
        "Scan" => Scan(request),
        "BatchGetItem" => Get(request["RequestItems"]!["orders"]!),
        "DescribeStream" => Describe((string?)request["ExclusiveStartShardId"]),
        "GetShardIterator" => Seek(request),
        "GetRecords" => Read(JsonSerializer.Deserialize<Iterator>((string)request["ShardIterator"]!)!),
        _ => "UnknownOperationException",
    };

    private IEnumerable<object> Items(IEnumerable<int> keys, JsonNode request) => keys.Where(_items.ContainsKey).Select(
        key => new
        {
            sk = new { N = $"{key}" },
            state = new { S = (bool?)request["ConsistentRead"] == true ? _items[key] : "stale" },
        });

    private object Scan(JsonNode request)
    {
        var (segment, segments) = ((int?)request["Segment"] ?? 0, (int?)request["TotalSegments"] ?? 1);
        var after = request["ExclusiveStartKey"] is { } start ? KeyIn(start) : -1;
        if (after < 0 && segment == 0) Scans++;
        var page = _items.Keys.Where(key => key > after && key % segments == segment).Take(PageSize).ToList();
        return new { Items = Items(page, request), LastEvaluatedKey = page.Count < PageSize ? null : KeyOf(page[^1]) };
    }

    private object Get(JsonNode request)
    {
        var keys = request["Keys"]!.AsArray().Select(KeyIn).ToList();
        if (keys.Count > 100 || keys.Distinct().Count() < keys.Count) return "ValidationException";
        var unprocessed = new Dictionary<string, object>();
        if (keys.Count > PageSize) unprocessed["orders"] = new { Keys = keys.Skip(PageSize).Select(KeyOf) };
        return new { Responses = new { orders = Items(keys.Take(PageSize), request) }, UnprocessedKeys = unprocessed };
    }

    private object Describe(string? after)
    {
        var page = Shards.Where(shard => string.CompareOrdinal(shard.Id, after) > 0).Take(PageSize).ToList();
        var shards = page.Select(static shard => new
        {
            ShardId = shard.Id,
            ParentShardId = shard.Parent,
            SequenceNumberRange = new
            {
                StartingSequenceNumber = $"{shard.Start:D21}",
                EndingSequenceNumber = shard.End is { } end ? $"{end:D21}" : null,
            },
        });
        var last = page.Count < PageSize ? null : page[^1].Id;
        return new { StreamDescription = new { StreamStatus = Status, Shards = shards, LastEvaluatedShardId = last } };
    }

    private object Seek(JsonNode request)
    {
        if (Shards.Find(it => it.Id == (string?)request["ShardId"]) is not { } shard)
            return "ResourceNotFoundException";
        var type = (string?)request["ShardIteratorType"];
        var at = type == "TRIM_HORIZON" ? shard.Horizon : Number(request["SequenceNumber"]);
        if (at < shard.Horizon) return "TrimmedDataAccessException";
        var iterator = new Iterator(shard.Id, type == "AFTER_SEQUENCE_NUMBER" ? at + 1 : at, _iteratorEpoch, true);
        return new { ShardIterator = JsonSerializer.Serialize(iterator) };
    }

    private object Read(Iterator at)
    {
        if (at.Epoch != _iteratorEpoch) return "ExpiredIteratorException";
        if (Shards.Find(it => it.Id == at.Shard) is not { } shard) return "ResourceNotFoundException";
        if (at.Sequence < shard.Horizon) return "TrimmedDataAccessException";
        var left = shard.Records.FindAll(record => record.Sequence >= at.Sequence);
        var page = left.Take(at.IsEmpty ? 0 : PageSize).ToList();
        var next = at with { Sequence = page.Count > 0 ? page[^1].Sequence + 1 : at.Sequence, IsEmpty = !at.IsEmpty };
        var isEnded = shard.End is not null && page.Count == left.Count;
        return new
        {
            Records = page.Select(static record =>
                new { dynamodb = new { Keys = KeyOf(record.Key), SequenceNumber = $"{record.Sequence:D21}" } }),
            NextShardIterator = isEnded ? null : JsonSerializer.Serialize(next),
        };
    }

    internal sealed class Shard(long start, string? parent)
    {
        public string Id => $"shardId-{start:D20}-0a1b2c3d";

        public string? Parent => parent;

        public long Start => start;

        public long? End { get; set; }

        /// <summary>The first sequence number that has not been trimmed.</summary>
        public long Horizon { get; set; }

        public List<(long Sequence, int Key)> Records { get; } = [];
    }

    private sealed record Iterator(string Shard, long Sequence, int Epoch, bool IsEmpty);
}
