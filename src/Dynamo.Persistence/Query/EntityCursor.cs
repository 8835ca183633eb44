namespace Dynamo.Persistence;

/// <summary>The events of one entity that a query has read, but not yet returned.</summary>
internal sealed class EntityCursor(ItemStore items, EventReader reader, string headKey)
{
    private const int MaxBytes = 128 << 10, EventOverhead = 200, MaxFirstChunks = 64, EventsPerChunk = 8;

    private readonly Queue<StoredEvent> _events = [];
    private Head _head = new();
    private EntityKeys? _keys;
    private int _eventBytes;

    /// <summary>The sequence number up to which the entity's events have been read.</summary>
    public long ReadTo { get; private set; }

    /// <summary>The approximate size in memory.</summary>
    public int Bytes => _eventBytes + _head.Tail.Length;

    /// <summary>Reads the events above one sequence number and up to another, or as many as it has room for.</summary>
    /// <exception cref="DynamoPersistenceException">Events are missing.</exception>
    public async ValueTask Fill(long after, long to)
    {
        while (_events.TryPeek(out var first) && first.SequenceNr <= after) Dequeue();
        ReadTo = Math.Max(ReadTo, after);
        if (IsFilled()) return;
        if (_head.Highest < to) _head = await reader.ReadStoredHead(headKey, items.NewDeadline()).ConfigureAwait(false);
        if (_head.Highest < to)
            throw new DynamoPersistenceException(
                PersistenceFault.MissingData,
                $"The log has the event {to} of {headKey}, whose journal ends at {_head.Highest}. Delete the key "
                + $"{LogMarker.Key} to start a new log, and rebuild the projections.");

        _keys ??= EntityKeys.OfHead(headKey, _head);
        var firstChunks = (int)Math.Min(1 + ((to - ReadTo) / EventsPerChunk), MaxFirstChunks);
        var chunks = reader.Read(_keys, _head, ReadTo, long.MaxValue, skipsDeleted: true, firstChunks);
        await foreach (var events in chunks.ConfigureAwait(false))
        {
            foreach (var stored in events)
            {
                _events.Enqueue(stored);
                _eventBytes += SizeOf(stored);
                ReadTo = stored.SequenceNr;
            }

            if (IsFilled()) return;
        }

        ReadTo = _head.Highest;

        bool IsFilled() => ReadTo >= to || _eventBytes >= MaxBytes;
    }

    /// <summary>Moves the events of a note that have been read to a list, and drops earlier ones.</summary>
    public void Take(PlacedNote placed, List<PlacedEvent> events)
    {
        while (_events.TryPeek(out var stored) && stored.SequenceNr <= placed.Note.Last)
        {
            Dequeue();
            if (stored.SequenceNr <= placed.Note.After) continue;
            var offset = placed.Offset + (stored.SequenceNr - placed.Note.After - 1);
            var isLast = !_events.TryPeek(out var next) || next.SequenceNr > stored.SequenceNr;
            events.Add(new PlacedEvent(_keys!.Id, stored, offset, isLast));
        }
    }

    private static int SizeOf(StoredEvent stored) => stored.Payload.Bytes.Length + EventOverhead;

    private void Dequeue() => _eventBytes -= SizeOf(_events.Dequeue());
}
