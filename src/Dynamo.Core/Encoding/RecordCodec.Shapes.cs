namespace Dynamo.Core.Values;

/// <summary>The facts about the record of a consistent key that a range read needs.</summary>
/// <param name="Kind">The kind of record.</param>
/// <param name="PayloadBytes">The length of the value's payload, with which the encoding ends.</param>
/// <param name="ExpiresAt">The time at which the value expires, or never. A locked value does not expire.</param>
internal readonly record struct RecordShape(RecordKind Kind, int PayloadBytes, Instant ExpiresAt)
{
    public static RecordShape Empty => Of(RecordKind.Empty);

    public static RecordShape Of(RecordKind kind) => new(kind, 0, Instant.Never);
}

/// <summary>The kinds of <see cref="RecordShape"/>.</summary>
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

/// <content>The shape of a record, which is found without allocating.</content>
internal static partial class RecordCodec
{
    /// <summary>Returns the shape of an encoded record, of which it validates only the lengths and counts.</summary>
    public static RecordShape ShapeOf(ReadOnlySpan<byte> record)
    {
        if (record.IsEmpty) return RecordShape.Empty;
        var from = new WireReader(record);
        SkipRanges(ref from);
        var isConsistent = from.Number() == 1;
        SkipNode(ref from);
        isConsistent &= from.Fixed64() == 0;
        from.Number();
        from.Number();
        var isValue = ReadKind(ref from, out var expiresAt) is Plain or Expiring;
        var contentType = isValue ? new WireReader(from.Rest).Bytes(Value.MaxContentTypeLength * 3) : default;
        var body = isValue ? SkipValue(ref from) : default;
        from.End();
        if (from.Failed || !isConsistent) return RecordShape.Of(RecordKind.Unknown);
        if (HasIntent(record)) return RecordShape.Of(RecordKind.Locked);
        if (!isValue) return RecordShape.Of(HasChanges(record) ? RecordKind.CapturedTombstone : RecordKind.Tombstone);

        var head = contentType.SequenceEqual(IndexedValue.ContentTypeUtf8) ? IndexedValue.HeadOf(body).Length : 0;
        return new RecordShape(RecordKind.Value, body.Length - head, expiresAt > 0 ? new(expiresAt) : Instant.Never);
    }
}
