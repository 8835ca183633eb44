using Dynamo.Bench.Figures;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Processes;

/// <summary>A load generator that stays alive between loads, so that even short loads run warmed-up code.</summary>
internal sealed class LoadSession(BenchEnvironment env, string name, ServerGroup target, string[] command)
    : IAsyncDisposable
{
    private static readonly TimeSpan MaxOverrun = TimeSpan.FromMinutes(3);

    // Lets replication and disk writes finish, so that they are not charged to the next subject.
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(250);

    // Idle thread pool threads would otherwise spin on the cores that the servers need.
    private readonly ChildProcess _process = ChildProcess.Start(
        $"{name}-load", env, [env.Programs.Load, .. command],
        variable: ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"));

    private int _loads;

    /// <summary>Measures a load, given as space-separated options of the load generator.</summary>
    /// <exception cref="BenchException">A process exited.</exception>
    public Task<Sample> Measure(string sample, string options, CancellationToken cancel) =>
        Run(sample, options, env.Seconds, cancel);

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    /// <summary>Runs a load for the given time instead of the run's measurement time.</summary>
    /// <exception cref="BenchException">A process exited.</exception>
    public async Task<Sample> Run(string sampleName, string options, int seconds, CancellationToken cancel)
    {
        var before = target.Processor;
        await _process.Send($"{options} --seconds {seconds} --warm-up 0 --seed {++_loads}");
        var timeout = TimeSpan.FromSeconds(seconds) + MaxOverrun;
        var line = await _process.Line(static output => LoadReport.Parse(output) is not null, timeout, cancel);
        await Task.Delay(SettleTime, cancel);
        var sample = Sample.Of(sampleName, LoadReport.Parse(line)!, target.Processor - before);
        target.CheckAlive();
        return sample;
    }
}
