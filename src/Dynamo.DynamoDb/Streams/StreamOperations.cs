namespace Dynamo.DynamoDb;

/// <summary>ListStreams, DescribeStream, GetShardIterator and GetRecords.</summary>
internal static class StreamOperations
{
    private const int MaxListed = 100, MaxRecords = 1000;
    private const int MinArnLength = 37, MaxArnLength = 1024;

    public static async Task ListStreams(ApiCall call)
    {
        var request = call.Request;
        var name = request.Has("TableName") ? request.TableName() : null;
        var limit = Math.Min(request.Integer("Limit", min: 1) ?? MaxListed, MaxListed);
        var after = request.String("ExclusiveStartStreamArn", MinArnLength, MaxArnLength) ?? "";
        request.ThrowIfInvalid();
        var tables = await (name is null ? call.Catalog.ListAll() : call.Catalog.ListAll(name)).ConfigureAwait(false);
        if (name is not null && tables.Count == 0) throw Catalog.TableNotFound(name);
        var streams = TableStream.Of(tables.Where(table => request.Authorization?.Allows(table.Name) != false))
            .Where(stream => string.CompareOrdinal(stream.Arn, after) > 0).DistinctBy(static stream => stream.Arn)
            .OrderBy(static stream => stream.Arn, StringComparer.Ordinal).Take(limit + 1).ToList();
        call.Response.WriteObjects("Streams", streams.Take(limit), stream => WriteName(call, stream));
        if (streams.Count > limit) call.Response.WriteString("LastEvaluatedStreamArn", streams[limit - 1].Arn);
    }

    public static async Task DescribeStream(ApiCall call)
    {
        var (request, json) = (call.Request, call.Response);
        var arn = request.RequiredString("StreamArn", MinArnLength, MaxArnLength);
        var limit = request.Integer("Limit", min: 1) ?? MaxListed;
        var after = request.String("ExclusiveStartShardId", 28, 65) ?? "";
        var filter = request.Structure("ShardFilter");
        _ = (filter?.Enum("Type", "CHILD_SHARDS"), filter?.String("ShardId", 28, 65));
        var name = TableStream.ReadArn(request, arn, "streamArn");
        var stream = await TableStream.Find(call.Catalog, name).ConfigureAwait(false);
        var generation = await call.Service.Histories.ReadGeneration(stream.Table).ConfigureAwait(false);
        await ReaderOf(call, stream).CheckGeneration(generation).ConfigureAwait(false);
        await FinishDisabling(call, stream).ConfigureAwait(false);

        // Shards never split, so none has children.
        var shards = Enumerable.Range(0, filter is null ? stream.Log.Shards : 0)
            .Where(shard => string.CompareOrdinal(stream.ShardId(shard), after) > 0).ToList();
        json.WriteStartObject("StreamDescription");
        WriteName(call, stream);
        json.WriteString("StreamStatus", stream.Status);
        json.WriteString("StreamViewType", stream.Definition.ViewType);
        json.WriteTime("CreationRequestDateTime", stream.Definition.CreatedAt);
        json.WriteKeySchema(stream.Table.Keys, partitionCount: 1);
        json.WriteObjects("Shards", shards.Take(limit), shard =>
        {
            var (start, end) = (stream.Definition.Starts[shard], stream.EndOf(shard));
            json.WriteString("ShardId", stream.ShardId(shard));
            json.WriteStartObject("SequenceNumberRange");
            json.WriteString("StartingSequenceNumber", stream.SequenceNumber(shard, start, 0));
            if (end != long.MaxValue)
                json.WriteString("EndingSequenceNumber", stream.SequenceNumber(shard, end, end > start ? -1 : 0));
            json.WriteEndObject();
        });
        if (shards.Count > limit) json.WriteString("LastEvaluatedShardId", stream.ShardId(shards[limit - 1]));
        json.WriteEndObject();
    }

    public static async Task GetShardIterator(ApiCall call)
    {
        var request = call.Request;
        var arn = request.RequiredString("StreamArn", MinArnLength, MaxArnLength);
        var shardId = request.RequiredString("ShardId", 28, 65);
        var type = request.RequiredEnum(
            "ShardIteratorType",
            "AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON", "AT_TIMESTAMP");
        var time = request.Time("Timestamp");
        var sequence = request.String("SequenceNumber", 21, 40);
        var name = TableStream.ReadArn(request, arn, "streamArn");
        if (type == "AT_TIMESTAMP" ? time is null || sequence is not null : time is not null)
            throw ApiException.Validation("AT_TIMESTAMP and a Timestamp require each other, and no SequenceNumber");
        if (time > call.Time.GetUtcNow() + ShardReader.ClockTolerance)
            throw ApiException.Validation("The Timestamp is in the future. It must be in seconds since 1970");
        if (time is null && type is "LATEST" or "TRIM_HORIZON" == sequence is not null)
            throw ApiException.Validation(
                "Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and a SequenceNumber or "
                + "(2) TRIM_HORIZON or LATEST and no SequenceNumber");
        var stream = await TableStream.Find(call.Catalog, name).ConfigureAwait(false);
        var shard = Enumerable.Range(0, stream.Log.Shards).FirstOrDefault(i => stream.ShardId(i) == shardId, -1);
        if (shard < 0) throw ApiException.ResourceNotFound("Requested resource not found: Shard does not exist");

        var extent = await ReadExtent(call, stream, drains: sequence is null).ConfigureAwait(false);
        await ReaderOf(call, stream).CheckGeneration(extent.Generation).ConfigureAwait(false);
        var end = Math.Min(extent.Ends[shard].Page, stream.EndOf(shard));
        var at = new ShardIterator(stream.Log.Value, shard, end, 0);
        if (type is "TRIM_HORIZON" or "AT_TIMESTAMP")
        {
            at = await ReaderOf(call, stream).Seek(shard, extent, time).ConfigureAwait(false);
        }
        else if (sequence is not null)
        {
            var (page, index) = TableStream.ParseSequenceNumber(sequence, shard) ?? (-1, 0);

            // A consumer can have read past the end of a disabled stream while the caches still showed it as enabled.
            if (page < stream.Definition.Starts[shard] || (page, index).CompareTo((extent.Ends[shard].Page, 0)) > 0)
                throw ApiException.Validation($"Invalid SequenceNumber for the shard {shardId}: {sequence}");
            at = at with { Page = page, Index = index };
            if (type == "AFTER_SEQUENCE_NUMBER") at = ShardReader.After(at);
            if (at.Page < extent.Starts[shard].Page) throw ShardReader.Trimmed();
        }

        call.Response.WriteString("ShardIterator", at.Format(stream.Arn));
    }

    public static async Task GetRecords(ApiCall call)
    {
        var text = call.Request.RequiredString("ShardIterator", 1, 2048);
        var limit = call.Request.Integer("Limit", min: 1) ?? MaxRecords;
        call.Request.ThrowIfInvalid();
        if (limit > MaxRecords) throw ApiException.LimitExceeded($"Limit must be at most {MaxRecords}, but is {limit}");
        var (arn, at) = ShardIterator.Parse(text);
        var name = TableStream.ReadArn(call.Request, arn, "shardIterator");
        var stream = await TableStream.Find(call.Catalog, name, mayBeCached: true).ConfigureAwait(false);
        if (at.Log != stream.Log.Value || at.Shard >= stream.Log.Shards || at.Page < stream.Definition.Starts[at.Shard])
            throw TableStream.NotFound(name);

        // Some consumers drop the records of a response without an iterator, so a shard ends with an empty one.
        var isEnded = at.Page >= stream.EndOf(at.Shard);
        List<StreamRecord> records = [];
        if (!isEnded) (records, at) = await ReaderOf(call, stream).Read(at, limit).ConfigureAwait(false);
        if (records.Count == 0) await FinishDisabling(call, stream).ConfigureAwait(false);
        call.Response.WriteObjects("Records", records, record => record.Write(call.Response));
        if (!isEnded) call.Response.WriteString("NextShardIterator", at.Format(stream.Arn));
    }

    // A drain makes LATEST exclude earlier writes and TRIM_HORIZON include them,
    // but a stalled shard must not fail them.
    private static async Task<LogExtent> ReadExtent(ApiCall call, TableStream stream, bool drains)
    {
        try
        {
            var log = new TableLog(call.Store, stream.Table) { Timeout = call.Remaining / 2 };
            if (drains) return await log.Drain().ConfigureAwait(false);
        }
        catch (ApiException)
        {
            // The extent below reports any fault that matters.
        }

        return await ReaderOf(call, stream).Log.ReadExtent().ConfigureAwait(false);
    }

    // The sweep does this too, but may take minutes. The caller's next request sees the result.
    private static Task FinishDisabling(ApiCall call, TableStream stream) => stream.IsDisabling
        ? call.Service.Histories.TryFinishDisabling(stream.Table, call.Remaining / 4)
        : Task.CompletedTask;

    private static ShardReader ReaderOf(ApiCall call, TableStream stream) =>
        new(call.Service, stream, () => call.Remaining);

    private static void WriteName(ApiCall call, TableStream stream)
    {
        call.Response.WriteString("StreamArn", stream.Arn);
        call.Response.WriteString("StreamLabel", stream.Definition.Label());
        call.Response.WriteString("TableName", stream.Table.Name);
    }
}
