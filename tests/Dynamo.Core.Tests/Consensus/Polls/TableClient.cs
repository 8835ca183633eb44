using System.Text;

namespace Dynamo.Core.Tests;

/// <summary>Uses a sorted bucket as the DynamoDB API does a table. An item is "name=term:payload".</summary>
internal sealed class TableClient(ConsistentCluster c, string name = "b")
{
    public string Bucket { get; } = SortedBucket.Name(ConsistentCluster.Type, name);

    public static Value ValueOf(string term, string payload = "") =>
        IndexedValue.Create([Encoding.UTF8.GetBytes(term)], Encoding.UTF8.GetBytes($"{term}:{payload}"));

    public static string Show(Key key, Value value) =>
        $"{key.NameText}={Encoding.UTF8.GetString(IndexedValue.PayloadOf(value).Span)}";

    public Key KeyOf(int number) => Key.OfSorted(ConsistentCluster.Type, name, $"k{number:000}", "");

    public bool TryPut(NodeId at, Key key, Value? value) =>
        c.Cluster.Execute(at, new ConsistentWriteRequest(key, value, WriteCondition.None, new PutOptions())) is Stored;

    /// <summary>Puts items with the term "red", and returns them in order.</summary>
    public List<string> Fill(int count, string payload = "")
    {
        var value = ValueOf("red", payload);
        for (var i = 0; i < count; i++) Assert.True(TryPut(c.Cluster.Nodes[0], KeyOf(i), value));
        c.Run(0.1);
        return [.. Enumerable.Range(0, count).Select(i => Show(KeyOf(i), value))];
    }

    /// <summary>Returns the items with the term "red" from all pages, or null if a request fails.</summary>
    public List<string>? Query(NodeId at, int limit = 1000, PartitionId? partition = null, bool isDescending = false)
    {
        var term = "red"u8.ToArray();
        var range = new IndexRange(Bucket, IndexedValue.Field, term, term) { IsDescending = isDescending };
        List<string> items = [];
        while (true)
        {
            var request = new FindRequest(range, limit) { ReturnsCandidates = true, Partition = partition };
            if (c.Cluster.Execute(at, request) is not Matches page) return null;
            Assert.InRange(page.Places.Length, page.Last ? 0 : 1, limit);
            for (var i = 0; i < page.Places.Length; i++)
            {
                Assert.True(Key.TryIn(Bucket, page.Places[i].Name.Span, out var key));
                if (page.PayloadAt(i) is { } payload)
                {
                    items.Add(Show(key, new Value { Body = payload }));
                    continue;
                }

                var read = c.Cluster.Get(at, key);
                if (!read.IsSuccess) return null;
                if (read is Found { Siblings: [{ Value: { } value }] } && IndexedValue.Has(value, term))
                    items.Add(Show(key, value));
            }

            if (page.Last) return items;
            range = range with { After = page.Places[^1] };
        }
    }

    /// <summary>Returns the items from all pages of a scan, ordered by name, or null if a request fails.</summary>
    public List<string>? Scan(NodeId at, int limit = 1000)
    {
        var last = new PartitionId(c.Cluster.Ring.PartitionCount - 1);
        List<string> items = [];
        for (ScanCursor? next = default(ScanCursor); next is { } from;)
        {
            if (c.Cluster.Execute(at, new ScanRequest(Bucket, from, last, limit)) is not ScanPage page) return null;
            items.AddRange(page.Items.Select(static item => Show(item.Key, item.Found.Siblings[0].Value!)));
            next = page.Next;
        }

        return [.. items.Order(StringComparer.Ordinal)];
    }
}
