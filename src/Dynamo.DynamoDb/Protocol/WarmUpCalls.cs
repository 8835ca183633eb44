using System.Text;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>Sends calls on an imaginary table through a private request pipeline, to have it JIT-compiled.</summary>
internal sealed class WarmUpCalls : IDisposable
{
    // The id of a real table is a GUID, so none has this bucket.
    private const string Table = "warm-up";

    private readonly Secrets _secrets;
    private readonly ApiDispatcher _dispatcher;

    /// <param name="node">A port that stores nothing, and has the <see cref="Definition"/> in its catalog.</param>
    /// <param name="requestTimeout">The time that one call may take.</param>
    public WarmUpCalls(INodePort node, TimeSpan requestTimeout)
    {
        var options = new HttpOptions();
        var service = new DynamoDbService(node, options.Time, options.Log, requestTimeout);
        _secrets = new Secrets(node, options, "The warm-up");
        _dispatcher = new ApiDispatcher(service, options, _secrets);
    }

    /// <summary>The key of the table's definition.</summary>
    public static Key CatalogKey => TableType.CatalogKey(Table);

    /// <summary>The table's definition, with an index, TTL and a stream, whose code a real table may need.</summary>
    public static Value Definition => TableCodec.Encode(
        new TableDefinition(Table, Table, new KeyAttribute("pk", AttributeType.S), null)
        {
            Indexes = [new IndexDefinition("by-b", 1, IsLocal: false, [new KeyAttribute("b", AttributeType.B)], [])],
            TimeToLive = new TimeToLiveDefinition("n", 2),
            LastIndexId = 2,
            History = new TableHistory(new LogId(1, 1), Generation: 0) { CompleteAt = DateTimeOffset.UnixEpoch }
                .WithStream("NEW_IMAGE", DateTimeOffset.UnixEpoch, [0]),
        });

    /// <summary>Writes an item and reads it. Returns whether both calls succeeded.</summary>
    public async Task<bool> PutAndGet(string name)
    {
        var key = $$""" "pk": {"S": "{{name}}"} """;
        var item = $$""" "Item": { {{key}}, "n": {"N": "1.5"}, "b": {"B": "AA=="}, "l": {"L": [{"M": {} }]} } """;
        return await Call("PutItem", item).ConfigureAwait(false)
            && await Call("GetItem", $$""" "Key": { {{key}} }, "ConsistentRead": true """).ConfigureAwait(false);
    }

    public void Dispose() => _secrets.Dispose();

    private async Task<bool> Call(string operation, string members)
    {
        using var body = new MemoryStream(Encoding.UTF8.GetBytes($$"""{"TableName": "{{Table}}", {{members}} }"""));
        var http = new DefaultHttpContext
        {
            Request = { Method = "POST", Host = new HostString("localhost"), Body = body, ContentLength = body.Length },
        };
        http.Request.Headers["X-Amz-Target"] = $"DynamoDB_20120810.{operation}";
        await _dispatcher.Process(_dispatcher.Connect(http)).ConfigureAwait(false);

        // The call may have ended on one of the node's own threads.
        await TableRuntime.Yield();
        return http.Response.StatusCode == 200;
    }
}
