namespace Dynamo.Core.Contracts;

/// <summary>A row of a sorted bucket as bytes, which a range read passes on without creating its key.</summary>
/// <param name="Name">The key's <see cref="Key.Name"/>.</param>
/// <param name="Accepted">The accepted ballot, or none. It is not serialized.</param>
/// <param name="Record">The record.</param>
internal readonly record struct RangeRow(ArraySegment<byte> Name, Ballot Accepted, PackedRecord Record)
{
    /// <summary>Returns a row that shares its bytes with a key and a record.</summary>
    public static RangeRow Of(Key key, Record record, Ballot accepted = default) =>
        new(key.NameArray, accepted, PackedRecord.Of(record));
}
