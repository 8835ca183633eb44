namespace Dynamo.Storage;

/// <summary>A sequence of frames that starts at the beginning of a <see cref="RedoFile"/>.</summary>
/// <param name="number">The segment's number; a later segment has a higher one.</param>
/// <param name="file">The file that holds it.</param>
/// <param name="salt">The random number that starts each of its frames.</param>
/// <param name="key">The store's data key; null for plaintext.</param>
internal sealed class RedoSegment(int number, RedoFile file, ulong salt, DataKey? key = null)
{
    private const int RowOverheadBytes = 48;

    public int Number => number;

    public RedoFile File => file;

    public ulong Salt => salt;

    /// <summary>The cipher of its frames; null for plaintext.</summary>
    public RedoCipher? Cipher { get; } = key?.CipherOf(salt);

    /// <summary>The length of the durable frames in bytes.</summary>
    public int Length { get; set; }

    /// <summary>The bytes that the references in those frames stand for. Not restored by a recovery.</summary>
    public long OmittedBytes { get; set; }

    /// <summary>Whether the segment receives no more frames.</summary>
    public bool IsSealed { get; set; }

    /// <summary>The number of <see cref="Memtable"/> entries that refer to the segment.</summary>
    public int LiveRows { get; private set; }

    /// <summary>The number of index terms that those entries have.</summary>
    public int LiveTerms { get; private set; }

    /// <summary>The size of those entries' records, keys and index rows. See <see cref="BytesOf"/>.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>The number of its records that <see cref="SupersededRecords"/> lists.</summary>
    public int Marks { get; set; }

    public SegmentExtent Extent => new(number, file.Slot, salt, Length, IsSealed, Marks);

    /// <summary>Returns a number that identifies an offset in a segment and orders it among all segments.</summary>
    public static long PositionOf(int segment, int offset) => ((long)segment << 32) | (uint)offset;

    /// <summary>Returns the number of the segment that a position is in.</summary>
    public static int NumberOf(long position) => (int)(position >> 32);

    /// <summary>Returns the offset of a position within its segment.</summary>
    public static int OffsetOf(long position) => (int)(position & int.MaxValue);

    /// <summary>Returns the approximate size of a record's row and index rows, each of which repeats the key.</summary>
    public static long BytesOf(Key key, long bodyBytes, int terms) =>
        bodyBytes + ((1L + terms) * (key.BucketUtf8.Length + key.Name.Length + RowOverheadBytes));

    /// <summary>Reads the stored form of a body; null if it is cut off or fails to decrypt. Thread-safe.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public byte[]? Read(int offset, int bytes)
    {
        var stored = GC.AllocateUninitializedArray<byte>(bytes + (Cipher is null ? 0 : AesMessage.Overhead));
        if (file.Read(stored, offset) != stored.Length) return null;
        return Cipher is null ? stored : Cipher.Open(stored, offset);
    }

    /// <summary>Attempts to fill a buffer with the last bytes that <see cref="Read"/> would return.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public bool TryReadEnd(int offset, int bytes, Span<byte> end) => Cipher is null
        ? file.Read(end, (long)offset + bytes - end.Length) == end.Length
        : Read(offset, bytes) is { } stored && stored.AsSpan(^end.Length).TryCopyTo(end);

    /// <summary>Counts a <see cref="Memtable"/> entry that now refers to the segment.</summary>
    public void AddLive(Key key, int bodyBytes, int terms)
    {
        LiveRows++;
        LiveTerms += terms;
        LiveBytes += BytesOf(key, bodyBytes, terms);
    }

    /// <summary>Reverses <see cref="AddLive"/>.</summary>
    public void RemoveLive(Key key, int bodyBytes, int terms)
    {
        Invariant.Holds(LiveRows > 0, "A segment of the redo log loses a record that it does not have.");
        LiveRows--;
        LiveTerms -= terms;
        LiveBytes -= BytesOf(key, bodyBytes, terms);
    }
}

/// <summary>The location and summary of a record in the redo log. The body itself stays in the file.</summary>
internal readonly record struct LoggedRow(
    RedoSegment Segment, int Offset, int BodyBytes, uint Sum, ulong Generation, ulong Floor, RowKind Kind,
    BackReference Reference = default, BodyTail Tail = default, long LastExpiry = long.MaxValue)
{
    public long Position => RedoSegment.PositionOf(Segment.Number, Offset);

    public RowSize Size => new(Kind == RowKind.Deleted, BodyBytes);

    /// <summary>The length of the body without the part that <see cref="Reference"/> stands for.</summary>
    public int StoredBytes => BodyBytes - Reference.Length;

    /// <summary>Describes a row whose body is at an offset of a segment.</summary>
    public static LoggedRow Of(RedoSegment segment, int offset, PackedRow row, BackReference reference) =>
        new(
            segment, offset, row.Body.Length, ChecksumOf(row.Body), row.Generation, row.Floor, row.Kind, reference,
            BodyTail.Of(row.Body), RecordCodec.LastExpiryOf(row.Body));

    /// <summary>Reads the record's bytes; null if they are corrupt.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public byte[]? ReadBody() => Segment.Read(Offset, StoredBytes) is { } stored
        && Reference.Restore(stored, Segment) is { } body && ChecksumOf(body) == Sum ? body : null;

    /// <summary>Reads the record; null if it is corrupt.</summary>
    /// <exception cref="SqliteFailure">The file cannot be read.</exception>
    public StoredRecord? Read() =>
        ReadBody() is { } body ? new StoredRecord(RecordCodec.OfBytes(body), Generation, Floor) : null;

    public static uint ChecksumOf(ReadOnlySpan<byte> body)
    {
        var sum = new Checksum();
        sum.Add(body);
        return (uint)sum.Value;
    }
}
