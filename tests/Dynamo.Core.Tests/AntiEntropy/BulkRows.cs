namespace Dynamo.Core.Tests.AntiEntropy;

/// <summary>Ordinary rows that tests put directly into one partition of a ring of eight.</summary>
internal static class BulkRows
{
    public const string Bucket = "carts";
    public static readonly PartitionId Partition = new(1);
    public static readonly Dot Dot = new(new ReplicaId(new NodeId("n02"), 7), 41);

    public static IEnumerable<Key> Keys => Enumerable.Range(0, int.MaxValue)
        .Select(static i => Key.Of(Bucket, $"{i:D8}")).Where(static k => PartitionId.Of(k.Position, 8) == Partition);

    public static Record RecordOf(Value? value, long expiresAt = 0) =>
        Record.Empty.Put(VersionVector.Empty, new Sibling(Dot, 1, value) { ExpiresAt = expiresAt }, DotRange.Of(Dot));

    public static StoreChange[] Rows(int count, Func<int, Record>? recordOf = null)
    {
        var usual = RecordOf(new Value { Body = new byte[1000] });
        return
        [
            .. Keys.Take(count)
                .Select((key, i) => new StoreChange.PutRecord(Partition, key, new(recordOf?.Invoke(i) ?? usual, 0, 0))),
        ];
    }
}
