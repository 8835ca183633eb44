namespace Dynamo.DynamoDb;

/// <summary>ListStreams, DescribeStream, GetShardIterator and GetRecords.</summary>
internal static class StreamOperations
{
    private const int MaxListed = 100, MaxRecords = 1000, MaxResponseBytes = 1 << 20;
    private const int MinArnLength = 37, MaxArnLength = 1024;

    // The index in the sequence number of a page's last record. A consumer that has read it can therefore resume even
    // after that page has been trimmed.
    private const int LastIndex = LogPage.MaxEntries - 1;

    // Clients, changes and checkpoints get their times from different clocks.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(5);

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
        await CheckGeneration(call, stream, generation).ConfigureAwait(false);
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
        if (time > call.Time.GetUtcNow() + ClockTolerance)
            throw ApiException.Validation("The Timestamp is in the future. It must be in seconds since 1970");
        if (time is null && type is "LATEST" or "TRIM_HORIZON" == sequence is not null)
            throw ApiException.Validation(
                "Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and a SequenceNumber or "
                + "(2) TRIM_HORIZON or LATEST and no SequenceNumber");
        var stream = await TableStream.Find(call.Catalog, name).ConfigureAwait(false);
        var shard = Enumerable.Range(0, stream.Log.Shards).FirstOrDefault(i => stream.ShardId(i) == shardId, -1);
        if (shard < 0) throw ApiException.ResourceNotFound("Requested resource not found: Shard does not exist");

        var extent = await ReadExtent(call, stream, drains: sequence is null).ConfigureAwait(false);
        await CheckGeneration(call, stream, extent.Generation).ConfigureAwait(false);
        var end = Math.Min(extent.Ends[shard].Page, stream.EndOf(shard));
        var (page, index) = (end, 0);
        if (type is "TRIM_HORIZON" or "AT_TIMESTAMP")
        {
            page = Math.Min(end, await ReadHorizon(call, stream, shard, extent).ConfigureAwait(false));
        }
        else if (sequence is not null)
        {
            (page, index) = TableStream.ParseSequenceNumber(sequence, shard) ?? (-1, 0);

            // A consumer can have read past the end of a disabled stream while the caches still showed it as enabled.
            if (page < stream.Definition.Starts[shard] || (page, index).CompareTo((extent.Ends[shard].Page, 0)) > 0)
                throw ApiException.Validation($"Invalid SequenceNumber for the shard {shardId}: {sequence}");
            if (type == "AFTER_SEQUENCE_NUMBER") (page, index) = index == LastIndex ? (page + 1, 0) : (page, index + 1);
            if (page < extent.Starts[shard].Page) throw Trimmed();
        }

        var at = new ShardIterator(stream.Log.Value, shard, page, index);
        if (time is { } from) at = await Seek(call, stream, at, end, from).ConfigureAwait(false);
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
        if (!isEnded) (records, at) = await ReadRecords(call, stream, at, limit).ConfigureAwait(false);
        if (records.Count == 0) await FinishDisabling(call, stream).ConfigureAwait(false);
        call.Response.WriteObjects("Records", records, record => record.Write(call.Response));
        if (!isEnded) call.Response.WriteString("NextShardIterator", at.Format(stream.Arn));
    }

    private static async Task<(List<StreamRecord> Records, ShardIterator Next)> ReadRecords(
        ApiCall call, TableStream stream, ShardIterator at, int limit)
    {
        var slice = await LogOf(call, stream).Read(at.Shard, at.Page, Math.Min(limit, stream.EndOf(at.Shard) - at.Page))
            .ConfigureAwait(false);
        await CheckGeneration(call, stream, slice.Generation).ConfigureAwait(false);
        if (at.Page < slice.Start) throw Trimmed();
        if (at.Page < slice.End && slice.Pages.IsEmpty)
            throw ApiException.Unavailable("A page of the stream is missing. If this persists, run 'dynamo status'.");

        var (records, bytes) = (new List<StreamRecord>(), 0L);
        foreach (var page in slice.Pages)
        {
            var last = page.Entries.Length - 1;
            while (last > 0 && !page.Entries[last].Change.HasImages) last--;
            if (at.Index == LastIndex) at = at with { Index = last };
            for (; at.Index < page.Entries.Length; at = at with { Index = at.Index + 1 })
            {
                var named = at.Index == last ? at with { Index = LastIndex } : at;
                if (StreamRecord.Of(stream, named, page.Entries[at.Index].Change) is not { } record) continue;
                if (records.Count == limit || (records.Count > 0 && bytes + record.Size > MaxResponseBytes)) break;
                records.Add(record);
                bytes += record.Size;
            }

            if (at.Index < page.Entries.Length) break;
            at = at with { Page = at.Page + 1, Index = 0 };
        }

        return (records, at);
    }

    // Times need not increase within a shard, so a binary search could skip records. If the linear search takes too
    // long, the iterator starts early: an error would recur on every retry.
    private static async Task<ShardIterator> Seek(
        ApiCall call, TableStream stream, ShardIterator at, long end, DateTimeOffset time)
    {
        var reserve = call.Remaining / 2;
        var earlier = await LogOf(call, stream).CheckpointsUntil(time - ClockTolerance).FirstOrDefaultAsync()
            .ConfigureAwait(false);
        at = at with { Page = Math.Clamp(earlier?.Before[at.Shard].Page ?? 0, at.Page, end) };
        while (at.Page < end && call.Remaining > reserve)
        {
            (var records, at) = await ReadRecords(call, stream, at, int.MaxValue).ConfigureAwait(false);
            if (records.Find(record => record.Time >= time) is { } first) return first.Position;
        }

        return at;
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

        return await LogOf(call, stream).ReadExtent().ConfigureAwait(false);
    }

    // Recovery keeps pages for longer than the stream shows them.
    private static async Task<long> ReadHorizon(ApiCall call, TableStream stream, int shard, LogExtent extent)
    {
        var expired = await LogOf(call, stream).CheckpointsUntil(call.Time.GetUtcNow() - call.Service.StreamRetention)
            .FirstOrDefaultAsync().ConfigureAwait(false);
        return Math.Max(
            Math.Max(stream.Definition.Starts[shard], extent.Starts[shard].Page), expired?.Before[shard].Page ?? 0);
    }

    private static async Task CheckGeneration(ApiCall call, TableStream stream, long generation)
    {
        if (generation == stream.Table.History!.Generation) return;
        var table = await call.Service.Histories.Renew(stream.Table, generation).ConfigureAwait(false);
        if ((table.History?.Log, table.History?.Generation) == (stream.Table.History.Log, generation)) return;
        call.Jobs.Wake();
        throw ApiException.ResourceNotFound(
            $"Requested resource not found: Stream: {stream.Arn} was replaced after a restore or a loss of data");
    }

    // The sweep does this too, but may take minutes. The caller's next request sees the result.
    private static Task FinishDisabling(ApiCall call, TableStream stream) => stream.IsDisabling
        ? call.Service.Histories.TryFinishDisabling(stream.Table, call.Remaining / 4)
        : Task.CompletedTask;

    private static TableLog LogOf(ApiCall call, TableStream stream) =>
        new(call.Store, stream.Table) { Timeout = call.Remaining };

    private static void WriteName(ApiCall call, TableStream stream)
    {
        call.Response.WriteString("StreamArn", stream.Arn);
        call.Response.WriteString("StreamLabel", stream.Definition.Label());
        call.Response.WriteString("TableName", stream.Table.Name);
    }

    private static ApiException Trimmed() =>
        new("TrimmedDataAccessException", "The operation attempted to read past the oldest stream record in a shard.");
}
