using System.Runtime.CompilerServices;
using System.Text;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The tables of a cluster or of its backups, read as the keys in which they are stored.</summary>
internal sealed class StoredTables(ICopySource store) : ITableSource
{
    /// <summary>The tables' bucket type, as it is created in a target.</summary>
    public static readonly CopyType Type = new(TableType.Name, BackupSource.ToJson(TableType.Properties));

    /// <summary>The most keys to read at once.</summary>
    public const int PageKeys = 512;

    private const int RequestKeys = 64;

    private readonly SourceLister _lister = new(store);

    public string Name => store.Name;

    /// <summary>Returns the bucket of a table's items.</summary>
    public static CopyBucket BucketOf(TableDefinition table) => BucketNamed(table.Bucket);

    /// <summary>Returns the value in a response, or null if the key is absent or could not be read.</summary>
    public static Sibling? ValueOf(ReadResponse response) =>
        response is { Status: ReadStatus.Found, Record.Siblings: [{ IsTombstone: false } value] }
        && !StoredItem.IsMarker(value.Value) ? value : null;

    /// <summary>Returns the item in a response, or null if the key is absent or could not be read.</summary>
    /// <exception cref="CommandFailure">The value is not an item.</exception>
    public static Item? ItemOf(ReadResponse response) =>
        ValueOf(response) is { } stored ? Decode(StoredItem.Decode, stored) : null;

    public async Task<IReadOnlyList<string>> Tables(CancellationToken cancel)
    {
        if (!await HasType(cancel)) return [];

        // A running cluster cannot list a type that lacks a majority, and retrying the listing would take minutes.
        Require(await store.CheckGroups(TableType.Name, cancel));
        var names = new List<string>();
        await foreach (var keys in Keys(BucketNamed(TableType.CatalogBucket), cancel))
            names.AddRange(keys.Select(static key => Encoding.UTF8.GetString(key.SortKey)));

        // Otherwise the scan of each table reports it, and what incomplete backups do hold is still copied.
        if (names.Count == 0) Require(store.CheckCompleteness(TableType.Name, null));
        return [.. names.Order(StringComparer.Ordinal)];
    }

    public async Task<TableDefinition?> Describe(string name, CancellationToken cancel) =>
        await ReadDefinition(name, cancel) is ({ IsDeleting: false } table, _) ? table : null;

    /// <summary>Returns a definition, even of a table that is being deleted, and its version; 0 if absent.</summary>
    public async Task<(TableDefinition? Table, ulong Version)> ReadDefinition(string name, CancellationToken cancel) =>
        await HasType(cancel) && await Read(TableType.CatalogKey(name), cancel) is { } stored
            ? (Decode(TableCodec.Decode, stored), stored.Dot.Counter)
            : (null, 0);

    /// <summary>Returns whether the tables' bucket type exists.</summary>
    public async Task<bool> HasType(CancellationToken cancel) =>
        (await store.Types([], cancel)).Any(static type => type is { Name: TableType.Name, IsActive: true });

    /// <summary>Returns the table backups, and the deleted tables whose items or streams are still kept.</summary>
    public async Task<List<TableDefinition>> Archive(CancellationToken cancel)
    {
        var archived = new List<TableDefinition>();
        if (!await HasType(cancel)) return archived;
        await foreach (var keys in Keys(BucketNamed(ArchiveEntry.KeyOf("", "").Bucket), cancel))
            foreach (var key in keys)
                if (await Read(key, cancel) is { } stored) archived.Add(Decode(TableCodec.Decode, stored));
        return archived;
    }

    /// <summary>Returns whether the items under a table id are being purged.</summary>
    public async Task<bool> IsDeleted(string id, CancellationToken cancel) =>
        await Read(TableType.DeletedKey(id), cancel) is not null;

    public async IAsyncEnumerable<ItemPage> Scan(
        TableDefinition table, string? position, [EnumeratorCancellation] CancellationToken cancel)
    {
        if (store.CheckCompleteness(TableType.Name, null) is { } gap)
            yield return new ItemPage([]) { Errors = [gap.Message] };
        await foreach (var keys in Keys(BucketOf(table), cancel))
        {
            var responses = await Read(keys, cancel);
            var errors = keys.Zip(responses).Where(static read => read.Second.IsError)
                .Select(static read => $"{FormatKey(read.First)} cannot be read. {read.Second.Error}");
            yield return new ItemPage([.. keys.Zip(responses, IntactItemOf).OfType<Item>()]) { Errors = [.. errors] };
        }

        // A deleted table loses its items in the background.
        if (await Describe(table.Name, cancel) is not { } current || current.Id != table.Id)
            throw Failure($"The table was deleted in {Name} while it was being read.");
        TableSelection.RequireFilled(current);
    }

    /// <summary>Lists a bucket to its end, and then returns its keys in pages.</summary>
    public async IAsyncEnumerable<List<Key>> Keys(CopyBucket bucket, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var names = new KeySpool();
        Require(await _lister.Keys(bucket, names, cancel));
        Require(await store.CheckGroups(TableType.Name, cancel));
        foreach (var page in names.Batches(PageKeys))
        {
            var keys = new List<Key>(page.Count);
            foreach (var name in page)
            {
                Require(Key.Create(bucket.Type, bucket.Name, name, out var key));
                keys.Add(key);
            }

            yield return keys;
        }
    }

    /// <summary>Reads keys, and returns the results in the same order.</summary>
    public async Task<ReadResponse[]> Read(IEnumerable<Key> keys, CancellationToken cancel)
    {
        // A node reads only a few keys of one request at a time.
        var parts = await Task.WhenAll(
            keys.Select(ReadRequest.Of).Chunk(RequestKeys).Select(part => store.ReadWithRetries(part, 1, cancel)));
        return [.. parts.SelectMany(static part => part)];
    }

    private static CopyBucket BucketNamed(string encoded) => new(TableType.Name, TypedBucket.BucketOf(encoded), null);

    private static string FormatKey(Key key) => TerminalText.Escape(KeyText.Of(key.UserName.ToArray()));

    private static Item? IntactItemOf(Key key, ReadResponse response) => ValueOf(response) is not { } stored ? null
        : StoredItem.TryDecode(stored.Value) ?? throw Failure(
            $"The item {FormatKey(key)} is damaged, or has an unknown format.");

    private static void Require(DynamoError? error)
    {
        if (error is not null) throw Failure(error.Message);
    }

    private static T Decode<T>(Func<Value, T> decode, Sibling stored)
    {
        try
        {
            return decode(stored.Value!);
        }
        catch (Exception error) when (error is InvalidDataException or ApiException)
        {
            throw Failure(error.Message);
        }
    }

    private async Task<Sibling?> Read(Key key, CancellationToken cancel) => (await Read([key], cancel))[0] switch
    {
        { IsError: true } failed =>
            throw Failure($"The catalog cannot be read in {Name}. {failed.Error}"),
        var response => ValueOf(response),
    };
}
