using System.Globalization;
using System.Text;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Bench.Scenarios.Large;

/// <summary>Reads and writes the items in the stores of stopped nodes.</summary>
/// <remarks>
/// A new row is a copy of one that the cluster has written in the same partition, with another name of the same length.
/// It therefore has the format, the ballots and the versions of the build under test.
/// </remarks>
internal sealed class StoppedStores(IEnumerable<string> folders) : IDisposable
{
    /// <summary>The lowest item number. All numbers have ten digits, so their order is that of the keys.</summary>
    public const int FirstItem = 1_000_000_000;

    private const int NameBytes = 11, BatchBytes = 4 << 20, PageRows = 5_000;

    private readonly SqliteEngine[] _stores =
    [
        .. folders.Select(static folder => SqliteEngine.Open(
            new SqliteOptions { Folder = folder, Sync = SyncMode.Process, RedoLogBytes = 0, RowCacheBytes = 0 })),
    ];

    /// <summary>Adds items to every store. Their numbers must ascend.</summary>
    public async Task Fill(IEnumerable<int> items, int partitions, CancellationToken cancel)
    {
        var (model, written) = (FirstRow().Key, Task.CompletedTask);
        foreach (var group in items.GroupBy(item => PartitionId.Of(KeyLike(model, item).Position, partitions)))
        {
            if (ItemsOf(_stores[0], group.Key).FirstOrDefault() is not ({ } key, { } row))
                throw new BenchException($"The sample has no item in {group.Key}; raise --warm-up.");
            foreach (var batch in group.Chunk((int)(BatchBytes / (row.Record.BodyBytes + 400))))
            {
                StoreChange[] changes = [.. batch.Select(item => Copy(group.Key, key, row, item))];
                await written.WaitAsync(cancel);
                written = Write(changes);
            }
        }

        await written;
    }

    /// <summary>Reads all rows, and throws unless each item has three readable copies.</summary>
    public void Verify(List<int> items, int valueBytes)
    {
        var copies = new int[items.Count];
        Parallel.ForEach(_stores, store =>
        {
            foreach (var (key, row) in store.Partitions().SelectMany(partition => ItemsOf(store, partition)))
                if (items.BinarySearch(NumberOf(key)) is >= 0 and var index && row.Record.BodyBytes >= valueBytes)
                    Interlocked.Increment(ref copies[index]);
        });
        if (copies.Count(static count => count < LargeCluster.Copies) is > 0 and var lacking)
            throw new BenchException($"{lacking} items have fewer than {LargeCluster.Copies} copies.");
    }

    public void Dispose() => Parallel.ForEach(_stores, static store => store.Dispose());

    private (Key Key, StoredRecord Stored) FirstRow() =>
        _stores[0].Partitions().SelectMany(partition => ItemsOf(_stores[0], partition)).First();

    private static IEnumerable<(Key Key, StoredRecord Stored)> ItemsOf(SqliteEngine store, PartitionId partition)
    {
        for (Key? after = null; store.Scan(partition, after, PageRows) is [.., var last] page; after = last.Key)
            foreach (var row in page)
                if (NumberOf(row.Key) >= FirstItem && !row.Stored.Record.IsDeleted) yield return row;
    }

    private static int NumberOf(Key key) => key.PartitionKey is [(byte)'k', .. var digits]
        && int.TryParse(digits, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static Key KeyLike(Key model, int item) =>
        Key.TryRead(model.BucketUtf8, [.. Encoding.ASCII.GetBytes($"k{item}"), .. model.Name[NameBytes..]], out var key)
            ? key
            : throw new BenchException($"{model} is not the key of an item.");

    private static StoreChange.PutRecord Copy(PartitionId partition, Key model, StoredRecord row, int item)
    {
        var (key, version) = (KeyLike(model, item), row.Record.Siblings[0]);
        if (!key.IsSorted) return new(partition, key, row);

        // A table's item contains its key.
        var body = version.Value!.Body.ToArray();
        key.Name[..NameBytes].CopyTo(body.AsSpan(body.AsSpan().IndexOf(model.Name[..NameBytes])));
        var value = new Value { Body = body, ContentType = version.Value.ContentType };
        return Record.TryCreate(row.Record.Clock, [version with { Value = value }], out var record)
            ? new(partition, key, row with { Record = record })
            : throw new BenchException($"The record of {model} cannot be copied.");
    }

    private Task Write(StoreChange[] changes) => Task.WhenAll(_stores.Select(async store =>
    {
        var done = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Enqueue(changes, done.SetResult);
        if ((await done.Task).Error is { } error) throw new BenchException(error);
    }));
}
