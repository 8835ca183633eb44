using Dynamo.Bench.Figures;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Processes;

/// <summary>A load generator that stays alive between loads, so that even short loads run warmed-up code.</summary>
internal sealed class LoadSession(BenchEnvironment env, string name, ServerGroup target, string[] command)
    : IAsyncDisposable
{
    private static readonly TimeSpan MaxOverrun = TimeSpan.FromMinutes(3);

    // The load generator enforces its own limit for preloading, which grows with the number of keys.
    private static readonly TimeSpan MaxPreload = TimeSpan.FromHours(6);

    // Lets replication and disk writes finish, so that they are not charged to the next subject.
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(250);

    // Idle thread pool threads would otherwise spin on the cores that the servers need.
    private readonly ChildProcess _process = ChildProcess.Start(
        $"{name}-load", env, [env.Programs.Load, .. command],
        variable: ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"));

    private int _loads;

    /// <summary>Writes all keys that the options describe.</summary>
    /// <exception cref="BenchException">A request failed or a process exited.</exception>
    public async Task Preload(string options, CancellationToken cancel) =>
        await Prepare($"{options} --mix get", 1, preloads: true, cancel);

    /// <summary>Runs the given loads unmeasured, dividing the warm-up time among them.</summary>
    /// <exception cref="BenchException">A request failed or a process exited.</exception>
    public async Task WarmUp(IReadOnlyList<string> loads, CancellationToken cancel)
    {
        foreach (var options in loads)
            await Prepare(options, Math.Max(1, env.WarmUp / loads.Count), preloads: _loads == 0, cancel);
    }

    /// <summary>Measures a load, given as space-separated options of the load generator.</summary>
    /// <exception cref="BenchException">A process exited.</exception>
    public Task<Sample> Measure(string sample, string options, CancellationToken cancel) =>
        Run(sample, options, env.Seconds, cancel);

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    /// <summary>Runs a load for the given time instead of the run's measurement time.</summary>
    /// <exception cref="BenchException">A process exited.</exception>
    /// <remarks>The first load of a session writes all keys before it starts.</remarks>
    public Task<Sample> Run(string sampleName, string options, int seconds, CancellationToken cancel) =>
        Run(sampleName, options, seconds, preloads: _loads == 0, cancel);

    // On a slow machine, nodes shed load until their code has been compiled. The last attempt must be clean.
    private async Task Prepare(string options, int seconds, bool preloads, CancellationToken cancel)
    {
        const int MaxAttempts = 3;
        var sample = await Run(name, options, seconds, preloads, cancel);
        for (var attempt = 1; attempt < MaxAttempts && sample.Errors.ContainsKey("Overloaded"); attempt++)
            sample = await Run(name, options, seconds, preloads, cancel);
        ThrowIfFailed(sample);
    }

    private void ThrowIfFailed(Sample warmUp)
    {
        if (warmUp.Errors.Count == 0) return;
        var errors = string.Join(", ", warmUp.Errors.Select(static e => $"{e.Value} {e.Key}"));
        throw new BenchException($"The warm-up of {name} failed with {errors}; the logs are in {env.Logs}.");
    }

    private async Task<Sample> Run(
        string sampleName, string options, int seconds, bool preloads, CancellationToken cancel)
    {
        var before = target.Processor;
        var noLoad = preloads ? "false" : "true";
        await _process.Send($"{options} --seconds {seconds} --warm-up 0 --seed {++_loads} --no-load {noLoad}");
        var timeout = TimeSpan.FromSeconds(seconds) + (preloads ? MaxPreload : MaxOverrun);
        var line = await _process.Line(static output => LoadReport.Parse(output) is not null, timeout, cancel);
        await Task.Delay(SettleTime, cancel);
        var sample = Sample.Of(sampleName, LoadReport.Parse(line)!, target.Processor - before);
        target.CheckAlive();
        return sample;
    }
}
