using Akka.Persistence;

namespace Dynamo.Persistence;

/// <summary>The item that makes a snapshot visible. It holds a small one, and names a large one's pieces.</summary>
/// <param name="SequenceNr">The sequence number.</param>
/// <param name="Timestamp">The time in the snapshot's metadata.</param>
/// <param name="SaveId">The ID of the save, a version 7 UUID, which contains the time at which it began.</param>
/// <param name="SerializerId">The ID of Akka's serializer.</param>
/// <param name="Manifest">The serializer's manifest.</param>
/// <param name="Length">The size of the serialized snapshot.</param>
/// <param name="Pieces">The number of pieces, or 0 if the snapshot is in <paramref name="Body"/>.</param>
/// <param name="Body">The serialized snapshot, unless it has pieces.</param>
internal sealed record SnapshotHeader(
    long SequenceNr, DateTime Timestamp, Guid SaveId, int SerializerId, string Manifest, int Length, int Pieces,
    ReadOnlyMemory<byte> Body)
{
    private const int GuidBytes = 16;

    public static SnapshotHeader Of(Item item) => ItemFormat.Read(item, reader => new SnapshotHeader(
        reader.ReadInt64(), new DateTime(reader.ReadInt64(), DateTimeKind.Utc),
        new Guid(reader.ReadBytes(GuidBytes), bigEndian: true), reader.ReadInt32(), reader.ReadString(),
        reader.ReadInt32(), reader.ReadInt32(), ItemFormat.Body(item, reader)));

    /// <summary>Returns the time at which a save began, by the clock of its process.</summary>
    public static DateTimeOffset StartOf(Guid saveId) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Convert.ToInt64(saveId.ToString("N")[..12], 16));

    public ReadOnlyMemory<byte> ToBytes() => ItemFormat.Write(
        writer =>
        {
            writer.Write(SequenceNr);
            writer.Write(Timestamp.Ticks);
            writer.Write(SaveId.ToByteArray(bigEndian: true));
            writer.Write(SerializerId);
            writer.Write(Manifest);
            writer.Write(Length);
            writer.Write(Pieces);
        },
        Body);

    /// <summary>Returns whether the timestamp is within the criteria's bounds.</summary>
    public bool IsInTime(SnapshotSelectionCriteria criteria) =>
        Timestamp <= criteria.MaxTimeStamp && Timestamp >= (criteria.MinTimestamp ?? DateTime.MinValue);
}
