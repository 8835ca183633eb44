using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Amazon;
using Amazon.Runtime.Signing;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Following;

/// <summary>A shard as DescribeStream lists it.</summary>
internal sealed record ListedShard(string Id, string? Parent, string FirstSequence, bool IsClosed);

/// <summary>The shards of a stream, its status before they were listed, and its Unix time of creation.</summary>
internal sealed record ShardListing(string Status, List<ListedShard> Shards, long? CreatedAt);

/// <summary>The part of a stream record that every view type has. The time is in Unix seconds.</summary>
internal sealed record KeyRecord(Item Key, string Sequence, long Time, bool IsExpiry);

/// <summary>The settings for a copy's source, which unlike a node may be behind a proxy.</summary>
internal sealed record StreamSource(string Region, SourceCredentials Credentials, TransientRetry Retry, int Parallel);

/// <summary>The calls of the DynamoDB Streams API, which the AWS SDK for DynamoDB lacks.</summary>
/// <remarks>Each throws an <see cref="ApiException"/> if the source rejects it.</remarks>
internal sealed class StreamsClient(
    Uri url, NodeAccess access, Terminal terminal, StreamSource? source = null) : IDisposable
{
    /// <summary>The error code for a stream that the source repeatedly fails to describe, without a reason.</summary>
    public const string Undescribable = "Undescribable";

    private const int MaxUnexplainedErrors = 4;

    // AWS allows ten calls of DescribeStream per second.
    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _slots = new(source?.Parallel ?? int.MaxValue);
    private readonly HttpClient _http = new(CreateHandler(url, access, source)) { Timeout = TimeSpan.FromSeconds(30) };

    /// <summary>The endpoint without any credentials or path.</summary>
    public string Address => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    private TableClient Client => field ??= new(Address, Post)
    {
        WrongEndpoint = source is null
            ? $"{Address} does not serve the DynamoDB API. Name a node's DynamoDB port with --endpoint."
            : $"{Address} does not serve the DynamoDB Streams API. Name its endpoint with --from-streams.",
    };

    /// <summary>Lists all shards.</summary>
    /// <param name="arn">The stream.</param>
    /// <param name="isDisabled">Returns whether the table shows the stream as disabled.</param>
    /// <param name="cancel">Cancels the listing.</param>
    public async Task<ShardListing> List(string arn, Func<Task<bool>> isDisabled, CancellationToken cancel)
    {
        var request = new JsonObject { ["StreamArn"] = arn };
        var unexplained = 0;
        for (ShardListing? listing = null; ; await Task.Delay(PagePause, Time, cancel))
        {
            var page = Required(await Retry(Describe, cancel), "StreamDescription");
            listing ??= new ShardListing(
                Required(page, "StreamStatus").ToString(), [], UnixTime(page, "CreationRequestDateTime"));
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
            catch (CommandFailure failure) when (failure is { ExitCode: ExitCode.Unavailable, ErrorCode: null }
                && failure.MayHaveBeenReceived)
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
            UnixTime(change, "ApproximateCreationDateTime") ?? Time.GetUtcNow().ToUnixTimeSeconds(),
            IsExpiry: Text(record, "eventName") == "REMOVE"
                && JsonInput.Member(record, "userIdentity") is { } user && Text(user, "Type") == "Service");
    }

    public void Dispose()
    {
        _http.Dispose();
        _slots.Dispose();
    }

    private static long? UnixTime(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { ValueKind: JsonValueKind.Number } time ? (long)time.GetDouble() : null;

    private static string? Text(JsonElement json, string name) =>
        JsonInput.Member(json, name)?.ToString() is { Length: > 0 } text ? text : null;

    private static List<JsonElement> Elements(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { } list ? [.. JsonInput.Elements(list)] : [];

    public static JsonElement Required(JsonElement json, string name) =>
        JsonInput.Member(json, name) ?? throw ApiException.Serialization($"The response lacks {name}.");

    private async Task<JsonElement> Retry(Func<CancellationToken, Task<JsonElement>> call, CancellationToken cancel)
    {
        if (source is null) return await call(cancel);
        while (true)
        {
            try
            {
                return await source.Retry.Try(call, cancel);
            }
            catch (CommandFailure failure) when (DynamoDbSource.IsThrottling(failure.ErrorCode))
            {
                // Throttling shows as lag, and never ends the copy.
            }
        }
    }

    /// <summary>Sends a call once. One that is backing off holds no slot, so it delays no other shard.</summary>
    public async Task<JsonElement> Call(
        string operation, JsonObject request, CancellationToken cancel, string prefix = "DynamoDBStreams_20120810.")
    {
        await _slots.WaitAsync(cancel);
        try
        {
            return await Client.Send(prefix, operation, request, cancel);
        }
        catch (CommandFailure failure) when (failure is { ExitCode: ExitCode.Failure, ErrorCode: { } code })
        {
            if (source is null || !SourceCredentials.IsExpiry(code)) throw new ApiException(code, failure.Message);
            throw source.Credentials.Expire(failure.Message);
        }
        finally
        {
            _slots.Release();
        }
    }

    private static HttpMessageHandler CreateHandler(Uri url, NodeAccess access, StreamSource? source) => source is null
        ? HttpConnections.CreateHandler(access, usesProxy: false)
        : new SigV4SigningHandler(
            source.Credentials, RegionEndpoint.GetBySystemName(source.Region), "dynamodb",
            HttpConnections.CreateHandler(access, usesProxy: !url.IsLoopback));

    // A node accepts any region, and may need no access key.
    private async Task<HttpResponseMessage> Post(string target, JsonObject parameters, CancellationToken cancel)
    {
        var body = Encoding.UTF8.GetBytes(parameters.ToJsonString());
        using var request = SignedRequest.Create(source is null ? new Uri(Address) : url, target, body);
        if (source is null && terminal.Variable("AWS_ACCESS_KEY_ID") is { } id
            && terminal.Variable("AWS_SECRET_ACCESS_KEY") is { } secret)
            request.Sign(body, id, secret, TableDefinition.DefaultRegion, Time.GetUtcNow());
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
    }
}
