using Dynamo.Actors;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Node;

/// <summary>
/// Opens the storage engine that a node's configuration selects, converting the data directory if needed.
/// </summary>
internal sealed class NodeStorage(NodeConfig config) : IDisposable
{
    private const string Runtime = "akka";

    private volatile IStorageEngine? _engine;

    /// <summary>The open engine.</summary>
    public IStorageEngine Engine => _engine!;

    /// <summary>Completes with an error message if the node must stop because it can never write again.</summary>
    public Task<string> Lost { get; private set; } = new TaskCompletionSource<string>().Task;

    /// <summary>Events to log once the node's actors have started.</summary>
    public List<NodeEvent> Events { get; } = [];

    /// <summary>Claims the data directory and opens the engine.</summary>
    /// <exception cref="StorageOpenException">The directory or the engine's database cannot be used.</exception>
    public async Task Open()
    {
        if (config.Storage is not { } storage)
        {
            WarnOfIgnoredStore();
            _engine = new MemoryEngine();
            return;
        }

        DataFolder.Claim(storage.Folder, Runtime, config.Node.Self, config.Node.Founding);
        if (config.Persistence.IsSelected)
        {
            await OpenPersistence(storage, erases: false).ConfigureAwait(false);
        }
        else
        {
            if (PersistenceStartup.HoldsDataOf(storage.Folder))
                Report(
                    EventLevel.Info,
                    await PersistenceStartup.ConvertToSqlite(OptionsFor(storage)).ConfigureAwait(false));
            _engine = SqliteEngine.Open(storage);
            if (_engine is SqliteEngine { RecoverySummary: { } summary })
                Events.Add(new NodeEvent(EventLevel.Info, EventNames.StoreReplayed, "dynamo.store", summary, ("node", config.Node.Self)));
        }

        await FormerJournal.MoveInto(storage.Folder, Engine).ConfigureAwait(false);
    }

    /// <summary>Replaces the engine with an empty one.</summary>
    /// <exception cref="StorageOpenException">The directory or the engine's database cannot be used.</exception>
    public async Task Erase()
    {
        Engine.Dispose();
        if (config.Storage is not { } storage)
        {
            _engine = new MemoryEngine();
        }
        else if (config.Persistence.IsSelected)
        {
            await OpenPersistence(storage, erases: true).ConfigureAwait(false);
        }
        else
        {
            SqliteEngine.Delete(storage.Folder);
            _engine = SqliteEngine.Open(storage);
        }
    }

    /// <summary>Creates the job that takes backups of whichever engine is open.</summary>
    public BackupJob CreateBackupJob() => config is { Storage: { } storage, Persistence.IsSelected: true }
        ? AkkaPersistenceEngine.BackupsOf(() => (AkkaPersistenceEngine)Engine, storage.Folder, Runtime)
        : new BackupJob(config.Storage?.Folder, Runtime);

    public void Dispose() => _engine?.Dispose();

    private async Task OpenPersistence(SqliteOptions storage, bool erases)
    {
        var engine =
            await PersistenceStartup.Open(OptionsFor(storage), message => Report(EventLevel.Info, message), erases)
            .ConfigureAwait(false);
        (_engine, Lost) = (engine, engine.Lost);
    }

    private PersistenceOptions OptionsFor(SqliteOptions storage)
    {
        var (node, cluster) = (config.Node.Self, config.Node.Founding.ClusterId);
        return new PersistenceOptions
        {
            Storage = storage,
            Owner = $"{node} of cluster {cluster}",
            PersistenceId = config.Persistence.PersistenceId is { Length: > 0 } id ? id : $"dynamo-{cluster}-{node}",
            Hocon = config.Hocon,
            SnapshotAfterBytes = config.Persistence.SnapshotAfterBytes,
        };
    }

    private void WarnOfIgnoredStore()
    {
        if (config.Hocon.GetString("dynamo.storage.folder", "") is { Length: > 0 } folder
            && File.Exists(Path.Combine(folder, SqliteEngine.FileName)))
        {
            Report(
                EventLevel.Warning,
                $"The memory engine starts empty and ignores the store in {folder}. "
                + "To use that store, change dynamo.storage.engine.");
        }
    }

    private void Report(EventLevel level, string message) =>
        Events.Add(
            new NodeEvent(level, EventNames.StoreEngineChanged, "dynamo.store", message, ("node", config.Node.Self)));
}
