using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>CsCheck generators for Core's types. They are composed from primitives, so their values shrink.</summary>
internal static class Gens
{
    public static readonly Gen<NodeId> Node = Gen.Int[1, 5].Select(static n => new NodeId($"node{n}"));

    /// <summary>Strings with characters of every UTF-8 length.</summary>
    public static readonly Gen<string> Text = Gen.OneOf("a", "Z", "0", " ", "-", "é", "€", "\U0001F600")
        .Array[0, 60].Select(static letters => string.Concat(letters));

    public static readonly Gen<Key> Keys = Gen.Select(
        Gen.OneOf("b", "carts", "été", "a bucket with spaces", new string('x', 255)),
        Gen.Frequency<byte[]>(
            (19, Bytes(1, 20)),
            (1, Gen.Byte.Select(static b => Enumerable.Repeat(b, Key.MaxNameBytes).ToArray()))),
        Gen.Bool,
        static (bucket, name, hasType) =>
        {
            Assert.True(hasType && bucket.Length < 100
                ? Key.TryCreate("a type", bucket, name, out var key, out _)
                : Key.TryCreate(bucket, name, out key, out _));
            return key;
        });

    public static readonly Gen<Value> Values = Gen.Select(
        Gen.Frequency<byte[]>((3, Bytes(0, 0)), (7, Bytes(1, 200))),
        Gen.OneOf(Value.DefaultContentType, "text/plain; charset=utf-8"),
        Gen.OneOf("", "gzip"),
        Gen.Select(Text, Text).Array[0, 2],
        static (body, contentType, encoding, metadata) => new Value
        {
            Body = body,
            ContentType = contentType,
            ContentEncoding = encoding,
            Metadata = metadata.Aggregate(Value.NoMetadata, static (all, pair) => all.SetItem(pair.Item1, pair.Item2)),
        });

    /// <summary>Three replicas, two of them generations of one node: few enough that ranges often overlap.</summary>
    public static readonly ReplicaId[] FewReplicas =
    [
        new(new NodeId("a"), 1), new(new NodeId("a"), 2), new(new NodeId("b"), 1),
    ];

    /// <summary>Vectors of up to twelve ranges from ten replicas, some of them at the largest counter.</summary>
    public static readonly Gen<VersionVector> Vectors = Gen.Select(
            Node,
            Gen.ULong[0, 1],
            Gen.Frequency<ulong>(
                (9, Gen.ULong[1, 300]),
                (1, Gen.ULong[0, 2].Select(static n => ulong.MaxValue - n))),
            Gen.ULong[0, 3],
            static (node, generation, first, more) => new DotRange(
                new ReplicaId(node, 0xABCD_0000_0000_0001 + generation),
                first,
                first + Math.Min(more, ulong.MaxValue - first)))
        .Array[0, 12].Select(static ranges => VersionVector.Of(ranges));

    // The dot is assigned by Records.
    private static readonly Gen<Sibling> Versions = Gen.Select(
        Gen.Long[-(1L << 48), 1L << 51],
        Values.Null(),
        Gen.Frequency<long>((7, Gen.Const(0L)), (3, Gen.Long[1, 1L << 54])),
        static (time, value, expiresAt) => new Sibling(default, time, value) { ExpiresAt = expiresAt });

    /// <summary>Well-formed records, which need not be reachable by a real history.</summary>
    public static readonly Gen<Record> Records = Gen.Select(
        Vectors,
        Gen.Select(Gen.Int[0, 11], Versions).Array[0, 6],
        static (clock, versions) => RecordOf(clock, versions
            .Where(version => version.Item1 < clock.Ranges.Length)
            .DistinctBy(static version => version.Item1)
            .OrderBy(static version => version.Item1)
            .Select(version => version.Item2 with { Dot = LastDot(clock.Ranges[version.Item1]) })));

    /// <summary>One to three edits that corrupt serialized bytes.</summary>
    public static readonly Gen<ByteEdit[]> Corruptions = Gen.Select(
        Gen.Enum<ByteEditKind>(),
        Gen.Int[0, ushort.MaxValue],
        Gen.OneOf<byte>(Gen.Byte, Gen.OneOf<byte>(0x00, 0x01, 0x7F, 0x80, 0xFF)),
        static (kind, offset, operand) => new ByteEdit(kind, offset, operand)).Array[1, 3];

    public static Gen<byte[]> Bytes(int minLength, int maxLength) => Gen.Byte.Array[minLength, maxLength];

    public static Record RecordOf(VersionVector clock, IEnumerable<Sibling> siblings)
    {
        Assert.True(Record.TryCreate(clock, [.. siblings], out var record));
        return record;
    }

    private static Dot LastDot(DotRange range) => new(range.Replica, range.Last);
}

internal enum ByteEditKind
{
    FlipBit,
    Replace,
    Add,
    Insert,
    Remove,
    Repeat,
    Truncate,
}

/// <summary>An edit of a byte string. The offset wraps around, so an edit applies to input of any length.</summary>
internal sealed record ByteEdit(ByteEditKind Kind, int Offset, byte Operand)
{
    public static byte[] Apply(byte[] bytes, ByteEdit[] edits) =>
        edits.Aggregate(bytes, static (edited, edit) => edited.Length == 0 ? edited : edit.ApplyTo(edited));

    private byte[] ApplyTo(byte[] bytes)
    {
        var at = Offset % bytes.Length;
        var (before, current, after) = (bytes[..at], bytes[at], bytes[(at + 1)..]);
        return Kind switch
        {
            ByteEditKind.FlipBit => [.. before, (byte)(current ^ (1 << (Operand % 8))), .. after],
            ByteEditKind.Replace => [.. before, Operand, .. after],
            ByteEditKind.Add => [.. before, (byte)(current + Operand), .. after],
            ByteEditKind.Insert => [.. before, Operand, current, .. after],
            ByteEditKind.Remove => [.. before, .. after],
            ByteEditKind.Repeat => [.. before, .. bytes.Skip(at).Take(Operand % 16), current, .. after],
            _ => before,
        };
    }
}
