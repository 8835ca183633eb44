using System.Linq.Expressions;
using System.Numerics;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>The encoding of terms, bounds and continuations, compared with the order of the .NET values.</summary>
public sealed class QueryRangeTests
{
    // In UTF-8 order, with prefixes of each other and the characters that the encoding and Riak's header use.
    private static readonly string[] Names =
    [
        "", "\0", "\n", " ", "!", "$", "$20", "a", "ann", "ann\0", "ann ", "ann lee", "ann!", "ann!p011", "ann$",
        "ann$21", "ann%", "ann,", "ann, b", "anna", "ano", "é", "\uFFFD", "😀",
    ];

    private static readonly long[] Numbers =
        [long.MinValue, -257, -256, -100, -99, -10, -9, -1, 0, 1, 9, 10, 99, 100, 255, 256, long.MaxValue];

    private static readonly Row[] Rows = [.. from name in Names from number in Numbers select new Row(name, number)];

    [Fact]
    public void Composite_terms_sort_like_their_parts()
    {
        var byName = Field(x => new { x.Name, x.Number });
        Assert.Equal(Rows, Rows.Reverse().OrderBy(row => PlaceOf(byName, row)));
        var byNumber = Field(x => new { x.Number, x.Name });
        Assert.Equal(Rows.OrderBy(static row => row.Number), Rows.Reverse().OrderBy(row => PlaceOf(byNumber, row)));
    }

    [Fact]
    public void The_stored_format_never_changes()
    {
        var field = Field(x => new { x.Name, x.Number, Due = new DateOnly(2026, 12, 24), At = DateTime.UnixEpoch });
        Assert.Equal("f_bin", field.StoredName);
        Assert.Equal(["ann$20lee!n9757!p0820261224!p010!"], field.TermsOf(new Row("ann lee", -42)));
    }

    [Fact]
    public void A_range_contains_exactly_the_values_between_its_bounds()
    {
        var random = new Random(56);
        var (name, number) = (Field(x => x.Name), Field(x => x.Number));
        var (byName, byNumber) = (Field(x => new { x.Name, x.Number }), Field(x => new { x.Number, x.Name }));
        var matched = 0;
        for (var i = 0; i < 100; i++)
        {
            var pick = Rows[random.Next(Rows.Length)];
            Check(name, [], Names, static row => row.Name, static _ => true);
            Check(number, [], Numbers, static row => row.Number, static _ => true);
            Check(byName, [], Names, static row => row.Name, static _ => true);
            Check(byName, [pick.Name], Numbers, static row => row.Number, row => row.Name == pick.Name);
            Check(byNumber, [pick.Number], Names, static row => row.Name, row => row.Number == pick.Number);
            Assert.Equal([pick], Matching(byName, new IndexQuery("f", pick.Name, pick.Number)));
        }

        Assert.True(matched > 10_000);

        void Check<T>(IndexedField<Row> field, object[] values, T[] order, Func<Row, T> part, Func<Row, bool> isFixed)
        {
            // An index outside the array stands for an open end.
            var (from, to) = (random.Next(-8, order.Length), random.Next(order.Length + 8));
            var query = new IndexQuery("f", values)
            {
                From = from < 0 ? null : order[from],
                To = to >= order.Length ? null : order[to],
                ExcludeFrom = random.Next(2) == 0,
                ExcludeTo = random.Next(2) == 0,
                StartsWith = order is string[] && random.Next(3) == 0 ? Names[random.Next(Names.Length)] : null,
            };
            var expected = Rows.Where(isFixed).Where(row => Array.IndexOf(order, part(row)) is var at
                && (query.ExcludeFrom ? at > from : at >= from) && (query.ExcludeTo ? at < to : at <= to)
                && row.Name.StartsWith(query.StartsWith ?? "", StringComparison.Ordinal)).ToList();
            Assert.Equal(expected, Matching(field, query));
            matched += expected.Count;
        }
    }

    [Fact]
    public void Timestamps_sort_by_instant_whatever_their_offset()
    {
        var noon = new DateTimeOffset(2026, 12, 24, 12, 0, 0, TimeSpan.Zero);
        object[] times =
        [
            DateTime.MinValue, DateTime.UnixEpoch.AddSeconds(-1), DateTime.UnixEpoch,
            noon.ToOffset(TimeSpan.FromHours(14)), noon.UtcDateTime.AddMicroseconds(1),
            noon.AddHours(1).ToOffset(TimeSpan.FromHours(-12)), DateTimeOffset.MaxValue,
        ];
        Assert.Equal(times, times.Reverse().OrderBy(CompositeTerm.Encode, StringComparer.Ordinal));
        Assert.Equal(CompositeTerm.Encode(noon.UtcDateTime), CompositeTerm.Encode(times[3]));
    }

    [Fact]
    public void A_collection_gives_a_term_per_element_and_a_null_part_gives_none()
    {
        var row = new Row("a b", 1);
        Assert.Equal(["a!p011!", "b!p011!"], Field(x => new { Words = Words(x), x.Number }).TermsOf(row));
        Assert.Empty(Field(x => new { x.Name, Due = (DateOnly?)null }).TermsOf(row));
    }

    [Fact]
    public void Invalid_definitions_and_queries_are_rejected_with_the_reason()
    {
        var field = Field(x => new { x.Name, x.Number });
        AssertRejected("has type Double", () => Field(x => new { x.Name, Price = 1.5 }));
        AssertRejected("anonymous object", () => Field(x => ValueTuple.Create(x.Name, x.Number)));
        AssertRejected("several collections", () => Field(x => new { A = Words(x), B = Words(x) }));
        AssertRejected("3 value(s)", () => Matching(field, new IndexQuery("f", "a", 1, 2)));
        AssertRejected("and a range", () => Matching(field, new IndexQuery("f", "a", 1) { To = 2 }));
        AssertRejected("Part 2 of the field", () => Matching(field, new IndexQuery("f", "a") { From = "1" }));
        AssertRejected("has integers", () => Matching(field, new IndexQuery("f", "a") { StartsWith = "1" }));
        AssertRejected("100 digits", () => Matching(field, new IndexQuery("f", "a", BigInteger.Pow(10, 99))));
        AssertRejected("Null is not indexed", () => new IndexQuery("f", "a", null!));

        static void AssertRejected(string message, Func<object> call) =>
            Assert.Contains(message, Assert.ThrowsAny<ArgumentException>(call).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_continuation_is_accepted_only_unchanged_and_for_its_own_query()
    {
        var field = Field(x => new { x.Name, x.Number });
        var query = new IndexQuery("f", "ann");
        var place = PlaceOf(field, new Row("ann", 7));
        var token = ContinuationToken.Encode(QueryRange.Of("b", field, query), query, place);
        Assert.Equal(token, Uri.EscapeDataString(token));
        Assert.Equal(place, Decode("b", query with { From = 3 }, token));
        AssertRejected("c", query, token);
        AssertRejected("b", new IndexQuery("f", "bob"), token);
        AssertRejected("b", query with { Descending = true }, token);
        foreach (var text in (string[])[" ", "%%%", new('é', 40), token + "AAAA", new('A', 100_000)])
            AssertRejected("b", query, text);
        for (var i = 1; i < token.Length; i++)
        {
            AssertRejected("b", query, token[..i]);
            AssertRejected("b", query, token[..(i - 1)] + (token[i - 1] == 'A' ? 'B' : 'A') + token[i..]);
        }

        IndexPlace Decode(string bucket, IndexQuery of, string text) =>
            ContinuationToken.Decode(QueryRange.Of(bucket, field, of), of, text);

        void AssertRejected(string bucket, IndexQuery of, string text) =>
            Assert.Throws<ArgumentException>("continuation", () => Decode(bucket, of, text));
    }

    private static string[] Words(Row row) => row.Name.Split(' ');

    private static IndexedField<Row> Field(Expression<Func<Row, object?>> terms) =>
        IndexedField<Row>.Of("b", "f", terms);

    private static IndexPlace PlaceOf(IndexedField<Row> field, Row row)
    {
        var text = Encoding.UTF8.GetBytes(field.TermsOf(row).Single());
        Assert.True(IndexField.TryRead(field.StoredName, text, out var term));
        return new IndexPlace(term, "k"u8.ToArray());
    }

    private static List<Row> Matching(IndexedField<Row> field, IndexQuery query)
    {
        var range = QueryRange.Of("b", field, query);
        return [.. Rows.Where(row => range.Contains(PlaceOf(field, row)))];
    }

    private sealed record Row(string Name, long Number);
}
