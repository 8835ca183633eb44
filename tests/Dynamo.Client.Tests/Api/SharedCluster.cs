using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Api;

/// <summary>An embedded cluster for tests that use separate buckets and stop no node.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    public EmbeddedCluster Cluster { get; } = Start();

    public static EmbeddedCluster Start(int nodes = 3, TimeProvider? time = null) => EmbeddedCluster.Start(
        new EmbeddedOptions { Nodes = nodes, Partitions = 16, Time = time ?? TimeProvider.System });

    public static string[] Union(string[] a, string[] b) => [.. a.Union(b).Order(StringComparer.Ordinal)];

    /// <summary>Connects a client that merges a bucket's string arrays by union.</summary>
    public DynamoClient Connect(string bucket, Func<DynamoClientOptions, DynamoClientOptions>? configure = null) =>
        Cluster.Connect(o => (configure?.Invoke(o) ?? o).Merge<string[]>(bucket, Union));

    /// <summary>Returns the TTL of a key's only version in hours, as a node sees it; null for none.</summary>
    public async Task<double?> HoursToLive(Key key)
    {
        var sibling = Assert.Single(Assert.IsType<Found>(await Cluster["node1"].Get(key)).Siblings);
        return sibling.ExpiresAt == 0 ? null
            : Math.Round(TimeSpan.FromMicroseconds(sibling.ExpiresAt - sibling.Timestamp).TotalHours);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
