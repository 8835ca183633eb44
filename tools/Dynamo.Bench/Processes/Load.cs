using Dynamo.Bench.Figures;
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
    /// <summary>The time limit of a load, including preloading its keys.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    /// <summary>Runs a load, measures the servers' CPU time and checks that none of them crashed.</summary>
    /// <param name="env">The run's settings.</param>
    /// <param name="name">The sample's name.</param>
    /// <param name="target">The servers under load.</param>
    /// <param name="command">The load's command line.</param>
    /// <param name="options">Extra options; defaults are added.</param>
    /// <param name="cancel">Cancels the load.</param>
    /// <param name="bed">The clients' network, or null for loopback.</param>
    public static async Task<Sample> Measure(
        BenchEnvironment env, string name, ILoadTarget target, string[] command, string[] options, CancellationToken cancel, Testbed? bed = null)
    {
        var before = TimeSpan.Zero;
        var report = await Run(env, command, options, cancel, () =>
        {
            before = target.Processor;
            return Task.CompletedTask;
        }, bed);
        var used = target.Processor - before;
        target.CheckAlive();
        return Sample.Of(name, report, used);
    }

    /// <summary>Runs a load and returns its report.</summary>
    /// <param name="env">The run's settings.</param>
    /// <param name="command">The load's command line.</param>
    /// <param name="options">Extra options; defaults are added.</param>
    /// <param name="cancel">Cancels the load.</param>
    /// <param name="onMeasuring">Called when the warm-up ends.</param>
    /// <param name="bed">The clients' network, or null for loopback.</param>
    /// <param name="log">The log's name, which must differ between concurrent loads.</param>
    public static async Task<LoadReport> Run(
        BenchEnvironment env, string[] command, string[] options, CancellationToken cancel, Func<Task>? onMeasuring = null, Testbed? bed = null,
        string log = "load")
    {
        List<string> line = [env.Host, env.Programs.Load, .. command, .. options];
        Usual("--seconds", env.Seconds);
        Usual("--warm-up", env.WarmUp);
        // At a fixed rate, idle thread pool threads would spin on the cores that the nodes need.
        (string, string)? variable = line.Contains("--rate") ? ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0") : null;
        await using var process = ChildProcess.Start(log, env, bed?.Command(null, [.. line]) ?? [.. line], variable: variable);
        if (onMeasuring is not null)
        {
            await process.Line(static output => output == "measuring", MaxWait, cancel);
            await onMeasuring();
        }

        return LoadReport.Parse(await process.Line(static output => LoadReport.Parse(output) is not null, MaxWait, cancel))!;

        void Usual(string option, int value)
        {
            if (!line.Contains(option)) line.AddRange([option, $"{value}"]);
        }
    }
}
