using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Docs.Tests;

/// <summary>The cluster of the samples that do not start one themselves.</summary>
public sealed class OneNode : IAsyncLifetime
{
    private readonly LoopbackCluster _nodes = LoopbackCluster.Of(1);

    public string Address => $"127.0.0.1:{_nodes.Endpoints[LoopbackCluster.Name(1)].Port}";

    public async Task InitializeAsync()
    {
        await _nodes.StartAll();
        // The page on watches tells its reader to do this.
        Assert.Equal("", await _nodes[1].SetProperties("prices", new BucketProperties { Watch = true }));
    }

    public async Task DisposeAsync() => await _nodes.DisposeAsync();
}
