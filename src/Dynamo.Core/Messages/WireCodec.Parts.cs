using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Dynamo.Core;

// Fields shared by messages, requests and outcomes. Each field's writer and reader are overloads of one name.
public static partial class WireCodec
{
    /// <summary>The maximum number of keys, names or buckets in one message.</summary>
    public const int MaxListed = 1 << 20;

    private const int MaxClusterIdBytes = 256;
    private const int MaxReasonLength = 1000, MaxReasonBytes = 3 * MaxReasonLength;

    // Twice the real limit, so that a slightly oversized context gets BadContext instead of invalidating its frame.
    private const int MaxContextBytes = 2 * DataContext.MaxTokenBytes;

    // Minimum encoded sizes of a key (length-prefixed bucket and name) and of a bucket's property entry.
    private const int MinKeyBytes = 4, MinEntryBytes = 5;

    private static RequestId Id(ref WireReader from) => new(from.Number());

    private static RequestId Id(ref WireReader from, out bool isMarked) => new(from.Number(out isMarked));

    private static void Partition(WireWriter to, PartitionId partition) => to.Count(partition.Index);

    private static PartitionId Partition(ref WireReader from) => new(from.Count(PartitionId.MaxCount - 1));

    private static void Partitions(WireWriter to, ImmutableArray<PartitionId> partitions)
    {
        to.Count(partitions.Length);
        foreach (var partition in partitions) Partition(to, partition);
    }

    private static ImmutableArray<PartitionId> Partitions(ref WireReader from)
    {
        var count = from.Count(PartitionId.MaxCount);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var partitions = ImmutableArray.CreateBuilder<PartitionId>(count);
        for (var i = 0; i < count; i++) partitions.Add(Partition(ref from));
        return partitions.MoveToImmutable();
    }

    private static void Key(WireWriter to, Key key)
    {
        to.Bytes(key.BucketUtf8);
        to.Bytes(key.Name);
    }

    // Returns null on failure, which is safe because callers check Failed before they use the result.
    private static Key Key(ref WireReader from)
    {
        var bucket = from.Bucket();
        var name = from.Bytes(Core.Key.MaxNameBytes);
        if (!from.Failed && !IsKey(bucket!, name)) from.Fail("A bucket or key is empty.");
        return from.Failed ? null! : Core.Key.OfChecked(bucket!, name);
    }

    private static void KeyWithPosition(WireWriter to, Key key)
    {
        Key(to, key);
        to.Fixed64((ulong)(key.Position.Value >> 64));
        to.Fixed64((ulong)key.Position.Value);
    }

    private static Key KeyWithPosition(ref WireReader from)
    {
        var bucket = from.Bucket();
        var name = from.Bytes(Core.Key.MaxNameBytes);
        var position = new Token(new UInt128(from.Fixed64(), from.Fixed64()));
        if (!from.Failed && !IsKey(bucket!, name)) from.Fail("A bucket or key is empty.");
        return from.Failed ? null! : Core.Key.WithPosition(bucket!, name, position);
    }

    // A name that ends with the marker byte denotes a bucket type, which has no keys.
    private static bool IsKey(InternedName bucket, ReadOnlySpan<byte> name) =>
        bucket.Utf8 is not ([] or [.., TypedBucket.MarkByte]) && Core.Key.IsValidName(bucket.Utf8, name);

    private static void OptionalKey(WireWriter to, Key? key)
    {
        to.Bool(key is not null);
        if (key is not null) Key(to, key);
    }

    private static Key? OptionalKey(ref WireReader from) => from.Bool() ? Key(ref from) : null;

    internal static void Keys(WireWriter to, ImmutableArray<Key> keys)
    {
        to.Count(keys.Length);
        foreach (var key in keys) Key(to, key);
    }

    internal static ImmutableArray<Key> Keys(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, MinKeyBytes)) return [];
        var keys = ImmutableArray.CreateBuilder<Key>(count);
        for (var i = 0; i < count && !from.Failed; i++) keys.Add(Key(ref from));
        return keys.DrainToImmutable();
    }

    private static ReadOnlyMemory<byte> Context(ref WireReader from) => Context(ref from, out _);

    private static ReadOnlyMemory<byte> Context(ref WireReader from, out bool isMarked) =>
        from.Raw(from.Count(MaxContextBytes, out isMarked)).ToArray();

    private static void Context(WireWriter to, ReadOnlyMemory<byte> context, bool isMarked)
    {
        to.Number((ulong)context.Length, isMarked);
        to.Raw(context.Span);
    }

    private static void Bucket(WireWriter to, string bucket)
    {
        if (TypedBucket.IsTyped(bucket) || DataBucket.Is(bucket)) to.Bytes(TypedBucket.Utf8(bucket));
        else to.Text(bucket);
    }

    private static void OptionalBucket(WireWriter to, string? bucket)
    {
        to.Bool(bucket is not null);
        if (bucket is not null) Bucket(to, bucket);
    }

    private static string? OptionalBucket(ref WireReader from) => from.Bool() ? from.Bucket()?.Text : null;

    private static void Time(WireWriter to, Instant time) => to.Fixed64((ulong)time.Microseconds);

    // Rejects times before 1970, and times so late that arithmetic on them could overflow.
    private static Instant Time(ref WireReader from)
    {
        var time = from.Fixed64();
        if (time > long.MaxValue / 2) from.Fail("A time is out of range.");
        return new Instant((long)(time & (long.MaxValue / 2)));
    }

    private static TimeSpan Span(ref WireReader from) => TimeSpan.FromTicks(from.Signed());

    private static void OptionalSpan(WireWriter to, TimeSpan? span)
    {
        to.Bool(span is not null);
        if (span is { } given) to.Signed(given.Ticks);
    }

    private static TimeSpan? OptionalSpan(ref WireReader from) => from.Bool() ? Span(ref from) : null;

    // 0 not given, 1 false, 2 true.
    private static void OptionalBool(WireWriter to, bool? value) =>
        to.Byte(value switch { null => 0, false => 1, true => 2 });

    private static bool? OptionalBool(ref WireReader from)
    {
        var code = from.Byte();
        if (code > 2) from.Fail($"An optional Boolean is {code}; expected 0, 1 or 2.");
        return code == 0 ? null : code == 2;
    }

    private static TEnum Enum<TEnum>(ref WireReader from, TEnum last)
        where TEnum : struct, Enum
    {
        var code = from.Byte();
        if (code > Unsafe.BitCast<TEnum, int>(last)) from.Fail($"No {typeof(TEnum).Name} has the number {code}.");
        return Unsafe.BitCast<int, TEnum>(code);
    }

    // 0 default, 1 quorum, 2 all, 3 + k the number k.
    private static void Size(WireWriter to, QuorumSize size) => to.Count(
        size.Number is { } number ? 3 + number : size == QuorumSize.All ? 2 : size == QuorumSize.Quorum ? 1 : 0);

    private static QuorumSize Size(ref WireReader from) => from.Count(3 + QuorumSize.MaxNumber) switch
    {
        0 => QuorumSize.Default,
        1 => QuorumSize.Quorum,
        2 => QuorumSize.All,
        var code => QuorumSize.Of(code - 3),
    };

    private static void Properties(WireWriter to, ImmutableSortedDictionary<string, PropertyEntry> properties)
    {
        to.Count(properties.Count);
        foreach (var (bucket, entry) in properties)
        {
            Bucket(to, bucket);
            to.Number(entry.Lamport);
            to.Text(entry.Author.Name);
            to.Bool(entry.Properties is not null);
            if (entry.Properties is not null) Properties(to, entry.Properties, entry.Overrides);
        }
    }

    private static ImmutableSortedDictionary<string, PropertyEntry> Properties(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        var properties = ImmutableSortedDictionary.CreateBuilder<string, PropertyEntry>(StringComparer.Ordinal);
        if (!from.HasRoomFor(count, MinEntryBytes)) return properties.ToImmutable();
        for (var i = 0; i < count && !from.Failed; i++)
        {
            var bucket = from.Bucket()?.Text ?? "";
            if (bucket.Length == 0) from.Fail("A bucket with properties has no name.");
            var own = PropertyOverrides.All;
            var entry = new PropertyEntry(from.Number(), from.Node(), from.Bool() ? BucketProperties(ref from, out own) : null) { Overrides = own };
            if (!properties.TryAdd(bucket, entry)) from.Fail("A bucket's properties occur twice.");
        }

        return properties.ToImmutable();
    }

    /// <summary>Returns a hash of an entry's properties, excluding its Lamport timestamp and author.</summary>
    internal static ulong DigestOf(PropertyEntry entry)
    {
        if (entry.Properties is null) return 0;
        var writer = new WireWriter();
        Properties(writer, entry.Properties, entry.Overrides);
        return StableHash.Of(writer.Written);
    }

    private static void Properties(WireWriter to, BucketProperties properties, PropertyOverrides own)
    {
        to.Count(properties.NVal);
        Size(to, properties.R);
        Size(to, properties.W);
        Size(to, properties.PR);
        Size(to, properties.PW);
        Size(to, properties.DW);
        to.Bool(properties.NotFoundOk);
        to.Bool(properties.BasicQuorum);
        to.Bool(properties.AllowMult);
        // Flags: 1 = last write wins. From protocol level 1: 2 = TTL follows, 4 = rw follows, 8 = mask of overridden
        // properties follows. Level 2: 16 = data type follows, 32 = mask of "one" follows. Level 5: 64 = local only.
        // Level 6: 128 = a second byte of flags comes last, in which 1 = watch and 2 = consistent.
        var moreFlags = (byte)((properties.Watch ? 1 : 0) | (properties.Consistent ? 2 : 0));
        var oneMask = SymbolicOneMask(properties);
        to.Byte((byte)((properties.LastWriteWins ? 1 : 0) | (properties.Ttl is null ? 0 : 2) | (properties.RW.IsDefault ? 0 : 4)
            | (own == PropertyOverrides.All ? 0 : 8) | (properties.DataType is null ? 0 : 16) | (oneMask == 0 ? 0 : 32)
            | (properties.Replicate ? 0 : 64) | (moreFlags == 0 ? 0 : 128)));
        if (properties.Ttl is { } ttl) to.Signed(ttl.Ticks);
        if (!properties.RW.IsDefault) Size(to, properties.RW);
        if (own != PropertyOverrides.All) to.Count((int)own);
        if (properties.DataType is { } kind) to.Byte((byte)kind);
        if (oneMask != 0) to.Byte(oneMask);
        if (moreFlags != 0) to.Byte(moreFlags);
    }

    private static byte SymbolicOneMask(BucketProperties properties) => (byte)((properties.R.IsOneKeyword ? 1 : 0) | (properties.W.IsOneKeyword ? 2 : 0)
        | (properties.PR.IsOneKeyword ? 4 : 0) | (properties.PW.IsOneKeyword ? 8 : 0) | (properties.DW.IsOneKeyword ? 16 : 0) | (properties.RW.IsOneKeyword ? 32 : 0));

    // Restores the symbolic "one" for the quorum sizes in the mask, which were encoded as the number 1.
    private static BucketProperties WithSymbolicOnes(BucketProperties properties, byte oneMask)
    {
        return properties with { R = At(properties.R, 1), W = At(properties.W, 2), PR = At(properties.PR, 4), PW = At(properties.PW, 8), DW = At(properties.DW, 16), RW = At(properties.RW, 32) };

        QuorumSize At(QuorumSize size, int bit) => (oneMask & bit) != 0 && size == QuorumSize.One ? QuorumSize.OneKeyword : size;
    }

    private static BucketProperties BucketProperties(ref WireReader from, out PropertyOverrides own)
    {
        var properties = new BucketProperties
        {
            NVal = from.Count(Core.BucketProperties.MaxNVal),
            R = Size(ref from),
            W = Size(ref from),
            PR = Size(ref from),
            PW = Size(ref from),
            DW = Size(ref from),
            NotFoundOk = from.Bool(),
            BasicQuorum = from.Bool(),
            AllowMult = from.Bool(),
        };
        var flags = from.Byte();
        properties = properties with { LastWriteWins = (flags & 1) != 0, Ttl = (flags & 2) != 0 ? Span(ref from) : null, Replicate = (flags & 64) == 0 };
        if ((flags & 4) != 0) properties = properties with { RW = Size(ref from) };
        own = (flags & 8) != 0 ? (PropertyOverrides)from.Count((int)PropertyOverrides.All) : PropertyOverrides.All;
        if ((flags & 16) != 0) properties = properties with { DataType = (DataKind)from.Byte() };
        if ((flags & 32) != 0) properties = WithSymbolicOnes(properties, from.Byte());
        var moreFlags = (flags & 128) != 0 ? from.Byte() : 0;
        if (moreFlags > 3) from.Fail("A bucket has unknown properties.");
        properties = properties with { Watch = (moreFlags & 1) != 0, Consistent = (moreFlags & 2) != 0 };
        if (properties.Validate() is { } error) from.Fail(error.Message);
        return properties;
    }
}
