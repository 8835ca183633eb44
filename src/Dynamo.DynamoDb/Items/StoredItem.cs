namespace Dynamo.DynamoDb;

/// <summary>An item as it was read from its consistent key, and the format of that key's value.</summary>
/// <remarks>
/// <code>
///   index terms | format (1 byte) | length of the extension | extension | attributes
/// </code>
/// The extension is written empty and skipped when read. It leaves room for data that must change atomically with the
/// item.
/// </remarks>
/// <param name="Item">The attributes, including those of the key.</param>
/// <param name="Context">The version that was read, for a compare-and-set.</param>
internal sealed record StoredItem(Item Item, ReadOnlyMemory<byte> Context)
{
    private const byte Format = 1;

    /// <summary>Decodes the result of a read.</summary>
    public static StoredItem Of(Found found) => new(Decode(found.Siblings[0].Value!), found.Context);

    /// <summary>Decodes the result of a get. Returns null if there is no item, and throws for a failure.</summary>
    public static StoredItem? From(Outcome outcome) => outcome switch
    {
        Found found => Of(found),
        NotFound => null,
        _ => throw ApiException.From(outcome),
    };

    /// <summary>Returns the value that stores an item, with the terms of the table's indexes.</summary>
    public static Value Encode(TableDefinition table, Item item) =>
        IndexedValue.Create(IndexTerms.Of(table, item), ImageOf(item).Body.Span);

    /// <summary>Returns the form of an item in a change log, which has no terms.</summary>
    public static Value ImageOf(Item item)
    {
        var payload = new WireWriter(item.Bytes.Length + 16);
        payload.Byte(Format);
        payload.Bytes([]);
        payload.Raw(item.Bytes.Span);
        return new Value { Body = payload.WrittenMemory };
    }

    /// <summary>Works like <see cref="Decode"/>, but returns null for no value and for a corrupt one.</summary>
    public static Item? TryDecode(Value? value)
    {
        try
        {
            // Attributes are decoded on demand, so only their use shows damage.
            return value is not null && Decode(value) is { Size: >= 0 } item ? item : null;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Returns the attributes in a value, without copying them.</summary>
    /// <exception cref="InvalidDataException">The value is not an item in a known format.</exception>
    public static Item Decode(Value value)
    {
        var payload = IndexedValue.PayloadOf(value);
        var from = new WireReader(payload.Span);
        var format = from.Byte();
        from.Bytes(payload.Length);
        if (format != Format || from.Failed)
            throw new InvalidDataException($"A stored item is damaged, or has the unknown format {format}.");

        // A copy or a backup can supply any bytes, and the code that sizes or writes an item is recursive.
        var item = Item.FromBytes(payload[from.Position..]);
        return item.Map.IsDeeperThan(1 + AttributeValue.MaxLevels)
            ? throw new InvalidDataException($"A stored item has more than {AttributeValue.MaxLevels} nesting levels.")
            : item;
    }
}
