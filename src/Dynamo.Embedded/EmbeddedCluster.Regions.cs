using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Embedded;

// The connections of global tables between the clusters of one process.
public sealed partial class EmbeddedCluster
{
    internal Region Region { get; }

    /// <summary>Makes two clusters peers, so that UpdateTable can give a table of one a replica in the other.</summary>
    /// <remarks><see cref="CutLink"/> isolates a cluster from its peers until <see cref="Heal"/>.</remarks>
    /// <param name="other">A cluster with another <see cref="EmbeddedOptions.Region"/>.</param>
    /// <exception cref="EmbeddedChangeException">The regions are equal, or a cluster has no DynamoDB API.</exception>
    public void ConnectRegion(EmbeddedCluster other)
    {
        ArgumentNullException.ThrowIfNull(other);
        if (other.Region.Name == Region.Name)
            throw new EmbeddedChangeException($"Both clusters are in {Region.Name}. Start one with another Region.");
        if (_options.DynamoDbPort is null || other._options.DynamoDbPort is null)
            throw new EmbeddedChangeException("Both clusters need a DynamoDbPort.");
        Region.Peers[other.Region.Name] = (operation, body) => other.ServePeer(this, operation, body);
        other.Region.Peers[Region.Name] = (operation, body) => ServePeer(other, operation, body);
    }

    private async Task<JsonElement> ServePeer(EmbeddedCluster caller, ApiOperation operation, byte[] body)
    {
        ThrowIfCut();
        var services = Nodes.Where(static node => node.IsUp).Select(static node => node.Tables);
        var service = services.Shuffle()
            .FirstOrDefault(static found => found is not null && found.WhyUnavailable() is null)
            ?? throw ApiException.Unavailable("No node is running.");
        using var request = RequestJson.Parse(body);
        using var response = new ResponseBody();
        await service.Run(operation, new RequestReader(request.RootElement), response.Json).ConfigureAwait(false);
        ThrowIfCut();
        return JsonElement.Parse(response.Complete().Span);

        void ThrowIfCut()
        {
            if (_network.IsRemoteClusterUnreachable || caller._network.IsRemoteClusterUnreachable)
                throw ApiException.Unavailable("The connection is cut.");
        }
    }
}
