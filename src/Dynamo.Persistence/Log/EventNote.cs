using System.Security.Cryptography;
using System.Text;

namespace Dynamo.Persistence;

/// <summary>An entry of the journal's log, which names consecutive sequence numbers of one entity.</summary>
/// <remarks>It has neither events nor tags, so nothing of a deleted event stays in the log.</remarks>
/// <param name="After">The sequence number before its range.</param>
/// <param name="Count">The size of its range, 0 to <see cref="MaxCount"/>. Rejected events are gaps.</param>
/// <param name="Tags">A Bloom filter of the tags of its events.</param>
internal readonly record struct EventNote(long After, int Count, ulong Tags)
{
    /// <summary>The largest range, with which all numbers of a page have a <see cref="QueryOffset"/>.</summary>
    public const int MaxCount = 1024;

    /// <summary>The size of the encoding.</summary>
    public const int Bytes = 1 + sizeof(long) + sizeof(ushort) + sizeof(ulong) + 1;

    /// <summary>Whether it is the entity's first note in the log.</summary>
    public bool IsFirst { get; init; }

    public long Last => After + Count;

    /// <summary>Returns the note for the next of a head's events after a sequence number.</summary>
    public static EventNote Next(Head head, long after)
    {
        // The chunks are not read for their tags, so a query for any tag reads these events.
        if (after < head.FlushedTo) return new EventNote(after, CountAfter(after), Tags: ulong.MaxValue);
        var events = EventRecords.Read(head.Tail, after, head.Highest);
        after = events is [var first, ..] ? first.SequenceNr - 1 : head.Highest;
        var tags = FilterOf(events.TakeWhile(stored => stored.SequenceNr - after <= MaxCount));
        return new EventNote(after, CountAfter(after), tags);

        int CountAfter(long sequenceNr) => (int)Math.Min(head.Highest - sequenceNr, MaxCount);
    }

    /// <summary>Returns the bits that a tag sets in <see cref="Tags"/>.</summary>
    public static ulong FilterOf(string tag)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(tag));
        return (1UL << (hash[0] % 64)) | (1UL << (hash[1] % 64)) | (1UL << (hash[2] % 64));
    }

    /// <summary>Returns the bits that the tags of some events set in <see cref="Tags"/>.</summary>
    public static ulong FilterOf(IEnumerable<StoredEvent> events) =>
        events.SelectMany(static stored => stored.Tags).Aggregate(0UL, static (bits, tag) => bits | FilterOf(tag));

    public static EventNote Of(Item item) => ItemFormat.Read(item, ReadFrom);

    public static EventNote ReadFrom(BinaryReader reader) =>
        new(reader.ReadInt64(), reader.ReadUInt16(), reader.ReadUInt64()) { IsFirst = reader.ReadBoolean() };

    public ReadOnlyMemory<byte> ToBytes() => ItemFormat.Write(WriteTo, body: default);

    public void WriteTo(BinaryWriter writer)
    {
        writer.Write(After);
        writer.Write((ushort)Count);
        writer.Write(Tags);
        writer.Write(IsFirst);
    }
}
