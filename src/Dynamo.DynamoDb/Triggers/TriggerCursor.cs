using System.Text.Json.Serialization;

namespace Dynamo.DynamoDb;

/// <summary>The stored progress of a trigger in one shard.</summary>
/// <param name="At">The position before which every record is acknowledged, skipped or a dead letter.</param>
internal sealed record TriggerCursor(ShardIterator At)
{
    /// <summary>The failure of the next record, or null.</summary>
    public TriggerFailure? Failure { get; init; }

    public long DeadLetters { get; init; }

    public DateTimeOffset? LastDeadLetterAt { get; init; }

    /// <summary>The version that was read, for a compare-and-set.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>Reads the cursor of each shard.</summary>
    public static async Task<TriggerCursor[]> ReadAll(TableStore store, TriggerDefinition trigger)
    {
        var cursors = trigger.Starts.Select(static start => new TriggerCursor(start)).ToArray();
        foreach (var (_, found) in await store.List(PartitionKeyOf(trigger)))
        {
            var cursor = StoredJson.Decode<TriggerCursor>(found);
            cursors[cursor.At.Shard] = cursor with { Context = found.Context };
        }

        return cursors;
    }

    public static async Task DeleteAll(TableStore store, TriggerDefinition trigger) => await TableStore.ForEach(
        await store.List(PartitionKeyOf(trigger)), row => store.CompareAndSet(row.Key, row.Found.Context, null),
        CancellationToken.None);

    /// <summary>Stores the cursor and returns it, or null if it has changed since it was read.</summary>
    public async Task<TriggerCursor?> Write(TableStore store, TriggerDefinition trigger)
    {
        var key = TableStore.KeyOf(PartitionKeyOf(trigger), $"{At.Shard}");
        var stored = await store.CompareAndSet(key, Context, StoredJson.Encode(this));
        return stored is null ? null : this with { Context = stored.Context };
    }

    /// <summary>Returns whether a stream has published pages that have not been delivered.</summary>
    public bool IsBehind(TableStream stream, LogExtent extent) =>
        At.Page < Math.Min(extent.Ends[At.Shard].Page, stream.EndOf(At.Shard));

    private static string PartitionKeyOf(TriggerDefinition trigger) => $"cursors-{trigger.Id}";
}

/// <summary>The latest failure to deliver a record.</summary>
/// <param name="SequenceNumber">The record's sequence number.</param>
/// <param name="Error">The error message.</param>
/// <param name="Attempts">The number of times that this record has failed alone while the handler was up.</param>
internal sealed record TriggerFailure(string SequenceNumber, string Error, int Attempts);
