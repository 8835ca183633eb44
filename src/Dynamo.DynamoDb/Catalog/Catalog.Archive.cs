using System.Text;

namespace Dynamo.DynamoDb;

// The archive holds the definitions of backups, and of deleted tables whose streams or items are still needed.
internal sealed partial class Catalog
{
    /// <summary>Returns the archived definitions of one table name or of all, by name and then by time.</summary>
    public async Task<IReadOnlyList<TableDefinition>> ListArchive(string? name = null)
    {
        var range = name is null ? SortRange.All : SortRange.WithPrefix(Encoding.UTF8.GetBytes(name + " "));
        var rows = await ReadRange(ArchiveEntry.KeyOf("", ""), range, int.MaxValue).ConfigureAwait(false);
        return [.. rows.Select(row => Decode(row.Found).Table)];
    }

    /// <summary>
    /// Returns all tables, and then all archived definitions. A table that is moving appears at least once.
    /// </summary>
    public async Task<List<TableDefinition>> ListAll() =>
        [.. await List().ConfigureAwait(false), .. await ListArchive().ConfigureAwait(false)];

    /// <summary>
    /// Returns the table with a name, if there is one, and then its archived definitions, latest first.
    /// </summary>
    public async Task<List<TableDefinition>> ListAll(string name)
    {
        var table = await Read(name).ConfigureAwait(false);
        var archived = await ListArchive(name).ConfigureAwait(false);
        var isMoved = table is null || archived.Any(entry => entry.Id == table.Id);
        return [.. isMoved ? [] : new[] { table! }, .. archived.OrderByDescending(static t => t.Archived!.CreatedAt)];
    }

    /// <summary>Returns the current definition under the same key, or null if that is gone or has another id.</summary>
    public async Task<TableDefinition?> Reread(TableDefinition table) =>
        await ReadEntry(table.StoredKey).ConfigureAwait(false) is { } entry && entry.Table.Id == table.Id
            ? entry.Table
            : null;

    /// <summary>Returns the definition that is stored under a key, or null.</summary>
    public async Task<TableDefinition?> Read(Key key) => (await ReadEntry(key).ConfigureAwait(false))?.Table;

    /// <summary>
    /// Changes a definition under its key, and returns the result; null if it is gone or has another id.
    /// </summary>
    public async Task<TableDefinition?> TryChange(TableDefinition table, Func<TableDefinition, TableDefinition> change)
    {
        var isSame = false;
        var changed = await TryUpdate(table.StoredKey, current =>
        {
            isSame = current.Id == table.Id;
            return isSame ? change(current) : current;
        }).ConfigureAwait(false);
        return isSame ? changed : null;
    }

    /// <summary>Stores an archived definition, or returns false if its key is taken.</summary>
    public Task<bool> AddToArchive(TableDefinition archived) =>
        TryWrite(archived.StoredKey, null, TableCodec.Encode(archived));

    /// <summary>Removes an archived definition that nothing needs any more, and has its items purged.</summary>
    public async Task RemoveFromArchive(TableDefinition archived)
    {
        if (await ReadEntry(archived.StoredKey).ConfigureAwait(false) is not { Table.KeepsItems: false } entry) return;
        await ListForPurging(entry.Table.Id).ConfigureAwait(false);
        await TryWrite(archived.StoredKey, entry.Found, null).ConfigureAwait(false);
    }

    // A stream ends after the table's last write, and stays readable. So do the items, if a restore may need them.
    // The move is a transaction, or a node that has paused could add the entry again after its items were purged.
    private async Task<bool> TryMoveToArchive(Entry deleting)
    {
        var table = deleting.Table;
        var log = new TableLog(Store, table);
        var extent = await log.Drain().ConfigureAwait(false);
        var statistics = await Store.TryReadStatistics(table).ConfigureAwait(false);
        var now = extent.Time == 0 ? _clock.GetUtcNow() : TableLog.TimeOf(extent);
        var entry = new ArchiveEntry(
            ArchiveEntry.IdOf(table.CreatedAt, table.Id), $"{table.Name}$DeletedTableBackup", now, table.Id)
        {
            IsDeletedTable = true,
            ItemCount = statistics?.ItemCount ?? 0,
            SizeBytes = statistics?.SizeBytes ?? 0,
            Generation = extent.Generation,
            StreamViewType = table.History!.EnabledStream()?.ViewType,
        };

        // An operator tells the tables of one name apart by their sizes. The sweep counts a large one later.
        if (table.History.RecoveryDays > 0
            && await ItemTally.TryReadBriefly(Store, table.Bucket).ConfigureAwait(false) is { } items)
        {
            if ((await log.ReadExtent().ConfigureAwait(false)).Generation != extent.Generation) return false;
            entry = items.ApplyTo(entry) with { LogPages = TableLog.PagesOf(extent) };
        }

        var archived = table with
        {
            IsDeleting = false,
            Archived = entry,
            Replicas = null,
            History = table.History.WithoutStream(now, extent.Ends.Select(static end => end.Page)),
        };
        var remove = new TransactionAction(table.StoredKey, ActionKind.Delete, WriteCondition.Unchanged)
        {
            Context = deleting.Found.Context,
        };
        var add = new TransactionAction(archived.StoredKey, ActionKind.Put, Value: TableCodec.Encode(archived));
        var outcome = await _node.Execute(new CommitRequest([remove, add]) { MayWriteTables = true })
            .ConfigureAwait(false);

        // Two nodes that cancel each other must drift apart.
        if (outcome is Canceled)
            await Task.Delay(TypePollInterval * TableRuntime.NextDouble(), _clock).ConfigureAwait(false);
        return outcome is Committed or Canceled ? outcome is Committed : throw ApiException.From(outcome);
    }
}
