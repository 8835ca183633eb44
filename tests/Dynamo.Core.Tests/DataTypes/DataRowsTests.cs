namespace Dynamo.Core.Tests.DataTypes;

/// <summary>Row sets merge row by row and round-trip through the codec.</summary>
public class DataRowsTests
{
    [Fact]
    public void Merging_is_per_row_commutative_associative_and_idempotent()
    {
        var random = new Prng(5);
        for (var i = 0; i < 500; i++)
        {
            var (a, b, c) = (AnyData.Record(random), AnyData.Record(random), AnyData.Record(random));
            Assert.True(a.Merge(b).HasSameVersions(b.Merge(a)));
            Assert.True(a.Merge(b).Merge(c).HasSameVersions(a.Merge(b.Merge(c))));
            Assert.True(a.Merge(b).Merge(b).HasSameVersions(a.Merge(b)));
            Assert.True(a.Merge(b).MissingFrom(a).Merge(a).HasSameVersions(a.Merge(b)));
            Assert.Same(a, a.Merge(a));
            if (a.Rows is null || b.Rows is null) continue;
            foreach (var (path, record) in a.Merge(b).Rows!.Items)
            {
                var (mine, theirs) = (a.Rows.Find(path) ?? Record.Empty, b.Rows.Find(path) ?? Record.Empty);
                Assert.True(record.HasSameVersions(mine.Merge(theirs)));
            }
        }
    }

    [Fact]
    public void Rows_round_trip_and_corrupt_input_is_rejected()
    {
        var random = new Prng(6);
        var read = 0;
        for (var i = 0; i < 2_000; i++)
        {
            var record = AnyData.Record(random);
            var writer = new WireWriter();
            RecordCodec.Write(writer, record);
            var bytes = writer.ToArray();
            var reader = new WireReader(bytes);
            var back = RecordCodec.ReadRecord(ref reader);
            reader.End();
            Assert.Null(reader.Error);
            Assert.Equal(record, back);
            Assert.Equal(RecordCodec.DigestOf(record), RecordCodec.DigestOf(back));

            bytes = Mutation.Of(random, bytes);
            reader = new WireReader(bytes);
            back = RecordCodec.ReadRecord(ref reader);
            if (reader.Failed || back.Rows is not { } rows) continue;
            read++;
            Assert.True(DataRows.AreValid(rows.Items));
        }

        Assert.NotEqual(0, read);
    }

    [Fact]
    public void Updates_round_trip_and_corrupt_ones_never_throw()
    {
        var random = new Prng(7);
        for (var i = 0; i < 5_000; i++)
        {
            var update = AnyData.Update(random);
            var value = update.ToValue();
            Assert.Equal(update.Changes.Select(Text), DataUpdate.Read(value, out var error)!.Changes.Select(Text));
            Assert.Null(error);
            var bytes = value.Body.ToArray();
            bytes = Mutation.Of(random, bytes);
            var damaged = DataUpdate.Read(new Value { ContentType = DataUpdate.ContentType, Body = bytes }, out error);
            Assert.Equal(damaged is null, error is not null);
        }

        static string Text(DataChange change) =>
            $"{change.Action} {Convert.ToHexString(change.Path.Bytes)} {Convert.ToHexString(change.Bytes.Span)} "
            + $"{change.Delta} {change.Seen}";
    }
}
