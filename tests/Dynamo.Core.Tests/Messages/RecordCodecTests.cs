using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Tests;

public class RecordCodecTests
{
    private static readonly ReplicaId A = new(new NodeId("a"), 1);

    [Fact]
    public void Joining_an_outline_and_a_payload_allocates_little_more_than_the_record()
    {
        var value = IndexedValue.Create([[1, 2, 3]], new byte[10_000]);
        var record = RecordCodec.ToBytes(ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(5), 1, value)));
        var outline = RecordCodec.MetadataOfConsistent(record, new WireWriter())!;
        Assert.Equal(record, RecordCodec.WithPayloadOf(outline, record));

        var before = GC.GetAllocatedBytesForCurrentThread();
        RecordCodec.WithPayloadOf(outline, record);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, record.Length, record.Length + 1000);
    }

    [Fact]
    public void Values_of_a_record_out_of_a_message_outlive_the_message()
    {
        var dot = new Dot(A, 1);
        Assert.True(Record.TryCreate(
            VersionVector.Of(DotRange.Of(dot)), [new Sibling(dot, 1, new Value { Body = "carts"u8.ToArray() })], out var record));
        var frame = RecordCodec.ToBytes(record).ToArray();
        var reader = new WireReader(frame);
        var read = RecordCodec.ReadRecord(ref reader);
        Array.Clear(frame);
        Assert.Equal(record, read);
    }

    [Fact]
    public void A_record_may_name_more_nodes_than_the_table_holds_in_place()
    {
        var ranges = Enumerable.Range(1, 40).Select(i => new DotRange(new ReplicaId(new NodeId($"n{i:D2}"), 7), 1, 2));
        var clock = VersionVector.Of([.. ranges]);
        Assert.True(Record.TryCreate(
            clock, [.. ranges.Select(static r => new Sibling(new Dot(r.Replica, 2), 0, null))], out var record));
        Assert.True(RecordCodec.TryRead(RecordCodec.ToBytes(record), out var read));
        Assert.Equal(record, read);
    }

    [Theory]
    [InlineData(0UL, 0UL)] // Counters begin at 1.
    [InlineData(5UL, ulong.MaxValue)] // first + length wraps around.
    [InlineData(ulong.MaxValue, 1UL)]
    public void An_invalid_range_is_rejected(ulong first, ulong more)
    {
        var writer = new WireWriter();
        Vector(writer, (A, first, more));
        AssertRejected(writer, "A version vector's ranges are out of order or overlap.");
    }

    [Fact]
    public void Adjacent_overlapping_or_unordered_ranges_are_rejected()
    {
        var b = new ReplicaId(new NodeId("b"), 1);
        (ReplicaId, ulong, ulong)[][] invalid =
        [
            [(A, 1, 1), (A, 3, 0)],
            [(A, 1, 5), (A, 3, 0)],
            [(A, 5, 0), (A, 1, 0)],
            [(b, 1, 0), (A, 1, 0)],
            [(A, 1, 0), (A, 1, 0)],
        ];
        foreach (var ranges in invalid)
        {
            var writer = new WireWriter();
            Vector(writer, ranges);
            AssertRejected(writer, "A version vector's ranges are out of order or overlap.");
        }
    }

    [Fact]
    public void The_largest_counter_is_a_counter_like_any_other()
    {
        var writer = new WireWriter();
        Vector(writer, (A, 1, 0), (A, ulong.MaxValue, 0));
        var reader = new WireReader(writer.Written);
        Assert.Equal(2, RecordCodec.ReadVector(ref reader).Ranges.Length);
        Assert.Null(reader.Error);
    }

    [Theory]
    [InlineData(4UL)] // Not covered by the clock 1..3.
    [InlineData(0UL)]
    public void A_sibling_that_the_clock_does_not_cover_is_rejected(ulong counter)
    {
        var writer = new WireWriter();
        Vector(writer, (A, 1, 2));
        writer.Count(1);
        Tombstone(writer, counter);
        AssertRecordRejected(writer);
    }

    [Fact]
    public void Unordered_or_duplicate_siblings_are_rejected()
    {
        foreach (var (first, second) in new[] { (2UL, 1UL), (2UL, 2UL) })
        {
            var writer = new WireWriter();
            Vector(writer, (A, 1, 2));
            writer.Count(2);
            Tombstone(writer, first);
            Tombstone(writer, second);
            AssertRecordRejected(writer);
        }
    }

    [Fact]
    public void Counts_beyond_what_was_sent_allocate_nothing()
    {
        var writer = new WireWriter();
        writer.Count(RecordCodec.MaxRanges);
        writer.Raw(new byte[100]);
        AssertRejected(writer, "The input ends too early.");
    }

    private static void Vector(WireWriter to, params (ReplicaId Replica, ulong First, ulong More)[] ranges)
    {
        to.Count(ranges.Length);
        var nodes = default(NodeTable);
        foreach (var (replica, first, more) in ranges)
        {
            nodes.Write(to, replica.Node);
            to.Fixed64(replica.Generation);
            to.Number(first);
            to.Number(more);
        }
    }

    private static void Tombstone(WireWriter to, ulong counter)
    {
        to.Count(1);
        to.Fixed64(A.Generation);
        to.Number(counter);
        to.Signed(0);
        to.Bool(false);
    }

    private static void AssertRejected(WireWriter vector, string message)
    {
        var reader = new WireReader(vector.Written);
        Assert.True(RecordCodec.ReadVector(ref reader).IsEmpty);
        Assert.Equal(message, reader.Error);
    }

    private static void AssertRecordRejected(WireWriter record)
    {
        var reader = new WireReader(record.Written);
        Assert.Equal(Record.Empty, RecordCodec.ReadRecord(ref reader));
        Assert.Equal("A record's siblings are out of order or not covered by its clock.", reader.Error);
    }
}
