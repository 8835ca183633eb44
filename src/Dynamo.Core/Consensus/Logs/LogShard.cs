using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Dynamo.Core.Consensus;

/// <summary>A shard of a change log, and the keys that store it in the reserved bucket of its type.</summary>
/// <remarks>Their names end with a slash, which the names of transaction records cannot contain.</remarks>
/// <param name="Bucket">The bucket whose changes the log records.</param>
/// <param name="Log">The log.</param>
/// <param name="Index">The number of the shard.</param>
internal readonly record struct LogShard(string Bucket, LogId Log, int Index)
{
    /// <summary>Returns the shard of a key. Keys with the same partition key have the same one.</summary>
    public static LogShard Of(Key key, LogId log) =>
        new(key.Bucket, log, (int)((ulong)key.Position.Value % (ulong)log.Shards));

    /// <summary>Returns the key of a type's <see cref="LogExtent.Generation"/>.</summary>
    public static Key GenerationKey(string type) => Reserved(type, "generation");

    /// <summary>Returns whether a key of a reserved bucket belongs to a log.</summary>
    public static bool Owns(Key reserved) => reserved.Name is [.., (byte)'/'];

    /// <summary>Returns the head's key and the number of a <see cref="PageKey"/>, or null for another key.</summary>
    public static (Key Head, long Number)? ParsePage(Key key)
    {
        if (!SortedBucket.IsReserved(key.Bucket) || !Owns(key) || key.Name.Count((byte)'.') != 2) return null;
        var dot = key.Name.LastIndexOf((byte)'.');
        return long.TryParse(key.Name[(dot + 1)..^1], NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? (Key.Bound(key.Bucket, [.. key.Name[..dot], (byte)'/']), number)
            : null;
    }

    public Key HeadKey() => Reserved(TypedBucket.TypeOf(Bucket), Name);

    public Key PageKey(long number) => Reserved(TypedBucket.TypeOf(Bucket), $"{Name}.{number}");

    /// <summary>
    /// Returns the node that should publish the shard: the first owner of its head that is available.
    /// </summary>
    public NodeId PublisherIn(ClusterView view, Func<NodeId, bool> isAvoided) =>
        PublisherOf(HeadKey(), view, isAvoided);

    /// <inheritdoc cref="PublisherIn"/>
    public static NodeId PublisherOf(Key head, ClusterView view, Func<NodeId, bool> isAvoided)
    {
        foreach (var owner in GroupOwners.Of(view, head))
            if (view.IsReachable(owner) && !isAvoided(owner)) return owner;
        return view.Self;
    }

    // Clients choose log ids, so the name includes the bucket, on which their permissions are checked.
    private string Name => $"{StableHash.Of(Bucket):x16}{Log}.{Index}";

    private static Key Reserved(string type, string name) =>
        Key.Bound(SortedBucket.ReservedOf(type), Encoding.ASCII.GetBytes(name + "/"));
}

/// <summary>
/// The register that defines a shard. A page counts only while it lies between the start and the end.
/// </summary>
/// <param name="Start">The boundary before the first retained page.</param>
/// <param name="End">The boundary after the last page.</param>
/// <param name="Purged">The number of the first page that may not have been deleted.</param>
/// <param name="IsDeleted">Whether the log is deleted, so that its changes are cleared without publishing.</param>
/// <param name="Uncleared">The latest published version of each key whose record may still have that change.</param>
internal sealed record LogHead(
    LogOffset Start, LogOffset End, long Purged, bool IsDeleted, ImmutableArray<(Key Key, long Version)> Uncleared)
{
    private const byte Format = 1;

    /// <summary>The version of the register, or 0 if it is absent.</summary>
    public long Version { get; private init; }

    /// <summary>Decodes a head's record. An absent one is that of an empty shard.</summary>
    public static LogHead Of(LogShard shard, Record record) => Of(shard.Bucket, record);

    /// <summary>Returns the <see cref="Purged"/> of a head whose bucket is unknown.</summary>
    public static long PurgedIn(Record record) => Of(bucket: null, record).Purged;

    private static LogHead Of(string? bucket, Record record)
    {
        if (record.Siblings is not [{ Value: { } value }]) return new LogHead(default, default, 0, false, []);
        var from = new WireReader(value.Body.Span);
        var format = from.Byte();
        var (start, end) = (new LogOffset(from.Signed(), from.Signed()), new LogOffset(from.Signed(), from.Signed()));
        var (purged, isDeleted) = (from.Signed(), from.Bool());
        if (bucket is null) return new LogHead(start, end, purged, isDeleted, []);
        var uncleared = ImmutableArray.CreateBuilder<(Key, long)>();
        while (from is { Remaining: > 0, Failed: false }
            && Key.TryIn(bucket, from.Bytes(Key.MaxNameBytes), out var key))
            uncleared.Add((key, from.Signed()));
        from.End();
        Invariant.Holds(format == Format && !from.Failed, "The head of a shard is well-formed.");
        return new LogHead(start, end, purged, isDeleted, uncleared.DrainToImmutable())
        {
            Version = ConsistentRow.VersionOf(record),
        };
    }

    /// <summary>
    /// Returns the compare-and-set that stores this head, if the one it was derived from is unchanged.
    /// </summary>
    public ConsistentOperation Swap()
    {
        var to = new WireWriter(64 + Uncleared.Sum(static entry => entry.Key.Name.Length + 12));
        to.Byte(Format);
        foreach (var number in (ReadOnlySpan<long>)[Start.Page, Start.Bytes, End.Page, End.Bytes, Purged])
            to.Signed(number);
        to.Bool(IsDeleted);
        foreach (var (key, version) in Uncleared)
        {
            to.Bytes(key.Name);
            to.Signed(version);
        }

        var condition = Version == 0 ? WriteCondition.Absent : WriteCondition.Unchanged;
        return new ConsistentOperation(OperationKind.Swap, condition, Version, new Value { Body = to.WrittenMemory });
    }
}
