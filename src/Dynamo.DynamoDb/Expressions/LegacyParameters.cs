using System.Collections.Immutable;
using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Translates the legacy AttributesToGet and AttributeUpdates. Their names are literal, never paths.</summary>
internal static class LegacyParameters
{
    // No item has room for this many distinct names.
    private const int MaxAttributes = 150_000;

    /// <summary>Reads AttributesToGet. Returns null if it is absent.</summary>
    public static Projection? ReadProjection(JsonElement request)
    {
        if (JsonInput.Member(request, "AttributesToGet") is not { } list) return null;
        CheckCount("AttributesToGet", JsonInput.Expect(list, JsonValueKind.Array).GetArrayLength());
        var paths = new PathTree();
        foreach (var element in JsonInput.Elements(list))
        {
            var name = CheckName(JsonInput.Text(element));
            if (paths.Add(DocumentPath.Of(name)) is not null)
                throw ApiException.InvalidParameter($"Duplicate value in attribute name: {name}");
        }

        return list.GetArrayLength() > 0
            ? new Projection(paths, isLegacy: true)
            : throw Violation("[]", "attributesToGet", "have length greater than or equal to 1");
    }

    /// <summary>Reads AttributeUpdates. Returns null if it is absent or empty.</summary>
    public static Update? ReadUpdate(JsonElement request)
    {
        var actions = ImmutableArray.CreateBuilder<UpdateAction>();
        var paths = new PathTree();
        var reader = ValueReader.ForOperands("AttributeUpdates");
        foreach (var (attribute, json) in Entries(request, "AttributeUpdates"))
        {
            var action = ReadAction(reader, attribute, json);
            paths.Add(action.Path);
            actions.Add(action);
        }

        return actions.Count == 0 ? null : new Update(actions.DrainToImmutable(), paths, isLegacy: true);
    }

    /// <summary>Returns the non-null members of a map parameter. The last of several duplicates is kept.</summary>
    public static OrderedDictionary<string, JsonElement> Entries(JsonElement request, string parameter)
    {
        var entries = new OrderedDictionary<string, JsonElement>();
        if (JsonInput.Member(request, parameter) is not { } map) return entries;
        CheckCount(parameter, JsonInput.Expect(map, JsonValueKind.Object).GetPropertyCount());
        foreach (var member in JsonInput.Members(map))
        {
            if (member.Value.ValueKind != JsonValueKind.Null) entries[CheckName(member.Name)] = member.Value;
        }

        return entries;
    }

    /// <summary>Reads an optional member that must have one of the allowed values.</summary>
    public static string? Choice(JsonElement json, string name, string location, string[] allowed)
    {
        if (JsonInput.Member(json, name) is not { } member) return null;
        var value = JsonInput.Text(member);
        return allowed.Contains(value)
            ? value
            : throw Violation(value, location, $"satisfy enum value set: [{string.Join(", ", allowed)}]");
    }

    /// <summary>Returns the error for a member that violates a constraint of the API's model.</summary>
    public static ApiException Violation(string? value, string location, string requirement) => ApiException.Validation(
        $"1 validation error detected: Value {(value is null ? "null" : $"'{value}'")} at '{location}' "
        + $"failed to satisfy constraint: Member must {requirement}");

    private static void CheckCount(string parameter, int count)
    {
        if (count > MaxAttributes)
            throw ApiException.InvalidParameter($"{parameter} has more than {MaxAttributes} attributes");
    }

    private static string CheckName(string name)
    {
        ValueReader.CheckName(Encoding.UTF8.GetByteCount(name));
        return name;
    }

    private static UpdateAction ReadAction(ValueReader reader, string attribute, JsonElement json)
    {
        var path = DocumentPath.Of(attribute);
        var action = Choice(json, "Action", $"attributeUpdates.{attribute}.member.action", ["ADD", "DELETE", "PUT"]);
        if (JsonInput.Member(json, "Value") is not { } given)
        {
            return action == "DELETE"
                ? new UpdateAction(UpdateKind.Remove, path, null)
                : throw ApiException.InvalidParameter(
                    "Only DELETE action is allowed when no attribute value is specified");
        }

        var value = reader.Read(given);
        var kind = action switch
        {
            "ADD" when value.Type.IsSet() || value.Type is AttributeType.N or AttributeType.L => UpdateKind.Add,
            "ADD" => throw ApiException.InvalidParameter($"ADD action is not supported for the type {value.Type}"),
            "DELETE" when value.Type.IsSet() => UpdateKind.Delete,
            "DELETE" => throw ApiException.InvalidParameter(
                $"DELETE action with value is not supported for the type {value.Type}"),
            _ => UpdateKind.Set,
        };
        return new UpdateAction(kind, path, new Constant(value));
    }
}
