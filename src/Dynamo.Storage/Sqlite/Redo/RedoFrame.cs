using System.Buffers.Binary;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>Encodes and decodes the frames of the redo log. A frame holds the records of one commit.</summary>
/// <remarks>
/// <code>
///   frame    salt (8) | payload length (4) | checksum (4) | payload
///   payload  for each record: partition | bucket | key | kind (1) | generation (8) | floor (8) | body
/// </code>
/// Fixed-size integers are little-endian; the other fields use the encodings of <see cref="WireWriter"/>. The salt is
/// random for each segment, so neither a frame of an earlier segment nor a stored value passes for a frame. The
/// checksum is a CRC-32C of the frame's offset and payload.
/// </remarks>
internal sealed class RedoFrame
{
    public const int HeaderBytes = 16;

    private const int LengthAt = 8, ChecksumAt = 12;

    private readonly WireWriter _payload = new(4096);
    private byte[] _frame = [];

    /// <summary>Empties the payload.</summary>
    public void Clear() => _payload.Clear();

    /// <summary>Adds a record, and returns the offset of its body within the frame.</summary>
    public int Add(RecordRow id, PackedRow row)
    {
        _payload.Count(id.Partition.Index);
        _payload.Bytes(id.Key.BucketUtf8);
        _payload.Bytes(id.Key.Name);
        _payload.Byte((byte)row.Kind);
        _payload.Fixed64(row.Generation);
        _payload.Fixed64(row.Floor);
        _payload.Bytes(row.Body);
        return HeaderBytes + _payload.Length - row.Body.Length;
    }

    /// <summary>Returns the frame for a position in a segment. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> Encode(ulong salt, int offset)
    {
        var length = HeaderBytes + _payload.Length;
        if (_frame.Length < length) _frame = new byte[2 * length];
        BinaryPrimitives.WriteUInt64LittleEndian(_frame, salt);
        BinaryPrimitives.WriteInt32LittleEndian(_frame.AsSpan(LengthAt), _payload.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(_frame.AsSpan(ChecksumAt), ChecksumOf(offset, _payload.Written));
        _payload.Written.CopyTo(_frame.AsSpan(HeaderBytes));
        return _frame.AsSpan(0, length);
    }

    /// <summary>Returns the payload of the frame at an offset, or null if there is no intact frame.</summary>
    public static byte[]? ReadPayload(RedoFile file, ulong salt, int offset)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (file.Read(header, offset) < HeaderBytes || BinaryPrimitives.ReadUInt64LittleEndian(header) != salt)
            return null;
        var length = BinaryPrimitives.ReadInt32LittleEndian(header[LengthAt..]);
        if (length <= 0 || length > file.Length - offset - HeaderBytes) return null;
        var payload = new byte[length];
        file.Read(payload, offset + HeaderBytes);
        return BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumAt..]) == ChecksumOf(offset, payload)
            ? payload
            : null;
    }

    /// <summary>Returns the records of a payload with their offsets within the frame, or null if it is invalid.</summary>
    public static List<(RecordRow Id, PackedRow Row, int BodyOffset)>? Decode(byte[] payload)
    {
        var records = new List<(RecordRow, PackedRow, int)>();
        var from = new WireReader(payload);
        while (from.Remaining > 0)
        {
            var partition = new PartitionId(from.Count(int.MaxValue));
            if (!Key.TryRead(from.Bytes(payload.Length), from.Bytes(payload.Length), out var key)) return null;
            var (kind, generation, floor) = ((RowKind)from.Byte(), from.Fixed64(), from.Fixed64());
            var row = new PackedRow(from.Bytes(payload.Length).ToArray(), generation, floor, kind);
            if (from.Failed) return null;
            records.Add((new RecordRow(partition, key), row, HeaderBytes + from.Position - row.Body.Length));
        }

        return records;
    }

    /// <summary>Returns the size of a frame that was started at an offset, or 0 if none of its header is there.</summary>
    public static long TornBytesAt(RedoFile file, ulong salt, int offset)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (file.Read(header, offset) < LengthAt || BinaryPrimitives.ReadUInt64LittleEndian(header) != salt) return 0;
        var length = HeaderBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(header[LengthAt..]);
        return Math.Min(length, file.Length - offset);
    }

    /// <summary>Returns the offset of the first intact frame that starts after an offset, or null.</summary>
    public static int? FindAfter(RedoFile file, ulong salt, int offset)
    {
        Span<byte> marker = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(marker, salt);
        var buffer = new byte[64 << 10];
        for (var at = offset + 1; file.Read(buffer, at) is >= HeaderBytes and var read;)
        {
            var found = buffer.AsSpan(0, read).IndexOf(marker);
            if (found >= 0 && ReadPayload(file, salt, at + found) is not null) return at + found;
            at += found >= 0 ? found + 1 : read - marker.Length + 1;
        }

        return null;
    }

    private static uint ChecksumOf(int offset, ReadOnlySpan<byte> payload)
    {
        var sum = new Checksum();
        sum.Add((ulong)offset);
        sum.Add(payload);
        return (uint)sum.Value;
    }
}
