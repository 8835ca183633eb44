using System.Diagnostics;
using Dynamo.Chaos;

namespace Dynamo.Bench.Processes;

/// <summary>The processes of a cluster whose data is discarded after the benchmark.</summary>
internal abstract class ServerGroup : IAsyncDisposable
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(250), IdleWait = TimeSpan.FromSeconds(5);
    private readonly List<ChildProcess> _processes = [];

    /// <summary>The total CPU time of the running processes.</summary>
    public TimeSpan Processor => Processes.Aggregate(TimeSpan.Zero, static (sum, p) => sum + p.ProcessorTime);

    protected virtual IEnumerable<ChildProcess> Processes => _processes;

    /// <summary>Throws a <see cref="BenchException"/> if a process has exited unexpectedly.</summary>
    public void CheckAlive()
    {
        if (Processes.FirstOrDefault(static p => p.HasCrashed) is { } lost) throw lost.Lost();
    }

    /// <summary>Returns a server's process, in the order of starting.</summary>
    public virtual ChildProcess ProcessOf(int server) => _processes[server];

    /// <summary>Polls a condition. On timeout, throws with <paramref name="otherwise"/> in the message.</summary>
    /// <exception cref="BenchException">A process has exited, or the timeout has elapsed.</exception>
    public async Task Until(
        Func<Task<bool>> condition, string otherwise, CancellationToken cancel, TimeSpan? timeout = null)
    {
        var limit = timeout ?? DefaultTimeout;
        if (!await Polling.Until(Check, limit, cancel))
            throw new BenchException($"After {limit.TotalSeconds:0} seconds {otherwise}.");

        async Task<bool> Check()
        {
            if (await condition()) return true;
            CheckAlive();
            return false;
        }
    }

    /// <summary>Waits up to five seconds until the servers have finished the work that a load left behind.</summary>
    public async Task WhenIdle(CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        while (await IsBusy(cancel))
            if (Stopwatch.GetElapsedTime(began) > IdleWait) return;
    }

    /// <summary>Watches the servers briefly and returns whether they used more than a quarter of a core.</summary>
    public async Task<bool> IsBusy(CancellationToken cancel)
    {
        var before = Processor;
        await Task.Delay(IdleInterval, cancel);
        return Processor - before > IdleInterval / 4;
    }

    public virtual async ValueTask DisposeAsync()
    {
        // A graceful stop would wait for a leadership transfer, or for the nodes to drain.
        foreach (var process in Processes) await process.Kill(includeChildren: true);
        foreach (var process in Processes) await process.DisposeAsync();
        _processes.Clear();
    }

    /// <summary>Runs the steps that start a cluster, and disposes it if they fail.</summary>
    protected static async Task<T> Started<T>(T cluster, Func<Task> start) where T : ServerGroup
    {
        try
        {
            await start();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a server.</summary>
    protected void Add(string name, BenchEnvironment env, IReadOnlyList<string> command) =>
        _processes.Add(ChildProcess.Start(name, env, command, isQuiet: true));
}
