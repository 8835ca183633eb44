using System.Text.RegularExpressions;
using static Dynamo.DynamoDb.Tests.Literals;

namespace Dynamo.DynamoDb.Tests;

/// <summary>An item, and requests that define exactly those sample placeholders that their expression uses.</summary>
internal static partial class ExpressionSamples
{
    public static readonly Item Sample = ItemOf(
        "{'n':{'N':'2'},'s':{'S':'abc'},'b':{'B':'AAEC'},'t':{'BOOL':true},'z':{'NULL':true},'ss':{'SS':['a','b']},"
        + "'ns':{'NS':['1','2']},'l':{'L':[{'S':'a'},{'N':'1'},{'N':'2'}]},'a.b':{'S':'a'},"
        + "'m':{'M':{'x':{'N':'1'},'y':{'L':[{'S':'a'},{'S':'b'}]}}}}");

    private static readonly Dictionary<string, string> Definitions = new()
    {
        ["#dot"] = "'a.b'",
        ["#n"] = "'n'",
        [":1"] = "{'N':'1'}",
        [":2"] = "{'N':'2.0'}",
        [":10"] = "{'N':'10'}",
        [":a"] = "{'S':'a'}",
        [":bc"] = "{'S':'bc'}",
        [":empty"] = "{'S':''}",
        [":type"] = "{'S':'SS'}",
        [":b"] = "{'B':'AAE='}",
        [":t"] = "{'BOOL':true}",
        [":ab"] = "{'SS':['b','a']}",
        [":ac"] = "{'SS':['c','a']}",
        [":l"] = "{'L':[{'N':'9'}]}",
        [":deep"] = NestedLists(32),
    };

    public static RequestExpressions Read(ExpressionKinds kind, string expression)
    {
        var used = Placeholder().Matches(expression).Select(static m => m.Value).Distinct()
            .Where(Definitions.ContainsKey);
        var maps = used.GroupBy(static key => key[0] == '#' ? "Names" : "Values").Select(static keys =>
            $",'ExpressionAttribute{keys.Key}':"
            + $"{{{string.Join(',', keys.Select(static k => $"'{k}':{Definitions[k]}"))}}}");
        return RequestExpressions.Read(Json($"{{'{kind}Expression':'{expression}'{string.Concat(maps)}}}"), kind);
    }

    /// <summary>Asserts that an expression is rejected with a reason that starts as given.</summary>
    public static void AssertInvalid(ExpressionKinds kind, string expression, string reason) => Assert.StartsWith(
        $"Invalid {kind}Expression: {reason}", Rejection(() => Read(kind, expression)), StringComparison.Ordinal);

    /// <summary>Returns the attributes that differ from the sample, with "-" before those that were removed.</summary>
    public static string Changes(Item item) => string.Join(' ', Sample.Names.Union(item.Names)
        .Order(StringComparer.Ordinal)
        .Where(name => item[name] != Sample[name])
        .Select(name => item[name] is { } value ? $"{name}={value}" : $"-{name}"));

    [GeneratedRegex(@"[#:]\w+")]
    private static partial Regex Placeholder();
}
