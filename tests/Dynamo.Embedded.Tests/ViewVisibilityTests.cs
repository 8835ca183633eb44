using Dynamo.Core;

namespace Dynamo.Embedded.Tests;

/// <summary>A node's APIs know its bucket types as soon as a call returns, without waiting for its thread.</summary>
public sealed class ViewVisibilityTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-view-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_node_knows_its_bucket_types_when_Restart_returns()
    {
        await using var cluster = EmbeddedCluster.Start(
            new EmbeddedOptions { Nodes = 1, Partitions = 8, DataFolder = _folder });
        await cluster.CreateBucketType("t", new BucketProperties { Consistent = true });

        for (var restarts = 0; restarts < 10; restarts++)
        {
            cluster.Kill("node1");
            cluster.Restart("node1");

            Assert.True(cluster["node1"].Port.BucketTypes.GetValueOrDefault("t") is { IsActive: true });
            Assert.IsType<NotFound>(await cluster["node1"].Get(Key.Of("t", "b", "k")));
        }
    }
}
