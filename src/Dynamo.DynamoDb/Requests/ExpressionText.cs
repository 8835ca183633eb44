using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Describes the expressions of a request with their attribute names, but without any value.</summary>
internal static partial class ExpressionText
{
    private static readonly (string Prefix, string Member, string? Legacy)[] Kinds =
    [
        ("", "KeyConditionExpression", "KeyConditions"), ("", "UpdateExpression", "AttributeUpdates"),
        ("IF ", "ConditionExpression", "Expected"), ("FILTER ", "FilterExpression", "QueryFilter"),
        ("", "SearchConditionExpression", null),
    ];

    [GeneratedRegex("#[A-Za-z0-9_]+")]
    private static partial Regex Placeholder { get; }

    /// <summary>Returns the description, which is empty without expressions. It accepts any JSON.</summary>
    public static string Of(JsonElement request)
    {
        if (Text(Member(request, "Statement")) is { } statement) return StatementText.WithoutValues(statement);
        var names = Member(request, "ExpressionAttributeNames");
        List<string> parts = [];
        foreach (var (prefix, member, legacy) in Kinds)
        {
            if (Text(Member(request, member)) is not { } expression) AddLegacy(legacy);
            else parts.Add(prefix + Placeholder.Replace(ShownText.Of(expression), NameOf));
        }

        AddLegacy("ScanFilter");
        return ShownText.Of(string.Join(' ', parts));

        string NameOf(Match found) => ShownText.Of(Text(Member(names, found.Value)) ?? found.Value);

        void AddLegacy(string? member)
        {
            if (member is not null && Member(request, member) is { ValueKind: JsonValueKind.Object } map)
                parts.Add($"{member}({string.Join(", ", map.EnumerateObject().Select(static entry => entry.Name))})");
        }
    }

    private static JsonElement Member(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) ? value : default;

    private static string? Text(JsonElement json) => json.ValueKind == JsonValueKind.String ? json.GetString() : null;
}
