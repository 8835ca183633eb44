namespace Dynamo.DynamoDb;

/// <summary>Reset, expiry and fault injection, which only <c>dynamo local</c> and embedded clusters have.</summary>
/// <remarks>All nodes of a cluster share one. It is thread-safe, and its failures are API exceptions.</remarks>
internal sealed class TestControls
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly TaskSlots _turn = new(1);
    private IReadOnlyList<InitialTable> _initial = [];

    public TestHooks Hooks { get; } = new();

    public InjectedFaults Faults => Hooks.Faults;

    /// <summary>Sets the tables that a reset restores, and creates those that are missing or partly loaded.</summary>
    /// <returns>The tables that exist already, which are left as they are.</returns>
    /// <exception cref="SourceException">A partly loaded table is not among the given ones.</exception>
    public async Task<List<TableDefinition>> Initialize(DynamoDbService service, IReadOnlyList<InitialTable> tables)
    {
        List<TableDefinition> existing = [];
        await InTurn(async () =>
        {
            var startedAt = service.Time.GetTimestamp();
            await TableOperations.CreateType(service, () => service.Time.GetElapsedTime(startedAt) > StartTimeout)
                .ConfigureAwait(false);
            foreach (var table in await service.Catalog.List().ConfigureAwait(false))
            {
                if (table.IsDeleting) continue;
                if (!table.Tags.ContainsKey(InitialTable.LoadingTag)) existing.Add(table);
                else if (tables.Any(initial => initial.Definition.Name == table.Name))
                    await Delete(service, table).ConfigureAwait(false);
                else
                    throw new SourceException(
                        $"The loading of the table {table.Name} was interrupted. Initialize it from its files again.");
            }

            _initial = tables;
            var names = existing.Select(static table => table.Name);
            await Create(service, [.. tables.ExceptBy(names, static table => table.Definition.Name)])
                .ConfigureAwait(false);
        }).ConfigureAwait(false);
        return existing;
    }

    /// <summary>Removes all tables, backups and faults, and creates the initial tables again.</summary>
    public Task Reset(DynamoDbService service) => InTurn(async () =>
    {
        Faults.Clear();
        Hooks.TokenPrefix = $"{TableRuntime.NextUInt64():x16} ";
        var tables = await service.Catalog.List().ConfigureAwait(false);
        await TableStore.ForEach(tables, table => Delete(service, table), default).ConfigureAwait(false);
        foreach (var backup in await service.Catalog.ListArchive().ConfigureAwait(false))
        {
            if (backup is not { IsBackup: true, Transfer: null }) continue;
            await Run(service, "DeleteBackup", new() { ["BackupArn"] = backup.BackupArn }).ConfigureAwait(false);
        }

        await Create(service, _initial).ConfigureAwait(false);
    });

    /// <summary>Deletes the items whose TTL is before a time, as expiry would, and returns their number.</summary>
    public static async Task<int> Expire(DynamoDbService service, DateTimeOffset before)
    {
        var (expiry, count) = (new ItemExpiry(service.Store, service.Catalog), 0);
        foreach (var table in await service.Catalog.List().ConfigureAwait(false))
        {
            if (table is { IsServing: true, TimeToLive: { } ttl })
                count += await expiry.DeleteBefore(table, ttl, before).ConfigureAwait(false);
        }

        return count;
    }

    private static async Task Create(DynamoDbService service, IReadOnlyList<InitialTable> tables)
    {
        await TableStore.ForEach(tables, table => table.Create(service), default).ConfigureAwait(false);
        if (tables.Any(static table => table.Definition.TimeToLive is not null)) service.Jobs.Wake();
    }

    private static async Task Delete(DynamoDbService service, TableDefinition table)
    {
        if (table.IsDeletionProtected)
        {
            await service.Catalog.TryChange(table, static current => current with { IsDeletionProtected = false })
                .ConfigureAwait(false);
        }

        try
        {
            var deleted = await service.Catalog.Delete(table.Name).ConfigureAwait(false);
            if (deleted.Filling is { } job) await CopySource.Release(service.Catalog, job).ConfigureAwait(false);
        }
        catch (ApiException error) when (error.Code == "ResourceNotFoundException")
        {
            // A client has deleted it meanwhile.
        }
    }

    private static Task Run(DynamoDbService service, string name, System.Text.Json.Nodes.JsonObject request) =>
        service.Call(service.Operations.First(operation => operation.Name == name), request);

    private Task InTurn(Func<Task> action) => _turn.Run(action, CancellationToken.None);
}
