namespace Dynamo.Persistence;

/// <summary>Logs the reserved events of many entities in their original order, and ends the reservations.</summary>
/// <remarks>
/// The log keeps the order of one key's writes only, so all notes are attached to writes of <see cref="NoteList.Key"/>.
/// The log itself is the record of progress, so runs may crash or overlap. See docs/design/persistence-journal.md.
/// </remarks>
internal sealed class OrderedBackfill(ItemStore items, EventReader reader, EventWriter writer, NotePages pages)
{
    private const int ParallelEntities = 16, MaxListBytes = 32 << 10, ListOverhead = 64;

    private readonly Dictionary<string, Entity> _entities = [];
    private long _readTo;
    private string _version = "";

    /// <summary>Handles those of the given heads that have a reservation. An instance runs only once.</summary>
    public async Task Run(IEnumerable<string> headKeys, CancellationToken cancel)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ParallelEntities, CancellationToken = cancel };
        await Parallel.ForEachAsync(headKeys, parallel, Load).ConfigureAwait(false);
        if (_entities.Count == 0) return;

        _readTo = pages.Before(_entities.Values.Min(static entity => entity.Reservation.Page));
        await ReadProgress(cancel).ConfigureAwait(false);
        foreach (var list in InLists(Merge())) await Write(list, cancel).ConfigureAwait(false);

        // Otherwise the note of an entity's next write could be published before these.
        await pages.ReadRange(drains: true).ConfigureAwait(false);
        await Parallel.ForEachAsync(_entities.Values, parallel, (entity, _) =>
            new ValueTask(writer.Release(entity.Keys, pages.Id, entity.Reservation.To))).ConfigureAwait(false);
    }

    private async ValueTask Load(string key, CancellationToken cancel)
    {
        var head = await reader.ReadStoredHead(key, items.NewDeadline()).ConfigureAwait(false);
        if (head.ReservationIn(pages.Id) is not { } reservation) return;
        var entity = new Entity(EntityKeys.OfHead(key, head), reservation) { NotedTo = head.LoggedTo };
        var chunks = reader.Read(entity.Keys, head, head.LoggedTo, reservation.To, skipsDeleted: true);
        await foreach (var chunk in chunks.ConfigureAwait(false))
        {
            cancel.ThrowIfCancellationRequested();
            foreach (var parts in chunk.GroupBy(static stored => stored.SequenceNr))
                entity.Events.Add(new EventOrder(
                    parts.Key, parts.First().SourceOffset, parts.First().Timestamp, EventNote.FilterOf(parts)));
        }

        entity.Events.TrimExcess();
        lock (_entities) _entities[key] = entity;
    }

    // A merge keeps each entity's own order, even where its timestamps go backwards.
    private IEnumerable<(Entity Entity, EventNote Note)> Merge()
    {
        // Some read journals return sequence numbers as offsets, which say nothing about other entities.
        var hasGlobalOffsets = _entities.Values.SelectMany(static entity => entity.Events)
            .Any(static next => next.SourceOffset > 0 && next.SourceOffset != next.SequenceNr);
        PriorityQueue<(Entity Entity, int Index), (long Offset, long Timestamp)> queue = new();
        foreach (var entity in _entities.Values) Enqueue(entity, 0);
        while (queue.TryDequeue(out var first, out _))
        {
            var next = first.Entity.Events[first.Index];
            yield return (first.Entity, new EventNote(next.SequenceNr - 1, Count: 1, next.Tags));
            Enqueue(first.Entity, first.Index + 1);
        }

        // An empty note covers deleted events. It announces the ID, and stops a run that has read them earlier.
        foreach (var entity in _entities.Values)
            if (entity.Events.LastOrDefault().SequenceNr < entity.Reservation.To)
                yield return (entity, new EventNote(entity.Reservation.To, Count: 0, Tags: 0));

        void Enqueue(Entity entity, int index)
        {
            if (index == entity.Events.Count) return;
            var next = entity.Events[index];
            var offset = hasGlobalOffsets && next.SourceOffset > 0 ? next.SourceOffset : long.MaxValue;
            queue.Enqueue((entity, index), (offset, next.Timestamp));
        }
    }

    private IEnumerable<List<(Entity Entity, EventNote Note)>> InLists(IEnumerable<(Entity, EventNote)> notes)
    {
        var limit = Math.Min(MaxListBytes, items.Settings.MaxValueBytes) - ListOverhead;
        List<(Entity, EventNote)> list = [];
        var bytes = 0;
        foreach (var (entity, note) in notes)
        {
            var size = NoteList.BytesOf(entity.Keys.Head);
            if (list.Count == EventNote.MaxCount || bytes + size > limit)
            {
                yield return list;
                list = [];
                bytes = 0;
            }

            list.Add((entity, note));
            bytes += size;
        }

        yield return list;
    }

    private async Task Write(List<(Entity Entity, EventNote Note)> list, CancellationToken cancel)
    {
        var deadline = items.NewDeadline();
        while (true)
        {
            cancel.ThrowIfCancellationRequested();
            list.RemoveAll(static listed => listed.Note.Last <= listed.Entity.NotedTo);
            if (list.Count == 0) return;
            HashSet<Entity> seen = [];
            var notes = NoteList.ToBytes(list.Select(listed => (
                listed.Entity.Keys.Head,
                listed.Note with { IsFirst = listed.Entity.NotedTo == 0 && seen.Add(listed.Entity) })));
            var capture = JournalLog.CaptureOf(pages.Id, notes);
            if (await items.TryReplace(NoteList.Key, NoteList.Placeholder(), _version, deadline, capture)
                .ConfigureAwait(false) is { } written)
            {
                _version = written;
                foreach (var (entity, note) in list) entity.NotedTo = note.Last;
                return;
            }

            var previous = _version;
            await ReadProgress(cancel).ConfigureAwait(false);
            if (_version != previous) deadline = items.NewDeadline();
        }
    }

    // The version is read before the drain, so a write that names it follows only lists that have been read here.
    private async Task ReadProgress(CancellationToken cancel)
    {
        _version = (await items.Read(NoteList.Key, items.NewDeadline()).ConfigureAwait(false)).Version;
        var (_, end) = await pages.ReadRange(drains: true).ConfigureAwait(false);
        while (QueryOffset.PageAfter(_readTo) < end)
        {
            cancel.ThrowIfCancellationRequested();
            var slice = await pages.Read(_readTo, end).ConfigureAwait(false);
            _readTo = slice.ReadTo;
            foreach (var (key, note, _) in slice.Notes)
                if (_entities.TryGetValue(key, out var entity)) entity.NotedTo = Math.Max(entity.NotedTo, note.Last);
        }
    }

    private readonly record struct EventOrder(long SequenceNr, long SourceOffset, long Timestamp, ulong Tags);

    private sealed class Entity(EntityKeys keys, Reservation reservation)
    {
        public EntityKeys Keys => keys;

        public Reservation Reservation => reservation;

        public List<EventOrder> Events { get; } = [];

        /// <summary>The sequence number up to which the log is known to have notes.</summary>
        public long NotedTo { get; set; }
    }
}
