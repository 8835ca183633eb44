using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Node processes on the buffered engine, killed with SIGKILL during writes. Sections 4.5 and 4.9.</summary>
public sealed class BufferTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly NodeProcesses _nodes = new(output, nodes: 3, settings: "dynamo.storage.engine=buffered");

    public async Task InitializeAsync()
    {
        foreach (var node in Enumerable.Range(0, 3)) _nodes.Start(node);
        await _nodes.WhenSettled();
    }

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task Killing_all_nodes_loses_no_write_acknowledged_with_DW2()
    {
        await using var load = new HttpLoad("buffered", 200, _nodes.Urls(Enumerable.Range(0, 3)), "w=3&dw=2");
        load.Start(workers: 8);
        await Eventually(() => load.KeysWritten >= 200);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_nodes.Kill));
        await load.Stop();

        foreach (var node in Enumerable.Range(0, 3)) _nodes.Start(node);
        await _nodes.WhenSettled();
        Assert.Equal("buffered", (await load.Admin(_nodes.Url(0), "/admin/node")).GetProperty("storage").GetProperty("engine").GetString());
        // One of the three replicas may have lost the write, so read from all of them.
        foreach (var key in load.Keys)
        {
            var (status, numbers, _) = await load.Read(_nodes.Url(1), key, "?r=3");
            Assert.True(
                numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key),
                $"{key}: {load.Acknowledged(key)} was acknowledged, {status} [{string.Join(",", numbers)}] was read");
        }
    }
}
