using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>The largest item that a node has recently seen in each table, by bucket. It is thread-safe.</summary>
internal sealed class ItemSizes(TimeProvider time)
{
    private const int MaxItemBytes = 400 << 10, MaxTables = 100_000;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Maximum> _largest = new(StringComparer.Ordinal);

    /// <summary>Returns the bytes to reserve for an item that has yet to be read.</summary>
    /// <remarks>The floor bounds the error when a table of small items turns out to have large ones.</remarks>
    public int Estimate(string bucket) =>
        Math.Max(ByteBudget.Negligible, _largest.TryGetValue(bucket, out var known) ? known.Size : MaxItemBytes);

    /// <summary>Returns the size of the largest item, or 0 if none has been seen.</summary>
    public int Largest(string bucket) => _largest.GetValueOrDefault(bucket)?.Size ?? 0;

    public bool HasLargeItems(string bucket) => Largest(bucket) > ByteBudget.Negligible;

    public void Observe(string bucket, int size)
    {
        if (_largest.TryGetValue(bucket, out var known) && known.Current >= size && !HasEnded(known)) return;
        if (known is null && _largest.Count >= MaxTables) _largest.Clear();
        Record(bucket, size, time.GetTimestamp());
    }

    public void Forget(string bucket) => _largest.TryRemove(bucket, out _);

    // Only an observation ends a window, so an idle table keeps its maximum.
    private void Record(string bucket, int size, long now) => _largest.AddOrUpdate(
        bucket, new Maximum(size, 0, now),
        (_, old) => HasEnded(old) ? new(size, old.Current, now) : old with { Current = Math.Max(old.Current, size) });

    private bool HasEnded(Maximum maximum) => time.GetElapsedTime(maximum.Since) >= Window;

    private sealed record Maximum(int Current, int Previous, long Since)
    {
        public int Size => Math.Max(Current, Previous);
    }
}
