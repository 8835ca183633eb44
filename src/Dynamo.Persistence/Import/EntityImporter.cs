using Akka.Actor;
using Akka.Persistence;

namespace Dynamo.Persistence;

/// <summary>Copies and verifies single entities. The target's head is the only record of progress.</summary>
internal sealed class EntityImporter
{
    private const int BatchBytes = 64 << 10;

    private readonly string _writerId = Guid.NewGuid().ToString();
    private readonly ExtendedActorSystem _system;
    private readonly ImportRun _run;
    private readonly ImportSource _events;
    private readonly PluginReader _source, _target;
    private readonly ItemStore _eventItems, _snapshotItems;
    private readonly EventReader _reader;
    private readonly EventWriter _writer;
    private readonly SnapshotItems _snapshots;

    public EntityImporter(ExtendedActorSystem system, JournalImport import, ImportTargets targets, ImportRun run)
    {
        (_system, _run, _eventItems, _reader, _writer) = (system, run, run.Items, run.Reader, run.Writer);
        _events = new ImportSource(system, import, targets.Journal);
        _source = _events.Plugins;
        _target = new PluginReader(system, targets.Journal, targets.SnapshotStore);
        _snapshotItems = new ItemStore(system, PluginSettings.Of(system, targets.SnapshotStore ?? targets.Journal));
        _snapshots = new SnapshotItems(_snapshotItems);
    }

    /// <summary>Imports an entity, and returns the numbers of events and snapshots that it has verified.</summary>
    public async Task<(long Events, long Snapshots)> Import(EntityKeys keys, CancellationToken cancel)
    {
        var latest = await _source.Snapshot(keys.Id, long.MaxValue, cancel).ConfigureAwait(false);
        var lastEvent = await _source.Highest(keys.Id, cancel).ConfigureAwait(false);
        if (latest is null && lastEvent == 0)
            throw Failed("The source has no events and no snapshots for it. Check the ID and the source's settings.");

        // Akka continues after the higher of the two.
        var highest = Math.Max(lastEvent, latest?.Metadata.SequenceNr ?? 0);
        var head = await _writer.ReadHead(keys, _eventItems.NewDeadline()).ConfigureAwait(false);
        if (head.Highest > highest || head is { Highest: > 0, IsImported: false })
            throw Failed("The target has events for it that are not from this source. Import into an unused bucket.");

        await _run.Reserve(keys, head).ConfigureAwait(false);
        await CopyEvents(keys, head.Highest, lastEvent, highest, cancel).ConfigureAwait(false);
        var (events, first) = await VerifyEvents(keys, lastEvent, cancel).ConfigureAwait(false);
        var snapshots = 0L;
        for (var snapshot = latest; snapshot is not null; snapshots++)
        {
            await CopySnapshot(keys, snapshot).ConfigureAwait(false);
            snapshot = await _source.Snapshot(keys.Id, snapshot.Metadata.SequenceNr - 1, cancel).ConfigureAwait(false);
        }

        var latestNow = await _source.Snapshot(keys.Id, long.MaxValue, cancel).ConfigureAwait(false);
        if (latestNow?.Metadata.SequenceNr != latest?.Metadata.SequenceNr
            || await _source.Highest(keys.Id, cancel).ConfigureAwait(false) != lastEvent)
            throw Failed("The source has changed during the import. Stop the application, and run the import again.");

        // Last, because the snapshots replace these events.
        var deletedTo = first - 1 ?? highest;
        if (deletedTo > head.DeletedTo)
            await _writer.Delete(keys, deletedTo, _eventItems.NewDeadline()).ConfigureAwait(false);
        await VerifyRecovery(keys.Id, latest, lastEvent, highest, cancel).ConfigureAwait(false);
        return (events, snapshots);
    }

    public static DynamoPersistenceException Failed(string message) => new(PersistenceFault.ImportFailed, message);

    private static DynamoPersistenceException Differs(string what, long sequenceNr) => Failed(
        $"The {what} {sequenceNr} differs between the source and the target. If the source, the serializers or the "
        + "event adapters have changed since an earlier run, import into an unused bucket.");

    // Each batch also claims the numbers before its events, so deleted and rejected events become gaps.
    private async Task CopyEvents(EntityKeys keys, long copied, long lastEvent, long highest, CancellationToken cancel)
    {
        var limit = _writer.MaxBatchBytes(keys);
        List<byte> records = [];
        var (current, completeBytes) = (copied, 0);
        await foreach (var stored in _events.Events(keys.Id, copied, lastEvent, cancel).ConfigureAwait(false))
        {
            // The events into which an adapter has split one share its number, and must be in one batch.
            if (stored.SequenceNr != current) (current, completeBytes) = (stored.SequenceNr, records.Count);
            records.AddRange(EventRecords.Write([stored]).Span);
            if (records.Count > Math.Min(BatchBytes, limit) && completeBytes > 0)
            {
                await Append(current - 1, completeBytes).ConfigureAwait(false);
                completeBytes = 0;
            }

            if (records.Count > limit)
                throw new DynamoPersistenceException(
                    PersistenceFault.TooLarge,
                    $"The event {current} has {records.Count} bytes; at most {limit} are allowed. Raise "
                    + $"{DynamoPersistence.ConfigPath}.max-value-bytes and the nodes' "
                    + "dynamo.requests.max-value-bytes.");
        }

        if (copied < highest) await Append(highest, records.Count).ConfigureAwait(false);

        Task Append(long last, int bytes)
        {
            var batch = new EventBatch(keys, _writerId, copied + 1, last, records[..bytes].ToArray());
            records.RemoveRange(0, bytes);
            copied = last;
            return _writer.Append([batch], _eventItems.NewDeadline());
        }
    }

    // Compares both sides from the source's first event on. The target's earlier events are deleted afterwards.
    private async Task<(long Count, long? First)> VerifyEvents(EntityKeys keys, long to, CancellationToken cancel)
    {
        var source = _events.Events(keys.Id, 0, to, cancel).GetAsyncEnumerator(cancel);
        await using var disposal = source.ConfigureAwait(false);
        var hasNext = await source.MoveNextAsync().ConfigureAwait(false);
        if (!hasNext) return (0, null);
        var (count, first) = (0L, source.Current.SequenceNr);
        var head = await _writer.ReadHead(keys, _eventItems.NewDeadline()).ConfigureAwait(false);
        var copies = _reader.Read(keys, head, first - 1, long.MaxValue, skipsDeleted: false);
        await foreach (var copy in copies.SelectMany(static chunk => chunk).ConfigureAwait(false))
        {
            if (!hasNext || !IsSame(source.Current, copy)) throw Differs("event", copy.SequenceNr);
            count++;
            hasNext = await source.MoveNextAsync().ConfigureAwait(false);
        }

        return hasNext ? throw Differs("event", source.Current.SequenceNr) : (count, first);
    }

    private async Task CopySnapshot(EntityKeys keys, SelectedSnapshot snapshot)
    {
        var (metadata, serializer) = (snapshot.Metadata, _snapshotItems.Settings.Serializer);
        var payload = Payload.Of(_system, snapshot.Snapshot, serializer);
        var criteria = new SnapshotSelectionCriteria(metadata.SequenceNr, DateTime.MaxValue, metadata.SequenceNr);
        var stored = await _snapshots.Load(keys, criteria, _snapshotItems.NewDeadline()).ConfigureAwait(false);

        // A later snapshot with the same number is the target's own, and is kept.
        if (stored is null || stored.Value.Header.Timestamp < metadata.Timestamp)
        {
            await _snapshots.Save(keys, metadata, payload, _snapshotItems.NewDeadline()).ConfigureAwait(false);
            stored = await _snapshots.Load(keys, criteria, _snapshotItems.NewDeadline()).ConfigureAwait(false);
        }

        if (stored is null || !IsSame(payload, stored.Value.Payload, serializer))
            throw Differs("snapshot", metadata.SequenceNr);
    }

    // Recovers the entity through the plugins of both sides, as the application does.
    private async Task VerifyRecovery(
        string id, SelectedSnapshot? snapshot, long lastEvent, long highest, CancellationToken cancel)
    {
        var after = snapshot?.Metadata.SequenceNr ?? 0;
        var offered = await _target.Snapshot(id, long.MaxValue, cancel).ConfigureAwait(false);
        if (offered?.Metadata.SequenceNr != snapshot?.Metadata.SequenceNr
            || !Payload.Comparer(_system, _snapshotItems.Settings.Serializer)
                .Equals(offered?.Snapshot, snapshot?.Snapshot))
            throw Differs("snapshot", offered?.Metadata.SequenceNr ?? after);
        if (await _target.Highest(id, cancel).ConfigureAwait(false) != highest)
            throw Differs("highest sequence number", highest);

        var payloads = Payload.Comparer(_system, _eventItems.Settings.Serializer);
        var events = EqualityComparer<IPersistentRepresentation>.Create(
            (a, b) => a!.SequenceNr == b!.SequenceNr && payloads.Equals(a.Payload, b.Payload));
        if (!await _source.Events(id, after, lastEvent, cancel)
            .SequenceEqualAsync(_target.Events(id, after, highest, cancel), events, cancel).ConfigureAwait(false))
            throw Differs("replay from the event", after + 1);
    }

    private bool IsSame(StoredEvent source, StoredEvent copy) =>
        (source.SequenceNr, source.Timestamp, source.Manifest) == (copy.SequenceNr, copy.Timestamp, copy.Manifest)
        && source.Tags.SequenceEqual(copy.Tags)
        && IsSame(source.Payload, copy.Payload, _eventItems.Settings.Serializer);

    // The copy must deserialize. If its bytes differ it is serialized again, because the process of an earlier run may
    // have ordered a hash table differently.
    private bool IsSame(Payload source, Payload copy, string? serializer)
    {
        var value = copy.ToObject(_system);
        return source.Matches(copy) || source.Matches(Payload.Of(_system, value, serializer));
    }
}
