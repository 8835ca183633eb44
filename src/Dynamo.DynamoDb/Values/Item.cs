using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>An immutable set of named attributes: an item, a key or a projection.</summary>
internal sealed class Item : IEquatable<Item>
{
    /// <summary>The largest <see cref="Size"/> of a stored item, in bytes.</summary>
    public const int MaxSize = 400 * 1024;

    public const string TooLargeMessage = "Item size has exceeded the maximum allowed size";

    private const int Headroom = 64;

    private ValueIndex? _index;
    private int _size = -1;
    private byte _lookups;
    private bool _hasHeadroom;

    /// <summary>Creates an item from the entries of a map.</summary>
    public Item(AttributeValue map) => Map = map;

    public static Item Empty { get; } = FromBytes(default);

    /// <summary>Gets the attributes as a value of type M.</summary>
    public AttributeValue Map { get; }

    /// <summary>Gets the stored form, which has no version and does not record its own length.</summary>
    public ReadOnlyMemory<byte> Bytes => Map.Bytes;

    /// <summary>Gets the index for lookups in the item and its nested values.</summary>
    public ValueIndex Index => _index ??= new ValueIndex();

    public bool IsEmpty => Bytes.IsEmpty;

    public int Count => Map.Entries.Count();

    public IEnumerable<string> Names => Map.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Name.Span));

    /// <summary>Gets the size in bytes that DynamoDB counts toward its limits and consumed capacity.</summary>
    public int Size => _size >= 0 ? _size : _size = ValueMeasures.SizeOfEntries(Bytes.Span, overhead: 0);

    /// <summary>Gets a top-level attribute, or null if the item does not have it.</summary>
    /// <remarks>Most items are asked only for their keys, which is not worth an index.</remarks>
    public AttributeValue? this[string name] =>
        Map.Member(name, _index is null && ++_lookups <= ValueIndex.MaxScans ? null : Index);

    /// <summary>Reads and validates a JSON map of attributes. The caller checks its exact size.</summary>
    /// <exception cref="ApiException">A name or value is invalid, or the item is clearly too large.</exception>
    public static Item Read(JsonElement json) => new(ValueReader.ReadItem(json));

    /// <summary>Works like <see cref="Read"/>, and leaves room for <see cref="WithPrefix"/>.</summary>
    public static Item ReadToStore(JsonElement json) =>
        new(ValueReader.ReadItem(json, Headroom)) { _hasHeadroom = true };

    /// <summary>Wraps stored bytes without copying or checking them.</summary>
    /// <remarks>If their structure is corrupt, other members throw <see cref="InvalidDataException"/>.</remarks>
    public static Item FromBytes(ReadOnlyMemory<byte> bytes) => new(new AttributeValue(AttributeType.M, bytes));

    /// <summary>Creates an item. If a name is repeated, its last value is kept.</summary>
    public static Item Of(IEnumerable<KeyValuePair<string, AttributeValue>> attributes) => new(AttributeValue.MapOf(
        attributes.Select(static pair => new MapEntry(Encoding.UTF8.GetBytes(pair.Key), pair.Value)).ToList()));

    /// <summary>Returns a copy in which the attribute is added or replaced.</summary>
    public Item With(string name, AttributeValue value) =>
        new(AttributeValue.MapOf(Map.Entries.Append(new MapEntry(Encoding.UTF8.GetBytes(name), value)).ToList()));

    /// <summary>Returns those of the named top-level attributes that the item has.</summary>
    public Item Only(IEnumerable<string> names)
    {
        var entries = new List<MapEntry>(2);
        foreach (var name in names)
        {
            var utf8 = Encoding.UTF8.GetBytes(name);
            if (Index.Member(Map, utf8) is { } value) entries.Add(new MapEntry(utf8, value));
        }

        return new Item(AttributeValue.MapOf(entries));
    }

    /// <summary>Returns a prefix and the stored form. They are copied unless there is unused room before it.</summary>
    public ReadOnlyMemory<byte> WithPrefix(ReadOnlySpan<byte> prefix)
    {
        // The room is used only once, because the replicas may still hold the value of an earlier attempt.
        if (prefix.Length > Headroom || !Interlocked.Exchange(ref _hasHeadroom, false)
            || !MemoryMarshal.TryGetArray(Bytes, out var own)) return (byte[])[.. prefix, .. Bytes.Span];
        var whole = own.Array.AsMemory(own.Offset - prefix.Length);
        prefix.CopyTo(whole.Span);
        return whole;
    }

    public void Write(Utf8JsonWriter writer) => ValueWriter.WriteMap(writer, Map);

    public bool Equals(Item? other) => other is not null && Map == other.Map;

    public override bool Equals(object? obj) => Equals(obj as Item);

    public override int GetHashCode() => Map.GetHashCode();

    public override string ToString() => Map.ToString();
}
