using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The largest item that a node has seen in each table, by bucket. It is thread-safe.</summary>
internal sealed class ItemSizes
{
    private const int MaxItemBytes = 400 << 10, MaxTables = 100_000;

    private readonly ConcurrentDictionary<string, int> _largest = new(StringComparer.Ordinal);

    /// <summary>Returns the bytes to reserve for an item that has yet to be read.</summary>
    /// <remarks>The floor bounds the error when a table of small items turns out to have large ones.</remarks>
    public int Estimate(string bucket) =>
        Math.Max(ByteBudget.Negligible, _largest.TryGetValue(bucket, out var size) ? size : MaxItemBytes);

    public void Observe(string bucket, int size)
    {
        if (_largest.TryGetValue(bucket, out var known) && known >= size) return;
        if (_largest.Count >= MaxTables) _largest.Clear();
        _largest.AddOrUpdate(bucket, static (_, seen) => seen, static (_, old, seen) => Math.Max(old, seen), size);
    }
}
