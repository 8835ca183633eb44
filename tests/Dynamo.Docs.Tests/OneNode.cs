using Dynamo.Actors.Testing;

namespace Dynamo.Docs.Tests;

/// <summary>The cluster of the samples that do not start one themselves.</summary>
public sealed class OneNode : IAsyncLifetime
{
    private readonly LoopbackCluster _nodes = LoopbackCluster.Of(1);

    public string Address => $"127.0.0.1:{_nodes.Endpoints[LoopbackCluster.Name(1)].Port}";

    public Task InitializeAsync() => _nodes.StartAll();

    /// <summary>Stops the node abruptly, and starts it again with the same address and data.</summary>
    public async Task Restart()
    {
        await _nodes.Kill(1);
        await _nodes.Start(1);
    }

    public async Task DisposeAsync() => await _nodes.DisposeAsync();
}
