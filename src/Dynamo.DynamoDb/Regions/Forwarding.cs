using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Passes a call about a replica's own settings to the region for which it was signed.</summary>
/// <remarks>
/// Terraform sends the calls for all regions to one endpoint. Served locally, a replica's settings would replace those
/// of the original table.
/// </remarks>
internal static class Forwarding
{
    /// <summary>Returns the operation that serves a call with the given <c>Authorization</c> header.</summary>
    public static ApiOperation Route(ApiOperation operation, Region own, string? authorization) =>
        operation.Name is "DescribeTable" or "UpdateTable" or "TagResource" or "UntagResource" or "ListTagsOfResource"
            or "DescribeContinuousBackups" or "UpdateContinuousBackups"
        && authorization?.Split('/', 4) is [_, _, var region, _] && own.Peers.ContainsKey(region)
            ? operation with { Run = call => Run(call, operation, region) }
            : operation;

    private static async Task Run(ApiCall call, ApiOperation operation, string region)
    {
        if (await TryForward(call, operation.Name, region).ConfigureAwait(false) is not { } response)
        {
            await operation.Run(call).ConfigureAwait(false);
            return;
        }

        foreach (var member in JsonElement.Parse(response).EnumerateObject()) member.WriteTo(call.Response);
    }

    private static async Task<string?> TryForward(ApiCall call, string operation, string region)
    {
        var request = call.Request;
        if (operation == "UpdateTable" && !request.Has("DeletionProtectionEnabled")) return null;

        // The permission must be checked for the member that the operation reads.
        var name = request.TableName(
            operation.EndsWith("Resource", StringComparison.Ordinal) ? "ResourceArn" : "TableName");
        request.ThrowIfInvalid();
        var table = await call.Catalog.Read(name).ConfigureAwait(false);
        if (table?.Replicas is not { Detached: null } set || set.PeerIn(region) is not { } peer) return null;
        try
        {
            return await new LocalReplica(call.Service, table)
                .Call<string>(peer, new ForwardRequest(region, operation, request.Json.GetRawText()))
                .ConfigureAwait(false);
        }
        catch (ApiException) when (operation == "DescribeTable")
        {
            // After a failover, applications often keep the lost region's name, and describe their tables at startup.
            return null;
        }
    }
}
