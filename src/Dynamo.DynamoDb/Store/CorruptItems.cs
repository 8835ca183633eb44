namespace Dynamo.DynamoDb;

/// <summary>Lets the sweep skip and report the items that cannot be decoded. It is thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="warn">Logs a warning.</param>
internal sealed class CorruptItems(TimeProvider time, Action<string> warn)
{
    private static readonly TimeSpan WarnEvery = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _warnedAt = new(StringComparer.Ordinal);

    /// <summary>Returns an item if it is intact, and otherwise null.</summary>
    public Item? Decode(TableDefinition table, KeyedValue row)
    {
        try
        {
            // Attributes are decoded on demand, so only their use shows damage.
            if (StoredItem.From(row.Found) is not { } item) return null;
            _ = item.Size;
            _ = IndexTerms.Of(table, item);
            return item;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            if (ShouldWarn(table))
            {
                // Keys are user data, and so is what the error may quote.
                warn($"An item of the table {table.Name} cannot be decoded, so it is not indexed, counted or expired. "
                    + "'dynamo export' names its key. Replace it with PutItem, or remove it with DeleteItem.");
            }

            return null;
        }
    }

    private bool ShouldWarn(TableDefinition table)
    {
        lock (_lock)
        {
            if (_warnedAt.TryGetValue(table.Id, out var last) && time.GetElapsedTime(last) < WarnEvery) return false;
            _warnedAt[table.Id] = time.GetTimestamp();
            return true;
        }
    }
}
