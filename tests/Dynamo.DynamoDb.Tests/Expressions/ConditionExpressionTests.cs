using static Dynamo.DynamoDb.Tests.ExpressionSamples;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

public sealed class ConditionExpressionTests
{
    private const string WrongType = "Incorrect operand type for operator or function; operator or function: ";
    private const string Misused = "The function is not allowed to be used this way in an expression; function: ";

    [Theory]
    [InlineData("n = :2", true)]
    [InlineData("n<:10 and n<=:2 and n>:1 and n>=:2 and :1<#n", true)]
    [InlineData("n < :2 OR n > :2 OR n <> :2", false)]
    [InlineData("n < :a OR n >= :a OR n = :a OR t >= z OR ss <= ns", false)]
    [InlineData("n <> :a AND absent <> :a AND n <> absent AND absent <> gone", true)]
    [InlineData("absent = gone OR absent < :1 OR absent IN (gone)", false)]
    [InlineData("ss = :ab AND t = :t AND m.x = l[1] AND m.y[0] = :a AND #dot = :a", true)]
    [InlineData("n BETWEEN :2 AND :10 AND n between m.x and l[2]", true)]
    [InlineData("n BETWEEN :1 AND absent OR n BETWEEN :a AND :bc OR l[1] BETWEEN :2 AND :10", false)]
    [InlineData("n IN (:a, absent, :2)", true)]
    [InlineData("attribute_exists(z) AND attribute_not_exists(l[3]) AND attribute_not_exists(s.x)", true)]
    [InlineData("attribute_exists(m[0]) OR attribute_exists(ss[0]) OR attribute_exists(l.x)", false)]
    [InlineData("attribute_type(ss, :type) AND NOT attribute_type(ns, :type)", true)]
    [InlineData("begins_with(s, :a) AND begins_with(b, :b) AND begins_with(s, :empty)", true)]
    [InlineData("begins_with(s, :bc) OR begins_with(ss, :a) OR begins_with(n, l[2])", false)]
    [InlineData("contains(s, :bc) AND contains(b, :b) AND contains(ns, :2) AND contains(l, :a)", true)]
    [InlineData("contains(ss, :ab) OR contains(n, :2) OR contains(m, :1) OR contains(ns, :10)", false)]
    [InlineData("size(ss) = :2 AND size(m) = n AND size(s) = size(l) AND size(b) > :2", true)]
    [InlineData("size(n) >= :1 OR size(absent) < :10", false)]
    [InlineData("n = :2 OR n = :1 AND n = :10", true)]
    [InlineData("(n = :2 OR n = :1) AND n = :10", false)]
    [InlineData("NOT n = :1 AND n = :1", false)]
    [InlineData("NOT NOT ((n) = (:2) AND (n = :2))", true)]
    public void Conditions_are_evaluated(string expression, bool matches) =>
        Assert.Equal(matches, Read(ExpressionKinds.Condition, expression).Condition!.Matches(Sample));

    [Theory]
    [InlineData("attribute_not_exists(n)", true)]
    [InlineData("n <> :1", true)]
    [InlineData("n = :2", false)]
    public void A_missing_item_has_no_attributes(string expression, bool matches) =>
        Assert.Equal(matches, Read(ExpressionKinds.Condition, expression).Condition!.Matches(null));

    [Theory]
    [InlineData(" ", "The expression can not be empty;")]
    [InlineData("n", "Syntax error; token: \"<EOF>\", near: \"n\"")]
    [InlineData("n AND s = :a", "Syntax error; token: \"AND\", near: \"n AND s\"")]
    [InlineData("n == :1", "Syntax error; token: \"=\", near: \"== :1\"")]
    [InlineData("n = 1", "Syntax error; token: \"1\", near: \"= 1\"")]
    [InlineData("_id = :1", "Syntax error; token: \"_\", near: \"_id\"")]
    [InlineData("n = :1 😀", "Syntax error; token: \"😀\", near: \":1 😀\"")]
    [InlineData("(n = :1) = :t", "Syntax error; token: \"=\"")]
    [InlineData("n = :1 = :1", "Syntax error; token: \"=\"")]
    [InlineData("n IN ()", "Syntax error; token: \")\"")]
    [InlineData("l[-1] = :1", "Syntax error; token: \"-\"")]
    [InlineData("l[2147483648] = :1", "List index is not within the allowable range; index: [2147483648]")]
    [InlineData("((n = :1))", "The expression has redundant parentheses;")]
    [InlineData("m.Status = :1", "Attribute name is a reserved keyword; reserved keyword: Status")]
    [InlineData("#x = :1", "An expression attribute name used in the document path is not defined; attribute name: #x")]
    [InlineData("n < :x", "An expression attribute value used in expression is not defined; attribute value: :x")]
    [InlineData("Size(s) = :1", "Invalid function name; function: Size")]
    [InlineData("if_not_exists(n, :1) = :1", "The function is not allowed in a condition expression")]
    [InlineData("size(s)", Misused + "size")]
    [InlineData("attribute_exists(s) = :t", Misused + "attribute_exists")]
    [InlineData("contains(s)", "Incorrect number of operands for operator or function; operator or function: contains")]
    [InlineData("attribute_exists(:a)", "Operator or function requires a document path")]
    [InlineData("n = #n", "The first operand must be distinct from the remaining operands")]
    [InlineData("begins_with(s, :1)", WrongType + "begins_with, operand type: N")]
    [InlineData("size(size(s)) = :1", WrongType + "size, operand type: N")]
    [InlineData("n < :t", WrongType + "<, operand type: BOOL")]
    [InlineData("attribute_type(s, :1)", WrongType + "attribute_type, operand type: N")]
    [InlineData("attribute_type(s, :a)", "Invalid attribute type name found; type: a, valid types:")]
    [InlineData("n BETWEEN :1 AND :a", "The BETWEEN operator requires same data type for lower and upper bounds")]
    [InlineData("n BETWEEN :10 AND :2", "The BETWEEN operator requires upper bound to be greater than or equal to "
        + "lower bound; lower bound operand: AttributeValue: {N:10}, upper bound operand: AttributeValue: {N:2}")]
    public void Invalid_conditions_are_rejected(string expression, string reason) =>
        AssertInvalid(ExpressionKinds.Condition, expression, reason);

    [Theory]
    [InlineData("status = :x AND", "Syntax error")]
    [InlineData("#x = :1 AND status = :1", "Attribute name is a reserved keyword")]
    [InlineData("status = :1 AND nope(n)", "Invalid function name")]
    public void A_later_error_can_take_precedence(string expression, string reason) =>
        AssertInvalid(ExpressionKinds.Filter, expression, reason);

    [Fact]
    public void Long_substrings_are_found_in_repetitive_text()
    {
        var random = new Random(71);
        var found = 0;
        for (var i = 0; i < 300; i++)
        {
            byte[] text = Runs(8), pattern = Runs(3);
            var expected = text.AsSpan().IndexOf(pattern) >= 0;
            Assert.Equal(expected, Substring.Contains(text, pattern));
            if (expected) found++;
        }

        Assert.InRange(found, 30, 270);

        byte[] Runs(int count) =>
            [.. Enumerable.Range(0, count).SelectMany(_ => new byte[random.Next(100, 102)].Append((byte)1))];
    }

    [Fact]
    public void Length_depth_and_operands_are_limited()
    {
        AssertLimit(static n => "n = :2".PadRight(n), 4096, "Expression size has exceeded the maximum allowed size");
        AssertLimit(static n => Repeat("NOT ", n) + "n = :2", 300, "The expression has more than 300 nesting levels");
        AssertLimit(static n => Repeat("(", n) + "n=:2" + Repeat(" OR n=:1)", n), 300, "The expression has more than");
        AssertLimit(static n => $"n IN (:2{Repeat(",:1", n - 1)})", 100, "The IN operator is provided with too many");
        AssertLimit(static n => $"m{Repeat(".x", n - 1)} <> :1", 32, "The document path has too many nesting levels");

        static void AssertLimit(Func<int, string> expression, int limit, string reason)
        {
            Assert.True(Read(ExpressionKinds.Filter, expression(limit)).Filter!.Matches(Sample));
            AssertInvalid(ExpressionKinds.Filter, expression(limit + 1), reason);
        }
    }
}
