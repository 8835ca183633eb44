using System.Text;
using Dynamo.Core;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation;

/// <summary>The keys of the transactions profile, by their names in the history.</summary>
internal sealed class TransactionKeys
{
    /// <summary>The accounts, between which clients transfer money.</summary>
    public static readonly string[] Accounts = ["a0", "a1", "a2", "a3"];

    /// <summary>Keys that clients change on the condition that the other one is unchanged, which invites write skew.</summary>
    public static readonly string[] Pair = ["x", "y"];

    /// <summary>The sort keys of one partition key, in order. Some are prefixes of others.</summary>
    public static readonly string[] Items = ["i", "i0", "i00", "i1", "i2"];

    private const string Neighbor = "neighbor";
    private readonly Dictionary<string, Key> _keys = [];

    public TransactionKeys(Ring ring, Prng random)
    {
        // Each run spreads the keys differently over the groups.
        var bucket = $"bank{random.Below(1_000)}";
        foreach (var name in Accounts.Concat(Pair)) _keys.Add(name, Key.Of(ConsistentWorkload.BucketType, bucket, name));
        foreach (var item in Items) _keys.Add(item, Item("p", item));

        // The row of this key follows the items in their group, and no range read may return it.
        _keys.Add(Neighbor, Enumerable.Range(0, int.MaxValue).Select(i => Item($"p{i}", "i3"))
            .First(key => ring.PartitionOf(key) == ring.PartitionOf(this[Items[0]])));

        Key Item(string partitionKey, string sortKey) =>
            Key.OfSorted(ConsistentWorkload.BucketType, bucket, partitionKey, sortKey);
    }

    public static string[] All { get; } = [.. Accounts, .. Pair, .. Items, Neighbor];

    public Key this[string name] => _keys[name];

    public string NameOf(Key key) => _keys.FirstOrDefault(pair => pair.Value.Equals(key)).Key ?? key.ToString();

    /// <summary>Returns the sort keys to request for a range. A bound at either end of the items is left open.</summary>
    public static SortRange RangeOf(RangeBounds range) => new(
        range.From == Items[0] ? default : Encoding.UTF8.GetBytes(range.From),
        range.To == Items[^1] ? (ReadOnlyMemory<byte>?)null : SortRange.Successor(Encoding.UTF8.GetBytes(range.To)),
        range.IsDescending);
}
