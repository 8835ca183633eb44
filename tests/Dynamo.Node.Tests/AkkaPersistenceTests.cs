using System.Net;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>A node process on the akka-persistence engine.</summary>
public sealed class AkkaPersistenceTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Engine = "akka-persistence";

    // A single node, so that no replica can cover for a lost write.
    private readonly NodeProcesses _nodes =
        new(output, nodes: 1, settings: "dynamo.storage.akka-persistence.snapshot-after=64KiB");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task Acknowledged_writes_survive_SIGKILL_under_load_and_a_switch_to_SQLite()
    {
        await Start(Engine);
        await using var load = new HttpLoad("journal", 200, [_nodes.Url(0)]);
        load.Start(workers: 8);
        await Eventually(() => load.Keys.Sum(load.Acknowledged) >= 600);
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

    [Fact]
    public async Task Copy_restores_a_deleted_key_from_a_backup_of_all_nodes()
    {
        await Start(Engine);
        using var http = new HttpClient();
        using var value = new StringContent("milk");
        var key = new Uri($"{_nodes.Url(0)}/buckets/carts/keys/alice");
        var backup = $"{_nodes.Folder(0)}-backup";
        (await http.PutAsync(key, value)).EnsureSuccessStatusCode();

        await RunCli("backup", "--all", "--to", backup);
        (await http.DeleteAsync(key)).EnsureSuccessStatusCode();
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(key)).StatusCode);

        await RunCli("copy", "--from", backup, "--bucket", "carts", "--notes", $"{backup}.notes");
        Assert.Equal("milk", await http.GetStringAsync(key));
    }

    private async Task RunCli(params string[] arguments)
    {
        var run = await ProgramRun.Of(ProgramRun.Cli, [.. arguments, "--url", _nodes.Url(0)]);
        Assert.True(run.ExitCode == 0, run.Output);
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
