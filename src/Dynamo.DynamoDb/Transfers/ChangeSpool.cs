using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The cuts of an incremental export's two times, and the next page of the log to read.</summary>
internal sealed record ChangeCursor(long[] StartCuts, long[] EndCuts, int Shard, long Page);

/// <summary>Groups an incremental export's changes by key in its hidden backup, in bounded memory.</summary>
/// <remarks>
/// An item's state at a time is the old image of the first change that a restore to that time would undo, or else the
/// new image of its last change. Each batch of pages adds its candidates for these as rows, which a scan returns
/// together and in the order of the log. Repeating a batch is harmless.
/// </remarks>
internal sealed class ChangeSpool(TransferAttempt attempt, TableDefinition backup)
{
    private const char UndoneAtStart = 's', UndoneAtEnd = 'e', Kept = 'k';
    private const int MaxBufferedBytes = 32 << 20;

    private readonly Dictionary<(string Item, char Role), (string Position, Value Image)> _rows = [];
    private long _bytes;

    private DynamoDbService Service => attempt.Service;

    private CopyJob Job => backup.Filling!;

    /// <summary>Combines the rows of each item.</summary>
    public static async IAsyncEnumerable<ExportedItem> Merge(IAsyncEnumerable<ExportedItem> rows)
    {
        var (images, time) = (new Dictionary<char, Item?>(), 0L);
        ExportedItem? last = null;
        await foreach (var row in rows)
        {
            if (last is not null && !ItemOf(last.Last).SequenceEqual(ItemOf(row.Last)))
            {
                yield return Merged();
                images.Clear();
            }

            last = row;
            var parts = Encoding.ASCII.GetString(row.Last.SortKey).Split(' ');
            var role = parts[0][0];
            if (role == Kept) time = long.Parse(parts[^1], CultureInfo.InvariantCulture);
            if (role == Kept || !images.ContainsKey(role)) images[role] = row.New!.IsEmpty ? null : row.New;
        }

        if (last is not null) yield return Merged();

        ExportedItem Merged() => new(last!.Last, State(UndoneAtEnd), State(UndoneAtStart), time);

        Item? State(char role) => images.TryGetValue(role, out var old) ? old : images[Kept];

        static ReadOnlySpan<byte> ItemOf(Key key) => key.Name[..^key.SortKey.Length];
    }

    /// <summary>Writes the rows, and releases the table's log.</summary>
    public async Task Fill()
    {
        if (attempt.Record.Changes?.Shard != Job.From!.After.Length) await WriteRows();
        await Service.Catalog.TryChange(backup, static filled => filled with { Filling = null });
        await CopySource.Release(Service.Catalog, Job);
    }

    private async Task WriteRows()
    {
        var (source, since) = (await ReadSource(), attempt.Record.Since!);
        var (start, end) = (UndoOf(source, since), UndoOf(source, Job));
        var cursor = attempt.Record.Changes ?? new ChangeCursor(
            await start.FindCuts(), await end.FindCuts(), 0, 0);

        // All attempts must select the same changes.
        await Flush(cursor);
        var isUndoneAtStart = await start.Select(cursor.StartCuts);
        var isUndoneAtEnd = await end.Select(cursor.EndCuts);
        for (; cursor.Shard < cursor.EndCuts.Length; cursor = cursor with { Shard = cursor.Shard + 1, Page = 0 })
        {
            var shard = cursor.Shard;
            var first = Math.Max(cursor.Page, Math.Min(since.From!.Before[shard].Page, Job.From!.Before[shard].Page));
            var pages = end.Read(shard, first, Math.Max(cursor.StartCuts[shard], cursor.EndCuts[shard]));
            await foreach (var (number, page) in pages)
            {
                foreach (var (index, entry) in page.Entries.Index().Where(static it => it.Item.Change.HasImages))
                {
                    Add(entry, $"{number:x16}{index:x8} {entry.Change.Time}",
                        isUndoneAtStart(shard, number, page, entry), isUndoneAtEnd(shard, number, page, entry));
                }

                if (_bytes >= MaxBufferedBytes || _rows.Count >= 4 * Service.Store.Limits.SmallTableItems)
                    await Flush(cursor with { Page = number + 1 });
            }
        }

        await ReadSource();
        await Flush(cursor);
    }

    private LogUndo UndoOf(TableDefinition source, CopyJob job) =>
        new(Service.Histories.LogOf(source), source, job, attempt.Retry, attempt.EndPage);

    private async Task<TableDefinition> ReadSource() =>
        await attempt.Retry(() => CopySource.Find(Service.Catalog, Job)) is { } source
        && source.Holds.Any(hold => hold.Id == Job.Id)
        && (source.History?.Log, source.History?.Epoch) == (Job.From!.Log, Job.From.Epoch)
            ? source
            : throw attempt.Abandoned();

    private void Add(LogEntry entry, string position, bool isUndoneAtStart, bool isUndoneAtEnd)
    {
        var item = Convert.ToHexString(SHA256.HashData(entry.Name.Span));
        if (isUndoneAtStart) Put(UndoneAtStart, entry.Change.Old);
        if (isUndoneAtEnd) Put(UndoneAtEnd, entry.Change.Old);
        if (!isUndoneAtStart || !isUndoneAtEnd) Put(Kept, entry.Change.New);

        // An item without attributes stands for a missing one.
        void Put(char role, Value? value)
        {
            if (_rows.TryGetValue((item, role), out var earlier) && role != Kept) return;
            var image = StoredItem.ImageOf((value is null ? null : StoredItem.Decode(value)) ?? Item.Empty);
            _bytes += image.Body.Length - (earlier.Image?.Body.Length ?? 0);
            _rows[(item, role)] = (position, image);
        }
    }

    private async Task Flush(ChangeCursor reached)
    {
        var writer = new ItemBatches(Service.Store, backup with { Indexes = [], TimeToLive = null }, attempt.Retry);
        foreach (var ((item, role), (position, image)) in _rows)
            writer.Add(Key.OfSorted(TableType.Name, backup.Id, item, $"{role} {position}"), image);
        await attempt.Flush(writer);
        _rows.Clear();
        _bytes = 0;
        await attempt.Save(attempt.Record with { Changes = reached });
    }
}
