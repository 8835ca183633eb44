using Dynamo.Chaos.Beds;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Processes;

/// <summary>The server processes under load.</summary>
internal interface ILoadTarget
{
    /// <summary>The total CPU time of the running processes.</summary>
    TimeSpan Processor { get; }

    /// <summary>Checks that no process has exited unexpectedly.</summary>
    /// <exception cref="BenchException">A process has exited.</exception>
    void CheckAlive();
}

/// <summary>Runs a load generator in a child process.</summary>
internal static class Load
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    /// <summary>Returns the command line of a load through Dynamo.Client on a cluster.</summary>
    public static string[] ClientOf(NodeFleet fleet) =>
        ["client-bench", "--contacts", fleet.Contacts, "--http", fleet.UrlOf(0)];

    /// <summary>Runs one load for the run's measurement time in the clients' network, and returns its report.</summary>
    public static async Task<LoadReport> Run(
        BenchEnvironment env, Testbed bed, string[] command, CancellationToken cancel)
    {
        // Idle thread pool threads would otherwise spin on the cores that the nodes need.
        await using var process = ChildProcess.Start(
            "load", env, bed.Command(null, [env.Host, env.Programs.Load, .. command, "--seconds", $"{env.Seconds}"]),
            variable: ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"));
        var report = await process.Line(static line => LoadReport.Parse(line) is not null, MaxWait, cancel);
        return LoadReport.Parse(report)!;
    }
}
