using System.Globalization;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The fast paths for lists of numbers agree with the general code.</summary>
public sealed class NumberListTests
{
    [Fact]
    public void A_number_in_a_list_converts_like_a_single_one_even_if_it_is_corrupt()
    {
        var (random, buffer, rejected) = (new Random(1), new byte[2 * Number.MaxStoredBytes], 0);
        for (var i = 0; i < 20_000; i++)
        {
            var digits = random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64);
            var stored = Number.Parse(FormattableString.Invariant($"{digits}e{random.Next(-60, 30)}")).Bytes.ToArray();
            if (i % 2 == 0) stored[random.Next(stored.Length)] = (byte)random.Next(256);
            random.NextBytes(buffer);
            stored.CopyTo(buffer, 0);

            float expected = 0, actual = 0;
            var error = Record.Exception(() => expected = Number.ToSingle(stored));
            var errorInList = Record.Exception(() => actual = Number.ToSingle(buffer, stored.Length));
            Assert.Equal((expected, error?.Message), (actual, errorInList?.Message));
            if (error is not null) rejected++;
        }

        Assert.InRange(rejected, 1_000, 10_000);
    }

    [Fact]
    public void Random_numbers_are_stored_sized_and_written_as_they_are_on_their_own()
    {
        var random = new Random(1);
        for (var i = 0; i < 3000; i++)
        {
            var text = $"{(i % 2 == 0 ? "-" : "")}{Digits(1)}{(i % 3 == 0 ? "" : ".")}{Digits(0)}";
            var number = AttributeValue.Of(Number.Parse(text));
            var item = ItemOf($"{{'e':{{'L':[{{'N':'{text}'}}]}}}}");
            var plain = decimal.Parse(text, CultureInfo.InvariantCulture)
                .ToString("0.############", CultureInfo.InvariantCulture);
            Assert.Equal(AttributeValue.ListOf([number]), item["e"]);
            Assert.Equal(5 + number.Size, item.Size);
            Assert.Equal($"{{'e':{{'L':[{{'N':'{plain}'}}]}}}}", JsonOf(item).Replace('"', '\''));
        }

        string Digits(int min) => random.GetString("0000123456789", random.Next(min, 9));
    }

    [Fact]
    public void Every_float_survives_its_decimal_form()
    {
        var random = new Random(1);
        var floats = Enumerable.Range(0, 5000).Select(_ => BitConverter.Int32BitsToSingle((int)random.NextInt64()));
        foreach (var x in floats.Where(float.IsFinite).Concat([0, float.MaxValue, float.Epsilon]))
            Assert.Equal(x, Number.ToSingle(Number.Parse(x.ToString(CultureInfo.InvariantCulture)).Bytes.Span));
        Assert.Equal(0, Number.ToSingle(Number.Parse($"1.{new string('9', 37)}e-130").Bytes.Span));
        Assert.Equal(float.PositiveInfinity, Number.ToSingle(Number.Parse("9e125").Bytes.Span));
    }

    [Theory]
    [InlineData("[ { 'N': '1' } ,\n{'N' : '+2e0'} ]", "{N:1}, {N:2}")]
    [InlineData("[{'N':'1'},{'N':'\\u0032'}]", "{N:1}, {N:2}")]
    [InlineData("[{'N':'1','S':null},{'N':'-0'}]", "{N:1}, {N:0}")]
    [InlineData("[{'N':'.5'},{'S':'2'}]", "{N:0.5}, {S:2}")]
    public void Any_spelling_of_a_list_is_read(string json, string expected) =>
        Assert.Equal($"{{L:[{expected}]}}", ValueOf($"{{'L':{json}}}").ToString());

    [Theory]
    [InlineData("")]
    [InlineData("-")]
    [InlineData(" 1")]
    [InlineData("1.2.3")]
    public void An_invalid_element_is_rejected(string text) =>
        Assert.Contains("numeric value", Rejection(() => ValueOf($"{{'L':[{{'N':'1'}},{{'N':'{text}'}}]}}")));
}
