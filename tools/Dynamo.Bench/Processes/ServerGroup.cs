namespace Dynamo.Bench.Processes;

/// <summary>The processes of a third-party cluster whose data is discarded after the benchmark.</summary>
internal abstract class ServerGroup : ILoadTarget, IAsyncDisposable
{
    private readonly List<ChildProcess> _processes = [];

    /// <inheritdoc/>
    public TimeSpan Processor => _processes.Aggregate(TimeSpan.Zero, static (sum, p) => sum + p.Processor);

    /// <inheritdoc/>
    public void CheckAlive()
    {
        if (_processes.FirstOrDefault(static p => p.HasCrashed) is { } lost) throw lost.Lost();
    }

    /// <summary>Returns a server's process, in the order of starting.</summary>
    public ChildProcess ProcessOf(int server) => _processes[server];

    public async ValueTask DisposeAsync()
    {
        // A graceful stop would wait for a leadership transfer.
        foreach (var process in _processes) await process.Kill();
        foreach (var process in _processes) await process.DisposeAsync();
        _processes.Clear();
    }

    /// <summary>Starts a server.</summary>
    protected void Add(string name, BenchEnvironment env, IReadOnlyList<string> command) =>
        _processes.Add(ChildProcess.Start(name, env, command, isQuiet: true));
}
