using System.Buffers.Binary;
using System.Globalization;
using Akka.Actor;
using Akka.Persistence.Journal;

namespace Dynamo.Persistence;

/// <summary>An event as it is stored.</summary>
/// <param name="SequenceNr">The sequence number.</param>
/// <param name="Timestamp">The time of the write, in UTC ticks.</param>
/// <param name="Writer">The ID of the actor instance that wrote it, or an <see cref="ImportWriter"/>.</param>
/// <param name="Manifest">The event adapter's manifest.</param>
/// <param name="Tags">The tags of a <see cref="Tagged"/> event.</param>
/// <param name="Payload">The serialized event.</param>
internal sealed record StoredEvent(
    long SequenceNr, long Timestamp, string Writer, string Manifest, string[] Tags, Payload Payload)
{
    private const string ImportPrefix = "import@";

    /// <summary>The offset that an imported event had in its source, or 0.</summary>
    public long SourceOffset => Writer.StartsWith(ImportPrefix, StringComparison.Ordinal)
        && long.TryParse(Writer.AsSpan(ImportPrefix.Length), CultureInfo.InvariantCulture, out var offset) ? offset : 0;

    /// <summary>Returns the writer ID of an imported event, which keeps its offset without a new format.</summary>
    public static string ImportWriter(long? sourceOffset) => $"{ImportPrefix}{sourceOffset ?? 0}";

    /// <summary>Returns the events that the application receives for this one.</summary>
    public IEnumerable<object> Adapt(ActorSystem system, EventAdapters adapters)
    {
        var payload = Payload.ToObject(system);
        return adapters.Get(payload.GetType()).FromJournal(payload, Manifest).Events;
    }
}

/// <summary>The encoding of a sequence of events, which is the same in a head and in a chunk.</summary>
internal static class EventRecords
{
    // Each record begins with its total length and its sequence number.
    private const int PrefixBytes = sizeof(int) + sizeof(long);

    public static ReadOnlyMemory<byte> Write(IEnumerable<StoredEvent> events)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        foreach (var stored in events)
        {
            var start = (int)stream.Position;
            writer.Write(0);
            writer.Write(stored.SequenceNr);
            writer.Write(stored.Timestamp);
            writer.Write(stored.Writer);
            writer.Write(stored.Manifest);
            writer.Write7BitEncodedInt(stored.Tags.Length);
            foreach (var tag in stored.Tags) writer.Write(tag);
            writer.Write(stored.Payload.SerializerId);
            writer.Write(stored.Payload.Manifest);
            writer.Write(stored.Payload.Bytes);
            BinaryPrimitives.WriteInt32LittleEndian(stream.GetBuffer().AsSpan(start), (int)stream.Position - start);
        }

        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <summary>Decodes the events whose sequence numbers are above one bound and at most another.</summary>
    public static List<StoredEvent> Read(ReadOnlyMemory<byte> records, long after, long to)
    {
        using var reader = ItemFormat.ReaderOf(After(records, after));
        var stream = reader.BaseStream;
        List<StoredEvent> events = [];
        while (stream.Position < stream.Length)
        {
            var end = stream.Position + reader.ReadInt32();
            var sequenceNr = reader.ReadInt64();
            if (sequenceNr > to) break;
            var timestamp = reader.ReadInt64();
            var writer = reader.ReadString();
            var manifest = reader.ReadString();
            var tags = reader.Read7BitEncodedInt() is var count and > 0 ? new string[count] : [];
            for (var i = 0; i < tags.Length; i++) tags[i] = reader.ReadString();
            var payload = new Payload(
                reader.ReadInt32(), reader.ReadString(), reader.ReadBytes((int)(end - stream.Position)));
            events.Add(new StoredEvent(sequenceNr, timestamp, writer, manifest, tags, payload));
        }

        return events;
    }

    /// <summary>Returns the records whose sequence numbers are above a bound.</summary>
    /// <exception cref="FormatException">A skipped record is truncated.</exception>
    public static ReadOnlyMemory<byte> After(ReadOnlyMemory<byte> records, long sequenceNr)
    {
        while (!records.IsEmpty && BinaryPrimitives.ReadInt64LittleEndian(records.Span[sizeof(int)..]) <= sequenceNr)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(records.Span);
            if (length < PrefixBytes || length > records.Length) throw new FormatException("An event is truncated.");
            records = records[length..];
        }

        return records;
    }

    /// <summary>Returns the records after checking that their lengths add up.</summary>
    public static ReadOnlyMemory<byte> Checked(ReadOnlyMemory<byte> records)
    {
        _ = After(records, long.MaxValue);
        return records;
    }
}
