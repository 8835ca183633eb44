using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Cli.Streams;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Following;

/// <summary>A shard as DescribeStream lists it.</summary>
internal sealed record ListedShard(string Id, string? Parent, string FirstSequence, bool IsClosed);

/// <summary>The shards of a stream, its status before they were listed, and its Unix time of creation.</summary>
internal sealed record ShardListing(string Status, List<ListedShard> Shards, long? CreatedAt);

/// <summary>The part of a stream record that every view type has. The time is in Unix seconds.</summary>
internal sealed record KeyRecord(Item Key, string Sequence, long Time, bool IsExpiry);

/// <summary>The calls of the DynamoDB Streams API. Given a policy, it retries transient failures.</summary>
/// <remarks>Each throws an <see cref="ApiException"/> if the source rejects it.</remarks>
internal sealed class StreamsClient(DynamoDbConnection connection, TransientRetry? retry, int parallel) : IDisposable
{
    /// <summary>The error code for a stream that the source repeatedly fails to describe, without a reason.</summary>
    public const string Undescribable = "Undescribable";

    private const int MaxUnexplainedErrors = 4;

    // AWS allows ten calls of DescribeStream per second.
    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _slots = new(parallel);

    public string Address => connection.Address;

    /// <summary>Lists all shards.</summary>
    /// <param name="arn">The stream.</param>
    /// <param name="isDisabled">Returns whether the table shows the stream as disabled.</param>
    /// <param name="cancel">Cancels the listing.</param>
    public async Task<ShardListing> List(string arn, Func<Task<bool>> isDisabled, CancellationToken cancel)
    {
        var request = new JsonObject { ["StreamArn"] = arn };
        var unexplained = 0;
        for (ShardListing? listing = null; ; await Task.Delay(PagePause, cancel))
        {
            var page = Required(await Retry(Describe, cancel), "StreamDescription");
            listing ??= new ShardListing(
                Required(page, "StreamStatus").ToString(), [], Time(page, "CreationRequestDateTime"));
            listing.Shards.AddRange(
                from shard in Elements(page, "Shards")
                let range = Required(shard, "SequenceNumberRange")
                select new ListedShard(
                    Required(shard, "ShardId").ToString(), Text(shard, "ParentShardId"),
                    Required(range, "StartingSequenceNumber").ToString(),
                    IsClosed: Text(range, "EndingSequenceNumber") is not null));
            if (Text(page, "LastEvaluatedShardId") is not { } last) return listing;
            request["ExclusiveStartShardId"] = last;
        }

        async Task<JsonElement> Describe(CancellationToken token)
        {
            try
            {
                return await Call("DescribeStream", request, token);
            }
            catch (CommandFailure failure) when (failure.LacksErrorCode)
            {
                // The emulator moto never closes a shard, and fails like this once the stream is disabled.
                if (++unexplained < MaxUnexplainedErrors || !await isDisabled()) throw;
                throw new ApiException(Undescribable, "The source cannot describe its disabled stream.");
            }
        }
    }

    /// <summary>Returns an iterator, or null if the position is the end of a closed shard.</summary>
    public async Task<string?> Seek(string arn, string shard, string type, string? sequence, CancellationToken cancel)
    {
        var request = new JsonObject { ["StreamArn"] = arn, ["ShardId"] = shard, ["ShardIteratorType"] = type };
        if (sequence is not null) request["SequenceNumber"] = sequence;
        return Text(await Retry(token => Call("GetShardIterator", request, token), cancel), "ShardIterator");
    }

    /// <summary>Returns a page of records and the next iterator, which is null at the end of a closed shard.</summary>
    public async Task<(List<JsonElement> Records, string? Next)> Read(string iterator, CancellationToken cancel)
    {
        var page = await Retry(token => Call("GetRecords", new() { ["ShardIterator"] = iterator }, token), cancel);
        return (Elements(page, "Records"), Text(page, "NextShardIterator"));
    }

    public static KeyRecord KeyOf(JsonElement record)
    {
        var change = Required(record, "dynamodb");
        return new KeyRecord(
            Item.Read(Required(change, "Keys")), Required(change, "SequenceNumber").ToString(),
            Time(change, "ApproximateCreationDateTime") ?? DateTimeOffset.UtcNow.ToUnixTimeSeconds(),
            IsExpiry: Text(record, "eventName") == "REMOVE"
                && JsonInput.Member(record, "userIdentity") is { } user && Text(user, "Type") == "Service");
    }

    public void Dispose()
    {
        connection.Dispose();
        _slots.Dispose();
    }

    private static long? Time(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { ValueKind: JsonValueKind.Number } time ? (long)time.GetDouble() : null;

    private static string? Text(JsonElement json, string name) =>
        JsonInput.Member(json, name)?.ToString() is { Length: > 0 } text ? text : null;

    private static List<JsonElement> Elements(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { } list ? [.. JsonInput.Elements(list)] : [];

    public static JsonElement Required(JsonElement json, string name) =>
        JsonInput.Member(json, name) ?? throw ApiException.Serialization($"The response lacks {name}.");

    private async Task<JsonElement> Retry(Func<CancellationToken, Task<JsonElement>> call, CancellationToken cancel)
    {
        if (retry is null) return await call(cancel);
        while (true)
        {
            try
            {
                return await retry.Try(call, cancel);
            }
            catch (CommandFailure failure) when (failure.IsThrottled)
            {
                // Throttling shows as lag, and never ends the copy.
            }
        }
    }

    // A call that is backing off holds no slot, so it does not delay other shards.
    private async Task<JsonElement> Call(string operation, JsonObject request, CancellationToken cancel)
    {
        await _slots.WaitAsync(cancel);
        try
        {
            return await connection.Call($"DynamoDBStreams_20120810.{operation}", request, cancel);
        }
        finally
        {
            _slots.Release();
        }
    }
}
