using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Contracts;

/// <summary>Reads one field or element.</summary>
internal delegate T ReadField<out T>(ref WireReader from);

/// <summary>The fields that messages, requests and outcomes share. A field's writer and reader have one name.</summary>
/// <remarks>
/// They are encoded in the primitives of <see cref="WireWriter"/>:
/// <code>
///   request id, partition, number, count   LEB128         node            text, empty for none
///   flag, enum                             1 byte         key             bucket (text), name (length, bytes)
///   optional x                             flag, then x   record, siblings, value   see RecordCodec
///   time span                              100 ns ticks, zigzag LEB128
/// </code>
/// A key's ring position (16 big-endian bytes after the key) is sent only between nodes, where it saves each replica
/// from hashing the key again. It is never accepted from a client, which could otherwise misplace a key.
/// A flag (<see cref="WireWriter.Number(ulong, bool)"/>) in a request id means <see cref="ReplicaGet.MayBeDigest"/> in
/// a request and <see cref="ReplicaGetReply.IsUnfilled"/> in a response. In the length of a get's context, it means
/// <see cref="Found.IsWithoutOwners"/>. Older releases ignore these flags.
/// </remarks>
internal static partial class WireFields
{
    /// <summary>The maximum number of keys, names or buckets in one message.</summary>
    public const int MaxListed = 1 << 20;

    public const int MaxClusterIdBytes = 256;
    public const int MaxReasonLength = 1000, MaxReasonBytes = 3 * MaxReasonLength;

    // Twice the real limit, so that a slightly oversized context gets BadContext instead of invalidating its frame.
    private const int MaxContextBytes = 2 * DataContext.MaxTokenBytes;

    /// <summary>Writes a count and the elements, which either <c>List</c> or <c>Page</c> can read.</summary>
    public static void List<T>(this WireWriter to, ImmutableArray<T> elements, Action<WireWriter, T> write)
    {
        to.Count(elements.Length);
        foreach (var element in elements) write(to, element);
    }

    /// <summary>Reads elements of at least <paramref name="minBytes"/> bytes each, with one allocation.</summary>
    public static ImmutableArray<T> List<T>(this ref WireReader from, int maxCount, int minBytes, ReadField<T> read)
    {
        var count = from.Count(maxCount);
        if (count == 0 || !from.HasRoomFor(count, minBytes)) return [];
        var elements = new T[count];
        for (var i = 0; i < count && !from.Failed; i++) elements[i] = read(ref from);
        return from.Failed ? [] : ImmutableCollectionsMarshal.AsImmutableArray(elements);
    }

    /// <summary>Reads elements of any size. The array grows as they arrive, so a false count costs no memory.</summary>
    public static ImmutableArray<T> Page<T>(this ref WireReader from, ReadField<T> read, int maxCount = MaxListed)
    {
        var left = from.Count(maxCount);
        if (left == 0) return [];
        // The count is untrusted, so it reserves only a bounded amount.
        var elements = ImmutableArray.CreateBuilder<T>(Math.Min(left, Math.Min(from.Remaining, 256)));
        for (; left > 0 && !from.Failed; left--) elements.Add(read(ref from));
        return elements.DrainToImmutable();
    }

    public static void Id(this WireWriter to, RequestId id, bool isMarked = false) => to.Number(id.Value, isMarked);

    public static RequestId Id(this ref WireReader from) => new(from.Number());

    public static RequestId Id(this ref WireReader from, out bool isMarked) => new(from.Number(out isMarked));

    public static void Partition(this WireWriter to, PartitionId partition) => to.Count(partition.Index);

    public static PartitionId Partition(this ref WireReader from) => new(from.Count(PartitionId.MaxCount - 1));

    public static void Partitions(this WireWriter to, ImmutableArray<PartitionId> partitions) =>
        to.List(partitions, Partition);

    public static ImmutableArray<PartitionId> Partitions(this ref WireReader from) =>
        from.List(PartitionId.MaxCount, 1, Partition);

    public static void Nodes(this WireWriter to, ImmutableArray<NodeId> nodes) =>
        to.List(nodes, static (to, node) => to.Text(node.Name));

    public static ImmutableArray<NodeId> Nodes(this ref WireReader from, int maxCount = MaxListed) =>
        from.Page(static (ref from) => from.Node(), maxCount);

    public static void Indexes(this WireWriter to, ImmutableArray<int> indexes)
    {
        to.Count(indexes.Length);
        foreach (var index in indexes) to.Count(index);
    }

    public static ImmutableArray<int> Indexes(this ref WireReader from) =>
        from.Page(static (ref from) => from.Count(MaxListed));

    public static ImmutableArray<int> TreeIndexes(this ref WireReader from) =>
        from.List(MerkleTree.Leaves, 1, static (ref from) => from.Count(MerkleTree.Leaves - 1));

    public static void Hashes(this WireWriter to, ImmutableArray<ulong> hashes)
    {
        to.Count(hashes.Length);
        foreach (var hash in hashes) to.Fixed64(hash);
    }

    public static ImmutableArray<ulong> Hashes(this ref WireReader from, int maxCount) =>
        from.List(maxCount, 8, static (ref from) => from.Fixed64());

    public static void Fixed128(this WireWriter to, UInt128 value)
    {
        to.Fixed64((ulong)(value >> 64));
        to.Fixed64((ulong)value);
    }

    public static UInt128 Fixed128(this ref WireReader from) => new(from.Fixed64(), from.Fixed64());

    public static void OptionalDigest(this WireWriter to, UInt128? digest)
    {
        to.Bool(digest is not null);
        if (digest is { } value) to.Fixed128(value);
    }

    public static UInt128? OptionalDigest(this ref WireReader from) => from.Bool() ? from.Fixed128() : null;

    public static void OptionalValue(this WireWriter to, Value? value)
    {
        to.Bool(value is not null);
        if (value is not null) RecordCodec.Write(to, value);
    }

    public static Value? OptionalValue(this ref WireReader from) =>
        from.Bool() ? RecordCodec.ReadValue(ref from) : null;

    public static void Ballot(this WireWriter to, Ballot ballot) => to.Number((ulong)ballot.Value);

    public static Ballot Ballot(this ref WireReader from)
    {
        var value = from.Number();
        if (value > long.MaxValue) from.Fail("A ballot is out of range.");
        return new Ballot((long)(value & long.MaxValue));
    }

    public static void Group(this WireWriter to, GroupId group)
    {
        to.Text(group.Type);
        to.Partition(group.Partition);
    }

    public static GroupId Group(this ref WireReader from) =>
        new(from.Text(TypedBucket.MaxSentTypeBytes), from.Partition());

    public static void Fence(this WireWriter to, Fence fence)
    {
        to.Fixed64(fence.Run); // random id of the issuing process
        to.Number((ulong)fence.Number);
    }

    public static Fence Fence(this ref WireReader from) => new(from.Fixed64(), (long)from.Number());

    public static ReadOnlyMemory<byte> Context(this ref WireReader from) => from.Context(out _);

    public static ReadOnlyMemory<byte> Context(this ref WireReader from, out bool isMarked) =>
        from.Raw(from.Count(MaxContextBytes, out isMarked)).ToArray();

    public static void Context(this WireWriter to, ReadOnlyMemory<byte> context, bool isMarked)
    {
        to.Number((ulong)context.Length, isMarked);
        to.Raw(context.Span);
    }

    public static void Time(this WireWriter to, Instant time) => to.Fixed64((ulong)time.Microseconds);

    // Rejects times before 1970, and times so late that arithmetic on them could overflow.
    public static Instant Time(this ref WireReader from)
    {
        var time = from.Fixed64();
        if (time > long.MaxValue / 2) from.Fail("A time is out of range.");
        return new Instant((long)(time & (long.MaxValue / 2)));
    }

    public static void Span(this WireWriter to, TimeSpan span) => to.Signed(span.Ticks);

    public static TimeSpan Span(this ref WireReader from) => TimeSpan.FromTicks(from.Signed());

    public static void OptionalSpan(this WireWriter to, TimeSpan? span)
    {
        to.Bool(span is not null);
        if (span is { } given) to.Span(given);
    }

    public static TimeSpan? OptionalSpan(this ref WireReader from) => from.Bool() ? from.Span() : null;

    // 0 none, 1 a TTL, 2 a TTL and the expiry time that it approximates (from protocol level 13).
    public static void Lifetime(this WireWriter to, TimeSpan? ttl, long expiresAt)
    {
        to.Byte((byte)(ttl is null ? 0 : expiresAt == 0 ? 1 : 2));
        if (ttl is not { } given) return;
        to.Span(given);
        if (expiresAt != 0) to.Signed(expiresAt);
    }

    public static TimeSpan? Lifetime(this ref WireReader from, out long expiresAt)
    {
        var form = from.Byte();
        if (form > 2) from.Fail("A time to live has an unknown form.");
        TimeSpan? ttl = form == 0 ? null : from.Span();
        expiresAt = form == 2 ? from.ExpiryTime() : 0;
        return ttl;
    }

    public static long ExpiryTime(this ref WireReader from)
    {
        // The end of the year 9999, in microseconds since 1970.
        const long latest = 253_402_300_799_000_000;
        var time = from.Signed();
        if (time is <= 0 or > latest) from.Fail("An expiry time is out of range.");
        return time;
    }

    // 0 not given, 1 false, 2 true.
    public static void OptionalBool(this WireWriter to, bool? value) =>
        to.Byte(value switch { null => 0, false => 1, true => 2 });

    public static bool? OptionalBool(this ref WireReader from)
    {
        var code = from.Byte();
        if (code > 2) from.Fail($"An optional Boolean is {code}; expected 0, 1 or 2.");
        return code == 0 ? null : code == 2;
    }

    public static TEnum Enum<TEnum>(this ref WireReader from, TEnum last)
        where TEnum : struct, Enum
    {
        var code = from.Byte();
        if (code > Unsafe.BitCast<TEnum, int>(last)) from.Fail($"No {typeof(TEnum).Name} has the number {code}.");
        return Unsafe.BitCast<int, TEnum>(code);
    }
}
