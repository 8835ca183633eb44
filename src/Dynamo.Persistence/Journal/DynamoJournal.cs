using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Dynamo.Persistence;

/// <summary>The journal plugin. It serializes events, and leaves their storage to <see cref="EventWriter"/>.</summary>
/// <remarks>Akka's cancellation tokens are not used, because each operation has an earlier deadline.</remarks>
internal sealed class DynamoJournal : AsyncWriteJournal
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly RecentCache<SnapshotLoad> _snapshotLoads = PluginContext.Of(Context.System).SnapshotLoads;
    private readonly ItemStore _items;
    private readonly EventReader _reader;
    private readonly EventWriter _writer;

    public DynamoJournal(Config config)
        : this(PluginDefaults.Apply(Context, config, DynamoPersistence.JournalPluginId))
    {
    }

    private DynamoJournal(PluginSettings settings)
    {
        _items = new ItemStore(_system, settings);
        _reader = new EventReader(_items);
        _writer = new EventWriter(_items, _reader, new JournalLog(_items));
    }

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default) =>
        PluginHealth.Check(_items, base.CheckHealthAsync(cancellationToken), cancellationToken);

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        var head = await _writer.Recover(new EntityKeys(persistenceId), _items.NewDeadline()).ConfigureAwait(false);
        if (head.Highest <= fromSequenceNr) _snapshotLoads.Remove(persistenceId);
        // Akka passes the sequence number of the recovered snapshot.
        if (head.Highest == 0 && fromSequenceNr > 0)
        {
            _system.Log.Warning(
                "Persistence ID '{0}' has a snapshot at {1} but no journal, and continues from that snapshot.",
                persistenceId, fromSequenceNr);
            _writer.AllowStartAfter(persistenceId, fromSequenceNr);
            return fromSequenceNr;
        }

        return head.Highest >= fromSequenceNr ? head.Highest : throw new DynamoPersistenceException(
            PersistenceFault.MissingData,
            $"'{persistenceId}' has a snapshot at {fromSequenceNr}, but its journal ends at {head.Highest}, as after "
            + "an incomplete restore or copy. Restore or copy the bucket again. "
            + (head.DeletedTo == 0
                ? $"Deleting the snapshots above {head.Highest} instead returns the entity to that event."
                : "Keep the snapshot, which may be the only state left."));
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var keys = new EntityKeys(persistenceId);
        var after = Math.Max(fromSequenceNr, 1) - 1;
        var head = await _writer.HeadIncluding(keys, toSequenceNr).ConfigureAwait(false);
        if (_snapshotLoads.Remove(persistenceId) is { } load && load.SequenceNr == after && head.DeletedTo > after)
        {
            // Another incarnation may have saved a snapshot and deleted its events since this recovery loaded one.
            if (await load.SelectAgain().ConfigureAwait(false) > after)
                throw EventReader.Overtaken(keys, head.DeletedTo);

            // Akka allows deleting events without a snapshot, so this cannot be a failure.
            _items.Warn(
                $"Persistence ID '{persistenceId}' recovers without its events {after + 1} to {head.DeletedTo}, which "
                + "are deleted and in no snapshot. Unless the application intends that, a restore or copy has lost "
                + "the snapshot; restore or copy the bucket again.");
        }

        if (max <= 0) return;
        var chunks = _reader.Read(keys, head, after, toSequenceNr, skipsDeleted: false);
        await foreach (var events in chunks.ConfigureAwait(false))
        {
            foreach (var stored in events)
            {
                recoveryCallback(new Persistent(
                    stored.Payload.ToObject(_system), stored.SequenceNr, persistenceId, stored.Manifest,
                    isDeleted: false, ActorRefs.NoSender, stored.Writer, stored.Timestamp));
                if (--max == 0) return;
            }
        }
    }

    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var deadline = _items.NewFailFastDeadline();
        List<Exception?> rejections = [];
        List<EventBatch> batches = [];
        foreach (var write in messages)
        {
            var keys = batches is [.., var last] && last.Keys.Id == write.PersistenceId
                ? last.Keys
                : new EntityKeys(write.PersistenceId);
            batches.Add(Serialize(keys, write, out var rejection));
            rejections.Add(rejection);
        }

        await Task.WhenAll(batches.GroupBy(static batch => batch.Keys.Id)
            .Select(entity => _writer.Append(Combine([.. entity]), deadline))).ConfigureAwait(false);
        return rejections.TrueForAll(static rejection => rejection is null) ? null : rejections.ToImmutableList();
    }

    protected override Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _writer.Delete(new EntityKeys(persistenceId), toSequenceNr, _items.NewFailFastDeadline());

    // A rejected write becomes a batch without events, which still claims its sequence numbers.
    private EventBatch Serialize(EntityKeys keys, AtomicWrite write, out Exception? rejection)
    {
        var events = (IImmutableList<IPersistentRepresentation>)write.Payload;
        var empty = new EventBatch(
            keys, events[0].WriterGuid ?? "", write.LowestSequenceNr, write.HighestSequenceNr, Records: default);
        try
        {
            var records = EventRecords.Write(events.Select(ToStored));
            rejection = records.Length > _writer.MaxBatchBytes(keys) ? TooLarge(empty, records.Length) : null;
            return rejection is null ? empty with { Records = records } : empty;
        }
        catch (Exception fault)
        {
            // A serializer can throw anything.
            rejection = fault;
            return empty;
        }
    }

    private StoredEvent ToStored(IPersistentRepresentation source)
    {
        var tagged = source.Payload as Tagged?;
        return new StoredEvent(
            source.SequenceNr, source.Timestamp > 0 ? source.Timestamp : _system.Scheduler.Now.UtcTicks,
            source.WriterGuid ?? "", source.Manifest ?? "", [.. tagged?.Tags ?? []],
            Payload.Of(_system, tagged?.Payload ?? source.Payload, _items.Settings.Serializer));
    }

    private DynamoPersistenceException TooLarge(EventBatch batch, int bytes) => new(
        PersistenceFault.TooLarge,
        (batch.First == batch.Last
            ? $"The event {batch.First} of '{batch.Keys.Id}' has"
            : $"The events {batch.First} to {batch.Last} of '{batch.Keys.Id}', which must be stored atomically, have")
        + $" {bytes} bytes; at most {_writer.MaxBatchBytes(batch.Keys)} are allowed. Persist less at once, or raise "
        + $"{DynamoPersistence.ConfigPath}.max-value-bytes and the nodes' dynamo.requests.max-value-bytes.");

    // Joins consecutive batches of one entity, so that a burst of PersistAsync calls needs few writes.
    private List<EventBatch> Combine(List<EventBatch> batches)
    {
        if (batches.Count == 1) return batches;
        List<EventBatch> combined = [];
        for (var next = 0; next < batches.Count;)
        {
            var joined = batches[next++];
            var records = new List<byte>();
            records.AddRange(joined.Records.Span);
            while (next < batches.Count && batches[next] is var batch && batch.First == joined.Last + 1
                   && records.Count + batch.Records.Length <= _writer.MaxBatchBytes(joined.Keys))
            {
                records.AddRange(batch.Records.Span);
                joined = joined with { Last = batch.Last };
                next++;
            }

            combined.Add(joined with { Records = records.ToArray() });
        }

        return combined;
    }
}
