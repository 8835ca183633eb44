using System.Collections.Concurrent;
using System.Collections.Immutable;
using Dynamo.Telemetry;
using static Dynamo.DynamoDb.ApiException;

namespace Dynamo.DynamoDb;

/// <summary>The source of a node's <see cref="TableDirectory"/>. It needs no DynamoDB port.</summary>
internal static class TableSummaries
{
    /// <summary>Makes a node's telemetry read its tables and its health through a port.</summary>
    public static void Attach(NodeTelemetry telemetry, INodePort node, string region)
    {
        var catalog = new Catalog(node, telemetry.Time) { Region = region };
        var images = new ImageNeed(node, telemetry.Time);
        telemetry.Tables.Source = withHistories => Read(catalog, withHistories, images);
        NodeHealth.Attach(telemetry, node);
    }

    private static async Task<OffsiteSummary?> ReadOffsite(TableStore store, IEnumerable<TableDefinition> tables)
    {
        var location = store.Node.TableApi()?.OffsiteLocation;
        try
        {
            return await OffsiteState.Summarize(store, location, tables).ConfigureAwait(false);
        }
        catch (ApiException error)
        {
            return location is null ? null : new(location, store.Time.GetUtcNow()) { Error = error.Message };
        }
    }

    // Everything but the definitions can be in other partitions, whose failure must not hide the tables.
    public static async Task<TableListing> Read(Catalog catalog, bool withHistories, ImageNeed? images = null)
    {
        try
        {
            var all = await catalog.List().ConfigureAwait(false);
            var histories = withHistories ? OrNull(ReadHistories(catalog, all)) : null;
            var archive = withHistories ? OrNull(catalog.ListArchive()) : null;
            var offsite = ReadOffsite(catalog.Store, all);
            var tasks = TaskSummaries.Read(catalog.Store, all);
            var triggers = ReadTriggers(catalog.Store, all, archive);
            var states = all.Count == 0 ? null : await OrNull(catalog.Store.ReadStates()).ConfigureAwait(false);
            var replication = await ReadReplication(catalog.Store, all).ConfigureAwait(false);
            var summaries = all.Select(table => Summarize(table, states, replication.GetValueOrDefault(table.Id)));
            var backups = await offsite.ConfigureAwait(false);
            var archived = archive is null ? [] : await archive.ConfigureAwait(false);
            var running = await tasks.ConfigureAwait(false);
            return new TableListing([.. summaries])
            {
                Offsite = images is null ? backups : await images.AddTo(backups).ConfigureAwait(false),
                Tasks = archived is null ? running.Add(TaskSummaries.Unknown("The backups cannot be read.")) : running,
                Triggers = await triggers.ConfigureAwait(false),
                DamagedBackups = DamagedIn(archived ?? []),
                Histories = histories is null ? null : await histories.ConfigureAwait(false),
            };
        }
        catch (ApiException error)
        {
            return new TableListing([], error.Message);
        }
    }

    private static async Task<ImmutableSortedDictionary<string, HistorySummary>> ReadHistories(
        Catalog catalog, IEnumerable<TableDefinition> tables)
    {
        var sizes = await Histories.ReadSizes(catalog, tables).ConfigureAwait(false);
        return sizes.Where(static size => size.LogBytes + size.BackupBytes > 0).ToImmutableSortedDictionary(
            static size => size.Table, static size => new HistorySummary(size.LogBytes, size.BackupBytes),
            StringComparer.Ordinal);
    }

    private static async Task<ImmutableArray<TriggerSummary>> ReadTriggers(
        TableStore store, IEnumerable<TableDefinition> tables, Task<IReadOnlyList<TableDefinition>?>? archive)
    {
        var archived = archive is null ? null : await TableRuntime.Join(archive).ConfigureAwait(false);
        var triggers = await TriggerStatus.Read(store, tables.Concat(archived ?? [])).ConfigureAwait(false);

        // A node without a port and without targets can lead a trigger too, and must then report what it lacks.
        if (!triggers.IsEmpty) (store.Node.TableApi() as DynamoDbServer)?.StartSweep();
        return triggers;
    }

    private static ImmutableArray<DamagedBackup> DamagedIn(IEnumerable<TableDefinition> archive) =>
    [
        .. from backup in archive
           where backup is { IsBackup: true, Archived.Damage: not null }
           select new DamagedBackup(backup.Name, backup.Archived!.Name, backup.BackupArn, backup.Archived.Damage!),
    ];

    // The tables are read concurrently, because an idle one may wait for an exchange with its peers.
    private static async Task<ConcurrentDictionary<string, ReplicationSummary?>> ReadReplication(
        TableStore store, IEnumerable<TableDefinition> tables)
    {
        ConcurrentDictionary<string, ReplicationSummary?> summaries = [];
        await TableStore.ForEach(tables.Where(static table => table.Replicas is not null), Add, default)
            .ConfigureAwait(false);
        return summaries;

        async Task Add(TableDefinition table) =>
            summaries[table.Id] =
                await ReplicaStatus.Summarize(store, table, store.Time.GetUtcNow()).ConfigureAwait(false);
    }

    private static TableSummary Summarize(
        TableDefinition table, Dictionary<string, SweepState>? states, ReplicationSummary? replication)
    {
        var statistics = states?.GetValueOrDefault(table.Id, SweepState.Initial).Statistics;
        return new TableSummary(
            table.Name, table.Id, table.Status, [.. table.Keys.Select(static key => key.Name)], statistics?.ItemCount,
            statistics?.SizeBytes, table.TimeToLive?.Attribute,
            [.. table.Indexes.Select(index => new IndexSummary(index.Name, index.IsLocal, index.IsBackfilling)
            {
                Kind = index.IsLocal ? null : index.Kind,
                HotKeyShare = index.IsLocal ? null : statistics?.HotKeyShareOf(index),
            })])
        {
            Arn = table.Arn,
            KmsKey = table.Settings.KmsKey,
            HasStream = table.History?.Streams is [.., { Ends.IsEmpty: true }],
            HasRecovery = table.History?.RecoveryDays > 0,
            IsDeletionProtected = table.IsDeletionProtected,
            Replication = replication,
        };
    }
}
