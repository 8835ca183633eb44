namespace Dynamo.Core.Contracts;

/// <summary>Collects the rows that a store scans as bytes, because a page of objects costs twice as much.</summary>
/// <param name="rows">The list to add to.</param>
/// <param name="limit">The most rows to add.</param>
/// <param name="recordBytes">The size of the rows after which no record is wanted, or null for only ballots.</param>
/// <param name="acceptedOf">A function that gives a row's ballot from its promised and its accepted one.</param>
internal sealed class RowPacker(
    List<RangeRow> rows, int limit, long? recordBytes, Func<Ballot, Ballot, Ballot> acceptedOf)
{
    private const int MinGrowth = 16;

    private readonly ByteArena _arena = new();
    private int _count;
    private long _bytes;

    /// <summary>Whether to go on when no more records are wanted, and list the other keys as unread.</summary>
    public bool ListsAllKeys { get; init; }

    /// <summary>The number of further rows that the limit allows.</summary>
    public int Room => limit - _count;

    public bool IsFull => _count == limit || (_bytes >= recordBytes && !ListsAllKeys);

    /// <summary>Whether the next row should have its record.</summary>
    public bool WantsRecord => _bytes < recordBytes;

    /// <summary>Adds a row with the two numbers of its <see cref="StoredRecord"/>.</summary>
    /// <remarks>A row that needs its record is unread if that is left out or malformed.</remarks>
    public void Add(ReadOnlySpan<byte> name, ulong generation, ulong floor, ReadOnlySpan<byte> record)
    {
        var accepted = acceptedOf(new Ballot((long)generation), new Ballot((long)floor));
        var bytes = _arena.Copy(name, record);
        var packed = recordBytes is null ? PackedRecord.Empty : RecordCodec.Pack(bytes[name.Length..]);

        // A row with only a promise stores a placeholder.
        if (floor == 0 && packed.Kind != RecordKind.Unknown) packed = PackedRecord.Empty;
        Append(new RangeRow(bytes[..name.Length], accepted, packed));
    }

    /// <summary>Adds the key of a row that must be read singly, such as a corrupt one.</summary>
    public void AddUnread(ReadOnlySpan<byte> name) =>
        Append(new RangeRow(_arena.Copy(name), default, new PackedRecord(RecordKind.Unknown)));

    private void Append(in RangeRow row)
    {
        if (rows.Count == rows.Capacity) rows.Capacity += Math.Min(Room, Math.Max(MinGrowth, 3 * rows.Count));
        rows.Add(row);
        _bytes += row.Name.Count + row.Record.Bytes.Count;
        _count++;
    }
}
