using Amazon.DynamoDBv2;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The base class of tests on the shared cluster. They run in parallel, so each uses its own tables.</summary>
public abstract class SharedClusterTest : IAsyncLifetime
{
    protected TestCluster Cluster { get; private set; } = null!;

    /// <summary>The client of the first node.</summary>
    protected AmazonDynamoDBClient Db => Cluster.Clients[0];

    public virtual async Task InitializeAsync() => Cluster = await TestCluster.Shared;

    public virtual Task DisposeAsync() => Task.CompletedTask;
}
