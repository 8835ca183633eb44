using System.Diagnostics;
using System.Text.Json;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Restarts, kills and adds nodes under load, with the commands that an operator uses.</summary>
internal sealed class ClusterEvents(BenchEnvironment env, NodeFleet fleet, BalancedLoad load, CancellationToken cancel)
{
    private const string MaxWaitSeconds = "1800";
    private int _members = env.Nodes;

    /// <summary>Whether the cluster has a node that can be a fallback voter.</summary>
    public bool CanHeal => _members > HealFault.Survivors;

    /// <summary>Stops a node other than the first, and waits until the load avoids it.</summary>
    public async Task Stop(int node)
    {
        await fleet.Stop(node);
        await fleet.Until(() => Task.FromResult(!load.IsHealthy(node)), "a stopped node is still healthy", cancel);
    }

    /// <summary>Waits until the stopped node is out, and its groups have begun to move.</summary>
    public Task WhenHealing() => fleet.Until(
        async () => (await fleet.Get(0, "/stats", cancel))?.GetProperty("consistent_groups_unsettled").GetInt64() > 0
            || HealFault.Count(await fleet.Get(0, "/admin/node", cancel), "healed") > 0,
        "healing has not begun", cancel);

    public Task WhenHealed() => WhenStatus(static status => HealFault.Count(status, "healed") > 0);

    /// <summary>Starts a node that is out, and waits until it has its votes back.</summary>
    public async Task Return(int node)
    {
        fleet.Start(node);
        await WhenStatus(HealFault.IsOver);
    }

    public async Task RollingRestart()
    {
        for (var node = 0; node < _members; node++)
        {
            await WhenSafeToStop(Testbed.NameOf(node));
            load.Note(node, "gets SIGTERM");
            await fleet.Stop(node);
            await Restart(node);
        }

        await WhenSafeToStop();
    }

    public async Task KillAndRestart(int node)
    {
        load.MarkKilled(node);
        load.Note(node, "gets SIGKILL");
        await fleet.Kill(node);
        await Restart(node);
        await WhenSafeToStop();
    }

    /// <summary>Starts the next node and stages its join.</summary>
    public async Task StageJoin()
    {
        var node = _members++;
        fleet.Start(node);
        await fleet.Until(
            async () => await fleet.Get(node, "/admin/cluster", cancel) is not null
                && await Tool("cluster", "join", Testbed.NameOf(node)) == 0,
            "the new node's join has not been staged", cancel);
    }

    /// <summary>Stages the departure of the node that has joined last.</summary>
    public async Task StageLeave()
    {
        if (await Tool("cluster", "leave", Testbed.NameOf(--_members)) is not 0 and var exitCode)
            throw new BenchException($"dynamo cluster leave exited with {exitCode}; the logs are in {env.Logs}.");
    }

    /// <summary>Commits the staged change, and waits until it is complete even if the command gives up.</summary>
    public async Task<(int ExitCode, TimeSpan Duration)> Commit()
    {
        var began = Stopwatch.GetTimestamp();
        var exitCode = await Tool("cluster", "commit", "--wait");
        var duration = Stopwatch.GetElapsedTime(began);
        await WhenSafeToStop();
        return (exitCode, duration);
    }

    public async Task WhenSafeToStop(params string[] node)
    {
        if (await Tool(["wait", "safe-to-stop", .. node, "--timeout", MaxWaitSeconds]) is not 0 and var exitCode)
            throw new BenchException($"dynamo wait safe-to-stop exited with {exitCode}; the logs are in {env.Logs}.");
    }

    private Task WhenStatus(Func<JsonElement?, bool> condition) => fleet.Until(
        async () =>
        {
            // The status is costly enough to disturb the measurement.
            await Task.Delay(TimeSpan.FromSeconds(1), cancel);
            return condition(await fleet.Get(0, "/admin/node", cancel));
        },
        "the votes have not moved", cancel, TimeSpan.FromMinutes(30));

    private async Task Restart(int node)
    {
        await fleet.Until(() => Task.FromResult(!load.IsHealthy(node)), "a stopped node is still healthy", cancel);
        load.Note(node, "starts");
        fleet.Start(node);
        await fleet.Until(() => Task.FromResult(load.IsHealthy(node)), "a restarted node is not healthy", cancel);
    }

    private async Task<int> Tool(params string[] arguments)
    {
        load.Note(0, $"gets dynamo {string.Join(' ', arguments)}");
        await using var tool = ChildProcess.Start(
            "tool", env, [env.Programs.Tool, .. arguments, "--url", fleet.UrlOf(0)], isQuiet: true);
        return await tool.Exited.WaitAsync(cancel);
    }
}
