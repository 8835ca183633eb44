namespace Dynamo.DynamoDb;

/// <summary>The calls to other regions.</summary>
internal static class PeerCalls
{
    /// <summary>Calls a peer about a table. An error names both regions.</summary>
    public static async Task<T> Call<T>(this Region own, string table, PeerRequest request)
    {
        var name = own.Name;
        if (!own.Peers.TryGetValue(request.To, out var peer))
            throw ApiException.Validation(
                $"The region {request.To} is not a peer of {name}. Add it to dynamo.dynamodb.peers on every node of "
                + $"{name}. The peers are: "
                + $"{string.Join(", ", own.Peers.Keys.Order(StringComparer.Ordinal).DefaultIfEmpty("none"))}.");
        var body =
            TableCodec.Serialize(new Dictionary<string, object> { ["TableName"] = table, ["Request"] = request });
        try
        {
            var response = await peer(PeerOperations.For(request), body).ConfigureAwait(false);
            return Region.Parse<T>(response.TryGetProperty("Result", out var result) ? result : default);
        }
        catch (ApiException error)
        {
            throw Explain(error, name, request.To);
        }
    }

    // A rejection of this node's key must not look like one of the client's.
    private static ApiException Explain(ApiException error, string name, string peer) => error.Code switch
    {
        "UnknownOperationException" => ApiException.Validation(
            $"The region {peer} does not support global tables. Upgrade all of its nodes to version 0.7.0 or later."),
        "MissingAuthenticationTokenException" or "UnrecognizedClientException" or "InvalidSignatureException"
            or "AccessDeniedException" => ApiException.Validation(
                $"The region {peer} rejects the access key in dynamo.dynamodb.peers.{peer} of {name}: {error.Message}"),
        _ => new ApiException(error.Code, $"From {name} to {peer}: {error.Message}", error.Status),
    };
}
