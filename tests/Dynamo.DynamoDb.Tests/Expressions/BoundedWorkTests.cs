using System.Buffers;
using Dynamo.Core;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The work for a request grows with the sum of its size and its item's, not with their product.</summary>
public sealed class BoundedWorkTests : SharedClusterTest
{
    private const int Width = 2000, Operands = 150;

    // This allows a few dozen passes over a collection, where a pass for each operand takes several times as many.
    private const int MaxReads = 100 * Width;

    [Theory]
    [InlineData("a# < a999")]
    [InlineData("m.a9# <> a0")]
    [InlineData("l[1850] <> a#")]
    [InlineData("size(l) > a#")]
    [InlineData("size(m) > a#")]
    [InlineData("NOT contains(l, t)")]
    [InlineData("contains(ns, a1999)")]
    public void A_condition_does_not_read_the_item_once_for_each_operand(string term)
    {
        var text = Join(Operands, i => term.Replace("#", $"{i}"), " AND ");
        var condition = new ConditionParser("ConditionExpression", text, new Placeholders(null, null)).Parse();
        using var memory = new CountingMemory(WideItem());

        Assert.True(condition.Matches(Item.FromBytes(memory.Memory)));
        Assert.InRange(memory.Reads, 1, MaxReads);
    }

    [Fact]
    public void A_legacy_filter_does_not_read_the_item_once_for_each_condition()
    {
        // The attributes that the item lacks are the most expensive to look up.
        var conditions = Join(
            2 * Width, static i => $"'a{i}':{{'ComparisonOperator':'{(i < Width ? "NOT_NULL" : "NULL")}'}}");
        var filter = LegacyConditions.Read(Json($"{{'QueryFilter':{{{conditions}}}}}"), "QueryFilter")!;
        using var memory = new CountingMemory(WideItem());

        // That is at most 100 reads for each condition, where a pass over the item takes thousands.
        Assert.True(filter.Matches(Item.FromBytes(memory.Memory)));
        Assert.InRange(memory.Reads, 1, 2 * MaxReads);
    }

    [Fact]
    public void An_update_does_not_read_the_item_once_for_each_action()
    {
        var actions = Join(Width, static i => $"'a{i}':{{'Action':'ADD','Value':{{'N':'1'}}}}");
        var update = LegacyParameters.ReadUpdate(Json($"{{'AttributeUpdates':{{{actions}}}}}"))!;
        using var memory = new CountingMemory(WideItem());

        var updated = update.Apply(Item.FromBytes(memory.Memory));

        Assert.All(
            Enumerable.Range(0, Width), i => Assert.Equal(AttributeValue.Of(Number.Of(i + 1)), updated[$"a{i}"]));
        Assert.InRange(memory.Reads, 1, MaxReads);
    }

    [Fact]
    public void Indexed_lookups_agree_with_sequential_ones()
    {
        var random = new Random(1);
        var item = WideItem();
        var list = AttributeValue.ListOf([.. Enumerable.Range(0, Width).Select(_ => Any())]);
        for (var i = 0; i < 500; i++)
        {
            var value = Any();
            var index = random.Next(2 * Width);
            Assert.Equal(item.Map.Member(value.Bytes.Span), item.Index.Member(item.Map, value.Bytes.Span));
            Assert.Equal(list.Element(index), item.Index.Element(list, index));
            foreach (var collection in (AttributeValue[])[list, item["ns"]!.Value])
                Assert.Equal(collection.Elements.Contains(value), item.Index.Contains(collection, value));
        }

        AttributeValue Any() => random.Next(2) == 0
            ? AttributeValue.Of($"a{random.Next(2 * Width)}")
            : AttributeValue.Of(Number.Of(random.Next(2 * Width)));
    }

    [Theory]
    [InlineData("NS", "'1'", 500_000)]
    [InlineData("NS", "'12345678901234567890'", 50_000)]
    [InlineData("L", "{'S':'12345678901234567890'}", 25_000)]
    public void An_oversized_value_is_rejected_before_its_malformed_end_is_read(
        string type, string element, int count) =>
        Assert.Equal(
            Item.TooLargeMessage, Rejection(() => ItemOf($"{{'v':{{'{type}':[{Repeat(element + ",", count)}7]}}}}")));

    [Fact]
    public async Task An_error_repeats_only_a_part_of_a_large_value()
    {
        var set = Join(30_000, static _ => "'\U0001F600'");
        var request = Json($"{{'TableName':'any','Item':{{'v':{{'SS':[{set}]}}}}}}");

        var message = (await Cluster.Post("PutItem", request.GetRawText())).Body.GetProperty("message").GetString()!;

        Assert.InRange(message.Length, 1, 8200);
        Assert.EndsWith("contains duplicates.", message);
    }

    [Fact]
    public async Task A_filter_is_not_evaluated_after_the_timeout()
    {
        var table = await Cluster.CreateTable();
        await Db.PutItemAsync(table, ItemTableTest.Row("a"));
        var time = new SweptNode.SkippingClock();
        var node = new InterceptedNode(Cluster, time);
        node.Once(static request => request is RangeReadRequest, execute =>
        {
            time.Skip(InterceptedNode.Timeout);
            return execute();
        });

        var error = await node.Fail(QueryOperations.Query, $"{{'TableName':'{table}','FilterExpression':'x = :a',"
            + "'KeyConditionExpression':'pk = :a','ExpressionAttributeValues':{':a':{'S':'a'}}}");

        Assert.Contains("timed out while its expressions were evaluated", error.Message);
    }

    private static string Join(int count, Func<int, string> part, string separator = ",") =>
        string.Join(separator, Enumerable.Range(0, count).Select(part));

    private static Item WideItem()
    {
        var members = Join(Width, static i => $"'a{i}':{{'N':'{i}'}}");
        return ItemOf($"{{{members},'m':{{'M':{{{members}}}}},'t':{{'BOOL':true}},"
            + $"'l':{{'L':[{Join(Width, static i => $"{{'N':'{i}'}}")}]}},"
            + $"'ns':{{'NS':[{Join(Width, static i => $"'{i}'")}]}}}}");
    }

    // Counts the accesses to an item's bytes, which measures work without a clock.
    private sealed class CountingMemory(Item item) : MemoryManager<byte>
    {
        private readonly byte[] _bytes = item.Bytes.ToArray();

        public int Reads { get; private set; }

        public override Span<byte> GetSpan()
        {
            Reads++;
            return _bytes;
        }

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
        }
    }
}
