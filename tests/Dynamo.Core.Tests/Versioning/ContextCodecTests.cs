namespace Dynamo.Core.Tests;

public class ContextCodecTests
{
    private const string MismatchMessage = "The context is damaged, or was made for another bucket, key or cluster.";

    private static readonly ContextCodec Codec = new("cluster key"u8);
    private static readonly Key Key = Key.Of("carts", "alice");
    private static readonly CausalContext Context = new(
        VersionVector.Of(new DotRange(new ReplicaId(new NodeId("node1"), 0xABCDEF), 3, 9)), new NodeId("node2"));

    [Theory]
    [InlineData("carts", "bob", MismatchMessage)]
    [InlineData("baskets", "alice", MismatchMessage)]
    [InlineData("cart", "salice", MismatchMessage)]
    [InlineData("carts", "alice", "")]
    public void A_token_is_valid_only_for_its_key(string bucket, string name, string expected)
    {
        var read = Codec.TryDecode(Key.Of(bucket, name), Codec.Encode(Key, Context), out var context, out var error);
        Assert.Equal(expected, error);
        Assert.Equal(expected.Length == 0, read);
        if (!read) Assert.Same(CausalContext.Empty, context);
    }

    [Fact]
    public void Tokens_can_be_compared_by_their_versions()
    {
        var token = Codec.Encode(Key, Context);
        Assert.True(ContextCodec.AreOfSameVersions(token, token));
        Assert.True(ContextCodec.AreOfSameVersions(token, Codec.Encode(Key, new CausalContext(Context.Vector, default, 7))));
        var later = VersionVector.Of(new DotRange(new ReplicaId(new NodeId("node1"), 0xABCDEF), 3, 10));
        Assert.False(ContextCodec.AreOfSameVersions(token, Codec.Encode(Key, Context with { Vector = later })));
        Assert.False(ContextCodec.AreOfSameVersions(token, []));
        Assert.False(ContextCodec.AreOfSameVersions(token, token.AsSpan(0, 12)));
        Assert.False(ContextCodec.AreOfSameVersions([1, 2], [2, 1]));
    }

    [Fact]
    public void The_end_of_a_key_cannot_pass_for_the_beginning_of_a_token()
    {
        // A checksum without the key's length would be the same for ("k", body) and for ("k" + most of body, its end),
        // and this body ends in 01 'a' 00, which reads as a context of its own: fastest replica "a", no dots.
        var body = new DotRange(new ReplicaId(new NodeId("n"), 1), 'a', 'a');
        var token = Codec.Encode(Key.Of("b", "k"), new CausalContext(VersionVector.Of(body)));
        Assert.Equal([1, (byte)'a', 0], token[^3..]);
        Assert.True(Key.TryCreate("b", [(byte)'k', .. token[9..^3]], out var longer, out _));
        Assert.False(Codec.TryDecode(longer, [.. token[..9], .. token[^3..]], out _, out var error));
        Assert.Equal(MismatchMessage, error);
    }

    [Fact]
    public void Another_cluster_rejects_the_token()
    {
        var elsewhere = new ContextCodec("another key"u8);
        Assert.False(elsewhere.TryDecode(Key, Codec.Encode(Key, Context), out _, out var error));
        Assert.Equal(MismatchMessage, error);
    }

    [Fact]
    public void During_key_rotation_both_keys_are_accepted_and_the_new_one_signs()
    {
        var (former, next) = (Codec, new ContextCodec("next key"u8));
        var both = next.Taking([former]);
        Assert.Equal(next.Encode(Key, Context), both.Encode(Key, Context));
        foreach (var token in (byte[][])[former.Encode(Key, Context), next.Encode(Key, Context)])
        {
            Assert.True(both.TryDecode(Key, token, out var read, out var error), error);
            Assert.Equal(Context, read);
            Assert.False(both.TryDecode(Core.Key.Of("b", "other"), token, out _, out _));
        }

        Assert.False(both.TryDecode(Key, new ContextCodec("a third"u8).Encode(Key, Context), out _, out _));
        Assert.False(former.TryDecode(Key, both.Encode(Key, Context), out _, out _));
    }

    [Fact]
    public void Every_changed_byte_is_noticed()
    {
        var token = Codec.Encode(Key, Context);
        for (var at = 1; at < token.Length; at++)
            for (var bit = 0; bit < 8; bit++)
            {
                var changed = token.ToArray();
                changed[at] ^= (byte)(1 << bit);
                Assert.Equal(ErrorCode.Corrupt, Codec.Decode(Key, changed, out _)?.Code);
            }

        Assert.False(Codec.TryDecode(Key, [.. token, 0], out _, out _));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(9)]
    public void A_truncated_token_is_rejected(int length)
    {
        Assert.False(Codec.TryDecode(Key, Codec.Encode(Key, Context).AsSpan(0, length), out _, out var error));
        Assert.Equal("The context is truncated.", error);
    }

    // Captured from Riak 3.2.3: a value, a value with two writers, and a set.
    [Theory]
    [InlineData("a85hYGBgzGDKBVI8R4M2cisx9K0DslkymBIZ81gZokpLnvBlAQA=")]
    [InlineData("a85hYGBgymDKBVIcR4M2cisxHjyWwZTImMfKkF5a8oQPIsUDkToUDmQzAqWZYNJZAA==")]
    [InlineData("g2wAAAABaAJtAAAADMVSsQsh/h1SAAAABWEDag==")]
    public void A_Riak_context_is_recognized(string token)
    {
        Assert.False(Codec.TryDecode(Key, Convert.FromBase64String(token), out _, out var error));
        Assert.StartsWith("The context was issued by Riak. ", error);
        Assert.Null(Codec.ReadData(Key.OfData("default", "carts", "alice"), Convert.FromBase64String(token), out var dataError));
        Assert.Equal(ErrorCode.Unsupported, dataError?.Code);
        Assert.Equal(error, dataError?.Message);
    }

    [Fact]
    public void Another_version_and_an_oversize_token()
    {
        var token = Codec.Encode(Key, Context);
        token[0] = 3;
        Assert.Equal(ErrorCode.Unsupported, Codec.Decode(Key, token, out _)?.Code);
        Assert.Equal(ErrorCode.LimitExceeded, Codec.Decode(Key, new byte[ContextCodec.MaxTokenBytes + 1], out _)?.Code);
    }

    [Fact]
    public void A_large_token_on_a_large_key()
    {
        var key = Key.Of(new string('b', 255), new string('k', 4096));
        var ranges = Enumerable.Range(1, 1000)
            .Select(static i => new DotRange(new ReplicaId(new NodeId("n"), (ulong)i), 1, 5));
        var context = new CausalContext(VersionVector.Of([.. ranges]));
        Assert.True(Codec.TryDecode(key, Codec.Encode(key, context), out var read, out var error), error);
        Assert.Equal(context, read);
    }

    [Fact]
    public void A_codec_needs_a_key() => Assert.Throws<ArgumentException>(static () => new ContextCodec([]));
}
