using System.Runtime.InteropServices;

namespace Dynamo.Storage;

/// <summary>A list of byte strings in one array. Not thread-safe.</summary>
/// <remarks>
/// <code>
///   slot 0, slot 1, ... | free space | entries in any order, and the gaps that removals leave
/// </code>
/// A slot holds an entry's offset and length, so inserting or removing an entry moves only slots.
/// </remarks>
internal sealed class SlottedPage
{
    /// <summary>The size of a page in bytes, unless entries that do not fit have made it grow.</summary>
    public const int Bytes = 16 << 10;

    private const int SlotBytes = 2 * sizeof(int);

    private byte[] _bytes = GC.AllocateUninitializedArray<byte>(Bytes);
    private int _firstEntryOffset = Bytes;

    public int Count { get; private set; }

    /// <summary>The total size of the entries and their slots.</summary>
    public int UsedBytes { get; private set; }

    public bool HasGrown => _bytes.Length > Bytes;

    private Span<Slot> Slots => MemoryMarshal.Cast<byte, Slot>(_bytes.AsSpan());

    public Span<byte> this[int index] => _bytes.AsSpan(Slots[index].Offset, Slots[index].Length);

    public bool HasRoomFor(int length) => UsedBytes + SlotBytes + length <= Bytes;

    /// <summary>Inserts an entry, and returns its bytes for the caller to fill.</summary>
    public Span<byte> Insert(int index, int length)
    {
        if (_firstEntryOffset - length < (Count + 1) * SlotBytes) Compact(UsedBytes + SlotBytes + length);
        _firstEntryOffset -= length;
        Slots[index..Count].CopyTo(Slots[(index + 1)..]);
        Slots[index] = new Slot(_firstEntryOffset, length);
        (Count, UsedBytes) = (Count + 1, UsedBytes + SlotBytes + length);
        return this[index];
    }

    public void RemoveAt(int index)
    {
        UsedBytes -= SlotBytes + Slots[index].Length;
        Slots[(index + 1)..Count].CopyTo(Slots[index..]);
        Count--;
    }

    /// <summary>Moves the entries from an index on to the end of another page.</summary>
    public void MoveTail(int start, SlottedPage to)
    {
        for (var i = start; i < Count; i++) this[i].CopyTo(to.Insert(to.Count, this[i].Length));
        while (Count > start) RemoveAt(Count - 1);
    }

    private void Compact(int neededBytes)
    {
        var isResized = HasGrown || neededBytes > Bytes;
        var before = isResized ? _bytes : stackalloc byte[Bytes];
        if (isResized)
        {
            _bytes = GC.AllocateUninitializedArray<byte>(Math.Max(Bytes, neededBytes));
            before[..(Count * SlotBytes)].CopyTo(_bytes);
        }
        else
        {
            _bytes.CopyTo(before);
        }

        _firstEntryOffset = _bytes.Length;
        foreach (ref var slot in Slots[..Count])
        {
            _firstEntryOffset -= slot.Length;
            before.Slice(slot.Offset, slot.Length).CopyTo(_bytes.AsSpan(_firstEntryOffset));
            slot = slot with { Offset = _firstEntryOffset };
        }
    }

    private readonly record struct Slot(int Offset, int Length);
}
