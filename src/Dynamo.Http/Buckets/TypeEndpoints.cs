using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>Bucket type endpoints: Riak's <c>/types/{type}/props</c>, and <c>/admin/types</c>.</summary>
internal static class TypeEndpoints
{
    private const string Usage = "The body must be a JSON object of the form:\n{\"type\":\"name\",\"props\":{...bucket properties...}}";

    /// <summary>The error for setting the default type's properties through the Riak API.</summary>
    internal const string DefaultTypeMessage =
        "The default type applies to all unconfigured buckets; an administrator can change it with /admin/types/update.";

    /// <summary>Handles GET and PUT of an active type's properties.</summary>
    public static Task Properties(HttpRequestContext ctx)
    {
        var type = PathParameters.Decode(ctx, ctx.Target.Segments[1]);
        if (Find(ctx, type) is not { IsActive: true } existing) return HttpResponses.Text(ctx, 404, BucketTypes.UnknownTypeMessage(type));
        if (ctx.IsMethod("PUT")) return type == TypedBucket.Default ? HttpResponses.Text(ctx, 409, DefaultTypeMessage) : Update(ctx, existing);
        return HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            PropertiesEndpoint.Write(json, null, existing.Properties, isActive: type != TypedBucket.Default);
            json.WriteEndObject();
        });
    }

    /// <summary>Handles GET /admin/types, listing the default type first.</summary>
    public static Task List(HttpRequestContext ctx) => HttpResponses.Json(ctx, json =>
    {
        json.WriteStartObject();
        json.WriteStartArray("types");
        var configured = ctx.Target.Query("buckets") == "true" ? ctx.Node.ConfiguredBuckets?.ToList() : null;
        foreach (var type in ctx.Node.BucketTypes.Values.Prepend(BucketTypes.Default(ctx.Node.Properties)))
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

    /// <summary>Handles POST /admin/types/create, update and activate.</summary>
    public static async Task Change(HttpRequestContext ctx)
    {
        if (await PropertiesEndpoint.ReadBody(ctx).ConfigureAwait(false) is not { } body) return;
        var error = Read(body, out var name, out var hasProperties);
        if (error.Length > 0)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var existing = Find(ctx, name);
        var kind = ctx.Target.Segments[^1];
        if (kind == "create" && TypedBucket.CheckType(name) is { Length: > 0 } nameError) await HttpResponses.Text(ctx, 400, nameError).ConfigureAwait(false);
        else if (kind == "create" && BucketTypes.RefuseNew(name, ctx.Node.BucketTypes) is { Length: > 0 } rejection) await HttpResponses.Text(ctx, 409, rejection).ConfigureAwait(false);
        else if (kind == "create") await Set(ctx, name, BucketProperties.Standard, hasProperties ? body : null).ConfigureAwait(false);
        else if (existing is null) await HttpResponses.Text(ctx, 404, $"{name} is not an existing bucket type.").ConfigureAwait(false);
        else if (kind == "update") await Set(ctx, name, existing.Properties, hasProperties ? body : null).ConfigureAwait(false);
        else if (existing.Name == TypedBucket.Default) await HttpResponses.Success(ctx, "application/json").ConfigureAwait(false);
        else await PropertiesEndpoint.Set(ctx, TypedBucket.ActivationOf(name), BucketProperties.Standard).ConfigureAwait(false);
    }

    private static BucketType? Find(HttpRequestContext ctx, string type) =>
        type == TypedBucket.Default ? BucketTypes.Default(ctx.Node.Properties) : ctx.Node.BucketTypes.GetValueOrDefault(type);

    private static async Task Update(HttpRequestContext ctx, BucketType type)
    {
        if (await PropertiesEndpoint.ReadBody(ctx).ConfigureAwait(false) is { } body) await Set(ctx, type.Name, type.Properties, body).ConfigureAwait(false);
    }

    // Changes only the properties that the body specifies.
    private static Task Set(HttpRequestContext ctx, string type, BucketProperties properties, byte[]? body)
    {
        var error = body is null ? "" : PropertiesEndpoint.Apply(body, properties, out properties);
        if (error.Length == 0 && body is not null) error = CheckUnsupported(body);
        if (error.Length == 0 && type == TypedBucket.Default && properties.DataType is not null) error = DataTypes.RequiresBucketTypeMessage;
        if (error.Length == 0) error = properties.Check();
        return error.Length > 0 ? HttpResponses.Text(ctx, 400, error) : PropertiesEndpoint.Set(ctx, TypedBucket.OfType(type), properties);
    }

    private static string Read(byte[] body, out string type, out bool hasProperties)
    {
        (type, hasProperties) = ("", false);
        try
        {
            using var document = BodyReader.ParseJson(body);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return Usage;
            foreach (var property in document.RootElement.EnumerateObject())
            {
                if (property is { Name: "type", Value.ValueKind: JsonValueKind.String }) type = property.Value.GetString()!;
                else if (property.Name == "props") hasProperties = true;
                else return Usage;
            }

            return type.Length == 0 ? Usage : "";
        }
        catch (JsonException ex)
        {
            return $"{Usage}\n{BodyReader.DescribeJsonError(body, ex)}";
        }
        catch (InvalidOperationException)
        {
            // A name or string contains an unpaired surrogate.
            return Usage;
        }
    }

    // These Riak properties promise different semantics, so ignoring them would mislead the caller.
    private static string CheckUnsupported(byte[] body)
    {
        using var document = BodyReader.ParseJson(body);
        var properties = document.RootElement.EnumerateObject().First(static p => p.Name.Equals("props", StringComparison.OrdinalIgnoreCase)).Value;
        foreach (var property in properties.EnumerateObject())
            if (property.Name is "consistent" or "write_once" && property.Value.ValueKind == JsonValueKind.True)
                return $"Bucket types with {property.Name} are not supported.";
        return "";
    }
}

/// <summary><c>/admin/settings</c>: reads and changes cluster-wide settings.</summary>
internal static class SettingsEndpoint
{
    private const string Usage = "The body must be {\"plus_in_keys\":\"blank\"} or {\"plus_in_keys\":\"literal\"}.";

    public static Task Run(HttpRequestContext ctx) => ctx.IsMethod("PUT") ? Put(ctx) : HttpResponses.Json(ctx, json =>
    {
        json.WriteStartObject();
        json.WriteString("plus_in_keys", PathParameters.PlusSetting(ctx.Node).ToString().ToLowerInvariant());
        json.WriteEndObject();
    });

    private static async Task Put(HttpRequestContext ctx)
    {
        var body = await BodyReader.Read(ctx.Request, 4096, ctx.Aborted).ConfigureAwait(false);
        if (body is null || Read(body) is not { } plus)
        {
            await HttpResponses.Text(ctx, 400, Usage).ConfigureAwait(false);
            return;
        }

        var error = await ctx.Node.SetProperties(ClusterSettings.Bucket, ClusterSettings.Of(plus)).ConfigureAwait(false);
        await (error.Length == 0 ? HttpResponses.Success(ctx, "application/json") : HttpResponses.Text(ctx, 503, error)).ConfigureAwait(false);
    }

    private static PlusInKeys? Read(byte[] body)
    {
        try
        {
            using var document = BodyReader.ParseJson(body);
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
        catch (Exception ex) when (ex is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
