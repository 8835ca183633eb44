using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;

namespace Dynamo.Core;

/// <summary>Turns contexts into opaque tokens and back, refusing what this cluster did not make for this key.</summary>
/// <remarks>
/// <code>
///   1 byte   format version (2)
///   8 bytes  checksum: SipHash-2-4 over both lengths, bucket, key and everything after it
///   text     the fastest replica's name, empty for none
///   signed   the highest timestamp seen
///   vector   see RecordCodec
/// </code>
/// The checksum's key belongs to the cluster. It keeps accidents out (a token of another key, of another cluster,
/// cut or altered); it authenticates nobody. Version 1, whose checksum was an HMAC-SHA256, cut, is read as well.
/// </remarks>
public sealed class ContextCodec
{
    /// <summary>The longest token, in bytes; a longer one is refused unread.</summary>
    public const int MaxTokenBytes = 64 * 1024;

    /// <summary>The most bytes of <see cref="Keys"/>.</summary>
    internal const int MaxKeysBytes = 16 * 1024;

    private const string OfRiak =
        "The context is Riak's, and says nothing here: read the key from this cluster, and give back the context of that answer.";

    private const byte Version = 2, VersionWithHmac = 1;
    private const int ChecksumBytes = 8, HeadBytes = 1 + ChecksumBytes;

    [ThreadStatic]
    private static WireWriter? t_scratch;

    private readonly byte[] _clusterKey;
    private readonly SipHash _checksum;
    private readonly ContextCodec[] _others = [];

    /// <summary>A codec for one cluster.</summary>
    /// <param name="clusterKey">1 byte or more, the same on every node; never empty.</param>
    public ContextCodec(ReadOnlySpan<byte> clusterKey)
    {
        if (clusterKey.IsEmpty) throw new ArgumentException("A cluster key must not be empty.", nameof(clusterKey));
        _clusterKey = clusterKey.ToArray();
        _checksum = new SipHash(SHA256.HashData(clusterKey).AsSpan(0, SipHash.KeyBytes));
    }

    private ContextCodec(ContextCodec own, ReadOnlySpan<ContextCodec> others) =>
        (_clusterKey, _checksum, _others) = (own._clusterKey, own._checksum, others.ToArray());

    /// <summary>The keys of all tokens that it reads, for a linked cluster; in an order that is the same on every node.</summary>
    internal byte[] Keys()
    {
        var writer = new WireWriter();
        foreach (var key in _others.Prepend(this).Select(static codec => codec._clusterKey).OrderBy(Convert.ToHexString, StringComparer.Ordinal))
            if (writer.Length + sizeof(int) + key.Length <= MaxKeysBytes) writer.Bytes(key);
        return writer.ToArray();
    }

    /// <summary>One that reads what one with these <see cref="Keys"/> reads; null when they are none.</summary>
    internal static ContextCodec? OfKeys(ReadOnlySpan<byte> keys)
    {
        ContextCodec? all = null;
        for (var reader = new WireReader(keys); reader.Position < keys.Length;)
        {
            if (reader.Bytes(MaxKeysBytes) is not { IsEmpty: false } key) return null;
            all = all?.TakingAlso(new ContextCodec(key)) ?? new ContextCodec(key);
        }

        return all;
    }

    /// <summary>One that makes the same tokens, and reads those of others as well: while a cluster's key is changed.</summary>
    public ContextCodec Taking(ReadOnlySpan<ContextCodec> others) => new(this, others);

    /// <summary>The same, which reads those of one more.</summary>
    internal ContextCodec TakingAlso(ContextCodec other) => new(this, [.. _others, other]);

    /// <summary>The codec of a cluster that has no key of its own configured: the cluster's id is the key.</summary>
    public static ContextCodec For(Founding founding) => For(founding.ClusterId);

    /// <inheritdoc cref="For(Founding)"/>
    internal static ContextCodec For(string clusterId) => new(System.Text.Encoding.ASCII.GetBytes(clusterId));

    /// <summary>The token of a context, for <paramref name="key"/> alone.</summary>
    public byte[] Encode(Key key, CausalContext context)
    {
        var body = t_scratch ??= new WireWriter();
        body.Clear();
        body.Text(context.FastestReplica.Name);
        body.Signed(context.Timestamp);
        RecordCodec.Write(body, context.Vector);
        return Seal(key, body.Written);
    }

    /// <summary>A token with a good checksum around any bytes: what somebody can make who knows the cluster's key.</summary>
    internal byte[] Seal(Key key, ReadOnlySpan<byte> body) => Seal(Version, key, body);

    private byte[] Seal(byte version, Key key, ReadOnlySpan<byte> body)
    {
        var token = new byte[HeadBytes + body.Length];
        token[0] = version;
        body.CopyTo(token.AsSpan(HeadBytes));
        BinaryPrimitives.WriteUInt64BigEndian(token.AsSpan(1), Checksum(version, key, body));
        return token;
    }

    /// <summary>Reads a token from outside; <paramref name="error"/> is one sentence when false.</summary>
    public bool TryDecode(Key key, ReadOnlySpan<byte> token, out CausalContext context, out string error)
    {
        context = CausalContext.Empty;
        if (!TryOpen(key, token, [VersionWithHmac, Version], MaxTokenBytes, out error)) return false;
        var reader = new WireReader(token[HeadBytes..]);
        var fastest = reader.Node();
        var timestamp = reader.Signed();
        var vector = RecordCodec.ReadVector(ref reader);
        reader.End();
        error = reader.Error ?? "";
        if (reader.Failed) return false;
        context = new CausalContext(vector, fastest, timestamp);
        return true;
    }

    /// <summary>Whether two good tokens of one key name the same versions.</summary>
    /// <remarks>Their bytes may differ all the same: nodes put hints beside the versions, and not all put the same ones.</remarks>
    public static bool AreOfSameVersions(ReadOnlySpan<byte> token, ReadOnlySpan<byte> other) =>
        token.SequenceEqual(other) || (VectorOf(token) is { } vector && vector.Equals(VectorOf(other)));

    private static VersionVector? VectorOf(ReadOnlySpan<byte> token)
    {
        if (token.Length <= HeadBytes || token[0] is not (VersionWithHmac or Version)) return null;
        var reader = new WireReader(token[HeadBytes..]);
        reader.Node();
        reader.Signed();
        var vector = RecordCodec.ReadVector(ref reader);
        return reader.Failed ? null : vector;
    }

    // Riak's are Erlang terms, whose first byte is 131, mostly deflated.
    private static bool IsOfRiak(ReadOnlySpan<byte> token)
    {
        const int erlangTerm = 131;
        if (token[0] == erlangTerm) return true;
        try
        {
            using var inflated = new DeflateStream(new MemoryStream(token.ToArray()), CompressionMode.Decompress);
            return inflated.ReadByte() == erlangTerm;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private bool TryOpen(Key key, ReadOnlySpan<byte> token, ReadOnlySpan<byte> versions, int most, out string error)
    {
        if (token.Length <= HeadBytes) error = "The context is cut short.";
        else if (token.Length > most) error = $"The context has more than {most} bytes.";
        else if (!versions.Contains(token[0]) && IsOfRiak(token)) error = OfRiak;
        else if (!versions.Contains(token[0])) error = $"The context has format version {token[0]}; this node reads versions {string.Join(" and ", versions.ToArray())} here.";
        else if (HasMade(key, token)) error = "";
        else error = "The context is damaged, or was made for another bucket, key or cluster.";
        return error.Length == 0;
    }

    private bool HasMade(Key key, ReadOnlySpan<byte> token)
    {
        if (BinaryPrimitives.ReadUInt64BigEndian(token[1..]) == Checksum(token[0], key, token[HeadBytes..])) return true;
        foreach (var other in _others)
            if (other.HasMade(key, token)) return true;
        return false;
    }

    // Both lengths go in, else a token of one key could pass for a shorter token of a longer key.
    private ulong Checksum(byte version, Key key, ReadOnlySpan<byte> body)
    {
        const int lengthBytes = 3;
        var length = lengthBytes + key.BucketUtf8.Length + key.Name.Length + body.Length;
        var input = length <= 1024 ? stackalloc byte[length] : new byte[length];
        input[0] = (byte)key.BucketUtf8.Length;
        BinaryPrimitives.WriteUInt16BigEndian(input[1..], (ushort)key.Name.Length);
        key.BucketUtf8.CopyTo(input[lengthBytes..]);
        key.Name.CopyTo(input[(lengthBytes + key.BucketUtf8.Length)..]);
        body.CopyTo(input[(length - body.Length)..]);
        if (version == Version) return _checksum.Of(input);
        Span<byte> digest = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(_clusterKey, input, digest);
        return BinaryPrimitives.ReadUInt64BigEndian(digest);
    }

    // Tokens of data types, which have the same head and another body, see DataContext.

    private const byte VersionOfData = 3;

    /// <summary>The token for what somebody is shown of a data type.</summary>
    internal byte[] Encode(Key key, DataRows rows) => Seal(VersionOfData, key.Row([]), DataContext.Write(rows));

    /// <summary>Reads a data type's token from outside; null, and one sentence, when it is none.</summary>
    internal DataContext? ReadData(Key key, ReadOnlySpan<byte> token, out string error)
    {
        if (!TryOpen(key.Row([]), token, [VersionOfData], DataContext.MaxTokenBytes, out error)) return null;
        var reader = new WireReader(token[HeadBytes..]);
        var context = DataContext.Read(ref reader);
        reader.End();
        error = reader.Error ?? "";
        return reader.Failed ? null : context;
    }
}

/// <summary>What a reader has seen of a key, handed out by a get and given back with a put.</summary>
/// <param name="Vector">The dots seen: a put with this context replaces exactly the siblings they name.</param>
/// <param name="FastestReplica">
/// The replica that answered the read fastest, a hint for choosing the put's coordinator; <c>default</c> for none.
/// Not part of causality. Source: DeCandia et al., Dynamo (SOSP 2007), section 6.4.
/// </param>
/// <param name="Timestamp">
/// The highest timestamp among the versions seen, 0 for none: a write with this context takes a later one, whatever the
/// clock of its coordinator says. Not part of causality; only last-write-wins reads it.
/// </param>
public sealed record CausalContext(VersionVector Vector, NodeId FastestReplica = default, long Timestamp = 0)
{
    /// <summary>The context of somebody who has read nothing.</summary>
    public static readonly CausalContext Empty = new(VersionVector.Empty);
}
