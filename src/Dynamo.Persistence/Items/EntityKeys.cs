using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Unicode;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The keys of one persistence ID. See docs/design/persistence-journal.md.</summary>
/// <remarks>They share a partition key, so each node's backup has an entity's items as of one instant.</remarks>
internal sealed class EntityKeys
{
    private const string HeadName = "head", ChunkPrefix = "events-", SnapshotPrefix = "snapshot-";
    private const string PiecePrefix = "piece-";
    private const char HashMark = '#';
    private const int MaxPlainBytes = 512;

    private readonly string _partition;

    public EntityKeys(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        Id = id;
        _partition = IsPlain(id) ? id : HashMark + Convert.ToHexStringLower(SHA256.HashData(ItemFormat.Utf16(id)));
        Head = SortedKey.Of(_partition, HeadName);
    }

    public string Id { get; }

    /// <summary>The persistence ID if the keys contain only its hash, otherwise an empty string.</summary>
    public string HashedId => IsHash(_partition) ? Id : "";

    public string Head { get; }

    /// <summary>Returns the partition key of a head's key, or null for any other key.</summary>
    public static string? PartitionOfHead(string key) =>
        SortedKey.Split(key) is (var partition, HeadName) ? partition : null;

    /// <summary>Returns the keys of the entity that a stored head belongs to.</summary>
    public static EntityKeys OfHead(string key, Head head) =>
        new(PartitionOfHead(key) is { } partition && !IsHash(partition) ? partition : head.HashedId);

    /// <summary>Returns whether a partition key is the hash of a persistence ID.</summary>
    public static bool IsHash(string partition) => partition[0] == HashMark;

    /// <summary>Returns the sequence number and the ID of the save to which a piece belongs.</summary>
    public static (long SequenceNr, Guid SaveId) ParsePiece(string key)
    {
        var parts = SortedKey.Split(key).SortKey.Split('-');
        return (long.Parse(parts[1], CultureInfo.InvariantCulture), Guid.ParseExact(parts[2], "N"));
    }

    public string Chunk(long last) => SortedKey.Of(_partition, Numbered(ChunkPrefix, last));

    public RangeQuery Chunks(long from, long to) => Range(ChunkPrefix, from, to);

    public string Snapshot(long sequenceNr) => SortedKey.Of(_partition, Numbered(SnapshotPrefix, sequenceNr));

    public RangeQuery Snapshots(long from, long to) => Range(SnapshotPrefix, from, to);

    public string Piece(long sequenceNr, Guid saveId, int index) =>
        SortedKey.Of(_partition, $"{Numbered(PiecePrefix, sequenceNr)}-{saveId:N}-{index:D6}");

    // The dot sorts after the dash that follows the number.
    public RangeQuery Pieces(long from, long to) =>
        Range(PiecePrefix, from, to) with { To = Numbered(PiecePrefix, to) + '.' };

    private static string Numbered(string prefix, long number) => $"{prefix}{Math.Max(number, 0):D19}";

    // The conversion fails for a string that is too long or has an unpaired surrogate.
    private static bool IsPlain(string id) => id.Length > 0 && id[0] != HashMark && OperationStatus.Done
        == Utf8.FromUtf16(id, stackalloc byte[MaxPlainBytes], out _, out _, replaceInvalidSequences: false);

    private RangeQuery Range(string prefix, long from, long to) =>
        new(_partition) { From = Numbered(prefix, from), To = Numbered(prefix, to) };
}
