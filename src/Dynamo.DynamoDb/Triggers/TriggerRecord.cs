using System.Buffers;

namespace Dynamo.DynamoDb;

/// <summary>A record in Lambda's format. Unlike a <see cref="StreamRecord"/>, it keeps no page in memory.</summary>
internal sealed record TriggerRecord(ShardIterator Position, string SequenceNumber, byte[] Json)
{
    public static List<TriggerRecord> Of(IEnumerable<StreamRecord> records)
    {
        List<TriggerRecord> encoded = [];
        var buffer = new ArrayBufferWriter<byte>();
        using var json = HttpResponses.JsonWriter(buffer);
        foreach (var record in records)
        {
            json.WriteStartObject();
            record.Write(json, isForLambda: true);
            json.WriteEndObject();
            json.Flush();
            encoded.Add(new(record.Position, record.SequenceNumber, buffer.WrittenSpan.ToArray()));
            json.Reset();
            buffer.ResetWrittenCount();
        }

        return encoded;
    }

    /// <summary>Returns the first record, and as many more as fit into an event of the given size.</summary>
    public static List<TriggerRecord> Fit(IEnumerable<TriggerRecord> records, int maxBytes)
    {
        var bytes = Start.Length + 1;
        return [.. records.TakeWhile((record, i) => (bytes += record.Json.Length + 1) <= maxBytes || i == 0)];
    }

    public static ReadOnlyMemory<byte> EventOf(List<TriggerRecord> batch)
    {
        var body = new ArrayBufferWriter<byte>(Start.Length + 1 + batch.Sum(static record => record.Json.Length + 1));
        foreach (var record in batch)
        {
            body.Write(body.WrittenCount == 0 ? Start : ","u8);
            body.Write(record.Json);
        }

        body.Write("]}"u8);
        return body.WrittenMemory;
    }

    private static ReadOnlySpan<byte> Start => "{\"Records\":["u8;
}
