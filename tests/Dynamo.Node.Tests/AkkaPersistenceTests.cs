using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>A node process on the akka-persistence engine.</summary>
public sealed class AkkaPersistenceTests : IAsyncLifetime
{
    private const string Engine = "akka-persistence";

    // A single node, so that no replica can cover for a lost write.
    private readonly NodeProcesses _nodes =
        new(nodes: 1, settings: "dynamo.storage.akka-persistence.snapshot-after=64KiB");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task Acknowledged_writes_survive_SIGKILL_under_load_and_a_switch_to_SQLite()
    {
        await Start(Engine);
        await using var load = new HttpLoad("journal", 200, [_nodes.Url(0)]);
        load.Start(workers: 8);
        await _nodes.UntilOrLog(() => Task.FromResult(load.Keys.Sum(load.Acknowledged) >= 600));
        await _nodes.Kill(0);
        await load.Stop();

        await Start("sqlite");
        await _nodes.WhenLogged(0, "store_engine_changed");
        foreach (var key in load.Keys)
        {
            var (status, numbers, _) = await load.Read(_nodes.Url(0), key);
            Assert.True(
                numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key),
                $"{key}: {load.Acknowledged(key)} was acknowledged, {status} [{string.Join(",", numbers)}] was read");
        }
    }

    private async Task Start(string engine)
    {
        _nodes.Start(0, $"dynamo.storage.engine={engine}");
        await _nodes.WhenSettled();
        Assert.Equal(
            engine,
            (await _nodes.Admin(0, "/admin/node"))!.Value.GetProperty("storage").GetProperty("engine").GetString());
    }
}
