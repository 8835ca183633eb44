namespace Dynamo.Core.Contracts;

/// <summary>Copies the rows that a store scans into a few arrays, because a page of objects costs twice as much.</summary>
/// <param name="rows">The list to add to.</param>
/// <param name="limit">The most rows to add.</param>
/// <param name="recordBytes">The size of the rows after which no record is wanted, or null for only ballots.</param>
/// <param name="acceptedOf">A function that gives a row's ballot from its promised and its accepted one.</param>
internal sealed class RowPacker(
    List<RangeRow> rows, int limit, long? recordBytes, Func<Ballot, Ballot, Ballot> acceptedOf)
{
    private const int MinChunkBytes = 256, MaxChunkBytes = 64 << 10;

    private byte[] _chunk = [];
    private int _used, _count;
    private long _bytes;

    /// <summary>Whether to go on when no more records are wanted, and list the other keys as unread.</summary>
    public bool ListsAllKeys { get; init; }

    /// <summary>The number of further rows that the limit allows.</summary>
    public int Room => limit - _count;

    public bool IsFull => _count == limit || (_bytes >= recordBytes && !ListsAllKeys);

    /// <summary>Whether the next row should have its record.</summary>
    public bool WantsRecord => _bytes < recordBytes;

    /// <summary>Adds a row with the two numbers of its <see cref="StoredRecord"/>.</summary>
    /// <remarks>The record may be left out unless it <see cref="WantsRecord">is wanted</see>.</remarks>
    public void Add(ReadOnlySpan<byte> name, ulong generation, ulong floor, ReadOnlySpan<byte> record)
    {
        var (promised, accepted) = (new Ballot((long)generation), new Ballot((long)floor));
        if (recordBytes is null)
        {
            Append(name, acceptedOf(promised, accepted), [], RecordShape.Empty);
            return;
        }

        var shape = RecordCodec.ShapeOf(record);
        if (shape.Kind is RecordKind.Empty or RecordKind.Unknown) AddUnread(name);
        else if (accepted.IsNone) Append(name, acceptedOf(promised, accepted), [], RecordShape.Empty);
        else Append(name, acceptedOf(promised, accepted), record, shape);
    }

    /// <summary>Adds the key of a row that must be read singly, such as a corrupt one.</summary>
    public void AddUnread(ReadOnlySpan<byte> name) => Append(name, default, [], RecordShape.Of(RecordKind.Unknown));

    private void Append(ReadOnlySpan<byte> name, Ballot accepted, ReadOnlySpan<byte> record, RecordShape shape)
    {
        var length = name.Length + record.Length;
        if (length > _chunk.Length - _used)
        {
            // Rows tend to have similar sizes, and a short page should not pay for a large array.
            var expected = Math.Clamp((long)length * Math.Min(Room, 1 + (_count / 2)), MinChunkBytes, MaxChunkBytes);
            _chunk = GC.AllocateUninitializedArray<byte>(Math.Max(length, (int)expected));
            _used = 0;
        }

        name.CopyTo(_chunk.AsSpan(_used));
        record.CopyTo(_chunk.AsSpan(_used + name.Length));
        rows.Add(new RangeRow(
            new(_chunk, _used, name.Length), accepted, new(_chunk, _used + name.Length, record.Length), shape));
        _used += length;
        _bytes += length;
        _count++;
    }
}
