using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>Bucket types: <c>/types/{type}/props</c> as in Riak, and <c>/admin/types</c>, where they are listed, created and activated.</summary>
internal static class TypeEndpoints
{
    private const string Shape = "The body must be a JSON object of the form:\n{\"type\":\"name\",\"props\":{...bucket properties...}}";

    /// <summary>What is said to a client that sets the properties of the type default, as it would in Riak.</summary>
    internal const string DefaultIsOfAll =
        "The type default is that of all buckets that nobody has configured: an administrator changes it, by /admin/types/update.";

    /// <summary>GET and PUT of an active type's properties.</summary>
    public static Task Properties(Exchange x)
    {
        var type = PathNames.Decode(x, x.Target.Segments[1]);
        if (Find(x, type) is not { IsActive: true } known) return Answer.Text(x, 404, BucketTypes.Unknown(type));
        if (x.IsMethod("PUT")) return type == TypedBucket.Default ? Answer.Text(x, 409, DefaultIsOfAll) : Update(x, known);
        return Answer.Json(x, json =>
        {
            json.WriteStartObject();
            PropertiesEndpoint.Write(json, null, known.Properties, isActive: type != TypedBucket.Default);
            json.WriteEndObject();
        });
    }

    /// <summary>GET /admin/types: all of them, the default one first.</summary>
    public static Task List(Exchange x) => Answer.Json(x, json =>
    {
        json.WriteStartObject();
        json.WriteStartArray("types");
        var configured = x.Target.Query("buckets") == "true" ? x.Node.ConfiguredBuckets?.ToList() : null;
        foreach (var type in x.Node.BucketTypes.Values.Prepend(BucketTypes.Default(x.Node.Properties)))
        {
            json.WriteStartObject();
            json.WriteString("name", type.Name);
            json.WriteBoolean("active", type.IsActive);
            PropertiesEndpoint.Write(json, null, type.Properties);
            if (configured is not null)
            {
                json.WriteBoolean("configured", configured.Contains(TypedBucket.OfType(type.Name)));
                json.WriteStartArray("buckets");
                foreach (var bucket in ConfiguredBuckets.OfType(configured, type.Name)) json.WriteStringValue(bucket);
                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    });

    /// <summary>POST /admin/types/create, update and activate.</summary>
    public static async Task Change(Exchange x)
    {
        if (await PropertiesEndpoint.Body(x).ConfigureAwait(false) is not { } body) return;
        var wrong = Read(body, out var name, out var hasProperties);
        if (wrong.Length > 0)
        {
            await Answer.Text(x, 400, wrong).ConfigureAwait(false);
            return;
        }

        var known = Find(x, name);
        var kind = x.Target.Segments[^1];
        if (kind == "create" && TypedBucket.CheckType(name) is { Length: > 0 } none) await Answer.Text(x, 400, none).ConfigureAwait(false);
        else if (kind == "create" && BucketTypes.RefuseNew(name, x.Node.BucketTypes) is { Length: > 0 } refusal) await Answer.Text(x, 409, refusal).ConfigureAwait(false);
        else if (kind == "create") await Set(x, name, BucketProperties.Standard, hasProperties ? body : null).ConfigureAwait(false);
        else if (known is null) await Answer.Text(x, 404, $"{name} is not an existing bucket type.").ConfigureAwait(false);
        else if (kind == "update") await Set(x, name, known.Properties, hasProperties ? body : null).ConfigureAwait(false);
        else if (known.Name == TypedBucket.Default) await Answer.Done(x, "application/json").ConfigureAwait(false);
        else await PropertiesEndpoint.Set(x, TypedBucket.ActivationOf(name), BucketProperties.Standard).ConfigureAwait(false);
    }

    private static BucketType? Find(Exchange x, string type) =>
        type == TypedBucket.Default ? BucketTypes.Default(x.Node.Properties) : x.Node.BucketTypes.GetValueOrDefault(type);

    private static async Task Update(Exchange x, BucketType type)
    {
        if (await PropertiesEndpoint.Body(x).ConfigureAwait(false) is { } body) await Set(x, type.Name, type.Properties, body).ConfigureAwait(false);
    }

    // Changes what the body names.
    private static Task Set(Exchange x, string type, BucketProperties properties, byte[]? body)
    {
        var wrong = body is null ? "" : PropertiesEndpoint.Apply(body, properties, out properties);
        if (wrong.Length == 0 && body is not null) wrong = Unkept(body);
        if (wrong.Length == 0 && type == TypedBucket.Default && properties.DataType is not null) wrong = DataTypes.IsOfTypes;
        if (wrong.Length == 0) wrong = properties.Check();
        return wrong.Length > 0 ? Answer.Text(x, 400, wrong) : PropertiesEndpoint.Set(x, TypedBucket.OfType(type), properties);
    }

    private static string Read(byte[] body, out string type, out bool hasProperties)
    {
        (type, hasProperties) = ("", false);
        try
        {
            using var document = BodyReader.Json(body);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return Shape;
            foreach (var property in document.RootElement.EnumerateObject())
            {
                if (property is { Name: "type", Value.ValueKind: JsonValueKind.String }) type = property.Value.GetString()!;
                else if (property.Name == "props") hasProperties = true;
                else return Shape;
            }

            return type.Length == 0 ? Shape : "";
        }
        catch (JsonException fault)
        {
            return $"{Shape}\n{BodyReader.Cause(body, fault)}";
        }
        catch (InvalidOperationException)
        {
            // A name or text with half a surrogate pair.
            return Shape;
        }
    }

    // What makes another kind of bucket in Riak would not do so here, and whoever creates a type counts on it.
    private static string Unkept(byte[] body)
    {
        using var document = BodyReader.Json(body);
        var properties = document.RootElement.EnumerateObject().First(static p => p.Name.Equals("props", StringComparison.OrdinalIgnoreCase)).Value;
        foreach (var property in properties.EnumerateObject())
            if (property.Name is "consistent" or "write_once" && property.Value.ValueKind == JsonValueKind.True)
                return $"There are no bucket types with {property.Name} here.";
        return "";
    }
}

/// <summary><c>/admin/settings</c>: what the whole cluster has agreed on, and the way to change it.</summary>
internal static class SettingsEndpoint
{
    private const string Shape = "The body must be {\"plus_in_keys\":\"blank\"} or {\"plus_in_keys\":\"literal\"}.";

    public static Task Run(Exchange x) => x.IsMethod("PUT") ? Put(x) : Answer.Json(x, json =>
    {
        json.WriteStartObject();
        json.WriteString("plus_in_keys", PathNames.PlusIn(x.Node).ToString().ToLowerInvariant());
        json.WriteEndObject();
    });

    private static async Task Put(Exchange x)
    {
        var body = await BodyReader.Read(x.Request, 4096, x.Aborted).ConfigureAwait(false);
        if (body is null || Read(body) is not { } plus)
        {
            await Answer.Text(x, 400, Shape).ConfigureAwait(false);
            return;
        }

        var error = await x.Node.SetProperties(ClusterSettings.Bucket, ClusterSettings.Of(plus)).ConfigureAwait(false);
        await (error.Length == 0 ? Answer.Done(x, "application/json") : Answer.Text(x, 503, error)).ConfigureAwait(false);
    }

    private static PlusInKeys? Read(byte[] body)
    {
        try
        {
            using var document = BodyReader.Json(body);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return null;
            return document.RootElement.EnumerateObject().ToList() is [{ Name: "plus_in_keys", Value.ValueKind: JsonValueKind.String } one]
                ? one.Value.GetString()!.ToLowerInvariant() switch
                {
                    "blank" => PlusInKeys.Blank,
                    "literal" => PlusInKeys.Literal,
                    _ => null,
                }
                : null;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
