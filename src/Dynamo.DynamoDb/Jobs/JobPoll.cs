namespace Dynamo.DynamoDb;

/// <summary>The stored state from which jobs tell what is due. A poll reads each part at most once.</summary>
/// <remarks>The parts are in different partitions, whose failure holds up only the jobs that need them.</remarks>
internal sealed class JobPoll(Catalog catalog, CancellationToken cancel)
{
    public static readonly TimeSpan Every = TimeSpan.FromSeconds(5);

    /// <summary>The number of entries above which a list is read more rarely in proportion.</summary>
    public const double EntriesPerPoll = 250;

    private Task<IReadOnlyList<TableDefinition>>? _archive;
    private Task<Dictionary<string, SweepState>>? _states;
    private Task<long?>? _generation;
    private long _archiveReadAt;

    /// <summary>The tables, except those that are being deleted.</summary>
    public List<TableDefinition> Tables { get; private set; } = [];

    public IEnumerable<TableDefinition> Serving => Tables.Where(static table => table.IsServing);

    /// <summary>The factor by which the number of tables lengthens the intervals.</summary>
    public double Factor => Math.Max(1, Tables.Count / EntriesPerPoll);

    /// <summary>The time until the next poll, before the <see cref="Factor"/>. A job may shorten it.</summary>
    public TimeSpan Next { get; set; }

    /// <summary>Whether the poll follows a change on this node.</summary>
    public bool IsWoken { get; private set; }

    /// <summary>The token that stops all steps.</summary>
    public CancellationToken Cancel => cancel;

    /// <summary>Begins the next poll, and lists the tables.</summary>
    public async Task Begin(bool isWoken)
    {
        (IsWoken, Next, _states, _generation) = (isWoken, Every, null, null);
        var archived = _archive is { IsCompletedSuccessfully: true } ? (await _archive).Count : 0;
        if (catalog.Store.Time.GetElapsedTime(_archiveReadAt) >= Every * (int)(archived / EntriesPerPoll))
            (_archive, _archiveReadAt) = (null, catalog.Store.Time.GetTimestamp());
        var forcedGroups = catalog.Losses.ForcedGroups;
        Tables = [.. (await catalog.List()).Where(static table => !table.IsDeleting)];
        catalog.Losses.OnListed(Tables, forcedGroups);
    }

    /// <summary>Returns the tables, and then the backups and the deleted tables that are still needed.</summary>
    public async Task<IEnumerable<TableDefinition>> WithArchive() =>
        Tables.Concat(await (_archive ??= catalog.ListArchive()));

    public Task<Dictionary<string, SweepState>> States() => _states ??= catalog.Store.ReadStates();

    public Task<long?> Generation() => _generation ??= catalog.Losses.TryGetGeneration().AsTask();
}
