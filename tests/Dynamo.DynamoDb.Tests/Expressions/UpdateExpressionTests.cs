using static Dynamo.DynamoDb.Tests.ExpressionSamples;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

public sealed class UpdateExpressionTests
{
    private const string InvalidPath = "The document path provided in the update expression is invalid for update";
    private const string Missing = "The provided expression refers to an attribute that does not exist in the item";
    private const string WrongData = "An operand in the update expression has an incorrect data type";
    private const string WrongType = "Incorrect operand type for operator or function; operator";
    private const string Rewrite = " with each other; must remove or rewrite one of these paths; ";

    [Theory]
    [InlineData("SET n = :a, aa = :1, zz = :2, #dot = :t", "a.b={BOOL:true} aa={N:1} n={S:a} zz={N:2}")]
    [InlineData("set n = n + :10, x = (:1 - n)", "n={N:12} x={N:-1}")]
    [InlineData("SET n = s, s = n", "n={S:abc} s={N:2}")]
    [InlineData("REMOVE s ADD n :1 SET x = s, y = n", "n={N:3} -s x={S:abc} y={N:2}")]
    [InlineData("SET n = if_not_exists(n, absent), x = if_not_exists(x, :1) + :1", "x={N:2}")]
    [InlineData("SET x = list_append(:l, list_append(if_not_exists(x, :l), m.y))",
        "x={L:[{N:9}, {N:9}, {S:a}, {S:b}]}")]
    [InlineData("REMOVE l[0], l[1], l[9]", "l={L:[{N:2}]}")]
    [InlineData("REMOVE l[0] SET l[1] = :t", "l={L:[{BOOL:true}, {N:2}]}")]
    [InlineData("SET l[20] = :t, l[3] = :10 REMOVE l[2], l[4]", "l={L:[{S:a}, {N:1}, {N:10}, {BOOL:true}]}")]
    [InlineData("SET m.y[1] = :1 REMOVE m.x, m.absent, absent", "m={M:{y={L:[{S:a}, {N:1}]}}}")]
    [InlineData("ADD ss :ac, x :ab, y :1", "ss={SS:[a, b, c]} x={SS:[a, b]} y={N:1}")]
    [InlineData("DELETE ss :ac, absent :ab", "ss={SS:[b]}")]
    [InlineData("DELETE ss :ab", "-ss")]
    public void Every_operand_and_index_refers_to_the_old_item(string expression, string changes) =>
        Assert.Equal(changes, Changes(Parse(expression).Apply(Sample)));

    [Theory]
    [InlineData("SET absent.x = :1", InvalidPath)]
    [InlineData("SET m[0] = :1", InvalidPath)]
    [InlineData("SET l[3].x = :1", InvalidPath)]
    [InlineData("REMOVE s.x", InvalidPath)]
    [InlineData("SET x = absent", Missing)]
    [InlineData("SET x = x + :1", Missing)]
    [InlineData("SET x = s + :1", WrongData)]
    [InlineData("SET x = list_append(ss, :l)", WrongData)]
    [InlineData("ADD s :1", WrongData)]
    [InlineData("DELETE ns :ab", WrongData)]
    [InlineData("SET m.x = :deep", "Nesting Levels have exceeded supported limits")]
    public void An_update_that_does_not_fit_the_item_is_rejected(string expression, string message)
    {
        var update = Parse(expression);
        Assert.StartsWith(message, Rejection(() => update.Apply(Sample)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n = :1", "Syntax error; token: \"n\", near: \"n =\"")]
    [InlineData("SET n = :1 + :1 + :1", "Syntax error; token: \"+\"")]
    [InlineData("SET n = :1, REMOVE s", "Syntax error; token: \"REMOVE\"")]
    [InlineData("ADD n s", "Syntax error; token: \"s\"")]
    [InlineData("SET n = :1 set s = :1", "The \"SET\" section can only be used once in an update expression;")]
    [InlineData("SET n = :1 REMOVE #n", "Two document paths overlap" + Rewrite + "path one: [n], path two: [n]")]
    [InlineData("REMOVE m.y[0], m", "Two document paths overlap" + Rewrite + "path one: [m, y, [0]], path two: [m]")]
    [InlineData("REMOVE m, m.x", "Two document paths overlap" + Rewrite + "path one: [m], path two: [m, x]")]
    [InlineData("REMOVE m.x, m[0]", "Two document paths conflict" + Rewrite + "path one: [m, x], path two: [m, [0]]")]
    [InlineData("SET n = size(s)", "The function is not allowed in an update expression; function: size")]
    [InlineData("SET n = nope(s)", "Invalid function name; function: nope")]
    [InlineData("SET n = list_append(l)", "Incorrect number of operands")]
    [InlineData("SET n = if_not_exists(:1, :1)", "Operator or function requires a document path")]
    [InlineData("SET n = n + :a", WrongType + " or function: +, operand type: S")]
    [InlineData("SET l = list_append(l, :a)", WrongType + " or function: list_append, operand type: S")]
    [InlineData("ADD l :l", WrongType + ": ADD, operand type: LIST")]
    [InlineData("DELETE n :1", WrongType + ": DELETE, operand type: NUMBER")]
    public void Invalid_updates_are_rejected(string expression, string reason) =>
        AssertInvalid(ExpressionKinds.Update, expression, reason);

    [Fact]
    public void An_update_has_at_most_300_operators()
    {
        Assert.Equal(300, Parse(Sums(300)).Apply(Item.Empty).Count);
        AssertInvalid(
            ExpressionKinds.Update, Sums(301), "The expression contains too many operators; operator count: 301");

        static string Sums(int count) =>
            "SET " + string.Join(',', Enumerable.Range(0, count).Select(static i => $"a{i}=:1+:1"));
    }

    [Fact]
    public void The_result_may_reach_the_size_limit_but_not_exceed_it()
    {
        var old = Item.Empty.With("s", AttributeValue.Of(new string('x', Item.MaxSize - 3)));
        Assert.Equal(Item.MaxSize, Parse("SET x = :a").Apply(old).Size);
        Assert.Equal(
            "Item size to update has exceeded the maximum allowed size",
            Rejection(() => Parse("SET x = :bc").Apply(old)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Copying_a_large_value_many_times_fails_before_it_uses_much_memory(bool isNested)
    {
        var old = Item.Empty.With("l", AttributeValue.ListOf([AttributeValue.Of(new string('x', 300_000))]));
        var update = Parse(isNested
            ? $"SET l = {Repeat("list_append(l,", 30)}l{Repeat(")", 30)}"
            : "SET " + string.Join(',', Enumerable.Range(0, 100).Select(static i => $"a{i}=l")));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.StartsWith("Item size to update", Rejection(() => update.Apply(old)), StringComparison.Ordinal);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 5_000_000);
    }

    [Fact]
    public void Key_attributes_cannot_be_updated()
    {
        KeyAttribute[] keys = [new("s", AttributeType.S), new("n", AttributeType.N)];
        Parse("SET x = n").CheckKeysUntouched(keys);
        Assert.Equal(
            InvalidParameter + "Cannot update attribute n. This attribute is part of the key",
            Rejection(() => Parse("REMOVE #n").CheckKeysUntouched(keys)));
    }

    [Fact]
    public void Updated_attributes_are_only_those_at_the_updated_paths()
    {
        var update = Parse("SET m.x = :10, x = :1 REMOVE s");
        Assert.Equal("{'m':{'M':{'x':{'N':'1'}}},'s':{'S':'abc'}}", JsonOf(update.Updated(Sample)));
        Assert.Equal("{'m':{'M':{'x':{'N':'10'}}},'x':{'N':'1'}}", JsonOf(update.Updated(update.Apply(Sample))));
    }

    [Theory]
    [InlineData("s, #dot, absent", "{'a.b':{'S':'a'},'s':{'S':'abc'}}")]
    [InlineData("l[2], l[0], l[9]", "{'l':{'L':[{'S':'a'},{'N':'2'}]}}")]
    [InlineData("m.y[1], m.absent", "{'m':{'M':{'y':{'L':[{'S':'b'}]}}}}")]
    [InlineData("m.y[2], s.x, ss[0], l[0].x", "{}")]
    public void A_projection_keeps_the_structure_around_what_it_selects(string expression, string expected) =>
        Assert.Equal(expected, JsonOf(Read(ExpressionKinds.Projection, expression).Projection!.Apply(Sample)));

    [Theory]
    [InlineData("!!!", "Syntax error; token: \"!\", near: \"!!\"")]
    [InlineData("n,", "Syntax error; token: \"<EOF>\", near: \",\"")]
    [InlineData("n, #n", "Two document paths overlap")]
    public void Invalid_projections_are_rejected(string expression, string reason) =>
        AssertInvalid(ExpressionKinds.Projection, expression, reason);

    private static Update Parse(string expression) => Read(ExpressionKinds.Update, expression).Update!;
}
