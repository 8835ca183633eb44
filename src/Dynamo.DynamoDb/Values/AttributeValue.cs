using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>An immutable value of one of the ten attribute types.</summary>
/// <remarks>
/// A value is a view of its <see cref="ValueEncoding">stored bytes</see>, so reading a stored item builds no object
/// tree, and values are equal exactly if their types and bytes are.
/// </remarks>
internal readonly struct AttributeValue(AttributeType type, ReadOnlyMemory<byte> bytes) : IEquatable<AttributeValue>
{
    /// <summary>The deepest nesting of an attribute, and the longest document path. A scalar has one level.</summary>
    public const int MaxLevels = 32;

    private const int MaxStackEntries = 256, MaxStackNameBytes = 256;

    private static readonly byte[] Booleans = [0, 1];

    private static readonly Comparer<MapEntry> ByName =
        Comparer<MapEntry>.Create(static (left, right) => left.Name.Span.SequenceCompareTo(right.Name.Span));

    public static AttributeValue Null => new(AttributeType.NULL, default);

    public AttributeType Type => type;

    /// <summary>Gets the stored bytes. Those of strings, numbers and binary values sort as the values do.</summary>
    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>Gets the elements of a list or set.</summary>
    public ValueEncoding.Elements Elements => new(bytes);

    /// <summary>Gets the entries of a map, sorted by name.</summary>
    public ValueEncoding.Entries Entries => new(bytes);

    /// <summary>Gets the size in bytes that DynamoDB counts toward its limits and consumed capacity.</summary>
    public int Size => ValueMeasures.SizeOf(type, bytes.Span);

    public static bool operator ==(AttributeValue left, AttributeValue right) => left.Equals(right);

    public static bool operator !=(AttributeValue left, AttributeValue right) => !left.Equals(right);

    public static AttributeValue FromKeyBytes(AttributeType type, ReadOnlyMemory<byte> bytes) => new(type, bytes);

    public static AttributeValue Of(string text) => new(AttributeType.S, Encoding.UTF8.GetBytes(text));

    public static AttributeValue Of(Number number) => new(AttributeType.N, number.Bytes);

    public static AttributeValue Of(bool value) => new(AttributeType.BOOL, Booleans.AsMemory(value ? 1 : 0, 1));

    public static AttributeValue ListOf(List<AttributeValue> elements) =>
        new(AttributeType.L, ValueEncoding.EncodeElements(CollectionsMarshal.AsSpan(elements)));

    /// <summary>Creates a set from distinct elements of its element type. Sorts the given list.</summary>
    public static AttributeValue SetOf(AttributeType type, List<AttributeValue> elements)
    {
        elements.Sort(Compare);
        return new AttributeValue(type, ValueEncoding.EncodeElements(CollectionsMarshal.AsSpan(elements)));
    }

    /// <inheritdoc cref="MapOf(Span{MapEntry}, int)"/>
    public static AttributeValue MapOf(List<MapEntry> entries) => MapOf(CollectionsMarshal.AsSpan(entries));

    /// <summary>Creates a map. If a name is repeated, its last value is kept. Overwrites the given entries.</summary>
    public static AttributeValue MapOf(Span<MapEntry> entries, int headroom = 0)
    {
        var isSorted = true;
        for (var i = 1; isSorted && i < entries.Length; i++) isSorted = ByName.Compare(entries[i - 1], entries[i]) < 0;
        return new(AttributeType.M, ValueEncoding.EncodeEntries(isSorted ? entries : Sort(entries), headroom));
    }

    /// <summary>Compares two strings, two numbers or two binary values.</summary>
    public static int Compare(AttributeValue left, AttributeValue right) =>
        left.Bytes.Span.SequenceCompareTo(right.Bytes.Span);

    public void Write(Utf8JsonWriter writer) => ValueWriter.WriteValue(writer, this);

    public string AsString() => Encoding.UTF8.GetString(bytes.Span);

    public Number AsNumber() => new(bytes);

    /// <summary>Returns the map's value for a name, or null. It searches through an index, if one is given.</summary>
    public AttributeValue? Member(string name, ValueIndex? index = null)
    {
        Span<byte> utf8 = stackalloc byte[MaxStackNameBytes];
        utf8 = Encoding.UTF8.TryGetBytes(name, utf8, out var used) ? utf8[..used] : Encoding.UTF8.GetBytes(name);
        return index is null ? Member(utf8) : index.Member(this, utf8);
    }

    /// <summary>Returns the map's value for a UTF-8 name; null if there is none, or if this is not a map.</summary>
    public AttributeValue? Member(ReadOnlySpan<byte> name)
    {
        if (type != AttributeType.M) return null;
        var encoded = bytes.Span;
        for (var at = 0; at < encoded.Length;)
        {
            var order = ValueEncoding.ReadPrefixed(encoded, ref at).SequenceCompareTo(name);
            if (order == 0) return ValueEncoding.ElementAt(bytes, at);
            ValueEncoding.ReadType(encoded, ref at);
            ValueEncoding.ReadPrefixed(encoded, ref at);
            if (order > 0) break;
        }

        return null;
    }

    /// <summary>Returns the list's element at an index; null if there is none, or if this is not a list.</summary>
    public AttributeValue? Element(int index)
    {
        if (type != AttributeType.L) return null;
        foreach (var element in Elements)
        {
            if (index-- == 0) return element;
        }

        return null;
    }

    /// <summary>Returns whether the value has more levels than a limit, and recurses no deeper than that.</summary>
    /// <remarks>A scalar, a set and an empty list or map have one level.</remarks>
    /// <exception cref="InvalidDataException">The stored bytes are corrupt.</exception>
    public bool IsDeeperThan(int levels) => ValueMeasures.IsDeeperThan(type, bytes.Span, levels);

    public bool Equals(AttributeValue other) => type == other.Type && bytes.Span.SequenceEqual(other.Bytes.Span);

    public override bool Equals(object? obj) => obj is AttributeValue other && Equals(other);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.Add(type);
        hash.AddBytes(bytes.Span);
        return hash.ToHashCode();
    }

    /// <summary>Returns the value as DynamoDB's error messages show it, such as <c>{N:5}</c>.</summary>
    public override string ToString() => $"{{{type}:{Contents()}}}";

    private static Span<MapEntry> Sort(Span<MapEntry> entries)
    {
        // The sort is not stable, so the original positions decide among the entries with one name.
        var positions = entries.Length <= MaxStackEntries ? stackalloc int[entries.Length] : new int[entries.Length];
        for (var i = 0; i < positions.Length; i++) positions[i] = i;
        entries.Sort(positions, ByName);
        var last = 0;
        for (var i = 1; i < entries.Length; i++)
        {
            if (ByName.Compare(entries[last], entries[i]) != 0) last++;
            else if (positions[i] < positions[last]) continue;
            entries[last] = entries[i];
            positions[last] = positions[i];
        }

        return entries[..(last + 1)];
    }

    private string Contents() => type switch
    {
        AttributeType.S => AsString(),
        AttributeType.N => AsNumber().ToString(),
        AttributeType.B => Convert.ToBase64String(bytes.Span),
        AttributeType.BOOL => bytes.Span is [0] ? "false" : "true",
        AttributeType.NULL => "true",
        AttributeType.L => $"[{string.Join(", ", Elements)}]",
        AttributeType.M =>
            $"{{{string.Join(", ", Entries.Select(static e => $"{Encoding.UTF8.GetString(e.Name.Span)}={e.Value}"))}}}",
        _ => $"[{string.Join(", ", Elements.Select(static element => element.Contents()))}]",
    };
}
