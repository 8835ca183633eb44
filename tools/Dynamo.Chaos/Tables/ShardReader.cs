using System.Text.Json;

namespace Dynamo.Chaos.Tables;

/// <summary>A consumer's position in one shard of a stream. Each request can go to another node.</summary>
/// <param name="sdk">The connections.</param>
/// <param name="stream">The stream's ARN.</param>
/// <param name="shard">The shard's id.</param>
internal sealed class ShardReader(SdkConnections sdk, string stream, string shard)
{
    private string? _iterator, _sequenceNumber;

    /// <summary>Returns a reader at the start of each shard of a table's stream, or null if a request fails.</summary>
    public static async Task<ShardReader[]?> OpenAll(SdkConnections sdk, int node, string table)
    {
        var (_, described, _) = await sdk.Send(node, client => client.DescribeTableAsync(table));
        if (described?.Table.LatestStreamArn is not { } arn) return null;
        if (await sdk.SendToStreams(node, "DescribeStream", new { StreamArn = arn }) is not { } response) return null;
        var shards = response.GetProperty("StreamDescription").GetProperty("Shards").EnumerateArray()
            .Select(shard => new ShardReader(sdk, arn, shard.GetProperty("ShardId").GetString()!)).ToArray();
        return shards.Length > 0 ? shards : null;
    }

    /// <summary>Discards the iterator, so that the next read resumes from the last sequence number.</summary>
    public void Restart() => _iterator = null;

    /// <summary>Returns the next records, or null if a request fails.</summary>
    public async Task<JsonElement[]?> Read(int node)
    {
        var iterator = _iterator ?? await Seek(node);
        _iterator = null;
        if (iterator is null) return null;
        if (await sdk.SendToStreams(node, "GetRecords", new { ShardIterator = iterator }) is not { } page) return null;
        JsonElement[] records = [.. page.GetProperty("Records").EnumerateArray()];
        if (records is [.., var last])
            _sequenceNumber = last.GetProperty("dynamodb").GetProperty("SequenceNumber").GetString();
        if (page.TryGetProperty("NextShardIterator", out var next)) _iterator = next.GetString();
        return records;
    }

    private async Task<string?> Seek(int node)
    {
        var request = new Dictionary<string, string>
        {
            ["StreamArn"] = stream,
            ["ShardId"] = shard,
            ["ShardIteratorType"] = _sequenceNumber is null ? "TRIM_HORIZON" : "AFTER_SEQUENCE_NUMBER",
        };
        if (_sequenceNumber is not null) request["SequenceNumber"] = _sequenceNumber;
        return (await sdk.SendToStreams(node, "GetShardIterator", request))?.GetProperty("ShardIterator").GetString();
    }
}
