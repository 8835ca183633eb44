using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Dynamo.Core.Values;

/// <summary>The binary form of version vectors, siblings and records, the same on the wire and on disk.</summary>
/// <remarks>
/// <code>
///   vector:  count, then per range: node (text), generation (8 bytes), first, last - first
///   sibling: node, generation, counter, timestamp, kind (0 tombstone, 1 value, 2 expiring value, 3 expired value),
///            for kinds 2 and 3: expiry time (microseconds since the Unix epoch),
///            for kinds 1 and 2: content type, content encoding, metadata count, (name, text)*, body
///   record:  optional intent, optional pending changes, vector, sibling count, sibling*
///   CRDT rows (wire only): 16383, count, (path, record)*
/// </code>
/// A node is written as 0 and its name when a record first mentions it, and afterwards as k, meaning the k-th node
/// mentioned. The enclosing format supplies the version byte. A record caches the bytes that it was decoded from and
/// writes them out unchanged, so a decoder of an older format must not leave its input cached in the record.
/// </remarks>
internal static partial class RecordCodec
{
    /// <summary>The hard limits on ranges per vector, siblings per record and bytes per body.</summary>
    public const int MaxRanges = 4096, MaxSiblings = 4096, MaxBodyBytes = 16 << 20;

    // Minimum encoded sizes: a back reference, the 8-byte generation, and one byte for each other field.
    private const int MinRangeBytes = 11, MinSiblingBytes = 12;

    private const byte Tombstone = 0, Plain = 1, Expiring = 2, Expired = 3;

    /// <summary>Appends a version vector.</summary>
    public static void Write(WireWriter to, VersionVector vector) => Write(to, vector.Ranges);

    /// <summary>Appends the ranges of a version vector.</summary>
    internal static void Write(WireWriter to, ReadOnlySpan<DotRange> ranges)
    {
        var nodes = default(NodeTable);
        Write(to, ranges, ref nodes);
    }

    /// <summary>Appends a record.</summary>
    public static void Write(WireWriter to, Record record)
    {
        if (record.Bytes is { } bytes)
        {
            to.Raw(bytes);
            return;
        }

        if (record.Rows is { } rows)
        {
            WriteRows(to, rows.Items);
            return;
        }

        var nodes = default(NodeTable);
        WriteIntent(to, record.Intent);
        WritePending(to, record.Changes, record.Siblings);
        Write(to, record.Clock.Ranges, ref nodes);
        Write(to, record.Siblings, ref nodes);
    }

    /// <summary>Appends siblings for a client: in the given order, without a clock and without expiry times.</summary>
    public static void Write(WireWriter to, ImmutableArray<Sibling> siblings) =>
        Write(to, siblings, includeExpiry: false);

    /// <summary>Appends siblings for a client, with their expiry times if it has requested them.</summary>
    internal static void Write(WireWriter to, ImmutableArray<Sibling> siblings, bool includeExpiry)
    {
        var nodes = default(NodeTable);
        Write(to, siblings, ref nodes, omitExpiry: !includeExpiry);
    }

    /// <summary>Appends a value.</summary>
    public static void Write(WireWriter to, Value value)
    {
        to.Text(value.ContentType);
        to.Text(value.ContentEncoding);
        to.Count(value.Metadata.Count);
        foreach (var (name, text) in value.Metadata)
        {
            to.Text(name);
            to.Text(text);
        }

        to.Bytes(value.Body.Span);
    }

    /// <summary>Reads a version vector, and fails the reader if it is not in normal form.</summary>
    public static VersionVector ReadVector(ref WireReader from)
    {
        var nodes = default(NodeTable);
        var buffer = default(RangeBuffer);
        return VersionVector.OfSorted(ReadSortedRanges(ref from, ref nodes, ref buffer));
    }

    /// <summary>Reads a record, and fails the reader if it is invalid.</summary>
    public static Record ReadRecord(ref WireReader from)
    {
        var rest = from.Rest;
        Skip(ref from);

        // Most votes carry the empty record: no ranges and no siblings.
        if (from.Failed || rest is [0, 0, ..]) return Record.Empty;
        var bytes = Copy.Of(rest[..^from.Remaining]);
        if (TryRead(bytes, out var record, out var error)) return record;
        from.Fail(error);
        return Record.Empty;
    }

    /// <summary>Reads siblings without a clock, in the order in which they were written.</summary>
    public static ImmutableArray<Sibling> ReadSiblings(ref WireReader from)
    {
        var nodes = default(NodeTable);
        return ReadSiblings(ref from, ref nodes, null);
    }

    /// <summary>Reads a value.</summary>
    public static Value ReadValue(ref WireReader from) => ReadValue(ref from, null);

    private static Value ReadValue(ref WireReader from, byte[]? source)
    {
        var contentType = from.Name(Value.MaxContentTypeLength * 3)?.Text ?? "";
        var contentEncoding = from.Name(Value.MaxContentTypeLength * 3)?.Text ?? "";
        var count = from.Count(Value.MaxMetadataEntries);
        var metadata = Value.NoMetadata;
        if (count > 0)
        {
            var builder = metadata.ToBuilder();
            for (var i = 0; i < count && !from.Failed; i++)
                builder[from.Text(Value.MaxMetadataBytes)] = from.Text(Value.MaxMetadataBytes);
            metadata = builder.ToImmutable();
        }

        return new Value
        {
            ContentType = contentType,
            ContentEncoding = contentEncoding,
            Metadata = metadata,
            Body = ReadBody(ref from, source),
        };
    }

    // If the record retains its source bytes anyway, the body is a slice of them instead of a copy.
    private static ReadOnlyMemory<byte> ReadBody(ref WireReader from, byte[]? source)
    {
        if (source is null) return from.RetainedBytes(MaxBodyBytes);
        var body = from.Bytes(MaxBodyBytes);
        return source.AsMemory(from.Position - body.Length, body.Length);
    }

    /// <summary>Returns a record's encoding. The record caches the array, so it must not be modified.</summary>
    /// <param name="record">The record.</param>
    /// <param name="scratch">A writer to clear and reuse if the record must be encoded, or null.</param>
    public static byte[] ToBytes(Record record, WireWriter? scratch = null)
    {
        if (record.Bytes is { } cached) return cached;
        if (record.Rows is { } rows) return rows.ToBytes();
        scratch ??= new WireWriter();
        scratch.Clear();
        Write(scratch, record);
        return record.Bytes = scratch.ToArray();
    }

    /// <summary>Wraps an encoding that is known to be valid in a record, which decodes it lazily.</summary>
    public static Record OfBytes(byte[] bytes) => Record.OfBytes(bytes);

    /// <summary>Attempts to decode and validate a record, which retains <paramref name="bytes"/>.</summary>
    public static bool TryRead(byte[] bytes, out Record record) => TryRead(bytes, out record, out _);

    private static bool TryRead(byte[] bytes, out Record record, out string error)
    {
        if (IsRowSet(bytes)) return TryReadRows(bytes, out record, out error);
        var reader = new WireReader(bytes);
        var isCovered = Read(ref reader, bytes, out var clock, out var siblings, out var intent, out var changes);
        reader.End();
        if ((intent is not null || !changes.IsEmpty) && siblings.Length != 1)
            reader.Fail("A record with an intent or pending changes must have exactly one version.");
        if (!isCovered) reader.Fail("A record's siblings are out of order or not covered by its clock.");
        error = reader.Error ?? "";
        record = reader.Failed ? Record.Empty : Record.OfParts(bytes, clock, siblings, intent, changes);
        return !reader.Failed;
    }

    /// <summary>Decodes an encoding that is known to be valid. The clock of a consistent row stays null.</summary>
    internal static void ReadParts(
        byte[] bytes, out VersionVector? clock, out ImmutableArray<Sibling> siblings, out Intent? intent,
        out ImmutableArray<CapturedChange> changes)
    {
        var reader = new WireReader(bytes);
        Read(ref reader, bytes, out clock, out siblings, out intent, out changes);
        if (reader.Failed) throw new UnreachableException($"A validated record cannot be decoded: {reader.Error}");
    }

    /// <summary>Decodes the clock of a valid encoded record.</summary>
    internal static VersionVector ClockOf(ReadOnlySpan<byte> record)
    {
        var from = new WireReader(record);
        SkipIntent(ref from);
        SkipPending(ref from);
        return ReadVector(ref from);
    }

    /// <summary>Returns whether a valid encoded record has an empty clock.</summary>
    internal static bool IsEmptyRecord(byte[]? bytes) => new WireReader(bytes).Number() == 0;

    /// <inheritdoc cref="Record.OnlyDot"/>
    internal static (ulong Generation, ulong Counter)? OnlyDotOf(ReadOnlySpan<byte> record)
    {
        var from = new WireReader(record);
        SkipRanges(ref from);
        if (from.Number() != 1) return null;
        SkipNode(ref from);
        return (from.Fixed64(), from.Number());
    }

    // Returns whether the siblings are sorted and covered by the clock.
    private static bool Read(
        ref WireReader from, byte[] source, out VersionVector? clock, out ImmutableArray<Sibling> siblings,
        out Intent? intent, out ImmutableArray<CapturedChange> changes)
    {
        intent = ReadIntent(ref from, source);
        var pending = SkipPending(ref from, source);
        var nodes = default(NodeTable);
        var buffer = default(RangeBuffer);
        var ranges = ReadSortedRanges(ref from, ref nodes, ref buffer);
        siblings = ReadSiblings(ref from, ref nodes, source);
        changes = pending.IsEmpty ? [] : ReadPending(ref from, pending, CurrentImage(siblings));
        clock = siblings is [{ Dot.Replica.Generation: 0 }] ? null : VersionVector.OfSorted(ranges);
        return Record.AreValid(ranges, siblings);
    }

    // Skips a record, validating only its lengths and counts.
    private static void Skip(ref WireReader from)
    {
        if (IsRowSet(from.Rest))
        {
            SkipRows(ref from);
            return;
        }

        SkipRanges(ref from);
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            SkipAfterDot(ref from);
        }
    }

    /// <summary>Returns the time in microseconds from which a live record is <see cref="Record.IsGoneAt"/>.</summary>
    /// <returns>That time, or <see cref="long.MaxValue"/> if there is none.</returns>
    internal static long LastExpiryOf(ReadOnlySpan<byte> record)
    {
        if (HasIntent(record)) return long.MaxValue;
        var from = new WireReader(record);
        var last = 0L;
        SkipRanges(ref from);
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            var kind = ReadKind(ref from, out var expiresAt);
            if (kind == Plain) return long.MaxValue;
            if (kind != Expiring) continue;
            last = Math.Max(last, expiresAt);
            SkipValue(ref from);
        }

        return last == 0 || from.Failed ? long.MaxValue : last;
    }

    // Skips everything before the siblings.
    private static void SkipRanges(ref WireReader from)
    {
        SkipIntent(ref from);
        SkipPending(ref from);
        for (var ranges = from.Count(MaxRanges); ranges > 0 && !from.Failed; ranges--)
        {
            SkipNode(ref from);
            from.Fixed64();
            from.Number();
            from.Number();
        }
    }

    private static void SkipDot(ref WireReader from)
    {
        SkipNode(ref from);
        from.Fixed64();
        from.Number();
    }

    // Skips the rest of a sibling after its dot. Returns its expiry time, or 0 if it has none.
    private static long SkipAfterDot(ref WireReader from)
    {
        from.Number();
        var kind = ReadKind(ref from, out var expiresAt);
        if (kind is Plain or Expiring) SkipValue(ref from);
        return expiresAt;
    }

    private static byte ReadKind(ref WireReader from, out long expiresAt)
    {
        var kind = from.Byte();
        expiresAt = 0;
        if (kind > Expired) from.Fail($"A sibling has the unknown kind {kind}.");
        if (kind is not (Expiring or Expired)) return kind;
        expiresAt = (long)from.Number();
        if (expiresAt <= 0) from.Fail("A value has an invalid expiry time.");
        return kind;
    }

    private static void SkipNode(ref WireReader from)
    {
        if (from.Number() == 0) from.Bytes(NodeId.MaxLength);
    }

    // Returns the value's body.
    private static ReadOnlySpan<byte> SkipValue(scoped ref WireReader from)
    {
        from.Bytes(Value.MaxContentTypeLength * 3);
        from.Bytes(Value.MaxContentTypeLength * 3);
        for (var texts = 2 * from.Count(Value.MaxMetadataEntries); texts > 0 && !from.Failed; texts--) from.Bytes(Value.MaxMetadataBytes);
        return from.Bytes(MaxBodyBytes);
    }

    private static void Write(WireWriter to, ReadOnlySpan<DotRange> ranges, ref NodeTable nodes)
    {
        to.Count(ranges.Length);
        foreach (ref readonly var range in ranges)
        {
            nodes.Write(to, range.Replica.Node);
            to.Fixed64(range.Replica.Generation);
            to.Number(range.First);
            to.Number(range.Last - range.First);
        }
    }

    private static DotRange ReadRange(ref WireReader from, scoped ref NodeTable nodes)
    {
        var (replica, first) = (new ReplicaId(nodes.Read(ref from), from.Fixed64()), from.Number());
        return new DotRange(replica, first, unchecked(first + from.Number()));
    }

    // The result is in the buffer if it fits.
    private static ReadOnlySpan<DotRange> ReadSortedRanges(
        scoped ref WireReader from, scoped ref NodeTable nodes, ref RangeBuffer buffer)
    {
        var count = from.Count(MaxRanges);
        if (!from.HasRoomFor(count, MinRangeBytes)) return [];
        Span<DotRange> ranges = count <= RangeBuffer.Length ? buffer[..count] : new DotRange[count];
        for (var i = 0; i < count; i++) ranges[i] = ReadRange(ref from, ref nodes);
        if (!from.Failed && !VersionVector.AreSorted(ranges))
            from.Fail("A version vector's ranges are out of order or overlap.");
        return from.Failed ? [] : ranges;
    }

    private static void Write(WireWriter to, ImmutableArray<Sibling> siblings, ref NodeTable nodes, bool omitExpiry = false)
    {
        to.Count(siblings.Length);
        foreach (var sibling in siblings)
        {
            nodes.Write(to, sibling.Dot.Replica.Node);
            to.Fixed64(sibling.Dot.Replica.Generation);
            to.Number(sibling.Dot.Counter);
            to.Signed(sibling.Timestamp);
            var expires = sibling.ExpiresAt != 0 && !omitExpiry;
            to.Byte(sibling.IsTombstone ? (expires ? Expired : Tombstone) : expires ? Expiring : Plain);
            if (expires) to.Number((ulong)sibling.ExpiresAt);
            if (sibling.Value is not null) Write(to, sibling.Value);
        }
    }

    private static ImmutableArray<Sibling> ReadSiblings(ref WireReader from, ref NodeTable nodes, byte[]? source)
    {
        var count = from.Count(MaxSiblings);
        if (count == 0 || !from.HasRoomFor(count, MinSiblingBytes)) return [];
        var siblings = new Sibling[count];
        for (var i = 0; i < count; i++)
        {
            var replica = new ReplicaId(nodes.Read(ref from), from.Fixed64());
            var dot = new Dot(replica, from.Number());
            var timestamp = from.Signed();
            var kind = ReadKind(ref from, out var expiresAt);
            siblings[i] = new Sibling(dot, timestamp, kind is Plain or Expiring ? ReadValue(ref from, source) : null) { ExpiresAt = expiresAt };
        }

        return from.Failed ? [] : ImmutableCollectionsMarshal.AsImmutableArray(siblings);
    }

    /// <summary>Returns a hash of a record's clock, dots and expiry times, computed from its encoding.</summary>
    /// <remarks>
    /// Equal digests imply equal versions, with a collision probability of 2^-64. Equal versions have equal digests if
    /// the same release encoded both. Values are excluded, so a client cannot choose the input. Unlike
    /// <see cref="VersionsHash"/>, this does not decode the record.
    /// </remarks>
    public static ulong DigestOf(Record record)
    {
        var from = new WireReader(ToBytes(record));
        return record.Rows is null ? DigestOfNext(ref from) : DigestOfRows(ref from);
    }

    /// <summary>Consumes the next record and returns its digest.</summary>
    internal static ulong DigestOfNext(ref WireReader from)
    {
        SkipIntent(ref from);
        SkipPending(ref from);
        var rest = from.Rest;
        SkipRanges(ref from);
        var hash = Hash(rest[..^from.Remaining], 0);
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            rest = from.Rest;
            SkipDot(ref from);
            hash = Hash(rest[..^from.Remaining], hash);
            if (SkipAfterDot(ref from) is > 0 and var expiresAt) hash = VersionsHash.Mix(hash ^ (ulong)expiresAt);
        }

        return hash;
    }

    private static ulong Hash(ReadOnlySpan<byte> bytes, ulong hash)
    {
        for (; bytes.Length >= 8; bytes = bytes[8..])
            hash = VersionsHash.Mix(hash ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        var last = (ulong)bytes.Length << 56;
        for (var i = 0; i < bytes.Length; i++) last |= (ulong)bytes[i] << (8 * i);
        return VersionsHash.Mix(hash ^ last);
    }

    /// <summary>Returns a record's version metadata: a copy whose values are empty except for index fields.</summary>
    /// <remarks>The copy has the same <see cref="VersionsHash"/> and <see cref="DigestOf"/> as the original.</remarks>
    public static Record MetadataOf(Record record)
    {
        var bytes = ToBytes(record);
        var from = new WireReader(bytes);
        var intent = ReadIntent(ref from, bytes);
        var changes = SkipPending(ref from).IsEmpty ? [] : record.Changes;
        var to = new WireWriter();
        WriteIntent(to, WithoutPayload(intent));
        if (!changes.IsEmpty) WritePending(to, [.. changes.Select(static c => c with { Old = null, New = null })], []);
        WriteVersionMetadata(to, from.Rest);
        return OfBytes(to.ToArray());
    }

    /// <summary>Encodes the version metadata of a consistent row without an intent or changes, or null.</summary>
    internal static byte[]? MetadataOfConsistent(ReadOnlySpan<byte> record, WireWriter scratch)
    {
        if (HasIntent(record) || HasChanges(record) || OnlyDotOf(record) is not { Generation: 0 }) return null;
        scratch.Clear();
        WriteVersionMetadata(scratch, record);
        return scratch.ToArray();
    }

    // The bytes start with the clock.
    private static void WriteVersionMetadata(WireWriter to, ReadOnlySpan<byte> bytes)
    {
        var from = new WireReader(bytes);
        SkipRanges(ref from);
        var siblings = from.Count(MaxSiblings);
        to.Raw(bytes[..from.Position]);
        for (; siblings > 0 && !from.Failed; siblings--)
        {
            var begin = from.Position;
            SkipDot(ref from);
            from.Number();
            var isValue = ReadKind(ref from, out _) is Plain or Expiring;
            to.Raw(bytes[begin..from.Position]);
            if (isValue) WriteIndexFieldsOnly(to, ref from);
        }
    }
}
