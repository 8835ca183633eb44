using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace Dynamo.Core;

/// <summary>A bucket and a key within it, together with their position on the ring.</summary>
/// <remarks>
/// Keys are ordered by the bucket's UTF-8 bytes and then by the key's bytes, as in every scan and listing.
/// The position is the MD5 hash of the bucket, prefixed with its length in one byte, and the key, so that ("ab","c")
/// and ("a","bc") differ. It is computed once, on creation. Frequently used keys are cached (<see cref="RecentKeys"/>).
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.2.
/// </remarks>
[JsonConverter(typeof(KeyJsonConverter))]
public sealed partial class Key : IEquatable<Key>, IComparable<Key>
{
    /// <summary>The longest bucket, in UTF-8 bytes.</summary>
    public const int MaxBucketBytes = 255;

    /// <summary>The longest key, in bytes.</summary>
    public const int MaxNameBytes = 4096;

    // Stands for a position that is yet to be computed. If it is a real one, it is merely computed again.
    private const ulong NotHashed = 0x9E3779B97F4A7C15;

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);
    private static readonly RecentKeys Recent = new();
    private readonly byte[] _bucketUtf8;
    private readonly byte[] _name;

    // The alignment of a 128-bit field would add 24 bytes to every key.
    private ulong _positionHigh = NotHashed, _positionLow;

    // Scans create many keys whose positions are never used.
    private Key(string bucket, byte[] bucketUtf8, byte[] name)
    {
        Bucket = bucket;
        _bucketUtf8 = bucketUtf8;
        _name = name;
    }

    private Key(string bucket, byte[] bucketUtf8, byte[] name, Token position)
        : this(bucket, bucketUtf8, name) => SetPosition(position);

    /// <summary>The bucket, 1..255 bytes of UTF-8. See <see cref="TypedBucket"/> for typed buckets.</summary>
    public string Bucket { get; }

    /// <summary>The bucket's UTF-8 bytes, or its <see cref="TypedBucket"/> encoding if it has a type.</summary>
    public ReadOnlySpan<byte> BucketUtf8 => _bucketUtf8;

    /// <summary>The key within the bucket: 1..4096 arbitrary bytes.</summary>
    public ReadOnlySpan<byte> Name => _name;

    /// <summary>The array of <see cref="Name"/>, which must not be modified.</summary>
    internal byte[] NameArray => _name;

    /// <summary>The key's position on the ring.</summary>
    internal Token Position => Volatile.Read(ref _positionHigh) is not NotHashed and var high
        ? new Token(new UInt128(high, _positionLow))
        : SetPosition(Hash(_bucketUtf8, _name));

    /// <summary>The key as text; bytes that are not UTF-8 appear as U+FFFD.</summary>
    public string NameText => Encoding.UTF8.GetString(_name);

    /// <summary>Creates a key, throwing if the arguments are invalid.</summary>
    /// <remarks>The bucket may be one in a bucket type, as named by <see cref="TypedBucket.Name"/>.</remarks>
    /// <exception cref="ArgumentException">The bucket or the key is empty, too long or not valid UTF-16.</exception>
    public static Key Of(string bucket, string name) =>
        TypedBucket.TrySplit(bucket, out var type, out var untyped) ? Of(type, untyped, name)
            : TryCreate(bucket, StrictUtf8.GetBytes(name), out var key, out var error) ? key
            : throw new ArgumentException(error);

    /// <summary>Creates a key in a typed bucket, throwing if the arguments are invalid.</summary>
    /// <param name="type">The bucket's type.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="name">The key.</param>
    /// <exception cref="ArgumentException">An argument is empty, too long or not valid UTF-16.</exception>
    public static Key Of(string type, string bucket, string name) =>
        TryCreate(type, bucket, StrictUtf8.GetBytes(name), out var key, out var error)
            ? key
            : throw new ArgumentException(error);

    /// <summary>Attempts to create a key in a typed bucket; <paramref name="error"/> explains a failure.</summary>
    public static bool TryCreate(string type, string bucket, ReadOnlySpan<byte> name, out Key key, out string error) =>
        Succeeded(Create(type, bucket, name, out key), out error);

    /// <summary>Attempts to decode a key from its stored bytes; returns false if they are corrupt.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, out Key key)
    {
        if (bucket is not [>= DataBucket.MarkByte, ..])
            return TryCreate(Encoding.UTF8.GetString(bucket), name, out key, out _);
        key = null!;
        // A bucket that ends with TypedBucket's marker byte denotes a bucket type, which has no keys.
        if (bucket[^1] == TypedBucket.MarkByte || InternedName.OfBucket(bucket) is not { } known
            || !IsValidName(bucket, name)) return false;
        if (SortedBucket.Is(bucket)) key = OfItem(known, name);
        else if (bucket[0] != DataBucket.MarkByte) return CreateInValidBucket(known.Utf8, known.Text, name, out key) is null;
        else key = OfRow(known, name);
        return name.Length <= MaxNameBytes;
    }

    /// <summary>Attempts to create a key in a bucket named as in <see cref="Bucket"/>, plain or typed.</summary>
    public static bool TryIn(string bucket, ReadOnlySpan<byte> name, out Key key) =>
        TypedBucket.IsTyped(bucket) || DataBucket.Is(bucket) ? TryRead(TypedBucket.Utf8(bucket), name, out key)
            : TryCreate(bucket, name, out key, out _);

    /// <summary>Attempts to create a key; <paramref name="error"/> explains a failure.</summary>
    public static bool TryCreate(string bucket, ReadOnlySpan<byte> name, out Key key, out string error) =>
        Succeeded(Create(bucket, name, out key), out error);

    /// <summary>Creates a key; returns an error if the bucket or the name is invalid.</summary>
    internal static DynamoError? Create(string bucket, ReadOnlySpan<byte> name, out Key key)
    {
        key = null!;
        return ValidateBucket(bucket, out var utf8) ?? CreateInValidBucket(utf8, bucket, name, out key);
    }

    /// <summary>Creates a key in a typed bucket; returns an error if an argument is invalid.</summary>
    internal static DynamoError? Create(string type, string bucket, ReadOnlySpan<byte> name, out Key key)
    {
        key = null!;
        return TypedBucket.Encode(type, bucket, out var typedBucket)
            ?? CreateInValidBucket(TypedBucket.Utf8(typedBucket), typedBucket, name, out key);
    }

    private static DynamoError? CreateInValidBucket(byte[] utf8, string bucket, ReadOnlySpan<byte> name, out Key key)
    {
        key = null!;
        if (name.Length == 0) return DynamoError.Invalid("The key is empty; a key has 1 to 4096 bytes.");
        if (name.Length > MaxNameBytes)
            return new(ErrorCode.LimitExceeded,
                $"The key has {name.Length} bytes; at most {MaxNameBytes} are allowed.");
        key = Recent.Find(utf8, name, out var hash) ?? Recent.Add(new Key(bucket, utf8, name.ToArray()), hash);
        return null;
    }

    private static bool Succeeded(DynamoError? error, out string message)
    {
        message = error?.Message ?? "";
        return error is null;
    }

    /// <summary>Creates an unvalidated key for use as a scan bound. It must never be stored.</summary>
    internal static Key Bound(string bucket, byte[] name) => new(bucket, TypedBucket.Utf8(bucket), name);

    /// <summary>Returns a key in this bucket that identifies a rejected name in a result. It is never sent.</summary>
    /// <remarks>Its name is empty or too long, so that it cannot be mistaken for a valid key.</remarks>
    internal Key WithInvalidName(string? name) => new(
        Bucket, _bucketUtf8, Encoding.UTF8.GetBytes(name ?? "") is { Length: > MaxNameBytes } utf8 ? utf8 : [],
        default);

    /// <summary>Creates a key from a bucket (1..255 bytes) and name (1..4096) that the caller has validated.</summary>
    internal static Key OfChecked(InternedName bucket, ReadOnlySpan<byte> name) =>
        Recent.Find(bucket.Utf8, name, out var hash)
            ?? Recent.Add(new Key(bucket.Text, bucket.Utf8, name.ToArray()), hash);

    /// <summary>Like <see cref="OfChecked"/>, but uses a position computed by another node of the cluster.</summary>
    /// <remarks>Bypasses the cache: with nothing to hash, a lookup costs more than creating the key.</remarks>
    internal static Key WithPosition(InternedName bucket, ReadOnlySpan<byte> name, Token position) =>
        new(bucket.Text, bucket.Utf8, name.ToArray(), position);

    /// <summary>Validates the name of a bucket, without its type.</summary>
    internal static DynamoError? ValidateBucket(string? bucket) => ValidateBucket(bucket, out _);

    public bool Equals(Key? other) =>
        ReferenceEquals(this, other)
        || (other is not null && Position == other.Position
            && Name.SequenceEqual(other.Name) && BucketUtf8.SequenceEqual(other.BucketUtf8));

    public override bool Equals(object? obj) => Equals(obj as Key);

    public override int GetHashCode() => (int)(uint)Spread;

    // The high half is published last, so a thread that sees it also sees the low one.
    private Token SetPosition(Token position)
    {
        _positionLow = (ulong)position.Value;
        Volatile.Write(ref _positionHigh, (ulong)(position.Value >> 64));
        return position;
    }

    public int CompareTo(Key? other)
    {
        if (other is null) return 1;
        var byBucket = BucketUtf8.SequenceCompareTo(other.BucketUtf8);
        return byBucket != 0 ? byBucket : Name.SequenceCompareTo(other.Name);
    }

    public override string ToString() => IsData ? Describe() : $"{TypedBucket.Show(Bucket)}/{NameText}";

    private static DynamoError? ValidateBucket(string? bucket, out byte[] utf8)
    {
        utf8 = [];
        if (string.IsNullOrEmpty(bucket))
            return DynamoError.Invalid("The bucket is empty; a bucket has 1 to 255 bytes.");
        try
        {
            utf8 = StrictUtf8.GetBytes(bucket);
        }
        catch (EncoderFallbackException)
        {
            return DynamoError.Invalid("The bucket is not valid UTF-8 text.");
        }

        return utf8.Length > MaxBucketBytes
            ? new(ErrorCode.LimitExceeded, $"The bucket has {utf8.Length} bytes; at most {MaxBucketBytes} are allowed.")
            : null;
    }

#pragma warning disable CA5351 // MD5 only spreads keys over the ring, as in the paper; it is not used for security.
    private static Token Hash(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name)
    {
        // All rows of a CRDT have the position of the plain key with the same name.
        if (bucket[0] == DataBucket.MarkByte)
        {
            bucket = bucket[1..];
            name = name.Slice(Math.Min(LengthBytes, name.Length), UserNameLength(name));
        }

        if (SortedBucket.Is(bucket)) name = HashedPart(name);
        Span<byte> input = stackalloc byte[1 + bucket.Length + name.Length]; // 4.4 KB at most.
        input[0] = (byte)bucket.Length;
        bucket.CopyTo(input[1..]);
        name.CopyTo(input[(1 + bucket.Length)..]);
        Span<byte> digest = stackalloc byte[MD5.HashSizeInBytes];
        MD5.HashData(input, digest);
        return new Token(BinaryPrimitives.ReadUInt128BigEndian(digest));
    }
#pragma warning restore CA5351

    // Keys of data types (CRDTs). A CRDT is stored as many rows, one per set element or map field. The rows share the
    // position of the plain key with the same name, and are adjacent in key order:
    //
    //   length of the key (2 bytes)   key   encoded DataPath
    //
    // A request addresses the whole CRDT, or a part of it, by the path prefix that its rows share.

    /// <summary>The longest CRDT key, in bytes. The rest of <see cref="MaxNameBytes"/> is for its paths.</summary>
    public const int MaxDataNameBytes = 2048;

    private const int LengthBytes = 2;

    [ThreadStatic]
    private static Key? t_previousRow;

    /// <summary>Whether this is the key of a data type (CRDT) or of one of its rows.</summary>
    public bool IsData => _bucketUtf8[0] == DataBucket.MarkByte;

    /// <summary>The key as the user specified it, without a CRDT's length prefix and path.</summary>
    public ReadOnlySpan<byte> UserName => IsData ? _name.AsSpan(LengthBytes, UserNameLength(_name)) : _name;

    /// <summary>The path within a CRDT; empty for the whole CRDT.</summary>
    internal ReadOnlySpan<byte> Path => _name.AsSpan(PathOffset);

    /// <summary>The offset of the path within the name of a CRDT key.</summary>
    internal int PathOffset => LengthBytes + UserNameLength(_name);

    /// <summary>A 64-bit hash of the key for hash tables and Merkle trees, equal in every process.</summary>
    /// <remarks>It differs between the rows of a CRDT, and the items of a partition key, which share a position.</remarks>
    public ulong Spread => IsData || IsSorted
        ? VersionsHash.Mix((ulong)Position.Value ^ StableHash.Of(_name)) : (ulong)Position.Value;

    /// <summary>Creates the key of a data type (CRDT), throwing if the arguments are invalid.</summary>
    /// <param name="type">The bucket's type; <see cref="TypedBucket.Default"/> for none.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="name">The key.</param>
    /// <exception cref="ArgumentException">An argument is empty, too long or not valid UTF-16.</exception>
    public static Key OfData(string type, string bucket, string name) =>
        TryCreateData(type, bucket, StrictUtf8.GetBytes(name), out var key, out var error)
            ? key : throw new ArgumentException(error);

    /// <summary>Attempts to create the key of a data type; <paramref name="error"/> explains a failure.</summary>
    public static bool TryCreateData(
        string type, string bucket, ReadOnlySpan<byte> name, out Key key, out string error) =>
        Succeeded(CreateData(type, bucket, name, out key), out error);

    /// <summary>Creates the key of a data type; returns an error if an argument is invalid.</summary>
    internal static DynamoError? CreateData(string type, string bucket, ReadOnlySpan<byte> name, out Key key)
    {
        if (Create(type, bucket, name, out key) is { } error) return error;
        if (key.IsSorted) return DynamoError.Invalid("A sorted bucket cannot hold data types.");
        if (key._bucketUtf8.Length == MaxBucketBytes)
            return new(ErrorCode.LimitExceeded,
                $"The bucket has {MaxBucketBytes} bytes; with data types at most {MaxBucketBytes - 1} are allowed.");
        if (name.Length > MaxDataNameBytes)
            return new(ErrorCode.LimitExceeded,
                $"The key has {name.Length} bytes; with data types at most {MaxDataNameBytes} are allowed.");
        key = key.ToData();
        return null;
    }

    /// <summary>Returns the key for a path within this data type.</summary>
    internal Key At(DataPath path) => Row(path.Bytes);

    /// <summary>Returns the plain key with the same bucket and name.</summary>
    internal Key ToPlain() => IsData
        ? new Key(DataBucket.WithoutMarker(Bucket), _bucketUtf8[1..], UserName.ToArray(), Position) : this;

    /// <summary>Returns the key of the row at an encoded path.</summary>
    internal Key Row(ReadOnlySpan<byte> path) =>
        new(Bucket, _bucketUtf8, [.. _name.AsSpan(0, PathOffset), .. path], Position);

    /// <summary>Returns whether this row belongs to the data type, or part of one, that another key names.</summary>
    public bool IsRowOf(Key whole)
    {
        ArgumentNullException.ThrowIfNull(whole);
        return _name.AsSpan().StartsWith(whole._name) && BucketUtf8.SequenceEqual(whole.BucketUtf8);
    }

    /// <summary>Returns a key that sorts after all rows of this data type.</summary>
    internal Key AfterRows() => Row([byte.MaxValue]);

    /// <summary>Returns whether the bytes are a well-formed key name for the bucket.</summary>
    internal static bool IsValidName(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name) =>
        name.Length > 0
            && (bucket is not [DataBucket.MarkByte, ..] || (name.Length > LengthBytes && UserNameLength(name) > 0
            && BinaryPrimitives.ReadUInt16BigEndian(name) == UserNameLength(name)));

    // The rows of a CRDT are read consecutively and share a position, so only the first one is hashed.
    private static Key OfRow(InternedName bucket, ReadOnlySpan<byte> name)
    {
        var whole = name[..(LengthBytes + UserNameLength(name))];
        var previous = t_previousRow;
        return t_previousRow = previous is not null && ReferenceEquals(previous._bucketUtf8, bucket.Utf8)
            && previous.Name.StartsWith(whole)
            ? new Key(previous.Bucket, previous._bucketUtf8, name.ToArray(), previous.Position)
            : new Key(bucket.Text, bucket.Utf8, name.ToArray());
    }

    // Formats the key of one CRDT row as "bucket/key: path". The path locates a field or element inside the CRDT.
    private string Describe() => $"{ToPlain()}{(DataPath.TryRead(Path, out var path) ? $": {path}" : "")}";

    private Key ToData()
    {
        var name = new byte[LengthBytes + _name.Length];
        BinaryPrimitives.WriteUInt16BigEndian(name, (ushort)_name.Length);
        _name.CopyTo(name, LengthBytes);
        return new Key(DataBucket.Of(Bucket), [DataBucket.MarkByte, .. _bucketUtf8], name, Position);
    }

    // Clamps the length prefix, because the bytes may be unvalidated.
    private static int UserNameLength(ReadOnlySpan<byte> name) =>
        name.Length < LengthBytes ? 0 : Math.Min(BinaryPrimitives.ReadUInt16BigEndian(name), name.Length - LengthBytes);
}
