using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

public sealed class AttributeValueTests
{
    private const string AllTypes = "{'a':{'S':'x'},'b':{'N':'-1.5'},'c':{'B':'AP8='},'d':{'BOOL':true},"
        + "'e':{'NULL':true},'f':{'L':[{'S':''}]},'g':{'M':{'k':{'BOOL':false}}},'h':{'SS':['a','b']},"
        + "'i':{'NS':['0','2']},'j':{'BS':['AQ==']}}";

    // Stored items outlive releases, so these bytes must never change.
    private const string AllTypesStored = "0161010178" + "01620204017DEFFF" + "0163030200FF" + "0164040101"
        + "01650500" + "016606020100" + "01670705016B040100" + "01680806010161010162" + "016909080201020203038215"
        + "016A0A03030101";

    [Fact]
    public void The_stored_form_of_every_type_is_stable()
    {
        Assert.Equal(AllTypesStored, Convert.ToHexString(ItemOf(AllTypes).Bytes.Span));
        Assert.Equal(AllTypes, JsonOf(Item.FromBytes(Convert.FromHexString(AllTypesStored))));
    }

    [Theory]
    [InlineData(127)]
    [InlineData(128)]
    [InlineData(16_383)]
    [InlineData(16_384)]
    [InlineData(2_097_152)]
    public void Lengths_round_trip_at_the_boundaries_of_their_encoding(int length)
    {
        var text = AttributeValue.Of(new string('x', length));
        var item = Item.FromBytes(Item.Empty.With("a", text).With("b", AttributeValue.Null).Bytes);
        Assert.Equal(text, item["a"]);
        Assert.Equal(AttributeValue.Null, item["b"]);
    }

    [Theory]
    [InlineData("{'N':'1.0'}", "{'N':'10e-1'}", true)]
    [InlineData("{'NS':['2','10']}", "{'NS':['1e1','2']}", true)]
    [InlineData("{'M':{'a':{'S':'x'},'b':{'S':'y'}}}", "{'M':{'b':{'S':'y'},'a':{'S':'x'}}}", true)]
    [InlineData("{'M':{'a':{'S':'x'},'a':{'S':'y'}}}", "{'M':{'a':{'S':'y'}}}", true)]
    [InlineData(@"{'\u0053':'\u00e9\ud83d\ude00'}", "{'S':'é😀','N':null,'other':1}", true)]
    [InlineData("{'L':[{'S':'x'},{'S':'y'}]}", "{'L':[{'S':'y'},{'S':'x'}]}", false)]
    [InlineData("{'S':'a'}", "{'B':'YQ=='}", false)]
    [InlineData("{'SS':['a']}", "{'L':[{'S':'a'}]}", false)]
    public void Equality_ignores_notation_and_the_order_of_sets_and_maps(string left, string right, bool areEqual) =>
        Assert.Equal(areEqual, ValueOf(left) == ValueOf(right));

    [Fact]
    public void Random_values_are_read_as_a_model_builds_them_and_outlive_later_reads()
    {
        var random = new Random(1);
        var cases = Enumerable.Range(0, 200).Select(_ => Any(levels: 3)).ToList();
        Assert.Contains(cases, any => any.Value.Bytes.Length > 40_000);
        Assert.Equal(cases.Select(any => any.Value), cases.ConvertAll(any => ValueOf(any.Json)));

        (string Json, AttributeValue Value) Any(int levels)
        {
            var kind = random.Next(levels == 0 ? 2 : 5);
            var text = random.GetString("abé", random.Next(30) == 0 ? 20_000 : random.Next(4));
            var number = $"{random.GetString("-+", 1)}{random.Next(999)}.{random.Next(99)}{(levels == 1 ? "e-9" : "")}";
            if (kind == 0) return ($"{{'S':'{text.Replace("b", @"\u0062")}'}}", AttributeValue.Of(text));
            if (kind == 1) return ($"{{'N':'{number}'}}", AttributeValue.Of(Number.Parse(number)));
            var parts = Enumerable.Range(0, levels == 3 && random.Next(50) == 0 ? 300 : random.Next(6))
                .Select(_ => (Name: random.GetString("ab", random.Next(1, 3)), Part: Any(levels - 1))).ToList();
            if (kind == 2)
                return ($"{{'L':[{string.Join(',', parts.Select(each => each.Part.Json))}]}}",
                    AttributeValue.ListOf(parts.ConvertAll(each => each.Part.Value)));
            var entries = parts.GroupBy(each => each.Name).OrderBy(same => same.Key, StringComparer.Ordinal)
                .Select(same => new MapEntry(AttributeValue.Of(same.Key).Bytes, same.Last().Part.Value));
            return ($"{{'M':{{{string.Join(',', parts.Select(each => $"'{each.Name}':{each.Part.Json}"))}}}}}",
                new AttributeValue(AttributeType.M, ValueEncoding.EncodeEntries([.. entries])));
        }
    }

    [Theory]
    [InlineData("{'S':'é'}", 2)]
    [InlineData("{'B':'AP8='}", 2)]
    [InlineData("{'N':'123'}", 3)]
    [InlineData("{'BOOL':false}", 1)]
    [InlineData("{'NULL':true}", 1)]
    [InlineData("{'L':[]}", 3)]
    [InlineData("{'L':[{'S':'ab'},{'NULL':true}]}", 8)]
    [InlineData("{'M':{'key':{'S':'ab'}}}", 9)]
    [InlineData("{'SS':['a','bc']}", 3)]
    [InlineData("{'NS':['1','123']}", 5)]
    public void An_items_size_counts_names_and_values(string value, int size) =>
        Assert.Equal(4 + size, ItemOf($"{{'name':{value}}}").Size);

    [Theory]
    [InlineData("{}", "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes")]
    [InlineData("{'L':[null]}", "Supplied AttributeValue is empty")]
    [InlineData("{'S':'a','N':'1'}", "Supplied AttributeValue has more than one datatypes set")]
    [InlineData("{'NULL':false}", InvalidParameter + "Null attribute value types must have the value of true")]
    [InlineData("{'SS':[]}", InvalidParameter + "An string set  may not be empty")]
    [InlineData("{'M':{'a':{'NS':[]}}}", InvalidParameter + "An number set  may not be empty")]
    [InlineData("{'BS':[]}", InvalidParameter + "Binary sets should not be empty")]
    [InlineData("{'SS':['b','a','b']}", InvalidParameter + "Input collection [b, a, b] contains duplicates.")]
    [InlineData("{'NS':['1','1.0']}", "Input collection contains duplicates")]
    [InlineData("{'BS':['AQ==','AQ==']}", InvalidParameter + "Input collection [AQ==, AQ==]of type BS contains")]
    [InlineData("{'M':{'':{'S':'a'}}}", InvalidParameter + "Empty attribute name")]
    public void Invalid_values_are_rejected(string value, string message) =>
        Assert.StartsWith(message, Rejection(() => ValueOf(value)), StringComparison.Ordinal);

    [Theory]
    [InlineData("'a'")]
    [InlineData("{'S':1}")]
    [InlineData("{'N':1}")]
    [InlineData("{'B':'A'}")]
    [InlineData("{'BOOL':[]}")]
    [InlineData("{'SS':[null]}")]
    [InlineData("{'L':{}}")]
    [InlineData("{'M':[]}")]
    public void A_wrong_JSON_type_is_a_serialization_error(string value) =>
        Assert.Equal("SerializationException", Assert.Throws<ApiException>(() => ValueOf(value)).Code);

    [Fact]
    public void An_attribute_has_at_most_32_levels()
    {
        Assert.Equal($"{{'a':{NestedLists(32)}}}", JsonOf(ItemOf($"{{'a':{NestedLists(32)}}}")));
        var message = Rejection(() => ItemOf($"{{'a':{NestedLists(33)}}}"));
        Assert.StartsWith("Nesting Levels have exceeded supported limits", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0161")]
    [InlineData("01610105")]
    [InlineData("01610B00")]
    [InlineData("01610203038201")]
    public void Corrupt_stored_bytes_are_detected(string hex) =>
        Assert.Throws<InvalidDataException>(() => JsonOf(Item.FromBytes(Convert.FromHexString(hex))));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stored_item_that_nests_too_deeply_is_rejected_before_it_is_traversed(bool isList)
    {
        Assert.Equal(Nested(32), Decoded(Nested(32)));
        Assert.Throws<InvalidDataException>(() => Decoded(Nested(33)));
        var setOfDocuments = AttributeValue.SetOf(AttributeType.SS, [Nested(33).Map]);
        Assert.Throws<InvalidDataException>(() => Decoded(Item.Empty.With("a", setOfDocuments)));

        static Item Decoded(Item item) =>
            StoredItem.Decode(StoredItem.Encode(new("orders", "1", new("a", AttributeType.S), null), item))!;

        Item Nested(int levels) => Item.Empty.With("a", Enumerable.Range(1, levels - 1).Aggregate(
            AttributeValue.Null,
            (value, _) => isList ? AttributeValue.ListOf([value]) : Item.Empty.With("a", value).Map));
    }

    [Fact]
    public void A_prefix_saves_the_copy_once_and_never_changes_an_earlier_result()
    {
        var random = new Random(1);
        for (var length = 0; length < 80; length++)
        {
            var item = Item.ReadToStore(Json(length % 9 == 0 ? "{}" : AllTypes));
            byte[][] prefixes = [random.GetItems<byte>([1, 2], length), random.GetItems<byte>([3, 4], random.Next(80))];
            var results = Array.ConvertAll(prefixes, prefix => item.WithPrefix(prefix));

            Assert.Equal(length <= 64 && !item.IsEmpty, results[0].Span.Overlaps(item.Bytes.Span));
            Assert.Equal(item.IsEmpty ? "" : AllTypesStored, Convert.ToHexString(item.Bytes.Span));
            foreach (var (prefix, result) in prefixes.Zip(results))
                Assert.Equal([.. prefix, .. item.Bytes.Span], result.ToArray());
        }
    }

    [Fact]
    public void Attributes_can_be_selected_and_replaced()
    {
        var item = ItemOf("{'b':{'N':'1'},'a':{'N':'2'},'c':{'N':'3'}}").With("b", AttributeValue.Of("new"));
        Assert.Equal("{'b':{'S':'new'},'c':{'N':'3'}}", JsonOf(item.Only(["c", "missing", "b", "c"])));
        Assert.Null(item["missing"]);
    }

    [Fact]
    public void Strings_are_ordered_as_UTF8() =>
        Assert.True(AttributeValue.Compare(AttributeValue.Of("\uFFFD"), AttributeValue.Of("😀")) < 0);

    [Fact]
    public void Delimited_keys_sort_like_their_sequences_of_values()
    {
        var random = new Random(71);
        for (var i = 0; i < 3000; i++)
        {
            AttributeValue[] left = [Binary(), Binary()], right = [Binary(), Binary()];
            var expected = left.Zip(right, AttributeValue.Compare).FirstOrDefault(static order => order != 0);
            var actual = KeyBytes.Delimited(left).AsSpan().SequenceCompareTo(KeyBytes.Delimited(right));
            Assert.Equal(Math.Sign(expected), Math.Sign(actual));
        }

        AttributeValue Binary() => new(AttributeType.B, random.GetItems<byte>([0, 1, 255], random.Next(4)));
    }
}
