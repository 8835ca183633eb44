using System.Diagnostics;
using System.Text.Json;

namespace Dynamo.Cli.Bench;

/// <summary>Samples the memory and CPU usage of node processes on this machine.</summary>
internal sealed class NodeUsageSampler : IDisposable
{
    private readonly List<Process> _processes = [];
    private TimeSpan[] _before = [];
    private long _at;

    /// <summary>Queries each node's process id, skipping remote nodes and those that do not report one.</summary>
    public static async Task<NodeUsageSampler> Find(IEnumerable<Uri> nodes, HttpClient http, CancellationToken cancel)
    {
        var watch = new NodeUsageSampler();
        foreach (var node in nodes.Where(static n => n.IsLoopback))
        {
            using var response = await http.GetAsync(new Uri(node, "/admin/node"), cancel);
            if (!response.IsSuccessStatusCode) continue;
            using var status = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancel));
            if (!status.RootElement.TryGetProperty("pid", out var pid)) continue;
            try
            {
                // Nodes of an embedded cluster share one process.
                var number = pid.GetInt32();
                if (watch._processes.All(p => p.Id != number)) watch._processes.Add(Process.GetProcessById(number));
            }
            catch (ArgumentException)
            {
                // No local process has this id, for example because the port is forwarded.
            }
        }

        return watch.Begin();
    }

    /// <summary>Watches the process that nodes and benchmark share.</summary>
    public static NodeUsageSampler OfThisProcess()
    {
        var watch = new NodeUsageSampler();
        watch._processes.Add(Process.GetCurrentProcess());
        return watch.Begin();
    }

    /// <summary>Returns each process's memory in MiB, and its CPU usage in cores since the last call.</summary>
    public (IReadOnlyList<double> MiB, IReadOnlyList<double> Processors) Read()
    {
        foreach (var process in _processes) process.Refresh();
        TimeSpan[] now = [.. _processes.Select(CpuTime)];
        var elapsed = Stopwatch.GetElapsedTime(_at);
        _at = Stopwatch.GetTimestamp();
        double[] cores = [.. now.Zip(_before, (n, b) => Math.Round((n - b) / elapsed, 2))];
        _before = now;
        return ([.. _processes.Select(static p => Math.Round(Memory(p) / 1024.0 / 1024, 1))], cores);
    }

    public void Dispose()
    {
        foreach (var process in _processes) process.Dispose();
    }

    private NodeUsageSampler Begin()
    {
        _before = [.. _processes.Select(CpuTime)];
        _at = Stopwatch.GetTimestamp();
        return this;
    }

    private static long Memory(Process process) => ReadOrDefault(process, static p => p.WorkingSet64);

    private static TimeSpan CpuTime(Process process) => ReadOrDefault(process, static p => p.TotalProcessorTime);

    // Returns zero for a process that has exited.
    private static T? ReadOrDefault<T>(Process process, Func<Process, T> read)
    {
        try
        {
            return read(process);
        }
        catch (Exception fault) when (fault is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return default;
        }
    }
}
