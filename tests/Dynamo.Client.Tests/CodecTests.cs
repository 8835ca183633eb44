using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>The encoding of request and response batches between clients and gateways.</summary>
public sealed class CodecTests
{
    private static readonly FindRequest Find =
        new(new IndexRange("carts", "age_int", IndexField.OfNumber(1), IndexField.OfNumber(9)) { After = new IndexPlace(new byte[] { 1 }, new byte[] { 2 }) }, 50);

    [Fact]
    public void A_request_batch_round_trips()
    {
        var writer = new WireWriter();
        ClientCodec.WriteHead(writer, 4);
        ClientCodec.Write(writer, 16, RouterDriver.Read);
        ClientCodec.Write(writer, ulong.MaxValue, RouterDriver.Remove(context: true));
        ClientCodec.Write(writer, 17, new IncrementRequest(RouterDriver.Cart, -5, PutOptions.None));
        ClientCodec.Write(writer, 18, Find);
        var read = ClientCodec.TryRead(
            writer.Written, out List<(ulong Correlation, ClientRequest Request)> requests, out var error);
        Assert.True(read, error);
        Assert.Equal(new IncrementRequest(RouterDriver.Cart, -5, PutOptions.None), requests[2].Request);
        Assert.Equal(Find, requests[3].Request);
        Assert.Equal([16UL, ulong.MaxValue, 17UL, 18UL], requests.Select(static r => r.Correlation));
        Assert.Equal(RouterDriver.Read, requests[0].Request);
    }

    [Fact]
    public void A_response_batch_carries_the_ring_version_of_the_node()
    {
        var writer = new WireWriter();
        ClientCodec.WriteReplyHead(writer, 42, 2);
        ClientCodec.Write(writer, 3, NotFound.Nothing);
        var page = new Matches([Find.Range.After!.Value], Last: false);
        ClientCodec.Write(writer, 4, page);
        var read = ClientCodec.TryRead(
            writer.Written, out List<(ulong Correlation, Outcome Outcome)> outcomes, out var version, out var error);
        Assert.True(read, error);
        Assert.Equal(42UL, version);
        Assert.IsType<NotFound>(outcomes[0].Outcome);
        Assert.Equal(page, outcomes[1].Outcome);
    }

    [Fact]
    public void Truncated_or_altered_batches_are_rejected_with_a_message_and_never_throw()
    {
        var writer = new WireWriter();
        ClientCodec.WriteReplyHead(writer, 1, 1);
        ClientCodec.Write(writer, 3, new NotReady("Starting."));
        var bytes = writer.ToArray();
        for (var length = 0; length < bytes.Length; length++)
            AssertRejected(bytes.AsSpan(0, length));
        AssertRejected([.. bytes, 0]);
        AssertRejected([9, .. bytes.AsSpan(1)]);

        static void AssertRejected(ReadOnlySpan<byte> bytes)
        {
            var read = ClientCodec.TryRead(
                bytes, out List<(ulong Correlation, Outcome Outcome)> outcomes, out _, out var error);
            Assert.False(read);
            Assert.Empty(outcomes);
            Assert.EndsWith(".", error);
        }
    }
}
