namespace Dynamo.DynamoDb;

/// <summary>Fills a table that is being created from the objects that were listed when its import began.</summary>
internal sealed class ImportRun(TransferAttempt attempt, TableDefinition table, ImportRequest request)
{
    public const string InvalidItems = "ItemValidationError";

    private const int MaxObjects = 50_000, ObjectsPerRow = 100, MaxListedErrors = 10;

    private static readonly TimeSpan SaveEvery = TimeSpan.FromSeconds(10);

    private readonly IObjectStore _objects = attempt.Open(new S3Headers(request.Source.Owner));
    private readonly ItemBatches _items = new(attempt.Service.Store, table, attempt.Retry);

    // The progress, including the items in the buffer.
    private TransferRecord _reached = attempt.Record;
    private long _savedAt = attempt.Service.Time.GetTimestamp();

    private TimeProvider Time => attempt.Service.Time;

    public async Task<TransferResult> Run()
    {
        if (_reached.FileList is null && await PinObjects() is { } failure) return failure;
        var objects = await attempt.Store.ReadFiles<StoredObject>(_reached);
#pragma warning disable RS0030 // The readers block while they wait for data, so they need a thread of their own.
        await Task.Factory.StartNew(
            () => Load(objects), attempt.Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
#pragma warning restore RS0030
        await Save(fraction: 1);
        Invariant.Holds(_reached.Files == objects.Count && _items.Count == 0, "An import writes all of its objects.");
        if (_reached.Errors is []) return TransferResult.Completed;
        var message = $"The files have {FileMessages.Count(_reached.Processed - _reached.Items, "error")}. "
            + (_reached.Items > 0 ? "The table has the valid items." : "No item is valid, so there is no table.")
            + $"\n{string.Join('\n', _reached.Errors)}";
        return TransferResult.Failed(InvalidItems, message) with { KeepsTable = _reached.Items > 0 };
    }

    // The store is opened at the allowed prefix, so a key prefix "team" cannot reach the objects of "team2".
    private async Task<TransferResult?> PinObjects()
    {
        var prefix = request.Source.Prefix[_reached.Location.Path.Length..].TrimStart('/');
        var objects = await _objects.List(prefix, attempt.Cancel).Take(MaxObjects + 1).ToListAsync(attempt.Cancel);
        if (objects.Count == 0)
            return TransferResult.Failed("S3NoSuchKey", $"No object starts with {_objects.Location}/{prefix}.");
        if (objects.Count > MaxObjects)
            return TransferResult.Failed("LimitExceeded", $"An import can have at most {MaxObjects} objects.");
        objects.Sort(static (one, other) => string.CompareOrdinal(one.Key, other.Key));
        foreach (var listed in objects) ObjectStoreException.RequireKey(listed.Key);
        if (await FindUnfinishedExport(objects) is { } export)
            return TransferResult.Failed(
                "S3NoSuchKey",
                $"{_objects.Location}/{export}{ExportManifest.SummaryName} is missing, so that export is incomplete.");
        _reached = _reached with { FileList = TableRuntime.NewId() };
        foreach (var (part, listed) in objects.Chunk(ObjectsPerRow).Index())
            await attempt.Store.WriteFiles(_reached, part, listed);
        await Save(fraction: 0);
        return null;
    }

    private async Task<string?> FindUnfinishedExport(List<StoredObject> objects)
    {
        var exports = from listed in objects
                      where _reached.Location.KeyOf(listed.Key).Split('/') is [.., ExportRun.Root, _, "data", _]
                      let end = listed.Key.LastIndexOf("data/", StringComparison.Ordinal)
                      where end >= 0
                      select listed.Key[..end];
        foreach (var export in exports.Distinct())
            if (await Exists(export + ExportManifest.StartedName)
                && !await Exists(export + ExportManifest.SummaryName)) return export;
        return null;

        ValueTask<bool> Exists(string key) => _objects.List(key, attempt.Cancel).AnyAsync(attempt.Cancel);
    }

    private void Load(List<StoredObject> objects)
    {
        var total = objects.Sum(static listed => (double)listed.Size);
        var done = objects.Take(_reached.Files).Sum(static listed => listed.Size);
        foreach (var listed in objects.Skip(_reached.Files))
        {
            using var reader = new ObjectReader(_objects, listed, Time, attempt.Cancel);
            var file = new ItemFile($"{_objects.Location}/{listed.Key}") { Content = reader.Content };
            var skipped = _reached.Lines;
            if (listed.Size > 0) file.Read(request.Context, Handle, attempt.Cancel).GetAwaiter().GetResult();
            else if (Path.GetExtension(listed.Key) is ".gz" or ".zst")
                Add(file.Failed(1, "The compressed object has no bytes.") with { EndsFile = true });
            done += listed.Size;
            _reached = _reached with { Files = _reached.Files + 1, Lines = 0 };

            // A compressed object can be read only from its start.
            ValueTask Handle(ItemLine line)
            {
                attempt.Cancel.ThrowIfCancellationRequested();
                if (skipped-- <= 0) Add(line);
                if (!_items.IsFull && Time.GetElapsedTime(_savedAt) < SaveEvery) return default;
                (skipped < 0 ? Save((done + reader.Position) / total) : attempt.ReadTarget()).GetAwaiter().GetResult();
                _savedAt = Time.GetTimestamp();
                return default;
            }
        }
    }

    private void Add(ItemLine line)
    {
        var error = line.Item is null ? line.Error
            : line.IsDelete || line.ChangedAt is not null ? "This is a change, not an item. Use 'dynamo import'."
            : TryAdd(line.Item);
        _reached = _reached with
        {
            Lines = _reached.Lines + 1,
            Processed = _reached.Processed + 1,
            Items = _reached.Items + (error is null ? 1 : 0),
            Bytes = _reached.Bytes + (line.Item?.Size ?? 0),

            // Invalid items must not hide a file that was read only in part.
            Errors = error is null || _reached.Errors.Length >= MaxListedErrors * (line.EndsFile ? 2 : 1)
                ? _reached.Errors
                : [.. _reached.Errors, $"{line.Place}: {FileMessages.Line(error)}"],
        };
    }

    // Returns the error that PutItem would have, or null.
    private string? TryAdd(Item item)
    {
        try
        {
            var key = table.KeyOfItem(item);
            IndexTerms.Validate(table, item);
            var value = StoredItem.Encode(table, item);
            if (value.Body.Length > attempt.Service.MaxValueBytes)
                return "The item is larger than dynamo.requests.max-value-bytes.";
            _items.Add(key, value);
            return null;
        }
        catch (ApiException invalid)
        {
            return invalid.Message;
        }
    }

    private async Task Save(double fraction)
    {
        await attempt.Flush(_items);
        await attempt.Save(_reached, fraction);
    }
}
