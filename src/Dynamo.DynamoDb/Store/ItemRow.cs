namespace Dynamo.DynamoDb;

/// <summary>The state of an item's key, which a write replaces by compare-and-set.</summary>
/// <param name="Value">The stored item or marker, or null.</param>
/// <param name="Context">The version that was read.</param>
internal sealed record ItemRow(Value? Value, ReadOnlyMemory<byte> Context)
{
    /// <summary>The item, or null if it is absent or marked as deleted. It throws if the item is corrupt.</summary>
    public Item? Item => field ??= Value is null ? null : StoredItem.Decode(Value);

    /// <summary>The version of the value or of a named tombstone, otherwise 0.</summary>
    public long Version { get; init; }

    public Stamp? Stamp => Value is null ? null : StoredItem.StampOf(Value);

    public bool IsMarker => StoredItem.IsMarker(Value);

    /// <summary>Decodes the result of a get, and throws for a failure.</summary>
    public static ItemRow Of(Outcome outcome) => outcome switch
    {
        Found found => new(found.Siblings[0].Value, found.Context) { Version = (long)found.Siblings[0].Dot.Counter },
        NotFound absent => new(null, absent.Context)
        {
            Version = ConsistentRow.VersionOf(absent.Record ?? Record.Empty),
        },
        _ => throw ApiException.From(outcome),
    };
}
