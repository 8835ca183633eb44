using System.Globalization;
using System.Numerics;

namespace Dynamo.DynamoDb;

/// <summary>A stream together with its table, and the names of its shards and records.</summary>
internal sealed record TableStream(TableDefinition Table, StreamDefinition Definition)
{
    // A unique sequence number ends with two digits for the shard. Its first digit tells it from the other kind.
    private const int ShardFactor = 100;

    private static readonly BigInteger FirstNumber = BigInteger.Pow(10, 20), FirstUniqueNumber = 2 * FirstNumber;

    public string Arn => Definition.ArnIn(Table);

    public LogId Log => Table.History!.Log;

    public bool IsDisabling => Definition is { DisabledAt: not null, Ends.IsEmpty: true };

    public string Status => IsDisabling ? "DISABLING"
        : Definition.DisabledAt is not null ? "DISABLED"
        : Table.CanBeMirrored ? "ENABLED"
        : "ENABLING";

    /// <summary>Returns the streams of some definitions.</summary>
    public static IEnumerable<TableStream> Of(IEnumerable<TableDefinition> tables) => tables.SelectMany(
        static table => (table.History?.Streams ?? []).Select(stream => new TableStream(table, stream)));

    /// <summary>
    /// Checks the caller's permission on the table in a stream's ARN, and returns its name and the label.
    /// </summary>
    public static (string Table, string Label) ReadArn(RequestReader request, string arn, string path)
    {
        request.ThrowIfInvalid();
        var (tableArn, label) =
            RequestReader.SplitArn(arn, "stream") ?? throw ApiException.Validation("Invalid StreamArn");
        var table = request.TableNameOf(tableArn, path);
        request.ThrowIfInvalid();
        return (table, label);
    }

    /// <summary>Returns the stream that an ARN names, or throws.</summary>
    /// <param name="catalog">The catalog.</param>
    /// <param name="name">The result of <see cref="ReadArn"/>.</param>
    /// <param name="mayBeCached">Whether a definition from the cache will do.</param>
    public static async Task<TableStream> Find(
        Catalog catalog, (string Table, string Label) name, bool mayBeCached = false)
    {
        TableStream? In(IEnumerable<TableDefinition> tables) =>
            Of(tables).FirstOrDefault(stream => stream.Definition.Label() == name.Label);
        return (mayBeCached && await catalog.TryGet(name.Table).ConfigureAwait(false) is { } cached
                ? In([cached])
                : null)
            ?? In(await catalog.ListAll(name.Table).ConfigureAwait(false))
            ?? throw NotFound(name);
    }

    public static ApiException NotFound((string Table, string Label) name) => ApiException.ResourceNotFound(
        $"Requested resource not found: Stream: {TableDefinition.ArnOf(name.Table)}/stream/{name.Label} not found");

    /// <summary>Returns the page and index that a sequence number names in a shard, or null if it names none.</summary>
    public static (long Page, int Index)? ParseSequenceNumber(string text, int shard)
    {
        if (!BigInteger.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)) return null;
        var isUnique = number >= FirstUniqueNumber;
        if (isUnique && number % ShardFactor != shard) return null;
        var offset = isUnique ? (number - FirstUniqueNumber) / ShardFactor : number - FirstNumber;
        return offset >= 0 && offset <= long.MaxValue
            ? ((long)offset / LogPage.MaxEntries, (int)((long)offset % LogPage.MaxEntries))
            : null;
    }

    public string SequenceNumber(int shard, long page, int index)
    {
        var offset = ((BigInteger)page * LogPage.MaxEntries) + index;
        return (Definition.HasUniqueNumbers ? FirstUniqueNumber + (offset * ShardFactor) + shard : FirstNumber + offset)
            .ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Returns a shard's id. The Kinesis adapter reads the time of its creation from it.</summary>
    public string ShardId(int shard) =>
        $"shardId-{Definition.CreatedAt.ToUnixTimeMilliseconds():D20}-{Log.Value >> 40:x6}{shard:x2}";

    /// <summary>Returns the number after a shard's last page, which is unlimited while the stream is enabled.</summary>
    public long EndOf(int shard) => Definition.Ends.IsEmpty ? long.MaxValue : Definition.Ends[shard];
}
