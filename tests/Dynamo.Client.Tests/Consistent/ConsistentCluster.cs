using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>An embedded cluster with a consistent and an ordinary bucket type.</summary>
public sealed class ConsistentCluster : IAsyncLifetime
{
    public const string Type = "strong", OrdinaryType = "plain";

    public static readonly BucketProperties Properties = new() { Consistent = true };

    public EmbeddedCluster Cluster { get; } =
        EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 3, Partitions = 8 });

    public static string Bucket(string name) => BucketName.Of(Type, name);

    public async Task InitializeAsync()
    {
        await Cluster.CreateBucketType(Type, Properties);
        await Cluster.CreateBucketType(OrdinaryType);
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
