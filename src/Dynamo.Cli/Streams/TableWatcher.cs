using System.Text.Json;
using Dynamo.Cli.Copy.Following;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Streams;

/// <summary>Follows the shards of a table's stream, and resumes each where it was after an interruption.</summary>
/// <remarks>Unlike DynamoDB's, a node's shards never split, and its iterators do not expire.</remarks>
/// <param name="streams">The node's DynamoDB port.</param>
/// <param name="table">The table's name.</param>
/// <param name="onRecord">Handles a stream record, and returns false to end the watch.</param>
/// <param name="onStatus">Receives a message when the watch starts, is interrupted or resumes.</param>
internal sealed class TableWatcher(
    StreamsClient streams, string table, Func<JsonElement, bool> onRecord, Action<string> onStatus)
{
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
            var iterators = await OpenCurrent(fromStart, cancel);
            onStatus($"Watching the table {table} at {streams.Address}.");
            if (await Follow(iterators, cancel)) return;
        }
        catch (ApiException error)
        {
            throw Failure(Explain(error));
        }

        throw Failure(
            $"The stream has ended, because it was disabled or the table {table} was deleted. No change is missing.");
    }

    private string Explain(ApiException error) => error.Code switch
    {
        "ResourceNotFoundException" when _arn.Length == 0 => $"There is no table {table} at {streams.Address}.",
        "ResourceNotFoundException" or "TrimmedDataAccessException" or "ExpiredIteratorException" =>
            $"The watch cannot continue where it was, so changes may be missing. {error.Message}",
        "MissingAuthenticationTokenException" =>
            "The node requires an access key. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
        _ => error.Message,
    };

    // After a restore of the cluster, the first call on a stream replaces it.
    private async Task<string?[]> OpenCurrent(bool fromStart, CancellationToken cancel)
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

    private async Task<string?[]> Open(bool fromStart, CancellationToken cancel)
    {
        var call = streams.Call("DescribeTable", new() { ["TableName"] = table }, cancel, TableClient.DynamoDbPrefix);
        var description = StreamsClient.Required(await call, "Table");
        if (JsonInput.Member(description, "StreamSpecification") is not { } specification
            || JsonInput.Member(specification, "StreamEnabled")?.ValueKind != JsonValueKind.True)
        {
            throw Failure(
                $"The table {table} has no stream. Enable one: aws dynamodb update-table --table-name {table} "
                + "--stream-specification StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES "
                + $"--endpoint-url {streams.Address}");
        }

        _arn = StreamsClient.Required(description, "LatestStreamArn").ToString();
        var listing = await streams.List(_arn, static () => Task.FromResult(false), cancel);
        return await Task.WhenAll(listing.Shards.Select(
            shard => streams.Seek(_arn, shard.Id, fromStart ? "TRIM_HORIZON" : "LATEST", null, cancel)));
    }

    // Returns true if the handler has ended the watch, and false at the end of the stream.
    private async Task<bool> Follow(string?[] iterators, CancellationToken cancel)
    {
        var (delay, isInterrupted) = (TimeSpan.Zero, false);
        while (iterators.OfType<string>().ToList() is { Count: > 0 } open)
        {
            await Task.Delay(delay, Time, cancel);
            var pages = await Task.WhenAll(open.Select(iterator => Read(iterator, cancel)));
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

            iterators = Array.ConvertAll(pages, static page => page.Next);
            delay = Array.Exists(pages, static page => page.Records.Count > 0) ? TimeSpan.Zero
                : !isInterrupted ? PollInterval
                : TimeSpan.FromTicks(Math.Clamp(2 * delay.Ticks, PollInterval.Ticks, MaxDelay.Ticks));
        }

        return false;
    }

    private async Task<Page> Read(string iterator, CancellationToken cancel)
    {
        try
        {
            var (records, next) = await streams.Read(iterator, cancel);
            return new Page(records, next);
        }
        catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable)
        {
            return new Page([], iterator, failure.Message);
        }
    }

    private sealed record Page(List<JsonElement> Records, string? Next, string? Error = null);
}
