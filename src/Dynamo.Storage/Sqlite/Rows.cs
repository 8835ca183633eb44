using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>Between rows and values: checksums, and reading what nobody vouches for.</summary>
internal static class Rows
{
    public static long SumOfRecord(
        PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, RowKind kind,
        ulong generation, ulong floor, ReadOnlySpan<byte> body, long? large)
    {
        var sum = new Checksum();
        sum.Add((ulong)partition.Index << 1 | (kind == RowKind.Deleted ? 1UL : 0));
        sum.Add(bucket);
        sum.Add(name);
        sum.Add(generation);
        sum.Add(floor);
        sum.Add(body);
        // Rows without either look as they did before there were any.
        if (large is { } id) sum.Add((ulong)id);
        if (kind > RowKind.Deleted) sum.Add((ulong)kind);
        return sum.Value;
    }

    public static long SumOfHint(
        NodeId owner, PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, ulong stamp,
        ulong generation, ulong floor, ReadOnlySpan<byte> body, long? large)
    {
        var sum = new Checksum();
        sum.Add(Encoding.UTF8.GetBytes(owner.Name));
        sum.Add((ulong)partition.Index);
        sum.Add(bucket);
        sum.Add(name);
        sum.Add(stamp);
        sum.Add(generation);
        sum.Add(floor);
        sum.Add(body);
        // Rows without one look as they did before there were any.
        if (large is { } id) sum.Add((ulong)id);
        return sum.Value;
    }

    public static long SumOfLarge(long id, ReadOnlySpan<byte> body)
    {
        var sum = new Checksum();
        sum.Add((ulong)id);
        sum.Add(body);
        return sum.Value;
    }

    public static long SumOfField(long id, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name)
    {
        var sum = new Checksum();
        sum.Add((ulong)id);
        sum.Add(bucket);
        sum.Add(name);
        return sum.Value;
    }

    private const ulong SealMark = 0x5EA1;

    public static long SumOfLease(PartitionId partition, GenerationLease lease)
    {
        var sum = new Checksum();
        sum.Add((ulong)partition.Index);
        sum.Add(lease.Generation);
        sum.Add(lease.LeasedUpTo);
        // The seal is in the checksum alone: rows look as they did before there were seals.
        if (lease.IsSealed) sum.Add(SealMark);
        return sum.Value;
    }

    public static long SumOfCell(string name, ReadOnlySpan<byte> bytes)
    {
        var sum = new Checksum();
        sum.Add(Encoding.UTF8.GetBytes(name));
        sum.Add(bytes);
        return sum.Value;
    }

    /// <summary>A key out of two columns; false when they are none, which only damage brings about.</summary>
    public static bool TryReadKey(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, out Key key) =>
        Key.TryRead(bucket, name, out key);

    /// <summary>Reads columns deleted, sum, generation, floor, body, large, which begin at <paramref name="first"/>.</summary>
    /// <param name="row">The row.</param>
    /// <param name="first">The first column.</param>
    /// <param name="partition">Whose row it should be.</param>
    /// <param name="key">Its key.</param>
    /// <param name="bodies">Where a long body is read from; null to read no further than the outline.</param>
    /// <param name="stored">What it holds.</param>
    public static bool TryReadRecord(
        Statement row, int first, PartitionId partition, Key key, LargeBodies? bodies, out StoredRecord stored)
    {
        stored = null!;
        return IsSound(row, first, partition, key.BucketUtf8, key.Name, out _, out _)
            && TryReadSoundRecord(row, first, bodies, out stored);
    }

    /// <summary>Reads the same columns of a row whose checksum has already been verified.</summary>
    public static bool TryReadSoundRecord(Statement row, int first, LargeBodies? bodies, out StoredRecord stored)
    {
        stored = null!;
        if (!TryReadBody(row.Bytes(first + 4), row.NumberOrNull(first + 5), bodies, out var record)) return false;
        stored = new StoredRecord(record, row.Unsigned(first + 2), row.Unsigned(first + 3));
        return true;
    }

    /// <summary>The bytes of the record in the same columns, valid until the next step; empty when they are damaged.</summary>
    public static ReadOnlySpan<byte> ReadBody(
        Statement row, int first, PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, LargeBodies bodies) =>
        !IsSound(row, first, partition, bucket, name, out var body, out var large) ? default
        : large is { } id ? bodies.Read(id)
        : body;

    /// <summary>Whether the row in the same columns is as it was written.</summary>
    public static bool IsSound(
        Statement row, int first, PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, out ReadOnlySpan<byte> body, out long? large)
    {
        body = row.Bytes(first + 4);
        large = row.NumberOrNull(first + 5);
        return row.Number(first + 1) == SumOfRecord(
            partition, bucket, name, (RowKind)row.Number(first), row.Unsigned(first + 2), row.Unsigned(first + 3), body, large);
    }

    /// <summary>
    /// Reads columns stamp, p, sum, generation, floor, body, large, which begin at <paramref name="first"/>.
    /// </summary>
    public static bool TryReadHint(Statement row, int first, NodeId owner, Key key, LargeBodies bodies, out Hint hint)
    {
        hint = null!;
        var stamp = row.Unsigned(first);
        var partition = new PartitionId(unchecked((int)row.Number(first + 1)));
        var generation = row.Unsigned(first + 3);
        var floor = row.Unsigned(first + 4);
        var body = row.Bytes(first + 5);
        var large = row.NumberOrNull(first + 6);
        var sum = SumOfHint(
            owner, partition, key.BucketUtf8, key.Name, stamp, generation, floor, body, large);
        if (sum != row.Number(first + 2) || !TryReadBody(body, large, bodies, out var record)) return false;
        hint = new Hint(owner, partition, key, new StoredRecord(record, generation, floor), stamp);
        return true;
    }

    private static bool TryReadBody(ReadOnlySpan<byte> body, long? large, LargeBodies? bodies, out Record record)
    {
        var bytes = large is { } id && bodies is not null ? bodies.Read(id) : body.ToArray();
        record = Record.Empty;
        return bytes is not null && RecordCodec.TryRead(bytes, out record);
    }
}

/// <summary>What the column <c>deleted</c> says of a record.</summary>
internal enum RowKind
{
    /// <summary>It has a value, and no rows in the index. Where an earlier version has stored it, it may have index fields all the same.</summary>
    Plain = 0,

    /// <summary>It has nothing but tombstones.</summary>
    Deleted = 1,

    /// <summary>It has rows in the index.</summary>
    Indexed = 2,
}

/// <summary>A stored record as one array of bytes: a single object to keep, and nothing to read until somebody looks into it.</summary>
/// <param name="Body">The record's bytes, which nobody changes.</param>
/// <param name="Generation">See <see cref="StoredRecord.Generation"/>.</param>
/// <param name="Floor">See <see cref="StoredRecord.Floor"/>.</param>
/// <param name="Kind">What kind of row it is.</param>
internal sealed record PackedRow(byte[] Body, ulong Generation, ulong Floor, RowKind Kind)
{
    /// <summary>The row of a stored record.</summary>
    /// <param name="stored">The record, which shares its bytes with the row.</param>
    /// <param name="kind">What kind of row it is.</param>
    public static PackedRow Of(StoredRecord stored, RowKind kind) => new(RecordCodec.ToBytes(stored.Record), stored.Generation, stored.Floor, kind);

    /// <summary>The record, which shares its bytes with the row.</summary>
    public StoredRecord Stored() => new(RecordCodec.OfBytes(Body), Generation, Floor);
}

/// <summary>CRC-32C over the parts of a row, its key among them, so that a row under another's key fails too.</summary>
/// <remarks>
/// The processor computes it (SSE 4.2, ARMv8): a 1 MiB value takes about a tenth of a millisecond, a small one nothing
/// to speak of. Parts of variable length are preceded by it, so that bytes cannot move between neighbours unseen.
/// </remarks>
internal struct Checksum()
{
    private uint _crc = uint.MaxValue;

    /// <summary>The checksum of all parts so far.</summary>
    public readonly long Value => ~_crc;

    public void Add(ulong number) => _crc = BitOperations.Crc32C(_crc, number);

    public void Add(ReadOnlySpan<byte> bytes)
    {
        var crc = BitOperations.Crc32C(_crc, (uint)bytes.Length);
        for (; bytes.Length >= 8; bytes = bytes[8..])
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (var b in bytes) crc = BitOperations.Crc32C(crc, b);
        _crc = crc;
    }
}

/// <summary>
/// Bodies that are too long to lie beside their keys: a table of their own, read through a connection or changed
/// through the writer's.
/// </summary>
/// <remarks>
/// <code>
///   record   key | .. | body: the whole record                            | large: NULL      short
///   record   key | .. | body: its outline, the versions without values    | large: id        long
///   large    id  | sum | bytes: the whole record
/// </code>
/// SQLite compares keys of a table without a rowid by reading whole rows, those that flow over into further pages too,
/// so one row of a megabyte would slow down every key beside it. An id is never given twice, so a row that a disk has
/// set back to an earlier state never finds another's body.
/// </remarks>
internal sealed class LargeBodies(Connection connection)
{
    /// <summary>
    /// The longest body that lies beside its key. Rows of 850 bytes make the tree so deep that keys cost seven times as
    /// much as with their bodies elsewhere; at 450 there is no difference.
    /// </summary>
    public const int LongestBeside = 500;

    // SQLite keeps a value that passes through a statement in memory of its own, twice when it is written. From this length on that costs more
    // than a handle on the row.
    private const int LeastByHandle = 64 << 10;

    private Statement? _read, _length, _put, _remove;

    /// <summary>The body with an id, a copy; null when it is missing or damaged.</summary>
    public byte[]? Read(long id)
    {
        var row = _read ??= connection.Prepare(
            $"SELECT sum, LENGTH(bytes), CASE WHEN LENGTH(bytes) < {LeastByHandle} THEN bytes END FROM large WHERE id = ?1");
        row.Bind(1, id);
        try
        {
            if (!row.Step()) return null;
            var length = row.Number(1);
            // Clearing it first would take as long as the copy.
            var body = GC.AllocateUninitializedArray<byte>((int)length);
            if (length >= LeastByHandle) connection.ReadBlob("large", "bytes", id, body);
            else row.Bytes(2).CopyTo(body);
            return row.Number(0) == Rows.SumOfLarge(id, body) ? body : null;
        }
        finally
        {
            row.Reset();
        }
    }

    /// <summary>The first bytes of the body with an id, all when it has no more; nobody has looked for damage. Empty when it is missing.</summary>
    public byte[] ReadHead(long id, int most)
    {
        var head = new byte[Math.Min(LengthOf(id), most)];
        if (head.Length > 0) connection.ReadBlob("large", "bytes", id, head);
        return head;
    }

    /// <summary>The length of the body with an id, without reading it; 0 when it is missing.</summary>
    public long LengthOf(long id)
    {
        var row = _length ??= connection.Prepare("SELECT LENGTH(bytes) FROM large WHERE id = ?1");
        row.Bind(1, id);
        try
        {
            return row.Step() ? row.Number(0) : 0;
        }
        finally
        {
            row.Reset();
        }
    }

    /// <summary>Stores a body under an id that no other has had.</summary>
    public void Put(long id, ReadOnlySpan<byte> body)
    {
        _put ??= connection.Prepare("INSERT INTO large VALUES (?1, ?2, ?3)");
        _put.Bind(1, id).Bind(2, Rows.SumOfLarge(id, body));
        if (body.Length < LeastByHandle)
        {
            _put.Bind(3, body).Run();
            return;
        }

        _put.BindZeros(3, body.Length).Run();
        connection.WriteBlob("large", "bytes", id, body);
    }

    /// <summary>Removes the body with an id.</summary>
    public void Remove(long id) =>
        (_remove ??= connection.Prepare("DELETE FROM large WHERE id = ?1")).Bind(1, id).Run();
}
