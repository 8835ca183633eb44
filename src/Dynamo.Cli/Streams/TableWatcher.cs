using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Streams;

/// <summary>Follows the shards of a table's stream, and resumes each where it was after an interruption.</summary>
/// <remarks>Unlike DynamoDB's, a node's shards never split, and its iterators do not expire.</remarks>
/// <param name="connection">The node's DynamoDB port.</param>
/// <param name="table">The table's name.</param>
/// <param name="onRecord">Handles a stream record, and returns false to end the watch.</param>
/// <param name="onStatus">Receives a message when the watch starts, is interrupted or resumes.</param>
internal sealed class TableWatcher(
    DynamoDbConnection connection, string table, Func<JsonElement, bool> onRecord, Action<string> onStatus)
{
    private const string StreamsApi = "DynamoDBStreams_20120810.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200), MaxDelay = TimeSpan.FromSeconds(5);

    private string _arn = "";

    /// <summary>Watches until the handler ends the watch.</summary>
    /// <param name="fromStart">Whether to start with the oldest retained records instead of now.</param>
    /// <param name="cancel">Cancels the watch.</param>
    /// <exception cref="CommandFailure">The watch cannot start, records were lost, or the stream has ended.</exception>
    public async Task Run(bool fromStart, CancellationToken cancel)
    {
        try
        {
            var shards = await OpenCurrent(fromStart, cancel);
            onStatus($"Watching the table {table} at {connection.Address}.");
            if (await Follow(shards, cancel)) return;
        }
        catch (ApiException error)
        {
            throw new CommandFailure(ExitCode.Failure, Explain(error));
        }

        throw new CommandFailure(
            ExitCode.Failure,
            $"The stream has ended, because it was disabled or the table {table} was deleted. No change is missing.");
    }

    private static string? Text(JsonElement json, string name) => JsonInput.Member(json, name)?.ToString();

    private static List<JsonElement> Elements(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { } list ? [.. JsonInput.Elements(list)] : [];

    private static JsonElement Required(JsonElement json, string name) => JsonInput.Member(json, name)
        ?? throw new CommandFailure(ExitCode.Failure, $"The node's response lacks {name}.");

    private string Explain(ApiException error) => error.Code switch
    {
        "ResourceNotFoundException" when _arn.Length == 0 => $"There is no table {table} at {connection.Address}.",
        "ResourceNotFoundException" or "TrimmedDataAccessException" or "ExpiredIteratorException" =>
            $"The watch cannot continue where it was, so changes may be missing. {error.Message}",
        "MissingAuthenticationTokenException" =>
            "The node requires an access key. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
        _ => error.Message,
    };

    // After a restore of the cluster, the first call on a stream replaces it.
    private async Task<List<Shard>> OpenCurrent(bool fromStart, CancellationToken cancel)
    {
        try
        {
            return await Open(fromStart, cancel);
        }
        catch (ApiException error) when (error.Code == "ResourceNotFoundException" && _arn.Length > 0)
        {
            _arn = "";
            return await Open(fromStart, cancel);
        }
    }

    private async Task<List<Shard>> Open(bool fromStart, CancellationToken cancel)
    {
        var description = Required(
            await connection.Call("DynamoDB_20120810.DescribeTable", new() { ["TableName"] = table }, cancel), "Table");
        if (JsonInput.Member(description, "StreamSpecification") is not { } specification
            || JsonInput.Member(specification, "StreamEnabled")?.ValueKind != JsonValueKind.True)
        {
            throw new CommandFailure(
                ExitCode.Failure,
                $"The table {table} has no stream. Enable one: aws dynamodb update-table --table-name {table} "
                + "--stream-specification StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES "
                + $"--endpoint-url {connection.Address}");
        }

        _arn = Required(description, "LatestStreamArn").ToString();
        var (shards, after) = (new List<Shard>(), (string?)null);
        do
        {
            var stream = Required(
                await Call("DescribeStream", new() { ["StreamArn"] = _arn, ["ExclusiveStartShardId"] = after }, cancel),
                "StreamDescription");
            foreach (var shard in Elements(stream, "Shards"))
                shards.Add(new Shard(Required(shard, "ShardId").ToString()));
            after = Text(stream, "LastEvaluatedShardId");
        }
        while (after is not null);

        await Task.WhenAll(shards.Select(shard => Seek(shard, fromStart ? "TRIM_HORIZON" : "LATEST", cancel)));
        return shards;
    }

    // Returns true if the handler has ended the watch, and false at the end of the stream.
    private async Task<bool> Follow(List<Shard> shards, CancellationToken cancel)
    {
        var (delay, isInterrupted) = (TimeSpan.Zero, false);
        while (shards.Count > 0)
        {
            await Task.Delay(delay, cancel);
            var pages = await Task.WhenAll(shards.Select(shard => Read(shard, cancel)));
            if (isInterrupted && Array.TrueForAll(pages, static page => page.Error is null))
            {
                onStatus("The watch has resumed.");
                isInterrupted = false;
            }

            if (!pages.SelectMany(static page => page.Records).All(onRecord)) return true;
            if (!isInterrupted && Array.Find(pages, static page => page.Error is not null) is { } failed)
            {
                onStatus($"The watch is interrupted and will resume automatically. {failed.Error}");
                isInterrupted = true;
            }

            shards.RemoveAll(static shard => shard.Iterator is null);
            delay = Array.Exists(pages, static page => page.Records.Count > 0) ? TimeSpan.Zero
                : !isInterrupted ? PollInterval
                : TimeSpan.FromTicks(Math.Clamp(2 * delay.Ticks, PollInterval.Ticks, MaxDelay.Ticks));
        }

        return false;
    }

    private async Task<Page> Read(Shard shard, CancellationToken cancel)
    {
        try
        {
            var response = await Call("GetRecords", new() { ["ShardIterator"] = shard.Iterator }, cancel);
            shard.Iterator = Text(response, "NextShardIterator");
            return new Page(Elements(response, "Records"));
        }
        catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable)
        {
            return new Page([], failure.Message);
        }
    }

    private async Task Seek(Shard shard, string type, CancellationToken cancel)
    {
        var request = new JsonObject { ["StreamArn"] = _arn, ["ShardId"] = shard.Id, ["ShardIteratorType"] = type };
        shard.Iterator = Text(await Call("GetShardIterator", request, cancel), "ShardIterator");
    }

    private Task<JsonElement> Call(string operation, JsonObject parameters, CancellationToken cancel) =>
        connection.Call(StreamsApi + operation, parameters, cancel);

    private sealed record Page(List<JsonElement> Records, string? Error = null);

    private sealed class Shard(string id)
    {
        public string Id => id;

        /// <summary>The position of the next read; null at the end of the shard.</summary>
        public string? Iterator { get; set; }
    }
}
