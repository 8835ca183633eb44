using System.Globalization;
using System.Numerics;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Continuations are those of Riak, byte for byte: what Erlang/OTP 25 writes for the same terms.</summary>
public sealed class IndexContinuationTests
{
    [Theory]
    [InlineData("0", "a", "g2gCYQBtAAAAAWE=")]
    [InlineData("30", "ann", "g2gCYR5tAAAAA2Fubg==")]
    [InlineData("255", "a", "g2gCYf9tAAAAAWE=")]
    [InlineData("256", "a", "g2gCYgAAAQBtAAAAAWE=")]
    [InlineData("-1", "a", "g2gCYv////9tAAAAAWE=")]
    [InlineData("2147483647", "a", "g2gCYn////9tAAAAAWE=")]
    [InlineData("2147483648", "a", "g2gCbgQAAAAAgG0AAAABYQ==")]
    [InlineData("-2147483648", "a", "g2gCYoAAAABtAAAAAWE=")]
    [InlineData("-2147483649", "a", "g2gCbgQBAQAAgG0AAAABYQ==")]
    [InlineData("18446744073709551616", "a", "g2gCbgkAAAAAAAAAAAABbQAAAAFh")]
    public void Integer_terms_are_encoded_as_in_Riak(string term, string key, string written) =>
        Compare("n_int", isOfRange: true, IndexField.OfNumber(BigInteger.Parse(term, CultureInfo.InvariantCulture)), key, written);

    [Theory]
    [InlineData("ann@x", "ann", "g2gCbQAAAAVhbm5AeG0AAAADYW5u")]
    [InlineData("", "\u00ff\0", "g2gCbQAAAABtAAAAAv8A")]
    public void Binary_terms_are_encoded_as_in_Riak(string term, string key, string written) => Compare("t_bin", isOfRange: true, Encoding.Latin1.GetBytes(term), key, written);

    [Theory]
    [InlineData("t_bin", false)]
    [InlineData("$key", true)]
    [InlineData("$bucket", false)]
    public void Exact_match_and_key_queries_encode_only_the_key(string field, bool isOfRange) =>
        Compare(field, isOfRange, "ann"u8.ToArray(), "ann", "g20AAAADYW5u");

    [Fact]
    public void An_integer_of_more_than_2040_bits_round_trips()
    {
        var number = -BigInteger.Pow(2, 2040);
        var written = IndexContinuation.Write("n_int", true, new IndexPlace(IndexField.OfNumber(number), "a"u8.ToArray()));
        Assert.Equal(364, written.Length);
        Assert.StartsWith("g2gCbwAAAQABAAAAAAAAAAAA", written, StringComparison.Ordinal);
        Assert.EndsWith("AAAAAAAAAW0AAAABYQ==", written, StringComparison.Ordinal);
        Compare("n_int", isOfRange: true, IndexField.OfNumber(number), "a", written);
    }

    [Theory]
    [InlineData("n_int", "")]
    [InlineData("n_int", "junk")]
    [InlineData("n_int", "g2gCYR5tAAAAA2Fu")]
    [InlineData("n_int", "g2gCYR5tAAAAA2FubgA=")]
    [InlineData("n_int", "g2gCYR5t/////2Fubg==")]
    [InlineData("n_int", "g2gCb/////8A")]
    [InlineData("n_int", "g2gDYR5tAAAAA2Fubg==")]
    [InlineData("n_int", "g2gCbQAAAAVhbm5AeG0AAAADYW5u")]
    [InlineData("t_bin", "g2gCYR5tAAAAA2Fubg==")]
    [InlineData("t_bin", "not base64!")]
    public void A_malformed_continuation_is_rejected(string field, string written) =>
        Assert.False(IndexContinuation.TryRead(written, new IndexRange("b", field, default, default), out _));

    private static void Compare(string field, bool isOfRange, byte[] term, string key, string written)
    {
        var place = new IndexPlace(term, Encoding.Latin1.GetBytes(key));
        Assert.Equal(written, IndexContinuation.Write(field, isOfRange, place));
        foreach (var given in (string[])[written, written.Replace('+', ' ')])
        {
            Assert.True(IndexContinuation.TryRead(given, new IndexRange("b", field, term, term), out var read));
            Assert.Equal(place, read);
        }
    }
}
