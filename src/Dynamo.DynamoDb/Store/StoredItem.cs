using Dynamo.Core.Coordination;

namespace Dynamo.DynamoDb;

/// <summary>The format of the value that stores an item in its consistent key.</summary>
/// <remarks>
/// <code>
///   index terms | format (1 byte) | length of the extension | extension | attributes
/// </code>
/// The extension has the <see cref="Stamp"/> in a global table, and is otherwise empty. There, a deleted item leaves a
/// marker: the second format, with a stamp and no attributes. Readers treat it as absent.
/// </remarks>
internal static class StoredItem
{
    private const byte Format = 1, MarkerFormat = 2;

    [ThreadStatic]
    private static WireWriter? t_head;

    /// <summary>Decodes the result of a get. Returns null if there is no item, and throws for a failure.</summary>
    public static Item? From(Outcome outcome) => AttributesIn(outcome) is { } map ? new Item(map) : null;

    /// <inheritdoc cref="From"/>
    public static AttributeValue? AttributesIn(Outcome outcome) => outcome switch
    {
        Found found => AttributesIn(IndexedValue.PayloadOf(found.Siblings[0].Value!)),
        NotFound => null,
        _ => throw ApiException.From(outcome),
    };

    /// <summary>Returns the value that stores an item, or for null a marker, with its index terms.</summary>
    public static Value Encode(TableDefinition table, Item? item, Stamp stamp = default) => new()
    {
        ContentType = IndexedValue.ContentType,
        Body = BodyOf(item is null ? [IndexTerms.MarkerTerm(stamp.Time)] : IndexTerms.Of(table, item), item, stamp),
    };

    /// <summary>Returns the value that stores an image. A corrupt item is kept as it is, without terms.</summary>
    public static Value WithTerms(TableDefinition table, Value image) =>
        TryDecode(image) is var item && (item is not null || IsMarker(image))
            ? Encode(table, item, StampOf(image))
            : IndexedValue.Create([], IndexedValue.PayloadOf(image).Span);

    /// <summary>Returns the form of an item, or for null of a marker, in a change log, which has no terms.</summary>
    public static Value ImageOf(Item? item, Stamp stamp = default) => new() { Body = BodyOf(terms: null, item, stamp) };

    public static bool IsMarker(Value? value) => value is not null && IsMarker(IndexedValue.PayloadOf(value).Span);

    public static Stamp StampOf(Value value)
    {
        var payload = IndexedValue.PayloadOf(value);
        var from = new WireReader(payload.Span);
        return from.Byte() is Format or MarkerFormat ? Stamp.Decode(from.Bytes(payload.Length)) : default;
    }

    /// <summary>Returns a value as a table without replicas has it: an item without a stamp, or null.</summary>
    public static Value? WithoutStamp(Value? value) => value is null || IsMarker(value) ? null
        : StampOf(value) != default && TryDecode(value) is { } item ? ImageOf(item) : value;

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

    /// <summary>Returns the attributes in a value, without copying them, or null for a marker.</summary>
    /// <exception cref="InvalidDataException">The value is not an item in a known format.</exception>
    public static Item? Decode(Value value) => OfPayload(IndexedValue.PayloadOf(value));

    /// <summary>Works like <see cref="Decode"/> for a value without its terms.</summary>
    public static Item? OfPayload(ReadOnlyMemory<byte> payload) =>
        AttributesIn(payload) is { } map ? new Item(map) : null;

    private static bool IsMarker(ReadOnlySpan<byte> payload) =>
        payload is [MarkerFormat, > 0 and var length, .. var rest] && rest.Length == length;

    private static AttributeValue? AttributesIn(ReadOnlyMemory<byte> payload)
    {
        var from = new WireReader(payload.Span);
        if (IsMarker(from.Rest)) return null;
        var format = from.Byte();
        from.Bytes(payload.Length);
        if (format != Format || from.Failed)
            throw new InvalidDataException($"A stored item is damaged, or has the unknown format {format}.");

        // A copy or a backup can supply any bytes, and the code that sizes or writes an item is recursive.
        var map = new AttributeValue(AttributeType.M, payload[from.Position..]);
        return map.IsDeeperThan(1 + AttributeValue.MaxLevels)
            ? throw new InvalidDataException($"A stored item has more than {AttributeValue.MaxLevels} nesting levels.")
            : map;
    }

    private static ReadOnlyMemory<byte> BodyOf(List<byte[]>? terms, Item? item, Stamp stamp)
    {
        var head = t_head ??= new WireWriter();
        head.Clear();
        if (terms is not null) IndexedValue.WriteHead(head, terms);
        head.Byte(item is null ? MarkerFormat : Format);
        head.Bytes(stamp.Encode());
        return (item ?? Item.Empty).WithPrefix(head.Written);
    }
}
