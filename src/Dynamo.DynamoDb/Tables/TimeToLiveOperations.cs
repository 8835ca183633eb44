namespace Dynamo.DynamoDb;

/// <summary>UpdateTimeToLive and DescribeTimeToLive.</summary>
internal static class TimeToLiveOperations
{
    private const int MaxAttributeNameLength = 255;

    public static async Task UpdateTimeToLive(ApiCall call)
    {
        var name = TableOperations.ReadName(call.Request);
        var specification = call.Request.RequiredStructure("TimeToLiveSpecification");
        var attribute = specification.RequiredString("AttributeName", 1, MaxAttributeNameLength);
        var isEnabled = specification.RequiredBoolean("Enabled");
        call.Request.ThrowIfInvalid();
        await call.Catalog.Update(name, table => Change(table, attribute, isEnabled)).ConfigureAwait(false);
        call.Jobs.Wake();
        // Once the caller has the response, no node begins to delete an item under the old setting.
        if (!isEnabled) await call.Catalog.Settle(name).ConfigureAwait(false);
        call.Response.WriteStartObject("TimeToLiveSpecification");
        call.Response.WriteString("AttributeName", attribute);
        call.Response.WriteBoolean("Enabled", isEnabled);
        call.Response.WriteEndObject();
    }

    public static async Task DescribeTimeToLive(ApiCall call)
    {
        var table = await call.Catalog.Describe(TableOperations.ReadName(call.Request)).ConfigureAwait(false);
        call.Response.WriteStartObject("TimeToLiveDescription");
        call.Response.WriteString("TimeToLiveStatus", table.TimeToLive is null ? "DISABLED" : "ENABLED");
        if (table.TimeToLive is { } ttl) call.Response.WriteString("AttributeName", ttl.Attribute);
        call.Response.WriteEndObject();
    }

    public static TableDefinition Change(TableDefinition table, string attribute, bool isEnabled)
    {
        if (table.TimeToLive is { } current && current.Attribute != attribute)
            throw ApiException.Validation(
                $"TimeToLive is active on a different AttributeName: current AttributeName is {current.Attribute}");
        if (isEnabled == (table.TimeToLive is not null))
            throw ApiException.Validation($"TimeToLive is already {(isEnabled ? "enabled" : "disabled")}");
        var lastIndexId = table.LastIndexId + (isEnabled ? 1 : 0);
        return table with
        {
            TimeToLive = isEnabled ? new TimeToLiveDefinition(attribute, lastIndexId) : null,
            LastIndexId = lastIndexId,
            SchemaVersion = table.SchemaVersion + 1,
        };
    }
}
