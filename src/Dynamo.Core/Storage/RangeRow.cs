namespace Dynamo.Core.Contracts;

/// <summary>A row of a sorted bucket as bytes, which a range read passes on without creating its key or record.</summary>
/// <remarks>The rows of a page share their arrays, so a row that is kept retains its neighbors.</remarks>
/// <param name="Name">The key's <see cref="Core.Key.Name"/>.</param>
/// <param name="Accepted">The accepted ballot, or none. It is not serialized.</param>
/// <param name="Encoded">The record's encoding, or nothing if the record is empty or has not been read.</param>
/// <param name="Shape">The facts about that record.</param>
internal readonly record struct RangeRow(
    ArraySegment<byte> Name, Ballot Accepted, ArraySegment<byte> Encoded, RecordShape Shape)
{
    /// <summary>Returns a row that shares its bytes with a key and a record.</summary>
    public static RangeRow Of(Key key, Record record, Ballot accepted = default)
    {
        var encoded = record.IsEmpty ? [] : RecordCodec.ToBytes(record);
        return new RangeRow(key.NameArray, accepted, encoded, RecordCodec.ShapeOf(encoded));
    }

    /// <summary>Returns the row with an empty record.</summary>
    public RangeRow WithoutRecord() => new(Name, Accepted, ArraySegment<byte>.Empty, RecordShape.Empty);

    /// <summary>Returns the record, which retains no other row.</summary>
    public Record ToRecord() => Encoded.Count == 0 ? Record.Empty
        : RecordCodec.OfBytes(Encoded.Count == Encoded.Array!.Length ? Encoded.Array : Copy.Of(Encoded));

    /// <summary>Returns the <see cref="IndexedValue.PayloadOf"/> the record's value, without copying it.</summary>
    public ReadOnlyMemory<byte> Payload() =>
        new(Encoded.Array, Encoded.Offset + Encoded.Count - Shape.PayloadBytes, Shape.PayloadBytes);
}
