using Dynamo.Core.Consensus;

namespace Dynamo.Core.Tests;

/// <summary>Compares the packed form of a record, which pages use, with the decoded one.</summary>
public sealed class PackedRecordTests
{
    private const int Draws = 2000;

    [Fact]
    public void A_packed_record_has_the_facts_of_the_decoded_one()
    {
        var random = new Prng(1);
        SortedSet<RecordKind> kinds = [];
        for (var i = 0; i < Draws; i++)
        {
            var record = AnyRecord(random);
            var row = ConsistentRow.Accept(new Ballot(1), record);

            var packed = RecordCodec.Pack(new ByteArena().Copy("name"u8, RecordCodec.ToBytes(record))[4..]);

            kinds.Add(packed.Kind);
            Assert.Equal(record, packed.ToRecord());
            Assert.Equal(row.ExpiresAt, packed.ExpiresAt);
            Assert.Equal(row.HasContent, packed.Kind != RecordKind.Tombstone);
            Assert.Equal(record.Intent is not null, packed.Kind == RecordKind.Locked);
            Assert.Equal(record is { Intent: null, IsDeleted: false }, packed.Kind == RecordKind.Value);
            if (packed.Kind == RecordKind.Value)
                Assert.Equal(IndexedValue.PayloadOf(record.Siblings[0].Value!).ToArray(), packed.Payload().ToArray());
        }

        Assert.Equal([RecordKind.Tombstone, RecordKind.CapturedTombstone, RecordKind.Locked, RecordKind.Value], kinds);
    }

    [Fact]
    public void Truncated_bytes_and_ordinary_records_are_unknown()
    {
        var random = new Prng(2);
        for (var i = 0; i < Draws; i++)
        {
            var bytes = RecordCodec.ToBytes(AnyRecord(random));
            Assert.Equal(RecordKind.Unknown, RecordCodec.Pack(bytes[..random.Below(bytes.Length)]).Kind);
            if (Any.Record(random) is { IsEmpty: false, OnlyDot: not { Generation: 0 } } ordinary)
                Assert.Equal(RecordKind.Unknown, PackedRecord.Of(ordinary).Kind);
        }
    }

    [Fact]
    public void The_rows_of_a_range_are_encoded_like_those_of_a_bulk_write()
    {
        var random = new Prng(3);
        for (var i = 0; i < Draws; i++)
        {
            var page = new KeyedRecords(Any.Many(random, 6, static x => new KeyedRecord(
                Key.OfSorted("type", "bucket", $"p/{x.Below(2)}", $"{x.Below(9)}"),
                x.Chance(0.2) ? Record.Empty : AnyRecord(x))));
            var (expected, actual) = (new WireWriter(), new WireWriter());

            page.Write(expected);
            RangeRows.Of(page).Write(actual);

            Assert.Equal(expected.ToArray(), actual.ToArray());
        }
    }

    private static Record AnyRecord(Prng r)
    {
        var value = r.Chance(0.3) ? null
            : r.Chance(0.5) ? Any.Value(r)
            : IndexedValue.Create([.. Any.Many(r, 3, static x => Any.Bytes(x, 5))], Any.Bytes(r, r.Below(200)));
        var version = 1 + r.Below(1 << 30);
        var sibling = new Sibling(ConsistentRow.DotOf(version), r.Below(1 << 30), value)
        {
            ExpiresAt = r.Chance(0.3) ? 1 + r.Below(1 << 30) : 0,
        };
        return ConsistentRow.RecordOf(sibling).With(
            r.Chance(0.2) ? AnyTransaction.LockedRecord(r).Intent : null,
            r.Chance(0.3) ? [new CapturedChange(new LogId(r.Next(), 1), version, 1, null, null)] : []);
    }
}
