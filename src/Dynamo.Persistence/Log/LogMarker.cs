using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The item that names a bucket's current log. All writers follow it, whatever their settings.</summary>
/// <param name="Log">The random ID of the log, which is never 0.</param>
/// <param name="Generation">The cluster's generation of logs when this one began.</param>
/// <param name="NextBackfill">The time of the next backfill in UTC ticks, or 0 until the first has ended.</param>
internal sealed record LogMarker(ulong Log, long Generation, long NextBackfill)
{
    /// <summary>The partition key of all items that belong to the log.</summary>
    public const string Partition = "queries";

    /// <summary>The value of <see cref="NextBackfill"/> with which versions up to 0.10.0 end backfills.</summary>
    public const long Unscheduled = long.MaxValue;

    /// <summary>The marker's key. No entity has an item with this sort key.</summary>
    public static readonly string Key = SortedKey.Of(Partition, "log");

    /// <summary>The version of the stored marker.</summary>
    public string Version { get; init; } = "";

    /// <summary>Returns the ID for a log whose offsets differ from those of the previous one.</summary>
    public static ulong NewLog(ulong previous)
    {
        while (true)
        {
            var log = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
            if (QueryOffset.FingerprintOf(log) != QueryOffset.FingerprintOf(previous)) return log;
        }
    }

    public static LogMarker? Of(Item item) => item.Bytes is null ? null : ItemFormat.Read(item, reader =>
        new LogMarker(reader.ReadUInt64(), reader.ReadInt64(), reader.ReadInt64()) { Version = item.Version });

    public ReadOnlyMemory<byte> ToBytes() => ItemFormat.Write(
        writer =>
        {
            writer.Write(Log);
            writer.Write(Generation);
            writer.Write(NextBackfill);
        },
        body: default);
}
