using System.Text.Json;
using Dynamo.Core.Copying;

namespace Dynamo.Http;

/// <summary>Bucket type endpoints: Riak's <c>/types/{type}/props</c>, and <c>/admin/types</c>.</summary>
internal static class TypeEndpoints
{
    /// <summary>The number of partitions that have yet to serve after a loss has been accepted.</summary>
    public const string MergingHeader = "X-Dynamo-Merging-Partitions";

    /// <summary>The number of tables that a merge has brought back under new names.</summary>
    public const string RecoveredHeader = "X-Dynamo-Recovered-Tables";

    private const string Usage = "The body must be a JSON object of the form:\n{\"type\":\"name\",\"props\":{...bucket properties...}}";

    /// <summary>The error for setting the default type's properties through the Riak API.</summary>
    internal const string DefaultTypeMessage =
        "The default type applies to all unconfigured buckets; an administrator can change it with /admin/types/update.";

    // Rows may have to be copied first. It is below the minute that the command line waits for a response.
    private static readonly TimeSpan AcceptLossTimeout = TimeSpan.FromSeconds(45);

    /// <summary>Handles GET and PUT of an active type's properties.</summary>
    public static Task Properties(HttpRequestContext ctx)
    {
        var type = PathParameters.Decode(ctx, ctx.Target.Segments[1]);
        if (Find(ctx, type) is not { IsActive: true } existing) return HttpResponses.Text(ctx, 404, BucketTypes.UnknownTypeMessage(type));
        if (ctx.IsMethod("PUT")) return type == TypedBucket.Default ? HttpResponses.Text(ctx, 409, DefaultTypeMessage) : Update(ctx, existing);
        return HttpResponses.JsonObject(ctx, json =>
            PropertiesEndpoint.Write(json, null, existing.Properties, isActive: type != TypedBucket.Default));
    }

    /// <summary>Handles GET /admin/types, listing the default type first.</summary>
    public static Task List(HttpRequestContext ctx) => HttpResponses.JsonObject(ctx, json =>
    {
        var configured = ctx.Target.Query("buckets") == "true" ? ctx.Node.ConfiguredBuckets?.ToList() : null;
        var types = ctx.Node.BucketTypes.Values.Prepend(BucketTypes.Default(ctx.Node.Properties));
        json.WriteObjects("types", types, type =>
        {
            json.WriteString("name", type.Name);
            json.WriteBoolean("active", type.IsActive);
            PropertiesEndpoint.Write(json, null, type.Properties);
            if (configured is not null)
            {
                json.WriteBoolean("configured", configured.Contains(TypedBucket.OfType(type.Name)));
                var bySorted = ConfiguredBuckets.OfType(configured, type.Name)
                    .ToLookup(name => BucketScope.Of(type.Name, name).IsSorted, SortedBucket.WithoutMarker);
                json.WriteStrings("buckets", bySorted[false]);
                if (type.Properties.Consistent) json.WriteStrings("sorted_buckets", bySorted[true]);
            }
        });
    });

    /// <summary>Handles POST /admin/types/create, update, activate, accept-loss and await-merge.</summary>
    public static async Task Change(HttpRequestContext ctx)
    {
        if (await PropertiesEndpoint.ReadBody(ctx).ConfigureAwait(false) is not { } body) return;
        if (await ctx.RejectIf(Read(body, out var name, out var hasProperties)).ConfigureAwait(false)) return;
        var existing = Find(ctx, name);
        var update = hasProperties ? body : null;
        var response = ctx.Target.Segments[^1] switch
        {
            "create" when TypedBucket.ValidateType(name) is { } invalid => HttpResponses.Error(ctx, 400, invalid),
            "create" when ctx.Target.Query("if_not_exists") is { } flag && OperationQuery.ReadFlag(flag) != false =>
                OperationQuery.ReadFlag(flag) is null
                    ? HttpResponses.Text(ctx, 400, "if_not_exists query parameter must be true or false")
                    : CreateIfMissing(ctx, name, update),
            "create" when BucketTypes.ValidateNew(name, ctx.Node.BucketTypes) is { } conflict =>
                HttpResponses.Error(ctx, 409, conflict),
            "create" => Set(ctx, name, BucketProperties.Standard, update),
            _ when existing is null && ctx.Node.MayLackType(name) =>
                HttpResponses.Text(ctx, 503, BucketTypes.NotYetKnownMessage(ctx.Node.Self, name)),
            _ when existing is null => HttpResponses.Text(ctx, 404, $"{name} is not an existing bucket type."),
            "update" => Set(ctx, name, existing.Properties, update),
            "accept-loss" => AcceptLoss(ctx, existing, onlyWaits: false),
            "await-merge" => AcceptLoss(ctx, existing, onlyWaits: true),
            // What remains is "activate", and the default type is always active.
            _ when name == TypedBucket.Default => HttpResponses.Success(ctx, "application/json"),
            _ => PropertiesEndpoint.Set(ctx, TypedBucket.ActivationOf(name), BucketProperties.Standard),
        };
        await response.ConfigureAwait(false);
    }

    private static async Task CreateIfMissing(HttpRequestContext ctx, string type, byte[]? body)
    {
        var properties = BucketProperties.Standard;
        if (await ctx.RejectIf(Parse(type, body, ref properties)).ConfigureAwait(false)) return;

        // The route has already required administer permission.
        var request = new BucketAdminRequest(AdminAction.CreateType, TypedBucket.OfType(type), properties) { Denial = null };
        var outcome = await ctx.Node.Execute(request).ConfigureAwait(false);
        await (outcome.IsSuccess ? HttpResponses.Success(ctx, "application/json")
            : outcome is BadRequest ? HttpResponses.Text(ctx, 409, outcome.Message)
            : HttpResponses.Failure(ctx, outcome)).ConfigureAwait(false);
    }

    private static async Task AcceptLoss(HttpRequestContext ctx, BucketType type, bool onlyWaits)
    {
        var notConsistent = $"{type.Name} is not a consistent bucket type.";
        if (await ctx.RejectIf(!type.Properties.Consistent, 409, notConsistent).ConfigureAwait(false)) return;
        if (await ctx.RejectIf(OperationQuery.ParseTimeout(ctx.Target, out var timeout)).ConfigureAwait(false)) return;
        var request = new AcceptLossRequest(type.Name, timeout ?? AcceptLossTimeout, onlyWaits);
        var outcome = await ctx.Node.Execute(request).ConfigureAwait(false);
        if (await ctx.RejectIf(outcome is BadRequest, 409, outcome.Message).ConfigureAwait(false)) return;
        if (outcome is NotReady { MergingPartitions: > 0 and var merging })
            ctx.Response.Headers[MergingHeader] = $"{merging}";
        List<string> recovered = [];
        if (outcome is Stored && type.Name == TableType.Name)
            outcome = ctx.Node.TableApi() is { } tables
                ? await tables.AfterLoss(recovered.Add).ConfigureAwait(false) ?? outcome
                : new NotReady($"The DynamoDB API of {ctx.Node.Self} has not started. Repeat the request.");
        if (recovered.Count > 0) ctx.Response.Headers[RecoveredHeader] = $"{recovered.Count}";
        await (outcome is Stored ? HttpResponses.Success(ctx, "application/json") : HttpResponses.Failure(ctx, outcome))
            .ConfigureAwait(false);
    }

    private static BucketType? Find(HttpRequestContext ctx, string type) =>
        type == TypedBucket.Default ? BucketTypes.Default(ctx.Node.Properties) : ctx.Node.BucketTypes.GetValueOrDefault(type);

    private static async Task Update(HttpRequestContext ctx, BucketType type)
    {
        if (await PropertiesEndpoint.ReadBody(ctx).ConfigureAwait(false) is { } body)
            await Set(ctx, type.Name, type.Properties, body).ConfigureAwait(false);
    }

    private static Task Set(HttpRequestContext ctx, string type, BucketProperties properties, byte[]? body) =>
        Parse(type, body, ref properties) is { } error
            ? HttpResponses.Error(ctx, 400, error)
            : PropertiesEndpoint.Set(ctx, TypedBucket.OfType(type), properties);

    // Changes only the properties that the body specifies.
    private static DynamoError? Parse(string type, byte[]? body, ref BucketProperties properties)
    {
        var error = body is null ? null
            : PropertiesEndpoint.ParseUpdate(body, properties, out properties) ?? CheckUnsupported(body);
        if (type == TypedBucket.Default && properties.DataType is not null)
            error ??= DynamoError.Invalid(DataTypes.RequiresBucketTypeMessage);
        return error ?? properties.Validate();
    }

    private static DynamoError? Read(byte[] body, out string type, out bool hasProperties)
    {
        var (name, hasProps) = ("", false);
        var error = JsonObjects.Read(body, Usage, '\n', root =>
        {
            foreach (var property in root.EnumerateObject())
            {
                if (property is { Name: "type", Value.ValueKind: JsonValueKind.String })
                    name = property.Value.GetString()!;
                else if (property.Name == "props") hasProps = true;
                else return DynamoError.Invalid(Usage);
            }

            return name.Length == 0 ? DynamoError.Invalid(Usage) : null;
        });
        (type, hasProperties) = (name, hasProps);
        return error;
    }

    // Riak's write_once promises different semantics, so ignoring it would mislead the caller.
    private static DynamoError? CheckUnsupported(byte[] body)
    {
        using var document = BodyReader.ParseJson(body);
        var properties = document.RootElement.EnumerateObject().First(static p => p.Name.Equals("props", StringComparison.OrdinalIgnoreCase)).Value;
        foreach (var property in properties.EnumerateObject())
            if (property.Name == "write_once" && property.Value.ValueKind == JsonValueKind.True)
                return new DynamoError(ErrorCode.Unsupported, $"Bucket types with {property.Name} are not supported.");
        return null;
    }
}
