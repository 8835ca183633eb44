using System.Security.Cryptography;
using System.Text;

namespace Dynamo.Core;

/// <summary>A location in a CRDT: the path from its root through nested map fields.</summary>
/// <remarks>
/// Its bytes are the suffix of a row's key, so the contents of a map or set are contiguous in the store:
/// <code>
///   step:   kind   length   name             the root's name is empty
///   map, then the register city in the map home:      5 0 | 5 4 home | 3 4 city
///   set, then its element milk:                       2 0 | 64 4 milk
/// </code>
/// An element longer than 255 bytes is named by its SHA-256 hash and stored in the row's value.
/// </remarks>
internal readonly struct DataPath : IEquatable<DataPath>
{
    /// <summary>The maximum length of a field name, in bytes.</summary>
    public const int MaxNameBytes = byte.MaxValue;

    internal const byte Element = 64, LongElement = 65, Block = 66;
    private readonly byte[]? _bytes;

    private DataPath(byte[] bytes) => _bytes = bytes;

    /// <summary>The encoded path.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>The kind of the last step.</summary>
    public DataKind Kind => (DataKind)KindOf(Bytes);

    /// <summary>The path without its last step; empty for a root.</summary>
    internal DataPath Parent
    {
        get
        {
            var rest = Bytes;
            var last = 0;
            while (rest.Length > 0)
            {
                last = Bytes.Length - rest.Length;
                if (!TryStep(ref rest, out _, out _)) break;
            }

            return new DataPath(Bytes[..last].ToArray());
        }
    }

    /// <summary>Returns the root path of a CRDT.</summary>
    public static DataPath Root(DataKind kind) => new([(byte)kind, 0]);

    /// <summary>Returns the path of a field in the map at this path.</summary>
    /// <exception cref="ArgumentException">The name is too long.</exception>
    public DataPath Field(DataKind kind, ReadOnlySpan<byte> name) =>
        name.Length <= MaxNameBytes
            ? Append((byte)kind, name)
            : throw new ArgumentException(
                $"A field's name has {name.Length} bytes; at most {MaxNameBytes} are allowed.", nameof(name));

    public bool Equals(DataPath other) => Bytes.SequenceEqual(other.Bytes);

    public override bool Equals(object? obj) => obj is DataPath other && Equals(other);

    public override int GetHashCode() => (int)StableHash.Of(Bytes);

    public static bool operator ==(DataPath left, DataPath right) => left.Equals(right);

    public static bool operator !=(DataPath left, DataPath right) => !left.Equals(right);

    /// <summary>Returns a readable form, such as "map/map home/register city".</summary>
    public override string ToString()
    {
        var names = new List<string>();
        var rest = Bytes;
        while (TryStep(ref rest, out var kind, out var name))
            names.Add(kind switch
            {
                Element => Encoding.UTF8.GetString(name),
                LongElement => $"the element with SHA-256 {Convert.ToHexString(name)[..8]}",
                Block => $"block {name[0]}",
                _ => $"{DataKinds.NameOf((DataKind)kind)} {Encoding.UTF8.GetString(name)}".TrimEnd(),
            });
        return string.Join('/', names);
    }

    /// <summary>Returns the path of a set element, and the row's value, which is empty unless it is long.</summary>
    internal DataPath Of(ReadOnlySpan<byte> element, out ReadOnlyMemory<byte> rowValue)
    {
        var isLong = element.Length > MaxNameBytes;
        rowValue = isLong ? element.ToArray() : default;
        return isLong ? Append(LongElement, SHA256.HashData(element)) : Append(Element, element);
    }

    /// <summary>Returns the path of a block of registers in the HyperLogLog at this path.</summary>
    internal DataPath OfBlock(byte block) => Append(Block, [block]);

    /// <summary>Returns the kind of a path's last step, or 0 for an empty path.</summary>
    internal static byte KindOf(ReadOnlySpan<byte> path)
    {
        byte last = 0;
        while (TryStep(ref path, out var kind, out _)) last = kind;
        return last;
    }

    /// <summary>Returns whether a path is a container, which may have rows below it.</summary>
    internal static bool HasRows(ReadOnlySpan<byte> path) => path.IsEmpty
        || (DataKind)KindOf(path) is DataKind.Set or DataKind.Map or DataKind.HyperLogLog or DataKind.GrowOnlySet;

    /// <summary>Attempts to consume the first step of a path. Returns false if it is empty or truncated.</summary>
    internal static bool TryStep(ref ReadOnlySpan<byte> path, out byte kind, out ReadOnlySpan<byte> name)
    {
        kind = 0;
        name = default;
        if (path.Length < 2 || path.Length < 2 + path[1]) return false;
        kind = path[0];
        name = path.Slice(2, path[1]);
        path = path[(2 + name.Length)..];
        return true;
    }

    /// <summary>Attempts to parse and validate an untrusted path.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> bytes, out DataPath path)
    {
        path = new DataPath(bytes.ToArray());
        var (parent, isFirst) = (DataKind.Map, true);
        while (bytes.Length > 0)
        {
            if (!TryStep(ref bytes, out var kind, out var name) || (isFirst && name.Length > 0)
                || !CanContain(parent, kind, name)) return false;
            (parent, isFirst) = ((DataKind)kind, false);
        }

        return !isFirst;
    }

    private static bool CanContain(DataKind parent, byte kind, ReadOnlySpan<byte> name) => parent switch
    {
        DataKind.Map => kind is >= (byte)DataKind.Counter and <= (byte)DataKind.GrowOnlySet,
        DataKind.Set or DataKind.GrowOnlySet =>
            kind == Element || (kind == LongElement && name.Length == SHA256.HashSizeInBytes),
        DataKind.HyperLogLog => kind == Block && name.Length == 1 && name[0] < HyperLogLog.Blocks,
        _ => false,
    };

    // With more than three parts, the compiler would add each byte to a list.
    private DataPath Append(byte kind, ReadOnlySpan<byte> name) =>
        new([.. Bytes, .. (ReadOnlySpan<byte>)[kind, (byte)name.Length], .. name]);
}

/// <summary>The naming of the hidden bucket that stores CRDT rows alongside a bucket's plain values.</summary>
/// <remarks>
/// <code>
///   bytes                    text
///   carts                    carts                  plain values
///   FE carts                 ^carts                 CRDT rows; ^ is the unpaired surrogate U+DFFE
///   FE FF kv FF carts        ^~kv~carts             CRDT rows in bucket type kv; see <see cref="TypedBucket"/>
/// </code>
/// These bytes are not valid UTF-8, so no user's bucket can collide. The properties are those of the plain bucket.
/// </remarks>
internal static class DataBucket
{
    public const byte MarkByte = 0xFE;
    private const char Mark = '\uDFFE';

    /// <summary>Returns whether a name is that of a bucket of CRDT rows.</summary>
    public static bool Is(string name) => name.Length > 0 && name[0] == Mark;

    /// <summary>Returns the name of the bucket of CRDT rows for a plain bucket.</summary>
    public static string Of(string bucket) => Mark + bucket;

    /// <summary>Returns the user-visible bucket name, without the marker.</summary>
    public static string WithoutMarker(string name) => Is(name) ? name[1..] : name;
}

/// <summary>The kinds of CRDT. The numeric values are part of the storage and wire formats.</summary>
public enum DataKind : byte
{
    /// <summary>A PN-counter. Outside a map it is an ordinary record; see <see cref="IncrementRequest"/>.</summary>
    Counter = 1,

    /// <summary>An observed-remove set, in which an add wins over a concurrent remove.</summary>
    Set = 2,

    /// <summary>A last-write-wins register of bytes. Available only as a map field.</summary>
    Register = 3,

    /// <summary>A Boolean flag, in which an enable wins over a concurrent disable. Only a map field.</summary>
    Flag = 4,

    /// <summary>A map of named fields of any kind, including nested maps.</summary>
    Map = 5,

    /// <summary>An estimate of the number of distinct items, in a few kilobytes however many there are.</summary>
    HyperLogLog = 6,

    /// <summary>A set whose elements cannot be removed individually.</summary>
    GrowOnlySet = 7,
}

/// <summary>Riak's names for the values of <see cref="DataKind"/>.</summary>
internal static class DataKinds
{
    private static readonly string[] Names = ["", "counter", "set", "register", "flag", "map", "hll", "gset"];

    /// <summary>Returns the name of a kind, such as "hll".</summary>
    public static string NameOf(DataKind kind) => Names[(int)kind];

    /// <summary>Attempts to parse the name of a kind, ignoring case.</summary>
    public static bool TryParse(string? name, out DataKind kind)
    {
        var found = Array.FindIndex(Names, known => known.Equals(name, StringComparison.OrdinalIgnoreCase));
        kind = (DataKind)Math.Max(0, found);
        return kind != default;
    }

    /// <summary>Returns whether a bucket type may have this kind. Registers and flags exist only in maps.</summary>
    public static bool IsOfBuckets(DataKind kind) =>
        kind is DataKind.Counter or DataKind.Set or DataKind.Map or DataKind.HyperLogLog or DataKind.GrowOnlySet;
}
