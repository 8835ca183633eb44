using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Dynamo.DynamoDb.Tests;

/// <summary>A clause in PartiQL and in the expression language. Both have placeholders such as <c>:v1</c>.</summary>
internal sealed record Clause(string PartiQL, string Classic)
{
    public Clause(string both)
        : this(both, both)
    {
    }

    public Clause Join(string keyword, Clause other) =>
        new($"({PartiQL} {keyword} {other.PartiQL})", $"({Classic} {keyword} {other.Classic})");
}

/// <summary>Generates one request in both languages, for a table with the keys <c>pk</c> and <c>sk</c>.</summary>
internal sealed partial class RandomClauses(Random random)
{
    private readonly Dictionary<string, (string Literal, JsonObject Json)> _values = [];

    public T Of<T>(params T[] choices) => choices[random.Next(choices.Length)];

    public (string PartiQL, JsonObject Json) Item()
    {
        string[] optional = ["s", "n", "l", "ss", "m"];
        var values = optional.Where(_ => random.Next(8) > 0).Concat(["pk", "sk"]).ToDictionary(name => name, ValueFor);
        return ($"{{{string.Join(", ", values.Select(pair => $"'{pair.Key}': {pair.Value}"))}}}", MapOf(values));
    }

    public Clause Condition(int depth, string? path = null)
    {
        if (depth == 0 || random.Next(4) == 0) return Predicate(path ?? Of("pk", "sk", "s", "n", "m.x", "l[0]"));
        var first = Condition(depth - 1, path);
        return random.Next(6) == 0
            ? new Clause($"NOT {first.PartiQL}", $"NOT {first.Classic}")
            : first.Join(Of("AND", "OR"), Condition(depth - 1, path));
    }

    /// <summary>Returns a condition in which every alternative names its partition keys.</summary>
    public Clause KeyCondition(string[] partition, string[] sort)
    {
        var branch = partition.Select(In).Concat(sort.Select(key => Condition(depth: 2, key)))
            .Aggregate(static (all, next) => all.Join("AND", next));
        if (random.Next(4) == 0) branch = branch.Join("AND", Condition(depth: 1));
        return random.Next(3) == 0 ? branch.Join("OR", KeyCondition(partition, sort)) : branch;
    }

    public (JsonObject Statement, string Operation, JsonObject Classic) Write(string table, string twin)
    {
        if (random.Next(4) == 0)
        {
            var (text, json) = Item();
            return (Statement($"INSERT INTO \"{table}\" VALUE {text}"), "PutItem",
                Classic(twin, ("Item", json), ("ConditionExpression", "attribute_not_exists(pk)")));
        }

        Dictionary<string, string> key = new() { ["pk"] = ValueFor("pk"), ["sk"] = ValueFor("sk") };
        var condition = Condition(depth: 1);
        var where = $"WHERE pk = {key["pk"]} AND {key["sk"]} = sk AND {condition.PartiQL}";
        if (random.Next(5) == 0)
        {
            return (Statement($"DELETE FROM \"{table}\" {where} RETURNING ALL OLD *"), "DeleteItem", Classic(
                twin, ("Key", MapOf(key)), ("ReturnValues", "ALL_OLD"),
                ("ConditionExpression", $"attribute_not_exists(pk) OR {condition.Classic}")));
        }

        var change = Change();
        var returned = Of("ALL OLD", "ALL NEW", "MODIFIED OLD", "MODIFIED NEW");
        return (Statement($"UPDATE \"{table}\" {change.PartiQL} {where} RETURNING {returned} *"), "UpdateItem", Classic(
            twin, ("Key", MapOf(key)), ("UpdateExpression", change.Classic),
            ("ReturnValues", returned.Replace("MODIFIED", "UPDATED").Replace(' ', '_')),
            ("ConditionExpression", $"attribute_exists(pk) AND {condition.Classic}")));
    }

    /// <summary>Returns an ExecuteStatement request, in which each placeholder is a literal or a parameter.</summary>
    public JsonObject Statement(string text)
    {
        JsonArray parameters = [];
        text = Placeholder().Replace(text, match =>
        {
            if (random.Next(2) == 0) return _values[match.Value].Literal;
            parameters.Add(_values[match.Value].Json.DeepClone());
            return "?";
        });
        return new() { ["Statement"] = text, ["Parameters"] = parameters, ["ReturnConsumedCapacity"] = "INDEXES" };
    }

    /// <summary>Returns a classic request, with the values that its members use.</summary>
    public JsonObject Classic(string table, params (string Name, JsonNode? Value)[] members)
    {
        JsonObject request = new() { ["TableName"] = table, ["ReturnConsumedCapacity"] = "INDEXES" };
        foreach (var (name, value) in members) request[name] = value;
        var used = Placeholder().Matches(request.ToJsonString())
            .ToDictionary(match => match.Value, match => match.Value);
        if (used.Count > 0) request["ExpressionAttributeValues"] = MapOf(used);
        return request;
    }

    [GeneratedRegex(@":v\d+")]
    private static partial Regex Placeholder();

    private JsonObject MapOf(Dictionary<string, string> placeholders) => new(placeholders.Select(pair =>
        KeyValuePair.Create(pair.Key, (JsonNode?)_values[pair.Value].Json.DeepClone())));

    private Clause In(string path)
    {
        var values = string.Join(", ", Enumerable.Range(0, random.Next(1, 4)).Select(_ => ValueFor(path)));
        return new Clause($"{path} IN [{values}]", $"{path} IN ({values})");
    }

    private Clause Predicate(string path) => random.Next(12) switch
    {
        0 => In(path),
        1 => new Clause($"{path} IS NOT MISSING", $"attribute_exists({path})"),
        2 or 3 when path is "pk" or "s" => new Clause($"begins_with({path}, {ValueFor(path)})"),
        2 or 3 => new Clause($"{path} BETWEEN {Add("-1", "N", "-1")} AND {Add("1.5", "N", "1.5")}"),
        4 => new Clause(Of($"contains(ss, {ValueFor("s")})", $"size(l) < {ValueFor("n")}", "attribute_not_exists(m)")),
        5 or 6 => new Clause($"{ValueFor(path)} {Of("=", "<", "<=", ">", ">=")} {path}"),
        _ => new Clause($"{path} {Of("=", "<>", "<", "<=", ">", ">=")} {ValueFor(path)}"),
    };

    private Clause Change()
    {
        var set = ValueFor("ss");
        return Of(
            new Clause($"SET n = n {Of("+", "-")} {ValueFor("n")}, s = {ValueFor("s")}"),
            new Clause($"SET m.x = if_not_exists(n, {ValueFor("n")}) REMOVE {Of("n", "l[0]")}"),
            new Clause($"SET l = list_append({ValueFor("l")}, l)"),
            new Clause($"SET ss = set_add(ss, {set})", $"ADD ss {set}"),
            new Clause($"SET ss = set_delete(ss, {set})", $"DELETE ss {set}"));
    }

    // The strings include a prefix, an immediate successor and a quote.
    private string ValueFor(string path)
    {
        var text = Of("a", "a\0", "ab", "b'c");
        var quoted = $"'{text.Replace("'", "''")}'";
        var number = Of("-1.5", "-1", "0", "1", "1.5", "1e1");
        return path switch
        {
            "pk" or "s" => Add(quoted, "S", text),
            "ss" => Add($"<<{quoted}>>", "SS", new JsonArray(JsonValue.Create(text))),
            "l" => Add($"[{number}]", "L", new JsonArray(new JsonObject { ["N"] = number })),
            "m" => Add($"{{'x': {number}}}", "M", new JsonObject { ["x"] = new JsonObject { ["N"] = number } }),
            _ => Add(number, "N", number),
        };
    }

    private string Add(string literal, string type, JsonNode contents)
    {
        var placeholder = $":v{_values.Count}";
        _values[placeholder] = (literal, new JsonObject { [type] = contents });
        return placeholder;
    }
}
