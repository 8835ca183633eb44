using System.Collections.Concurrent;
using System.Diagnostics;

namespace Dynamo.Build;

/// <summary>Periodically prints the running test projects to standard error. Thread-safe.</summary>
internal sealed class TestProgress : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);
    private readonly ConcurrentDictionary<string, bool> _isRunning = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Timer _timer;

    public TestProgress(int projects) => _timer = new Timer(_ => Report(projects), null, Interval, Interval);

    public void OnStarted(Project project) => _isRunning[project.Name] = true;

    public void OnFinished(Project project) => _isRunning[project.Name] = false;

    public void Dispose() => _timer.Dispose();

    private void Report(int projects)
    {
        var names = _isRunning.ToArray().ToLookup(static pair => pair.Value, static pair => pair.Key);
        Console.Error.WriteLine(
            $"  {_clock.Elapsed.TotalSeconds:0} s: {names[false].Count()} of {projects} projects are done; "
            + $"running {string.Join(", ", names[true].Order(StringComparer.Ordinal))}");
    }
}
