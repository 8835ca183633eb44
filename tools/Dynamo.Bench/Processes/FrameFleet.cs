using Dynamo.Chaos.Beds;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>The processes of a baseline: the quorum skeleton or DistributedData.</summary>
internal sealed class FrameFleet : ILoadTarget, IAsyncDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);
    private readonly List<ChildProcess> _processes = [];
    private readonly string _nodes;

    private FrameFleet(string nodes) => _nodes = nodes;

    /// <summary>Starts the nodes sequentially, because each connects to its predecessors.</summary>
    public static async Task<FrameFleet> Start(BenchEnvironment env, string program, int nodes, string[] options, CancellationToken cancel)
    {
        var ports = FreePorts.Next(nodes);
        var fleet = new FrameFleet(string.Join(',', ports.Select(static p => $"127.0.0.1:{p}")));
        try
        {
            foreach (var port in ports)
            {
                var process = ChildProcess.Start(
                    $"{program}{fleet._processes.Count + 1}", env,
                    [env.Programs.Load, program, "--role", "replica", "--port", $"{port}", "--peers", fleet._nodes, .. options]);
                fleet._processes.Add(process);
                await process.Line(static line => line == "ready", StartTimeout, cancel);
            }

            return fleet;
        }
        catch
        {
            await fleet.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the command line of the baseline's client.</summary>
    public string[] Client(string program) => [program, "--role", "client", "--nodes", _nodes];

    /// <inheritdoc/>
    public TimeSpan Processor => _processes.Aggregate(TimeSpan.Zero, static (sum, p) => sum + p.Processor);

    /// <inheritdoc/>
    public void CheckAlive()
    {
        if (_processes.FirstOrDefault(static p => p.HasCrashed) is { } lost) throw lost.Lost();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes) await process.DisposeAsync();
    }
}
