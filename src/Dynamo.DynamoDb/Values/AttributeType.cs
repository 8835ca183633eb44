namespace Dynamo.DynamoDb;

/// <summary>The ten attribute types, named as in the protocol. The numeric values are stored.</summary>
internal enum AttributeType : byte
{
    S = 1,
    N = 2,
    B = 3,
    BOOL = 4,
    NULL = 5,
    L = 6,
    M = 7,
    SS = 8,
    NS = 9,
    BS = 10,
}

/// <summary>An attribute of the key of a table or index.</summary>
internal readonly record struct KeyAttribute(string Name, AttributeType Type);

/// <summary>Classifies attribute types.</summary>
internal static class AttributeTypes
{
    /// <summary>Returns whether values of the type can be compared for order, and hence be keys.</summary>
    public static bool IsOrdered(this AttributeType type) =>
        type is AttributeType.S or AttributeType.N or AttributeType.B;

    public static bool IsSet(this AttributeType type) =>
        type is AttributeType.SS or AttributeType.NS or AttributeType.BS;

    /// <summary>Returns the type of a set's elements, or null if the type is not a set.</summary>
    public static AttributeType? ElementType(this AttributeType type) => type switch
    {
        AttributeType.SS => AttributeType.S,
        AttributeType.NS => AttributeType.N,
        AttributeType.BS => AttributeType.B,
        _ => null,
    };

    /// <summary>Returns the type with the given UTF-8 name, or null if there is none.</summary>
    public static AttributeType? Named(ReadOnlySpan<byte> name) => name switch
    {
        [(byte)'S'] => AttributeType.S,
        [(byte)'N'] => AttributeType.N,
        [(byte)'B'] => AttributeType.B,
        [(byte)'L'] => AttributeType.L,
        [(byte)'M'] => AttributeType.M,
        [(byte)'S', (byte)'S'] => AttributeType.SS,
        [(byte)'N', (byte)'S'] => AttributeType.NS,
        [(byte)'B', (byte)'S'] => AttributeType.BS,
        _ when name.SequenceEqual("BOOL"u8) => AttributeType.BOOL,
        _ when name.SequenceEqual("NULL"u8) => AttributeType.NULL,
        _ => null,
    };
}
