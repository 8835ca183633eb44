namespace Dynamo.Storage;

/// <summary>Reads and writes the table of record bodies that are too large to store inline.</summary>
/// <remarks>
/// <code>
///   record   key | .. | body: the whole record                            | large: NULL      small value
///   record   key | .. | body: version metadata, without values            | large: id        large value
///   record   key | .. | body: version metadata, without values            | large: ~id       reindexed value
///   large    id  | sum | bytes: the whole record
/// </code>
/// In a table without rowids, SQLite compares keys by reading whole rows, including overflow pages, so one large row
/// would slow down its neighbors. Ids are never reused, so a stale row never refers to another record's body.
/// A reindexed value keeps the body of an earlier version, of which only the payload counts. The methods take the
/// column <c>large</c> in either form.
/// </remarks>
/// <param name="connection">The connection to use.</param>
/// <param name="cache">The cache that reads consult and fill, or null to always read the database.</param>
internal sealed class LargeBodies(Connection connection, LargeBodyCache? cache = null)
{
    /// <summary>
    /// The maximum size of an inline body in bytes. Inline rows of 850 bytes deepen the B-tree enough to cost seven
    /// times as much; at 450 there is no difference.
    /// </summary>
    public const int MaxInlineBytes = 500;

    // SQLite copies a value that passes through a statement, twice on a write. From this size a blob handle is faster.
    private const int MinBlobIoBytes = 64 << 10;

    private Statement? _read, _length, _put, _remove;

    /// <summary>Returns the id in a value of the column <c>large</c>.</summary>
    public static long IdIn(long large) => Math.Max(large, ~large);

    /// <summary>Returns a row's record, which must not be modified, or null if it is missing or corrupt.</summary>
    public byte[]? Read(ReadOnlySpan<byte> outline, long large) =>
        Read(IdIn(large)) is not { } body ? null : large < 0 ? RecordCodec.WithPayloadOf(outline, body) : body;

    /// <summary>Returns the length of a row's record. Only a reindexed one needs its outline, and is read.</summary>
    public long LengthOf(ReadOnlySpan<byte> outline, long large) =>
        large < 0 && Read(outline, large) is { } record ? record.Length : LengthOf(large);

    private byte[]? Read(long id)
    {
        if (cache?.Find(id) is { } cached) return cached;
        var row = _read ??= connection.Prepare(
            $"SELECT sum, LENGTH(bytes), CASE WHEN LENGTH(bytes) < {MinBlobIoBytes} THEN bytes END FROM large WHERE id = ?1");
        row.Bind(1, id);
        using var reset = row.ResetOnExit();
        if (!row.Step()) return null;
        var length = row.Number(1);
        // Zeroing the array first would take as long as the copy.
        var body = GC.AllocateUninitializedArray<byte>((int)length);
        if (length >= MinBlobIoBytes) connection.ReadBlob("large", "bytes", id, body);
        else row.Bytes(2).CopyTo(body);
        if (row.Number(0) != Rows.LargeBodyChecksum(id, body)) return null;
        cache?.Add(id, body);
        return body;
    }

    /// <summary>Returns a prefix of a body without verifying its checksum; empty if it is missing.</summary>
    public byte[] ReadPrefix(long large, int maxBytes)
    {
        var head = new byte[Math.Min(LengthOf(large), maxBytes)];
        if (head.Length > 0) connection.ReadBlob("large", "bytes", IdIn(large), head);
        return head;
    }

    /// <summary>Returns the length of a body without reading it; 0 if it is missing.</summary>
    public long LengthOf(long large)
    {
        var row = _length ??= connection.Prepare("SELECT LENGTH(bytes) FROM large WHERE id = ?1");
        row.Bind(1, IdIn(large));
        using var reset = row.ResetOnExit();
        return row.Step() ? row.Number(0) : 0;
    }

    /// <summary>Stores a body under an id that has never been used.</summary>
    public void Put(long id, ReadOnlySpan<byte> body)
    {
        _put ??= connection.Prepare("INSERT INTO large VALUES (?1, ?2, ?3)");
        _put.Bind(1, id).Bind(2, Rows.LargeBodyChecksum(id, body));
        if (body.Length < MinBlobIoBytes)
        {
            _put.Bind(3, body).Run();
            return;
        }

        _put.BindZeros(3, body.Length).Run();
        connection.WriteBlob("large", "bytes", id, body);
    }

    public void Remove(long large) =>
        (_remove ??= connection.Prepare("DELETE FROM large WHERE id = ?1")).Bind(1, IdIn(large)).Run();
}
