using System.Globalization;

namespace Dynamo.Http;

/// <summary><c>/admin/upgrade</c>: a GET reports this node's protocol levels, and a POST finalizes an upgrade.</summary>
internal static class UpgradeEndpoint
{
    public static async Task Run(HttpRequestContext ctx)
    {
        if (!ctx.IsMethod("POST"))
        {
            await WriteStatus(ctx, ctx.Node.Reading().ProtocolLevelInUse).ConfigureAwait(false);
            return;
        }

        // A script that was written for an earlier release names that release's level.
        if (!int.TryParse(ctx.Target.Query("level"), NumberStyles.None, CultureInfo.InvariantCulture, out var level)
            || level <= FormatLevel.LastAutomatic)
        {
            await HttpResponses.Text(ctx, 400, $"Specify the protocol level to activate: ?level={FormatLevel.Newest}.")
                .ConfigureAwait(false);
            return;
        }

        var outcome = await ctx.Node.Execute(new FinalizeRequest(level)).ConfigureAwait(false);
        var response = outcome switch
        {
            Finalized => WriteStatus(ctx, Math.Max(level, ctx.Node.Reading().ProtocolLevelInUse)),
            NotReady rejection => MembershipEndpoints.Reject(ctx, new(rejection.Code, rejection.Reason)),
            _ => HttpResponses.Failure(ctx, outcome),
        };
        await response.ConfigureAwait(false);
    }

    private static Task WriteStatus(HttpRequestContext ctx, int inUse) => HttpResponses.JsonObject(ctx, json =>
    {
        json.WriteString("version", typeof(UpgradeEndpoint).Assembly.GetName().Version?.ToString(3));
        json.WriteNumber("protocol_level", FormatLevel.Newest);
        json.WriteNumber("protocol_level_in_use", inUse);
        json.WriteString("rollback_to", Upgrades.RollbackTarget(inUse));
        json.WriteStartArray("waiting_features");
        foreach (var feature in Upgrades.WaitingFeatures(inUse)) json.WriteStringValue(feature);
        json.WriteEndArray();
    });
}
