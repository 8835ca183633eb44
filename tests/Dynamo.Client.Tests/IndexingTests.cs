using System.Text;
using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Client.Tests;

/// <summary>The encoding of index terms, and validation of index registrations.</summary>
public sealed class IndexingTests
{
    private static readonly DynamoClientOptions Options = new() { Contacts = ["nowhere"] };

    [Fact]
    public void Terms_are_stored_in_the_documented_format_that_other_clients_can_query()
    {
        var noon = new DateTime(2026, 12, 24, 12, 0, 0, DateTimeKind.Utc);
        var thing = new Thing
        {
            Text = "Smith, John",
            Id = Guid.Parse("0F8FAD5B-D9CB-469F-A165-70867728950E"),
            Yes = true,
            Day = DayOfWeek.Friday,
            Number = -5,
            Time = noon,
            Offset = new DateTimeOffset(noon).ToOffset(TimeSpan.FromHours(5)),
            Due = new DateOnly(2026, 12, 24),
            Tags = ["b", "a", null, "a"],
        };
        var index = Options
            .Index<Thing>("things", "Text", x => x.Text)
            .Index<Thing>("things", "id", x => x.Id)
            .Index<Thing>("things", "yes", x => x.Yes)
            .Index<Thing>("things", "day", x => x.Day)
            .Index<Thing>("things", "number", x => x.Number)
            .Index<Thing>("things", "time", x => x.Time)
            .Index<Thing>("things", "offset", x => x.Offset)
            .Index<Thing>("things", "due_int", x => x.Due)
            .Index<Thing>("things", "tags", x => x.Tags)
            .Index<Thing>("things", "sizes", x => x.Tags.Where(t => t != null).Select(t => t!.Length))
            .Index<Thing>("things", "none", x => x.None).Indexes["things"];
        // Terms come from the object or, as after a merge, from the deserialized value.
        foreach (var item in (object?[])[thing, null])
        {
            var value = index.AddTerms(JsonFormat.Web.Write(thing), item, JsonFormat.Web);
            Assert.True(Has("text_bin", "Smith, John") && Has("id_bin", "0f8fad5b-d9cb-469f-a165-70867728950e"));
            Assert.True(Has("yes_bin", "true") && Has("day_bin", "Friday"));
            Assert.True(Has("number_int", "-5") && Has("due_int", "20261224") && Has("sizes_int", "1"));
            Assert.True(Has("time_int", "1798113600000000") && Has("offset_int", "1798113600000000"));
            Assert.True(Has("tags_bin", "a") && Has("tags_bin", "b"));
            Assert.Equal(10, value.Metadata.Count);

            bool Has(string field, string term) =>
                IndexField.TryRead(field, Encoding.UTF8.GetBytes(term), out var bytes)
                && IndexRows.Has(value, field, bytes);
        }
    }

    [Fact]
    public void Time_terms_sort_chronologically()
    {
        var random = new Prng(45);
        var before = 0;
        for (var i = 0; i < 2000; i++)
        {
            var one = RandomTime();
            var other = random.Chance(0.5) ? one.AddTicks(random.Below(100)) : RandomTime();
            if (one < DateTime.UnixEpoch) before++;
            // Times are truncated to microseconds.
            Assert.Equal(
                (one.Ticks / 10).CompareTo(other.Ticks / 10),
                Math.Sign(Term(one).AsSpan().SequenceCompareTo(Term(other))));
        }

        Assert.InRange(before, 100, 1999);

        DateTime RandomTime() => new((long)(random.Next() % (ulong)(DateTime.MaxValue.Ticks - 100)), DateTimeKind.Utc);

        static byte[] Term(DateTime time) => new IndexedField("t", [TermKind.Time]).TermOf(time);
    }

    [Fact]
    public void Unsupported_field_types_are_rejected_at_registration()
    {
        AssertRejected("Price * 100", () => Options.Index<Thing>("things", "price", x => x.Price));
        AssertRejected("has type Double", () => Options.Index<Thing>("things", "weight", x => x.Weight));
        AssertRejected("has type Object", () => Options.Index<Thing>("things", "any", x => x.Any));
        AssertRejected("has type Thing", () => Options.Index<Thing>("things", "self", x => x));
        AssertRejected("has type Byte[]", () => Options.Index<Thing>("things", "bytes", x => x.Bytes));
        AssertRejected("is not a valid index field name", () => Options.Index<Thing>("things", "a b", x => x.Text));
        var things = Options.Index<Thing>("things", "text", x => x.Text);
        AssertRejected("already has indexes on Thing", () => things.Index<string>("things", "length", x => x.Length));
        var typed = Options.Index<Thing>("shop", "things", "cents", x => (long)(x.Price * 100));
        Assert.NotNull(typed.Indexes[TypedBucket.Name("shop", "things")].Find("CENTS"));

        static void AssertRejected(string message, Action register) =>
            Assert.Contains(message, Assert.Throws<ArgumentException>(register).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_of_another_type_is_left_unchanged()
    {
        var index = Options.Index<Thing>("things", "number", x => x.Number).Indexes["things"];
        var text = JsonFormat.Web.Write("a text").WithIndex("own_bin", "mine");
        Assert.Same(text, index.AddTerms(text, "a text", JsonFormat.Web));
    }

    private sealed record Thing
    {
        public string? Text { get; init; }

        public Guid Id { get; init; }

        public bool Yes { get; init; }

        public DayOfWeek? Day { get; init; }

        public int Number { get; init; }

        public DateTime Time { get; init; }

        public DateTimeOffset? Offset { get; init; }

        public DateOnly Due { get; init; }

        public IReadOnlyList<string?> Tags { get; init; } = [];

        public Guid? None { get; init; }

        public decimal Price { get; init; }

        public double Weight { get; init; }

        public object? Any { get; init; }

        public byte[] Bytes { get; init; } = [];
    }
}
