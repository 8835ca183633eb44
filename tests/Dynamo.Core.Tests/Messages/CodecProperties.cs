using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>Round-trip properties of the wire primitives, records and causal contexts.</summary>
public class CodecProperties
{
    [Fact]
    public void Primitives_round_trip() => Property.ForAll(Gen.Select(Gen.ULong, Gen.Long, Gens.Text))
        .Check(static values =>
        {
            var (number, signed, text) = values;
            var writer = new WireWriter(1);
            writer.Number(number);
            writer.Signed(signed);
            writer.Text(text);
            writer.Fixed64(number);
            var reader = new WireReader(writer.Written);
            Assert.Equal(number, reader.Number());
            Assert.Equal(signed, reader.Signed());
            Assert.Equal(text, reader.Text(1000));
            Assert.Equal(number, reader.Fixed64());
            reader.End();
            Assert.False(reader.Failed);
        });

    [Fact]
    public void Records_round_trip() => Property.ForAll(Gens.Records)
        .Covering("tombstones", 5, static record => record.Siblings.Any(static s => s.IsTombstone))
        .Covering("more than eight ranges", 5, static record => record.Clock.Ranges.Length > 8)
        .Covering("empty", 0.5, static record => record.Clock.IsEmpty)
        .Check(static record =>
        {
            Assert.True(RecordCodec.TryRead(RecordCodec.ToBytes(record), out var read));
            Assert.Equal(record, read);
            Assert.Equal(Dump.Of(record), Dump.Of(read));
        });

    [Fact]
    public void A_received_record_keeps_its_bytes_and_is_decoded_lazily() => Property.ForAll(Gens.Records)
        .Covering("several siblings", 5, static record => record.Siblings.Length > 1)
        .Covering("empty", 0.5, static record => record.Clock.IsEmpty)
        .Check(static record =>
        {
            var bytes = RecordCodec.ToBytes(record);
            Assert.Same(bytes, RecordCodec.ToBytes(record));
            var message = new WireWriter();
            message.Byte(7);
            RecordCodec.Write(message, record);
            message.Byte(9);
            var reader = new WireReader(message.Written);
            Assert.Equal(7, reader.Byte());
            var read = RecordCodec.ReadRecord(ref reader);
            Assert.Equal(9, reader.Byte());
            reader.End();
            Assert.False(reader.Failed);
            Assert.Equal(bytes, RecordCodec.ToBytes(read));

            var lazy = RecordCodec.OfBytes(bytes);
            Assert.Equal(record.Clock.IsEmpty, lazy.IsEmpty);
            Assert.True(lazy.HasSameVersions(RecordCodec.OfBytes([.. bytes])));
            Assert.Same(lazy, lazy.Merge(RecordCodec.OfBytes([.. bytes])));
            Assert.Equal(Dump.Of(record), Dump.Of(lazy));
        });

    [Fact]
    public void Contexts_round_trip()
    {
        var codec = new ContextCodec("cluster key"u8);
        var contexts = Gen.Select(
            Gens.Keys, Gens.Vectors, Gens.Node.Nullable(), Gen.Long,
            static (key, vector, fastest, time) => (Key: key, Context: new CausalContext(vector, fastest ?? default, time)));
        Property.ForAll(contexts)
            .Covering("with a fastest replica", 5, static input => !input.Context.FastestReplica.IsNone)
            .Covering("without one", 5, static input => input.Context.FastestReplica.IsNone)
            .Check(input =>
            {
                var (key, context) = input;
                Assert.True(codec.TryDecode(key, codec.Encode(key, context), out var read, out var error), error);
                Assert.Equal(context, read);
            });
    }
}
