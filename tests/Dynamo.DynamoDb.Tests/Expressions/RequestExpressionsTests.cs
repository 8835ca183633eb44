using static Dynamo.DynamoDb.Tests.ExpressionSamples;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Placeholders, the legacy parameters, and the rules for combining parameters.</summary>
public sealed class RequestExpressionsTests
{
    private const ExpressionKinds Write = ExpressionKinds.Update | ExpressionKinds.Condition;
    private const ExpressionKinds Scan = ExpressionKinds.Projection | ExpressionKinds.Filter;
    private const ExpressionKinds Query = Scan | ExpressionKinds.KeyCondition;
    private const string Remove = "'UpdateExpression':'REMOVE n',";
    private const string One = "{'N':'1'}", Two = "{'N':'2'}", A = "{'S':'a'}";
    private const string KeyConditions =
        "'KeyConditions':{'n':{'ComparisonOperator':'EQ','AttributeValueList':[" + Two + "]}}";

    [Theory]
    [InlineData(Remove + "'Expected':{}", "Can not use both expression and non-expression parameters in the same "
        + "request: Non-expression parameters: {Expected} Expression parameters: {UpdateExpression}")]
    [InlineData("'ExpressionAttributeNames':{}",
        "ExpressionAttributeNames can only be specified when using expressions")]
    [InlineData("'ExpressionAttributeValues':{}", "ExpressionAttributeValues can only be specified when using "
        + "expressions: UpdateExpression and ConditionExpression are null")]
    [InlineData(Remove + "'ExpressionAttributeNames':{}", "ExpressionAttributeNames must not be empty")]
    [InlineData(Remove + "'ExpressionAttributeNames':{'#':'n'}",
        "ExpressionAttributeNames contains invalid key: Syntax")]
    [InlineData(Remove + "'ExpressionAttributeNames':{'#n':''}",
        "ExpressionAttributeNames contains invalid value: Empty")]
    [InlineData(Remove + "'ExpressionAttributeNames':{'#a':'a','#b':'b'}",
        "Value provided in ExpressionAttributeNames unused in expressions: keys: {#a, #b}")]
    [InlineData(Remove + "'ExpressionAttributeValues':{':a':" + A + "}",
        "Value provided in ExpressionAttributeValues unused in expressions: keys: {:a}")]
    [InlineData(Remove + "'ExpressionAttributeValues':{':a':{'N':'x'}}", "ExpressionAttributeValues contains invalid "
        + "value: The parameter cannot be converted to a numeric value: x for key :a")]
    [InlineData("'Expected':{'n':{}}",
        InvalidParameter + "Value must be provided when Exists is null for Attribute: n")]
    [InlineData("'Expected':{'n':{'Exists':false,'Value':" + A + "}}", InvalidParameter + "Value cannot be used when")]
    [InlineData("'Expected':{'n':{'Exists':true,'ComparisonOperator':'NULL'}}", InvalidParameter + "Exists and Comp")]
    [InlineData("'Expected':{'n':{'AttributeValueList':[]}}", InvalidParameter + "AttributeValueList can only be used")]
    [InlineData("'Expected':{'n':{'ComparisonOperator':'EQ'}}", InvalidParameter + "Value or AttributeValueList must")]
    [InlineData("'Expected':{'n':{'ComparisonOperator':'eq'}}",
        "1 validation error detected: Value 'eq' at 'expected.n.member.comparisonOperator' failed")]
    [InlineData("'AttributeUpdates':{'n':{}}", InvalidParameter + "Only DELETE action is allowed when no attribute")]
    [InlineData("'AttributeUpdates':{'n':{'Action':'ADD','Value':" + A + "}}", InvalidParameter + "ADD action is not")]
    [InlineData("'AttributeUpdates':{'n':{'Action':'DELETE','Value':" + A + "}}",
        InvalidParameter + "DELETE action with")]
    public void Invalid_writes_are_rejected(string members, string message) =>
        Assert.StartsWith(message, Rejection(() => Request(Write, members)), StringComparison.Ordinal);

    [Theory]
    [InlineData("", "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.")]
    [InlineData("'KeyConditions':{}", "Conditions can be of length 1 or 2 only")]
    [InlineData("'KeyConditions':{'n':{'ComparisonOperator':'NULL'}}", "Attempted conditional constraint is not an")]
    [InlineData("'KeyConditions':{'n':{}}", "1 validation error detected: Value null at 'keyConditions.n.member.")]
    [InlineData(KeyConditions + ",'KeyConditionExpression':''", "Can not use both expression and non-expression")]
    [InlineData(KeyConditions + ",'AttributesToGet':[]",
        "1 validation error detected: Value '[]' at 'attributesToGet'")]
    [InlineData(KeyConditions + ",'AttributesToGet':['a','a']",
        InvalidParameter + "Duplicate value in attribute name: a")]
    public void Invalid_queries_are_rejected(string members, string message) =>
        Assert.StartsWith(message, Rejection(() => Request(Query, members)), StringComparison.Ordinal);

    [Theory]
    [InlineData("'FilterExpression':'attribute_exists(n)'", "Filter Expression")]
    [InlineData("'QueryFilter':{'n':{'ComparisonOperator':'NULL'}}", "QueryFilter")]
    public void A_querys_filter_cannot_read_its_key(string filter, string name)
    {
        var expressions = Request(Query, $"{KeyConditions},{filter}");
        KeyAttribute[] key = [new("n", AttributeType.N)];
        Assert.True(expressions.KeyCondition!.Resolve([.. key], []).Matches(Sample));
        Assert.Equal(
            $"{name} can only contain non-primary key attributes: Primary key attribute: n",
            Rejection(() => expressions.CheckFilterOmits(key)));
    }

    [Theory]
    [InlineData("a.b", "EQ", A, true)]
    [InlineData("absent", "NE", A, true)]
    [InlineData("n", "LT", Two, false)]
    [InlineData("n", "LE", Two, true)]
    [InlineData("n", "GT", Two, false)]
    [InlineData("n", "GE", Two, true)]
    [InlineData("n", "BETWEEN", One + "," + Two, true)]
    [InlineData("n", "IN", One + "," + Two, true)]
    [InlineData("z", "NULL", "", false)]
    [InlineData("z", "NOT_NULL", "", true)]
    [InlineData("s", "BEGINS_WITH", A, true)]
    [InlineData("ss", "CONTAINS", A, true)]
    [InlineData("ss", "NOT_CONTAINS", A, false)]
    [InlineData("ss", "NOT_CONTAINS", One, true)]
    [InlineData("absent", "NOT_CONTAINS", A, false)]
    public void Legacy_comparisons_are_evaluated(string attribute, string comparison, string values, bool matches) =>
        Assert.Equal(matches, ScanFilter(attribute, comparison, values).Matches(Sample));

    [Theory]
    [InlineData("BETWEEN", One, InvalidParameter + "Invalid number of argument(s) for the BETWEEN ComparisonOperator")]
    [InlineData("BETWEEN", Two + "," + One, "The BETWEEN condition was provided a range where the lower bound is")]
    [InlineData("IN", One + "," + A,
        InvalidParameter + "AttributeValues inside AttributeValueList must be of same type")]
    [InlineData("BEGINS_WITH", One, InvalidParameter + "ComparisonOperator BEGINS_WITH is not valid for N")]
    public void Invalid_legacy_comparisons_are_rejected(string comparison, string values, string message) =>
        Assert.StartsWith(message, Rejection(() => ScanFilter("n", comparison, values)), StringComparison.Ordinal);

    [Theory]
    [InlineData("'Expected':{'n':{'Value':" + Two + "},'absent':{'Exists':false}}", true)]
    [InlineData("'Expected':{'n':{'Value':" + Two + "},'s':{'Exists':false}}", false)]
    [InlineData("'Expected':{'n':{'Value':" + Two + "},'s':{'Exists':false}},'ConditionalOperator':'OR'", true)]
    [InlineData("'Expected':{'n':{'ComparisonOperator':'GT','Value':" + One + "}}", true)]
    public void Expected_is_a_condition(string members, bool matches) =>
        Assert.Equal(matches, Request(Write, members).Condition!.Matches(Sample));

    [Theory]
    [InlineData("'a.b':{'Value':" + One + "},'s':{'Action':'DELETE'}", "a.b={N:1} -s", true)]
    [InlineData("'n':{'Action':'ADD','Value':" + One + "}", "n={N:3}", true)]
    [InlineData("'l':{'Action':'ADD','Value':{'L':[" + A + "]}}", "l={L:[{S:a}, {N:1}, {N:2}, {S:a}]}", true)]
    [InlineData("'ss':{'Action':'DELETE','Value':{'SS':['a']}},'s':{'Action':'DELETE'}", "-s ss={SS:[b]}", false)]
    public void AttributeUpdates_is_an_update(string updates, string changes, bool createsItem)
    {
        var update = Request(Write, $"'AttributeUpdates':{{{updates}}}").Update!;
        Assert.Equal(changes, Changes(update.Apply(Sample)));
        Assert.Equal(createsItem, update.CreatesItem);
    }

    [Fact]
    public void AttributesToGet_takes_names_literally() => Assert.Equal(
        "{'a.b':{'S':'a'}}", JsonOf(Request(Scan, "'AttributesToGet':['a.b','m.x']").Projection!.Apply(Sample)));

    [Fact]
    public void The_size_of_parameters_is_limited()
    {
        Assert.Equal(
            InvalidParameter + "ScanFilter has more than 4096 attributes and values",
            Rejection(() => ScanFilter("n", "IN", One + Repeat("," + One, 4095))));
        var large = new string('x', 2 * 1024 * 1024);
        Assert.Equal(
            "ExpressionAttributeValues exceeds max size",
            Rejection(() => Request(Write, $"{Remove}'ExpressionAttributeValues':{{':a':{{'S':'{large}'}}}}")));
    }

    [Fact]
    public void An_error_does_not_repeat_a_long_name_in_full_for_each_step_of_a_path()
    {
        var path = string.Join('.', Enumerable.Repeat("#a", 30));
        var names = $"'ExpressionAttributeNames':{{'#a':'{new string('x', 60_000)}'}}";

        var message = Rejection(() => Request(Scan, $"'ProjectionExpression':'{path},{path}',{names}"));

        Assert.InRange(message.Length, 100, 20_000);
        Assert.Contains("Two document paths overlap", message, StringComparison.Ordinal);
    }

    private static RequestExpressions Request(ExpressionKinds kinds, string members) =>
        RequestExpressions.Read(Json($"{{{members}}}"), kinds);

    private static Condition ScanFilter(string attribute, string comparison, string values) => Request(
        Scan,
        $"'ScanFilter':{{'{attribute}':{{'ComparisonOperator':'{comparison}','AttributeValueList':[{values}]}}}}")
        .Filter!;
}
