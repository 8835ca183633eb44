namespace Dynamo.DynamoDb;

/// <summary>A mergeable summary of the most frequent keys, which undercounts by at most 1/17 of all items.</summary>
/// <remarks>Source: Misra and Gries, Finding repeated elements (1982).</remarks>
internal sealed class FrequentKeys
{
    private const int MaxCounters = 16;

    private readonly Dictionary<uint, long> _counts = [];

    /// <summary>A lower bound on the count of the most frequent key.</summary>
    public long Highest => _counts.Values.DefaultIfEmpty().Max();

    public void Add(uint hash, long count = 1)
    {
        _counts[hash] = _counts.GetValueOrDefault(hash) + count;
        if (_counts.Count <= MaxCounters) return;
        var lowest = _counts.Values.Min();
        foreach (var key in _counts.Keys.ToArray())
            if ((_counts[key] -= lowest) == 0) _counts.Remove(key);
    }

    /// <summary>Adds the result of <see cref="Write"/>.</summary>
    public void Add(ref WireReader from)
    {
        for (var left = from.Count(MaxCounters); left > 0; left--) Add((uint)from.Number(), from.Signed());
    }

    public void Write(WireWriter to)
    {
        to.Count(_counts.Count);
        foreach (var (hash, count) in _counts)
        {
            to.Number(hash);
            to.Signed(count);
        }
    }
}
