using System.Reflection;
using System.Text.Json.Nodes;
using Sdk = Amazon.DynamoDBv2.Model;

namespace Dynamo.DynamoDb.Tests;

/// <summary>No member of the SDK's requests is silently ignored.</summary>
/// <remarks>Each member is sent with the wrong JSON type, which only code that reads it can notice.</remarks>
public sealed class RequestModelTests : SharedClusterTest
{
    // Each of these must be listed as having no effect in docs/reference/dynamodb-api.md.
    private static readonly string[] WithoutEffect = ["ListTagsOfResource.NextToken"];

    [Fact]
    public async Task Every_member_is_read_or_refused_by_name_or_documented_as_having_no_effect()
    {
        List<string> ignored = [];
        var members = 0;

        // The SDK for Streams is another package, so StreamErrorTests lists the members of its requests.
        foreach (var operation in ApiOperations.All.Where(static known => !known.Target.Contains("Streams_")))
        {
            var request = typeof(Sdk.Get).Assembly.GetType($"{typeof(Sdk.Get).Namespace}.{operation.Name}Request")!;
            foreach (var path in PathsIn(request))
            {
                members++;
                if (!await IsNoticed(operation.Name, path))
                    ignored.Add($"{operation.Name}.{string.Join('.', path.Select(static member => member.Name))}");
            }
        }

        Assert.InRange(members, 300, int.MaxValue);
        Assert.Equal(string.Join(' ', WithoutEffect), string.Join(' ', ignored));
    }

    private static IEnumerable<PropertyInfo[]> PathsIn(Type type)
    {
        while (type.IsGenericType) type = type.GenericTypeArguments[^1];
        if (type.Namespace != typeof(Sdk.Get).Namespace || type == typeof(Sdk.AttributeValue)) return [];

        // Properties such as IsLimitSet belong to the SDK, and are not sent.
        return type.GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Where(static member => member.Name is not ['I', 's', .., 'S', 'e', 't'])
            .SelectMany(static member => PathsIn(member.PropertyType).Prepend([])
                .Select(rest => (PropertyInfo[])[member, .. rest]));
    }

    // Returns a copy of the JSON in which the member at the path, in the first element of each collection, is invalid.
    private static JsonNode Spoil(JsonNode? json, Type type, PropertyInfo[] path)
    {
        if (path.Length == 0) return type == typeof(bool?) ? JsonValue.Create(7) : JsonValue.Create(true);
        if (type.GenericTypeArguments is [var element]) return new JsonArray(Spoil(json?[0], element, path));
        var copy = json?.DeepClone().AsObject() ?? [];
        if (type.GenericTypeArguments is [_, var value])
        {
            var key = copy.FirstOrDefault().Key ?? "name";
            copy[key] = Spoil(copy[key], value, path);
        }
        else
        {
            copy[path[0].Name] = Spoil(copy[path[0].Name], path[0].PropertyType, path[1..]);
        }

        return copy;
    }

    private async Task<bool> IsNoticed(string operation, PropertyInfo[] path)
    {
        foreach (var sample in SampleRequests.Of(operation, TestCluster.NewTableName()))
        {
            var request = Spoil(JsonNode.Parse(sample), typeof(object), path);
            var response = (await Cluster.Post(operation, request.ToJsonString())).Body.GetRawText();
            if (response.Contains("SerializationException")
                || path.Any(member => response.Contains($"Remove {member.Name} ")))
                return true;
        }

        return false;
    }
}
