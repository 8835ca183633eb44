using System.Text;
using Dynamo.Core;
using Record = Dynamo.Core.Record;

namespace Dynamo.Storage.Tests;

/// <summary>Small values to store.</summary>
internal static class Samples
{
    public static readonly NodeId Ann = new("ann"), Bob = new("bob"), Cid = new("cid");
    public static readonly PartitionId P0 = new(0), P1 = new(1), P7 = new(7);

    private static readonly ReplicaId Writer = new(new NodeId("writer"), 0xABCD);

    public static Key KeyOf(int i, string bucket = "b") => Key.Of(bucket, $"k{i:d4}");

    /// <summary>Returns a key whose logged records may have back references.</summary>
    public static Key TypedKeyOf(int i) => Key.Of("type", "b", $"k{i:d4}");

    /// <summary>A record with one value, or one tombstone when the text is null.</summary>
    public static StoredRecord Stored(ulong counter, string? text = "v", ulong floor = 0)
    {
        var dot = new Dot(Writer, counter);
        var value = text is null ? null : new Value { Body = Encoding.UTF8.GetBytes(text), ContentType = "text/plain" };
        return Stored(new Sibling(dot, (long)counter, value), floor);
    }

    /// <summary>Creates a record with concurrent siblings, the latest first.</summary>
    public static StoredRecord Siblings(ulong counter, params (Value? Value, long ExpiresAt)[] versions)
    {
        var record = Record.Empty;
        foreach (var (value, expiresAt) in versions)
        {
            var dot = new Dot(Writer, counter--);
            record = record.Put(VersionVector.Empty, new Sibling(dot, 1, value) { ExpiresAt = expiresAt }, new DotRange(Writer, dot.Counter, dot.Counter));
        }

        return new StoredRecord(record, 1, 0);
    }

    /// <summary>Creates a record whose value is a number, indexed by the number and by its last digit.</summary>
    public static StoredRecord Numbered(int number)
    {
        var value = new Value { Body = Encoding.UTF8.GetBytes($"{number}") };
        return Siblings((ulong)number + 1, (value.WithIndex("number_int", number).WithIndex("digit_int", number % 10), 0));
    }

    /// <summary>Returns the index rows expected for the records, in order.</summary>
    public static IEnumerable<IndexRow> IndexOf(IEnumerable<(PartitionId Partition, Key Key, StoredRecord Stored)> records, IndexRange range) => records
        .SelectMany(row => IndexRows.Of(range, row.Partition, row.Key, row.Stored.Record)).OrderBy(static row => row.Place).ThenBy(static row => row.Partition);

    public static IndexRange RangeOf(string field, string from, string to, string bucket = "b") =>
        new(bucket, field, TermOf(field, from), TermOf(field, to));

    public static byte[] TermOf(string field, string text) => IndexField.TryRead(field, Encoding.UTF8.GetBytes(text), out var term)
        ? term : throw new ArgumentException($"'{text}' is not a number.");

    public static StoredRecord StoredBytes(ulong counter, byte[] body) =>
        Stored(new Sibling(new Dot(Writer, counter), 1, new Value { Body = body }), 0);

    public static Hint HintOf(NodeId owner, Key key, ulong stamp, string text = "v") =>
        new(owner, P0, key, Stored(stamp + 1, text), stamp);

    public static string? TextOf(StoreRead read) =>
        read.Stored?.Record.Siblings[0].Value is { } value ? Encoding.UTF8.GetString(value.Body.Span) : null;

    private static StoredRecord Stored(Sibling sibling, ulong floor)
    {
        var claim = new DotRange(sibling.Dot.Replica, sibling.Dot.Counter, sibling.Dot.Counter);
        return new StoredRecord(Record.Empty.Put(VersionVector.Empty, sibling, claim), 0xFEDC_BA98_7654_3210, floor);
    }
}
