using static Dynamo.DynamoDb.ValueEncoding;

namespace Dynamo.DynamoDb;

/// <summary>Finds the size and the depth of stored attribute values. Corrupt bytes throw.</summary>
internal static class ValueMeasures
{
    private const int DocumentOverhead = 3;

    /// <inheritdoc cref="AttributeValue.Size"/>
    public static int SizeOf(AttributeType type, ReadOnlySpan<byte> bytes) => type switch
    {
        AttributeType.S or AttributeType.B => bytes.Length,
        AttributeType.N => Number.SizeOf(bytes),
        AttributeType.BOOL or AttributeType.NULL => 1,
        AttributeType.L => DocumentOverhead + (NumberLists.SizeOf(bytes) ?? SizeOfElements(bytes, overhead: 1)),
        AttributeType.M => DocumentOverhead + SizeOfEntries(bytes, overhead: 1),
        _ => SizeOfElements(bytes, overhead: 0),
    };

    /// <summary>Returns the size of a map's names and values, with an overhead for each entry.</summary>
    public static int SizeOfEntries(ReadOnlySpan<byte> map, int overhead)
    {
        var size = 0;
        for (var at = 0; at < map.Length;)
        {
            size += overhead + ReadPrefixed(map, ref at).Length;
            size += SizeOf(ReadType(map, ref at), ReadPrefixed(map, ref at));
        }

        return size;
    }

    /// <inheritdoc cref="AttributeValue.IsDeeperThan"/>
    public static bool IsDeeperThan(AttributeType type, ReadOnlySpan<byte> bytes, int levels)
    {
        if (levels < 1) return true;
        var ofSet = type.ElementType();
        if (ofSet is null && type is not (AttributeType.L or AttributeType.M)) return false;
        if (type == AttributeType.L && levels > 1 && NumberLists.Count(bytes) >= 0) return false;
        for (var at = 0; at < bytes.Length;)
        {
            if (type == AttributeType.M) ReadPrefixed(bytes, ref at);
            var inner = ReadType(bytes, ref at);
            var contents = ReadPrefixed(bytes, ref at);

            // Otherwise sets could nest without being counted.
            if (ofSet is not null && inner != ofSet) throw Corrupt();
            if (ofSet is null && IsDeeperThan(inner, contents, levels - 1)) return true;
        }

        return false;
    }

    private static int SizeOfElements(ReadOnlySpan<byte> elements, int overhead)
    {
        var size = 0;
        for (var at = 0; at < elements.Length;)
            size += overhead + SizeOf(ReadType(elements, ref at), ReadPrefixed(elements, ref at));
        return size;
    }
}
