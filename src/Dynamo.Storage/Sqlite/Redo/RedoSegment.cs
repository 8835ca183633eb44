using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A sequence of frames that starts at the beginning of a <see cref="RedoFile"/>.</summary>
/// <param name="number">The segment's number; a later segment has a higher one.</param>
/// <param name="file">The file that holds it.</param>
/// <param name="salt">The random number that starts each of its frames.</param>
internal sealed class RedoSegment(int number, RedoFile file, ulong salt)
{
    public int Number => number;

    public RedoFile File => file;

    public ulong Salt => salt;

    /// <summary>The length of the durable frames in bytes.</summary>
    public int Length { get; set; }

    /// <summary>Whether the segment receives no more frames.</summary>
    public bool IsSealed { get; set; }

    /// <summary>The number of <see cref="Memtable"/> entries that refer to the segment.</summary>
    public int LiveRows { get; private set; }

    /// <summary>The number of index terms that those entries have.</summary>
    public int LiveTerms { get; private set; }

    /// <summary>Adds to <see cref="LiveRows"/> and <see cref="LiveTerms"/>. The amounts may be negative.</summary>
    public void AddLive(int rows, int terms) => (LiveRows, LiveTerms) = (LiveRows + rows, LiveTerms + terms);

    /// <summary>Returns a number that identifies an offset in this segment and orders it among all segments.</summary>
    public long PositionOf(int offset) => ((long)number << 32) | (uint)offset;
}

/// <summary>The location and summary of a record in the redo log. The body itself stays in the file.</summary>
internal readonly record struct LoggedRow(
    RedoSegment Segment, int Offset, int BodyBytes, uint Sum, ulong Generation, ulong Floor, RowKind Kind)
{
    public long Position => Segment.PositionOf(Offset);

    public RowSize Size => new(Kind == RowKind.Deleted, BodyBytes);

    /// <summary>Describes a row whose body is at an offset of a segment.</summary>
    public static LoggedRow Of(RedoSegment segment, int offset, PackedRow row) =>
        new(segment, offset, row.Body.Length, ChecksumOf(row.Body), row.Generation, row.Floor, row.Kind);

    /// <summary>Reads the record's bytes; null if they are corrupt.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public byte[]? ReadBody()
    {
        var body = GC.AllocateUninitializedArray<byte>(BodyBytes);
        return Segment.File.Read(body, Offset) == BodyBytes && ChecksumOf(body) == Sum ? body : null;
    }

    /// <summary>Reads the record; null if it is corrupt.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public StoredRecord? Read() =>
        ReadBody() is { } body ? new StoredRecord(RecordCodec.OfBytes(body), Generation, Floor) : null;

    private static uint ChecksumOf(ReadOnlySpan<byte> body)
    {
        var sum = new Checksum();
        sum.Add(body);
        return (uint)sum.Value;
    }
}
