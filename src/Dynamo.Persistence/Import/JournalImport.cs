using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;

namespace Dynamo.Persistence;

/// <summary>A verified copy of persistent actors from other Akka.Persistence plugins into Dynamo.</summary>
/// <remarks>
/// It keeps sequence numbers, timestamps, tags, deletions, snapshots and the order of events across entities, and only
/// reads the source. Running it again resumes it. The entities must not run on Dynamo until it has succeeded.
/// </remarks>
public sealed class JournalImport
{
    private const int ParallelEntities = 8;

    private readonly string? _targetJournal, _targetSnapshotStore;

    /// <summary>The plugin ID of the source's journal, such as <c>akka.persistence.journal.sql</c>.</summary>
    public required string SourceJournal { get; init; }

    /// <summary>The plugin ID of the source's snapshot store, or null if the entities have no snapshots.</summary>
    public required string? SourceSnapshotStore { get; init; }

    /// <summary>The source's read journal, which supplies the tags and the order across entities.</summary>
    /// <remarks>If it is null, the source's tags are not copied, and timestamps determine the order.</remarks>
    public required ICurrentEventsByPersistenceIdQuery? SourceReadJournal { get; init; }

    /// <summary>The plugin ID of the Dynamo journal to write.</summary>
    /// <remarks>
    /// Unless it is set, the import uses the actor system's default plugin if that is a Dynamo plugin, or else the only
    /// Dynamo plugin. It fails if the choice is ambiguous, as when only one of the targets names another plugin.
    /// </remarks>
    public string TargetJournal
    {
        get => _targetJournal ?? DynamoPersistence.JournalPluginId;
        init => _targetJournal = value;
    }

    /// <summary>The plugin ID of the Dynamo snapshot store to write.</summary>
    /// <inheritdoc cref="TargetJournal" path="/remarks"/>
    public string TargetSnapshotStore
    {
        get => _targetSnapshotStore ?? DynamoPersistence.SnapshotPluginId;
        init => _targetSnapshotStore = value;
    }

    /// <summary>Copies what the target lacks, and verifies that each entity recovers the same on both sides.</summary>
    /// <param name="system">An actor system with both sides' plugins, serializers and event adapters.</param>
    /// <param name="persistenceIds">
    /// The entities. A read journal's <c>CurrentPersistenceIds</c> may omit those whose events are all deleted.
    /// </param>
    /// <param name="cancellationToken">Stops the import, which can be resumed later.</param>
    /// <exception cref="DynamoPersistenceException">An entity could not be copied, or differs afterwards.</exception>
    /// <exception cref="ConfigurationException">A target is ambiguous, or is not a Dynamo plugin.</exception>
    public async Task<JournalImportResult> RunAsync(
        ActorSystem system, IEnumerable<string> persistenceIds, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(persistenceIds);
        var targets = ImportTargets.Of(system.Settings.Config, this, _targetJournal, _targetSnapshotStore);
        var ids = persistenceIds.Distinct().ToList();
        var run = await ImportRun.Begin(new ItemStore(system, PluginSettings.Of(system, targets.Journal)))
            .ConfigureAwait(false);
        var importer = new EntityImporter((ExtendedActorSystem)system, this, targets, run);
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = ParallelEntities,
            CancellationToken = cancellationToken,
        };
        long entities = 0, events = 0, snapshots = 0;
        await Parallel.ForEachAsync(ids, parallel, async (id, cancel) =>
        {
            try
            {
                var verified = await importer.Import(new EntityKeys(id), cancel).ConfigureAwait(false);
                Interlocked.Increment(ref entities);
                Interlocked.Add(ref events, verified.Events);
                Interlocked.Add(ref snapshots, verified.Snapshots);
            }
            catch (Exception fault) when (!cancel.IsCancellationRequested)
            {
                // The source's plugins, the serializers and the adapters can throw anything.
                throw new DynamoPersistenceException(
                    (fault as DynamoPersistenceException)?.Fault ?? PersistenceFault.ImportFailed,
                    $"'{id}' could not be imported. {fault.Message}", fault);
            }
        }).ConfigureAwait(false);
        await run.Finish(ids.Select(static id => new EntityKeys(id).Head), cancellationToken).ConfigureAwait(false);
        return new JournalImportResult(entities, events, snapshots);
    }
}

/// <summary>The totals that a <see cref="JournalImport"/> has verified, including those of earlier runs.</summary>
public sealed class JournalImportResult
{
    internal JournalImportResult(long entities, long events, long snapshots) =>
        (Entities, Events, Snapshots) = (entities, events, snapshots);

    /// <summary>The number of persistence IDs.</summary>
    public long Entities { get; }

    /// <summary>The number of events that are not deleted.</summary>
    public long Events { get; }

    /// <summary>The number of snapshots.</summary>
    public long Snapshots { get; }
}
