namespace Dynamo.Persistence;

/// <summary>Appends and deletes events by compare-and-set on each journal's head.</summary>
/// <remarks>See docs/design/persistence-journal.md. Operations on one entity run in the order of their calls.</remarks>
internal sealed class EventWriter(ItemStore items, EventReader reader, JournalLog log)
{
    // Each write stores the whole tail again, while each chunk costs one more write and one more row to recover.
    // With small events, this size keeps heads and chunks within 4 KiB, so the nodes' redo log takes them.
    private const int ChunkBytes = 2_560;

    // A write waits for the flush of a tail of this size instead of storing it again.
    private const int MaxTailBytes = 16 << 10;

    private readonly EntityQueue _queue = new();

    // An outdated or evicted entry costs only a read, because every write is conditional on the head's version.
    private readonly RecentCache<KnownHead> _heads = new(static known => known.Head.Tail.Length);

    // Each writer's last failed batch, without its records. An entry matters only until that actor has stopped.
    private readonly RecentCache<EventBatch> _failures = new(static _ => 0);

    // The first heads of the entities that have recovered from a snapshot without a journal.
    private readonly RecentCache<Head> _starts = new(static _ => 0);

    private LogRepair? _repair;

    /// <summary>For an import, the log in which its writes reserve their events, or 0, and that log's end.</summary>
    public (ulong Log, long Page)? Import { get; init; }

    private bool IsImport => Import is not null;

    // The entity's writes wait for a repair, so it fails fast.
    private LogRepair Repair => LazyInitializer.EnsureInitialized(ref _repair, () => new LogRepair(
        items, log, keys => _queue.Run(keys.Id, () => AddToLog(keys, () => items.NewFailFastDeadline()))));

    /// <summary>Lets the first write of a journal follow a snapshot, as if the earlier events were deleted.</summary>
    public void AllowStartAfter(string id, long sequenceNr) =>
        _starts.Store(id, new Head { Highest = sequenceNr }.DeleteTo(sequenceNr));

    /// <summary>Returns the largest size of a batch's records.</summary>
    public int MaxBatchBytes(EntityKeys keys) =>
        items.Settings.MaxValueBytes - Head.OverheadOf(keys) - (items.Settings.GlobalQueries ? Head.LogOverhead : 0);

    /// <summary>Reads the current head, after the entity's earlier operations have ended.</summary>
    public Task<Head> ReadHead(EntityKeys keys, Deadline deadline) =>
        _queue.Run(keys.Id, async () => (await Load(keys, deadline).ConfigureAwait(false)).Head);

    /// <summary>Reads the head for a recovery, which may include a write that was never acknowledged.</summary>
    public async Task<Head> Recover(EntityKeys keys, Deadline deadline)
    {
        var head = await ReadHead(keys, deadline).ConfigureAwait(false);
        if (head.Highest > 0 && head.Reservation is null) Repair.Check(keys.Id, head);
        await AwaitOrder(head, deadline).ConfigureAwait(false);
        return head;
    }

    /// <summary>Returns a head that includes a sequence number which <see cref="ReadHead"/> has returned.</summary>
    public Task<Head> HeadIncluding(EntityKeys keys, long sequenceNr) =>
        _heads.Find(keys.Id) is { } known && known.Head.Highest >= sequenceNr
            ? Task.FromResult(known.Head)
            : ReadHead(keys, items.NewDeadline());

    /// <summary>Stores the batches of one entity in order, and stops at the first failure.</summary>
    /// <exception cref="DynamoPersistenceException">The journal has another writer, or is unavailable.</exception>
    public Task Append(IReadOnlyList<EventBatch> batches, Deadline deadline) =>
        _queue.Run(batches[0].Keys.Id, async () =>
        {
            foreach (var batch in batches) await AppendUnlessFailed(batch, deadline).ConfigureAwait(false);
        });

    /// <summary>Deletes the events up to a sequence number, and removes their chunks.</summary>
    public async Task Delete(EntityKeys keys, long to, Deadline deadline)
    {
        var deletedTo = await _queue.Run(keys.Id, () => MarkDeleted(keys, to, deadline)).ConfigureAwait(false);
        if (deletedTo == 0) return;
        await items.CleanUp(items.DeleteAll(items.ReadRange(keys.Chunks(0, deletedTo))), keys, deadline)
            .ConfigureAwait(false);
    }

    /// <summary>Adds the notes that the log lacks of an entity, however long that takes.</summary>
    public Task<Head> AddToLog(EntityKeys keys) => _queue.Run(keys.Id, () => AddToLog(keys, items.NewDeadline));

    /// <summary>Reserves an entity's unlogged events. A backfill does so only if the log has none of them.</summary>
    public Task<Head> Reserve(EntityKeys keys, ulong id, long page) => Update(keys, id, head =>
        head.IsIn(id) || (head.Log == id && !IsImport) ? null : head.Reserve(id, page, IsImport));

    /// <summary>Ends a reservation whose events are published, and logs those written in the meantime.</summary>
    public async Task Release(EntityKeys keys, ulong id, long to)
    {
        var released = await Update(keys, id, head =>
                head.ReservationIn(id)?.To == to ? head with { LoggedTo = to, Reservation = null } : null)
            .ConfigureAwait(false);
        if (!released.IsIn(id)) await AddToLog(keys).ConfigureAwait(false);
    }

    // Returns the latest head. It stays unchanged if the function returns null, or if the log has been replaced.
    private Task<Head> Update(EntityKeys keys, ulong id, Func<Head, Head?> change) => _queue.Run(keys.Id, async () =>
    {
        var deadline = items.NewDeadline();
        while (true)
        {
            var known = await Load(keys, deadline).ConfigureAwait(false);
            if (change(known.Head) is not { } next) return known.Head;
            if (await log.LogFor(known.Head, deadline).ConfigureAwait(false) != id) return known.Head;
            next = (await MakeRoom(keys, known with { Head = next }, 0, deadline).ConfigureAwait(false)).Head;
            if (await TryStore(keys, next, note: null, deadline).ConfigureAwait(false) is not { } stored) continue;
            _heads.Store(keys.Id, new KnownHead(stored, Flush: null));
            return stored;
        }
    });

    // Once an event is in a page, any event that it causes can only be in a later one.
    private Task AwaitOrder(Head head, Deadline deadline) =>
        items.Settings.CausalOrder && head is { Log: not 0, Reservation: null }
            ? log.Drain(head.Log, deadline)
            : Task.CompletedTask;

    // An actor that has restarted can send a write before it learns that the previous one has failed. If another
    // incarnation has taken the failed write's numbers, the head alone would accept this one.
    private async Task AppendUnlessFailed(EventBatch batch, Deadline deadline)
    {
        var writer = $"{batch.Writer}/{batch.Keys.Id}";
        if (_failures.Find(writer) is { } failed && failed.First < batch.First && batch.Writer.Length > 0)
            throw new DynamoPersistenceException(
                PersistenceFault.ConcurrentWriter,
                $"The event {batch.First} of '{batch.Keys.Id}' cannot be stored, because the write of the event "
                + $"{failed.First} has failed. Start the actor again, so that it recovers what is stored.");
        try
        {
            var (head, isNew) = await Append(batch, deadline).ConfigureAwait(false);
            var isReplaced = isNew ? await log.HasReplaced(head.Log, deadline).ConfigureAwait(false) : false;
            var lags = !head.IsIn(head.Log) && head.Reservation is null;
            // One note may not have covered the batch. Older events are added in the background, as they can be many.
            if (isReplaced is true || (lags && head.LoggedTo >= batch.First))
                head = await AddToLog(batch.Keys, () => deadline).ConfigureAwait(false);
            else if (isReplaced is null || lags) Repair.Check(batch.Keys.Id, head);
            await AwaitOrder(head, deadline).ConfigureAwait(false);
            _failures.Remove(writer);
        }
        catch
        {
            _failures.Store(writer, batch with { Records = default });
            // A first or a long batch may be stored without its notes, and the entity may never start again.
            if (!IsImport && (batch.First == 1 || batch.Last - batch.First >= EventNote.MaxCount))
                Repair.Check(batch.Keys.Id, new Head { Highest = batch.Last });
            throw;
        }
    }

    // Returns a head that includes the batch, and whether the batch has created the journal.
    private async Task<(Head Head, bool IsNew)> Append(EventBatch batch, Deadline deadline)
    {
        var keys = batch.Keys;
        var writeId = Random.Shared.NextInt64(1, long.MaxValue) * (IsImport ? -1 : 1);
        var known = _heads.Find(keys.Id);
        if (known is null || known.Head.Highest != batch.First - 1 || IsAwaitingImport(known.Head))
            known = await LoadFor(batch, deadline).ConfigureAwait(false);

        // Every sequence number is claimed through the head, even by a rejected event. A writer whose first number
        // follows the highest one has therefore recovered or written everything before it.
        while (known.Head.Highest == batch.First - 1)
        {
            known = await MakeRoom(keys, known, batch.Records.Length, deadline).ConfigureAwait(false);
            var isNew = known.Head.Version.Length == 0;
            var current = await log.LogFor(known.Head, deadline).ConfigureAwait(false);
            if (known.Head.Log == current && IsAwaitingImport(known.Head))
                throw new DynamoPersistenceException(
                    PersistenceFault.ImportFailed,
                    $"'{keys.Id}' cannot persist events, because its import has not finished. Run the "
                    + $"{nameof(JournalImport)} again.");
            var appended = known.Head.Append(batch, writeId);
            if (Import is (not 0 and var reserved, var page) && reserved == current)
                appended = appended.Reserve(current, page, isImport: true);
            var (next, note) = appended.AddTo(current);
            if (await TryStore(keys, next, note, deadline).ConfigureAwait(false) is { } stored)
            {
                var flush = known.Flush ?? (stored.Tail.Length >= ChunkBytes ? FlushInBackground(keys, stored) : null);
                _heads.Store(keys.Id, new KnownHead(stored, flush));
                return (stored, isNew);
            }

            // An attempt that is still in flight names a version that is no newer than the next attempt's, so at most
            // one of them applies.
            known = await LoadFor(batch, deadline).ConfigureAwait(false);
            if (known.Head.WriteId == writeId || await Contains(known.Head, batch).ConfigureAwait(false))
                return (known.Head, isNew);
        }

        if (known.Head.Highest < batch.First - 1)
            throw new DynamoPersistenceException(
                PersistenceFault.MissingData,
                $"The event {batch.First} of '{keys.Id}' cannot be stored, because the journal ends at "
                + $"{known.Head.Highest}. If the cluster has been restored, start the actor again. To copy events "
                + $"from another journal, use {nameof(JournalImport)}.");
        throw new DynamoPersistenceException(
            PersistenceFault.ConcurrentWriter,
            $"The event {batch.First} of '{keys.Id}' cannot be stored, because the journal ends at "
            + $"{known.Head.Highest} instead of {batch.First - 1}. Another incarnation of the entity has written to "
            + "it. Start the actor again, so that it recovers those events.");
    }

    private bool IsAwaitingImport(Head head) => !IsImport && head.Reservation is { IsImport: true };

    // The head is read for every note, so that the entity's own writes have an equal chance to replace it.
    private async Task<Head> AddToLog(EntityKeys keys, Func<Deadline> nextDeadline)
    {
        var deadline = nextDeadline();
        while (true)
        {
            var known = await Load(keys, deadline).ConfigureAwait(false);
            var current = await log.LogFor(known.Head, deadline).ConfigureAwait(false);
            if (known.Head.IsIn(current) || known.Head.ReservationIn(current) is not null) return known.Head;

            // The note is taken while the tail still has its events. A full tail then leaves room for the log's fields.
            var (next, note) = known.Head.AddTo(current);
            next = (await MakeRoom(keys, known with { Head = next }, 0, deadline).ConfigureAwait(false)).Head;
            if (await TryStore(keys, next, note, deadline).ConfigureAwait(false) is not { } stored) continue;
            _heads.Store(keys.Id, new KnownHead(stored, Flush: null));
            if (stored.IsIn(current)) return stored;
            deadline = nextDeadline();
        }
    }

    // Recognizes a write on which another incarnation has already built.
    private async Task<bool> Contains(Head head, EventBatch batch) => batch.Writer.Length > 0
        && await reader.Read(batch.Keys, head, batch.First - 1, batch.Last, skipsDeleted: true)
            .AnyAsync(events => events.Exists(stored => stored.Writer == batch.Writer)).ConfigureAwait(false);

    private async Task<long> MarkDeleted(EntityKeys keys, long to, Deadline deadline)
    {
        while (true)
        {
            var head = (await Load(keys, deadline).ConfigureAwait(false)).Head;
            to = Math.Min(to, head.Highest);
            if (to <= head.DeletedTo) return head.DeletedTo;
            if (await TryStore(keys, head.DeleteTo(to), note: null, deadline).ConfigureAwait(false) is not { } stored)
                continue;
            _heads.Store(keys.Id, new KnownHead(stored, Flush: null));
            return to;
        }
    }

    private async Task<KnownHead> LoadFor(EventBatch batch, Deadline deadline)
    {
        var known = await Load(batch.Keys, deadline).ConfigureAwait(false);
        return known.Head.Highest == 0 && _starts.Find(batch.Keys.Id) is { } start && start.Highest == batch.First - 1
            ? new KnownHead(start, Flush: null)
            : known;
    }

    private async Task<KnownHead> Load(EntityKeys keys, Deadline deadline)
    {
        // Otherwise a deletion could miss the chunk that is being written.
        if (_heads.Find(keys.Id)?.Flush is { } flush) await flush.ConfigureAwait(false);
        var known = new KnownHead(await reader.ReadHead(keys, deadline).ConfigureAwait(false), Flush: null);
        _heads.Store(keys.Id, known);
        return known;
    }

    private async Task<Head?> TryStore(EntityKeys keys, Head head, EventNote? note, Deadline deadline)
    {
        var capture = note is null ? null : JournalLog.CaptureOf(head.Log, note.Value.ToBytes());
        return await items.TryReplace(keys.Head, head.ToBytes(keys), head.Version, deadline, capture)
            .ConfigureAwait(false) is { } version ? head with { Version = version } : null;
    }

    // Events leave the tail only after their chunk has been acknowledged.
    private async ValueTask<KnownHead> MakeRoom(EntityKeys keys, KnownHead known, int bytes, Deadline deadline)
    {
        if (known.Flush is { } flush && (flush.IsCompleted || IsFull(known.Head)))
            known = new KnownHead(known.Head.FlushTo(await flush.ConfigureAwait(false)), Flush: null);
        if (!IsFull(known.Head)) return known;
        await Flush(keys, known.Head, deadline).ConfigureAwait(false);
        return new KnownHead(known.Head.FlushTo(known.Head.Highest), Flush: null);

        bool IsFull(Head head) => head.Tail.Length >= MaxTailBytes
            || (!head.Tail.IsEmpty && head.Tail.Length + bytes > MaxBatchBytes(keys));
    }

    // This needs no condition on the head: the events are committed, so even a superseded writer stores the truth.
    private Task Flush(EntityKeys keys, Head head, Deadline deadline) =>
        items.Create(keys.Chunk(head.Highest), new Chunk(head.FlushedTo, head.Highest, head.Tail).ToBytes(), deadline);

    private async Task<long> FlushInBackground(EntityKeys keys, Head head) => await items.LogFailure(
        Flush(keys, head, items.NewFailFastDeadline()), "Events could not be moved to a chunk; a later write retries.",
        keys).ConfigureAwait(false) ? head.Highest : 0;

    /// <summary>The latest head that this writer has read or stored.</summary>
    /// <param name="Head">The head.</param>
    /// <param name="Flush">The write of a chunk, which returns its last sequence number, or 0 if it failed.</param>
    private sealed record KnownHead(Head Head, Task<long>? Flush);
}
