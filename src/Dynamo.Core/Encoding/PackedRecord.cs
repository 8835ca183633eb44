namespace Dynamo.Core.Values;

/// <summary>The record of a consistent key as bytes, with the few facts that a page of items needs.</summary>
/// <remarks>The records of a page share their arrays, so one that is kept retains its neighbors.</remarks>
/// <param name="Kind">The kind of record.</param>
/// <param name="Bytes">The encoding, or nothing for the empty record and for one that has not been read.</param>
/// <param name="PayloadBytes">The length of the value's payload, with which the encoding ends.</param>
/// <param name="Expiry">The <see cref="Sibling.ExpiresAt"/> of a value that is not locked, otherwise 0.</param>
internal readonly record struct PackedRecord(
    RecordKind Kind, ArraySegment<byte> Bytes = default, int PayloadBytes = 0, long Expiry = 0)
{
    public static PackedRecord Empty => default;

    public bool IsEmpty => Kind == RecordKind.Empty;

    /// <summary>The time at which the value expires, or never.</summary>
    public Instant ExpiresAt => Expiry == 0 ? Instant.Never : new Instant(Expiry);

    /// <summary>Returns a record's packed form, which shares its bytes.</summary>
    public static PackedRecord Of(Record record) =>
        record.IsEmpty ? Empty : RecordCodec.Pack(RecordCodec.ToBytes(record));

    /// <summary>Returns the record, which retains no other.</summary>
    public Record ToRecord() => IsEmpty ? Record.Empty
        : RecordCodec.OfBytes(Bytes.Count == Bytes.Array!.Length ? Bytes.Array : Copy.Of(Bytes));

    /// <summary>Returns the value's <see cref="IndexedValue.PayloadOf">payload</see>, without copying it.</summary>
    public ReadOnlyMemory<byte> Payload() => new(Bytes.Array, Bytes.Offset + Bytes.Count - PayloadBytes, PayloadBytes);

    public void Write(WireWriter to)
    {
        if (IsEmpty) RecordCodec.Write(to, Record.Empty);
        else to.Raw(Bytes);
    }
}

/// <summary>The kinds of <see cref="PackedRecord"/>.</summary>
internal enum RecordKind
{
    Empty,

    /// <summary>The bytes are not the record of a consistent key, or have not been read.</summary>
    Unknown,

    /// <summary>A tombstone without an intent or pending changes.</summary>
    Tombstone,

    /// <summary>A tombstone with pending changes.</summary>
    CapturedTombstone,

    /// <summary>A value or tombstone with an intent.</summary>
    Locked,

    Value,
}

/// <content>The packing of a record, which allocates nothing.</content>
internal static partial class RecordCodec
{
    /// <summary>Wraps an encoded record, of which it validates only the lengths and counts.</summary>
    public static PackedRecord Pack(ArraySegment<byte> bytes)
    {
        var record = bytes.AsSpan();
        var from = new WireReader(record);
        SkipRanges(ref from);
        var isConsistent = from.Number() == 1;
        SkipNode(ref from);
        isConsistent &= from.Fixed64() == 0;
        from.Number();
        from.Number();
        var isValue = ReadKind(ref from, out var expiry) is Plain or Expiring;
        var contentType = isValue ? new WireReader(from.Rest).Bytes(Value.MaxContentTypeLength * 3) : default;
        var body = isValue ? SkipValue(ref from) : default;
        from.End();
        if (from.Failed || !isConsistent) return new(RecordKind.Unknown, bytes);
        if (HasIntent(record)) return new(RecordKind.Locked, bytes);
        if (!isValue) return new(HasChanges(record) ? RecordKind.CapturedTombstone : RecordKind.Tombstone, bytes);

        var head = contentType.SequenceEqual(IndexedValue.ContentTypeUtf8) ? IndexedValue.HeadOf(body).Length : 0;
        return new(RecordKind.Value, bytes, body.Length - head, expiry);
    }
}
