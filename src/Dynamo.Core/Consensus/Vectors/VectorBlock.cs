namespace Dynamo.Core;

/// <summary>Packed terms of one range. Scans read a block while the state machine appends to it.</summary>
/// <remarks>A slot is written once, and its removal has a version, so a scan needs no lock for its snapshot.</remarks>
internal sealed class VectorBlock(VectorRange range, int capacity)
{
    public const int MinCapacity = 4, MaxCapacity = 1024;

    // The second is for a slot's entry, the header of its name, and its share of a dictionary.
    private const int BlockOverhead = 192, SlotOverhead = 140;

    private readonly int _termBytes = range.Layout.TermBytes;
    private readonly byte[] _terms = new byte[capacity * range.Layout.TermBytes];
    private readonly VectorEntry[] _entries = new VectorEntry[capacity];
    private readonly int[] _partitions = new int[capacity];
    private readonly long[] _removedAt = new long[capacity];

    public VectorRange Range { get; } = range;

    public int Capacity => _entries.Length;

    public int Count { get; private set; }

    public int Removed { get; private set; }

    /// <summary>The approximate memory in bytes, including that of sketches that may not exist yet.</summary>
    public long Bytes { get; private set; } = BlockOverhead
        + (capacity * (range.Layout.TermBytes + VectorSketches.BytesPerVector(range.Layout) + SlotOverhead));

    /// <summary>The sketches of a full block. Concurrent scans may each compute them, which is harmless.</summary>
    public VectorSketches Sketches => field ??= new VectorSketches(this, Range.Layout);

    public IEnumerable<VectorEntry> Live => _entries.Take(Count).Where(entry => _removedAt[entry.Slot] == 0);

    public ReadOnlySpan<byte> TermAt(int slot) => _terms.AsSpan(slot * _termBytes, _termBytes);

    public ReadOnlyMemory<byte> TermMemoryAt(int slot) => _terms.AsMemory(slot * _termBytes, _termBytes);

    public VectorEntry EntryAt(int slot) => _entries[slot];

    public int PartitionAt(int slot) => _partitions[slot];

    public bool IsLive(int slot, long version) => _removedAt[slot] is var at && (at == 0 || at > version);

    public VectorEntry Append(byte[] name, int partition, ReadOnlySpan<byte> term)
    {
        var slot = Count++;
        term.CopyTo(_terms.AsSpan(slot * _termBytes));
        _partitions[slot] = partition;
        Bytes += name.Length;
        return _entries[slot] = new VectorEntry(this, slot, name);
    }

    public void Remove(int slot, long version)
    {
        _removedAt[slot] = version;
        Removed++;
    }
}

/// <summary>One cached term of a key. A locked key has two in the same index.</summary>
internal sealed class VectorEntry(VectorBlock block, int slot, byte[] name)
{
    public VectorBlock Block => block;

    public int Slot => slot;

    public byte[] Name => name;

    public ReadOnlySpan<byte> Term => block.TermAt(slot);

    /// <summary>The next entry with the same hash in <see cref="VectorEntries"/>.</summary>
    public VectorEntry? Next { get; set; }
}

/// <summary>The state of a range at one moment: its blocks with their counts, and its latest removal.</summary>
internal sealed record VectorSnapshot((VectorBlock Block, int Count)[] Blocks, long Version);
