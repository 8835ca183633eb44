using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Dynamo.Core.Consensus;

namespace Dynamo.Storage;

/// <summary>Computes row checksums, and verifies and decodes stored rows.</summary>
internal static class Rows
{
    public static long RecordChecksum(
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
        // Added only if present, so that checksums written by older formats stay valid.
        if (large is { } id) sum.Add((ulong)id);
        if (kind > RowKind.Deleted) sum.Add((ulong)kind);
        return sum.Value;
    }

    public static long HintChecksum(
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
        // Added only if present, so that checksums written by older formats stay valid.
        if (large is { } id) sum.Add((ulong)id);
        return sum.Value;
    }

    public static long LargeBodyChecksum(long id, ReadOnlySpan<byte> body)
    {
        var sum = new Checksum();
        sum.Add((ulong)id);
        sum.Add(body);
        return sum.Value;
    }

    /// <summary>Returns the checksum of the row that assigns an id to a secondary index field of a bucket.</summary>
    public static long FieldChecksum(long id, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name)
    {
        var sum = new Checksum();
        sum.Add((ulong)id);
        sum.Add(bucket);
        sum.Add(name);
        return sum.Value;
    }

    private const ulong SealMark = 0x5EA1;

    public static long LeaseChecksum(PartitionId partition, GenerationLease lease)
    {
        var sum = new Checksum();
        sum.Add((ulong)partition.Index);
        sum.Add(lease.Generation);
        sum.Add(lease.LeasedUpTo);
        // IsSealed has no column and is encoded in the checksum, so that older rows stay valid.
        if (lease.IsSealed) sum.Add(SealMark);
        return sum.Value;
    }

    public static long MetadataChecksum(string name, ReadOnlySpan<byte> bytes) =>
        MetadataChecksum(Encoding.UTF8.GetBytes(name), bytes);

    public static long MetadataChecksum(ReadOnlySpan<byte> name, ReadOnlySpan<byte> bytes)
    {
        var sum = new Checksum();
        sum.Add(name);
        sum.Add(bytes);
        return sum.Value;
    }

    /// <summary>Attempts to read the columns deleted, sum, generation, floor, body and large.</summary>
    /// <remarks>They start at <paramref name="first"/>. Without <paramref name="bodies"/>, a large record yields only
    /// its version metadata.</remarks>
    public static bool TryReadRecord(
        Statement row, int first, PartitionId partition, Key key, LargeBodies? bodies, out StoredRecord stored)
    {
        stored = null!;
        return IsIntact(row, first, partition, key.BucketUtf8, key.Name, out _, out _)
            && TryReadVerifiedRecord(row, first, bodies, out stored);
    }

    /// <summary>Reads the same columns of a row whose checksum has already been verified.</summary>
    public static bool TryReadVerifiedRecord(Statement row, int first, LargeBodies? bodies, out StoredRecord stored)
    {
        stored = null!;
        if (!TryReadBody(row.Bytes(first + 4), row.NumberOrNull(first + 5), bodies, out var record)) return false;
        stored = new StoredRecord(record, row.Unsigned(first + 2), row.Unsigned(first + 3));
        return true;
    }

    /// <summary>Returns the record's bytes from the same columns, valid until the next step; empty if corrupt.</summary>
    public static ReadOnlySpan<byte> ReadBody(
        Statement row, int first, PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, LargeBodies bodies) =>
        !IsIntact(row, first, partition, bucket, name, out var body, out var large) ? default
        : large is { } id ? bodies.Read(body, id)
        : body;

    /// <summary>Returns whether the checksum of a record row is valid.</summary>
    public static bool IsIntact(
        Statement row, int first, PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, out ReadOnlySpan<byte> body, out long? large)
    {
        body = row.Bytes(first + 4);
        large = row.NumberOrNull(first + 5);
        return row.Number(first + 1) == RecordChecksum(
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
        var sum = HintChecksum(
            owner, partition, key.BucketUtf8, key.Name, stamp, generation, floor, body, large);
        if (sum != row.Number(first + 2) || !TryReadBody(body, large, bodies, out var record)) return false;
        hint = new Hint(owner, partition, key, new StoredRecord(record, generation, floor), stamp);
        return true;
    }

    private static bool TryReadBody(ReadOnlySpan<byte> body, long? large, LargeBodies? bodies, out Record record)
    {
        var bytes = large is { } id && bodies is not null ? bodies.Read(body, id) : body.ToArray();
        record = Record.Empty;
        return bytes is not null && RecordCodec.TryRead(bytes, out record);
    }
}

/// <summary>The values of a record's <c>deleted</c> column.</summary>
internal enum RowKind
{
    /// <summary>A live record with no entries in the secondary index table.</summary>
    /// <remarks>A record stored by an older release may carry index terms that are not in the table yet.</remarks>
    Plain = 0,

    /// <summary>A record that consists only of tombstones.</summary>
    Deleted = 1,

    /// <summary>A record that has rows in the index.</summary>
    Indexed = 2,
}

/// <summary>A stored record in encoded form, decoded on demand.</summary>
/// <param name="Owned">The record's bytes, which must not be modified, or null if they are borrowed.</param>
/// <param name="Generation">See <see cref="StoredRecord.Generation"/>.</param>
/// <param name="Floor">See <see cref="StoredRecord.Floor"/>.</param>
/// <param name="Kind">Whether the row is plain, deleted or indexed.</param>
internal readonly record struct PackedRow(byte[]? Owned, ulong Generation, ulong Floor, RowKind Kind)
{
    /// <summary>Packs a record, sharing its bytes.</summary>
    public static PackedRow Of(StoredRecord stored, RowKind kind) => new(RecordCodec.ToBytes(stored.Record), stored.Generation, stored.Floor, kind);

    /// <summary>Packs a record, and fills a buffer with its index terms.</summary>
    /// <remarks>A record without an encoding is appended to a buffer, from which the row borrows it.</remarks>
    public static PackedRow Of(StoredRecord stored, TermBuffer terms, WireWriter buffer)
    {
        var (owned, start) = (stored.Record.Bytes, buffer.Length);
        if (owned is null) RecordCodec.Write(buffer, stored.Record);
        var borrowed = buffer.WrittenMemory[start..];
        RecordCodec.ReadTerms(owned ?? borrowed.Span, terms);

        // A tombstone has a term while it has pending changes.
        var kind = terms.Count > 0 ? RowKind.Indexed : stored.Record.IsDeleted ? RowKind.Deleted : RowKind.Plain;
        return new PackedRow(owned, stored.Generation, stored.Floor, kind) { Borrowed = borrowed };
    }

    /// <summary>The record's bytes in a shared buffer, valid until that is cleared.</summary>
    public ReadOnlyMemory<byte> Borrowed { private get; init; }

    public ReadOnlySpan<byte> Body => Owned ?? Borrowed.Span;

    /// <summary>Whether the body has only the version metadata. Such a row must not be stored or cached.</summary>
    public bool IsMetadataOnly { get; init; }

    public RowSize Size => new(Kind == RowKind.Deleted, Body.Length);

    /// <summary>The record, which shares its bytes with the row.</summary>
    public StoredRecord Stored() => new(RecordCodec.OfBytes(ToArray()), Generation, Floor);

    /// <summary>Returns the record's bytes, or a copy if they are borrowed.</summary>
    public byte[] ToArray() => Owned ?? Copy.Of(Borrowed.Span);
}

/// <summary>CRC-32C over the parts of a row. It includes the key, so a misplaced row fails the check.</summary>
/// <remarks>
/// Hardware acceleration (SSE 4.2, ARMv8) handles 1 MiB in about 0.1 ms. Variable-length parts are prefixed with their
/// length, so a shifted boundary between two parts is detected.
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
