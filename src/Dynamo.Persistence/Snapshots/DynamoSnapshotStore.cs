using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace Dynamo.Persistence;

/// <summary>The snapshot store plugin. Operations on one entity run in the order of their calls.</summary>
/// <remarks>Akka's cancellation tokens are not used, because each operation has an earlier deadline.</remarks>
internal sealed class DynamoSnapshotStore : SnapshotStore
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly RecentCache<SnapshotLoad> _loads = PluginContext.Of(Context.System).SnapshotLoads;
    private readonly EntityQueue _queue = new();
    private readonly ItemStore _items;
    private readonly SnapshotItems _snapshots;
    private SnapshotMetadata? _failedSave;

    public DynamoSnapshotStore(Config config)
        : this(PluginDefaults.Apply(Context, config, DynamoPersistence.SnapshotPluginId))
    {
    }

    private DynamoSnapshotStore(PluginSettings settings)
    {
        _items = new ItemStore(_system, settings);
        _snapshots = new SnapshotItems(_items);
    }

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default) =>
        PluginHealth.Check(_items, base.CheckHealthAsync(cancellationToken), cancellationToken);

    protected override async Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        var keys = new EntityKeys(persistenceId);
        var deadline = _items.NewDeadline();
        var loaded = await _queue.Run(persistenceId, () => _snapshots.Load(keys, criteria, deadline))
            .ConfigureAwait(false);
        var selected = loaded is var (header, payload)
            ? new SelectedSnapshot(
                new SnapshotMetadata(persistenceId, header.SequenceNr, header.Timestamp), payload.ToObject(_system))
            : null;
        _loads.Store(persistenceId, new SnapshotLoad(selected?.Metadata.SequenceNr ?? 0, Selector(keys, criteria)));
        return selected;
    }

    protected override async Task SaveAsync(
        SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var keys = new EntityKeys(metadata.PersistenceId);
        var deadline = _items.NewDeadline();
        var payload = Payload.Of(_system, snapshot, _items.Settings.Serializer);
        await _queue.Run(keys.Id, () => _snapshots.Save(keys, metadata, payload, deadline)).ConfigureAwait(false);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // Akka deletes a snapshot whose save has failed. That must spare an earlier one with the same sequence number,
        // which may have replaced deleted events.
        var earliest = ReferenceEquals(metadata, _failedSave) ? metadata.Timestamp : DateTime.MinValue;
        var latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        var criteria = new SnapshotSelectionCriteria(metadata.SequenceNr, latest, metadata.SequenceNr, earliest);
        return DeleteAsync(metadata.PersistenceId, criteria, cancellationToken);
    }

    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        var deadline = _items.NewDeadline();
        return _queue.Run(persistenceId, () => _snapshots.Delete(new EntityKeys(persistenceId), criteria, deadline));
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure) _failedSave = failure.Metadata;
        return false;
    }

    // A separate method, so that the cached function does not keep the snapshot alive.
    private Func<Task<long>> Selector(EntityKeys keys, SnapshotSelectionCriteria criteria) =>
        async () => (await _snapshots.Select(keys, criteria).ConfigureAwait(false))?.SequenceNr ?? 0;
}
