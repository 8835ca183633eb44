using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The part of an import that concerns the log: it reserves all events, and logs them at the end.</summary>
/// <remarks>
/// An item marks each unfinished run. The next run may be given other IDs, so if it finds such an item, it searches the
/// whole bucket for reservations.
/// </remarks>
internal sealed class ImportRun
{
    private const string Prefix = "import-";

    private readonly string _key = SortedKey.Of(LogMarker.Partition, $"{Prefix}{Guid.NewGuid():N}");
    private readonly JournalLog _log;
    private readonly NotePages? _pages;

    private ImportRun(ItemStore items, JournalLog log, NotePages? pages, long page)
    {
        (Items, _log, _pages) = (items, log, pages);
        Reader = new EventReader(items);
        Writer = new EventWriter(items, Reader, log) { Import = (pages?.Id ?? 0, page) };
    }

    public ItemStore Items { get; }

    public EventReader Reader { get; }

    public EventWriter Writer { get; }

    public static async Task<ImportRun> Begin(ItemStore items)
    {
        var log = new JournalLog(items);
        // Tells the backfill of any later log to keep the order.
        await items.Create(NoteList.Key, NoteList.Placeholder(), items.NewDeadline()).ConfigureAwait(false);
        if (await log.Open(items.NewDeadline()).ConfigureAwait(false) is not { } marker)
            return new ImportRun(items, log, pages: null, page: 0);
        var pages = new NotePages(items, log, marker);
        var run = new ImportRun(items, log, pages, (await pages.ReadRange(drains: false).ConfigureAwait(false)).End);
        await items.Create(run._key, NoteList.Placeholder(), items.NewDeadline()).ConfigureAwait(false);
        return run;
    }

    public static ValueTask<bool> IsAnyUnfinished(ItemStore items) => Unfinished(items).AnyAsync();

    /// <summary>Reserves an entity's events that an earlier run has copied while this log did not exist.</summary>
    public Task Reserve(EntityKeys keys, Head head) => Writer.Import is (not 0 and var log, var page) && !head.IsIn(log)
        ? Writer.Reserve(keys, log, page)
        : Task.CompletedTask;

    /// <summary>Logs the events of the entities with the given heads, and those that failed runs have left.</summary>
    /// <exception cref="DynamoPersistenceException">The bucket's log has changed since the run began.</exception>
    public async Task Finish(IEnumerable<string> headKeys, CancellationToken cancel)
    {
        if ((await _log.Open(Items.NewDeadline()).ConfigureAwait(false))?.Log != _pages?.Id)
            throw new DynamoPersistenceException(
                PersistenceFault.ImportFailed,
                "The bucket's log was started or replaced during the import, so it may not have the source's order. "
                + $"Stop the applications, delete the key {LogMarker.Key}, and run the import again.");
        var runs = await Unfinished(Items).ToListAsync(cancel).ConfigureAwait(false);
        if (_pages is not null)
        {
            if (runs.Exists(run => run.Key != _key)) headKeys = await Reader.ListHeads().ConfigureAwait(false);
            await new OrderedBackfill(Items, Reader, Writer, _pages).Run(headKeys, cancel).ConfigureAwait(false);
        }

        await Items.DeleteAll(runs.ToAsyncEnumerable()).ConfigureAwait(false);
    }

    private static IAsyncEnumerable<Item> Unfinished(ItemStore items) =>
        items.ReadRange(new RangeQuery(LogMarker.Partition) { From = Prefix, To = Prefix + 'g' });
}
