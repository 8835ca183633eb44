namespace Dynamo.Persistence;

/// <summary>An event and its position in the log.</summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="Event">The event.</param>
/// <param name="Offset">The offset of its sequence number.</param>
/// <param name="IsLast">Whether no further event has that number. An import can store several.</param>
internal readonly record struct PlacedEvent(string Id, StoredEvent Event, long Offset, bool IsLast);

/// <summary>Reads the events that the notes of one query name, for many entities at once.</summary>
internal sealed class NotedEvents(ItemStore items, EventReader reader)
{
    private const int MaxEntities = 256, ParallelReads = 64;

    // A read returns a whole chunk or tail, whose other events usually belong to the entity's next notes.
    private readonly RecentCache<EntityCursor> _idle = new(static cursor => cursor.Bytes);

    /// <summary>Streams the events of some notes in their order, except for deleted ones.</summary>
    public async IAsyncEnumerable<List<PlacedEvent>> Read(List<PlacedNote> notes)
    {
        for (var next = 0; next < notes.Count;)
        {
            var (reads, end) = Plan(notes, next);
            await Parallel.ForEachAsync(
                reads.Values, new ParallelOptions { MaxDegreeOfParallelism = ParallelReads },
                static (read, _) => read.Cursor.Fill(read.After, read.To)).ConfigureAwait(false);

            List<PlacedEvent> events = [];
            for (; next < end; next++)
            {
                var (placed, cursor) = (notes[next], reads[notes[next].HeadKey].Cursor);
                cursor.Take(placed, events);
                if (cursor.ReadTo >= placed.Note.Last) continue;
                notes[next] = placed.Skip(Math.Max(0, cursor.ReadTo - placed.Note.After));
                break;
            }

            foreach (var (key, read) in reads) _idle.Store(key, read.Cursor);
            yield return events;
        }
    }

    // Returns the range that each entity has in the next notes, and the index after those notes.
    private (Dictionary<string, EntityRead> Reads, int End) Plan(List<PlacedNote> notes, int next)
    {
        Dictionary<string, EntityRead> reads = [];
        for (; next < notes.Count; next++)
        {
            var (key, note, _) = notes[next];
            if (reads.TryGetValue(key, out var read)) reads[key] = read with { To = note.Last };
            else if (reads.Count == MaxEntities) break;
            else reads[key] = new(_idle.Remove(key) ?? new EntityCursor(items, reader, key), note.After, note.Last);
        }

        return (reads, next);
    }

    private readonly record struct EntityRead(EntityCursor Cursor, long After, long To);
}
