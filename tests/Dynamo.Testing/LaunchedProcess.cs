using System.Diagnostics;
using Dynamo.Platform;

namespace Dynamo.Testing;

/// <summary>A node or other long-running program that a test, a benchmark or a chaos run has started.</summary>
/// <remarks>Its output is always read, so that it never blocks on a pipe. Disposing it kills the process.</remarks>
public class LaunchedProcess : IDisposable
{
    private readonly Process _process;

    /// <summary>Starts a program.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="onOutput">Receives each line of standard output, on any thread.</param>
    /// <param name="onError">Receives each line of standard error; null to pass those to the other callback.</param>
    /// <param name="environment">Additional environment variables.</param>
    /// <param name="directory">The working directory, or "" for that of this process.</param>
    public LaunchedProcess(
        IReadOnlyList<string> command, Action<string> onOutput, Action<string>? onError = null,
        IEnumerable<KeyValuePair<string, string>>? environment = null, string directory = "")
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in environment ?? []) start.Environment[name] = value;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Forward(line.Data, onOutput);
        _process.ErrorDataReceived += (_, line) => Forward(line.Data, onError ?? onOutput);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        Exited = WaitForExit();
    }

    public int Id => _process.Id;

    public bool HasExited => Exited.IsCompleted || _process.HasExited;

    /// <summary>Whether the process has exited without being stopped.</summary>
    public bool HasCrashed => HasExited && !IsEnding;

    /// <summary>Completes with the exit code, after all output has been read.</summary>
    public Task<int> Exited { get; }

    public StreamWriter Input => _process.StandardInput;

    /// <summary>The CPU time used so far, or zero after the process has exited.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return HasExited ? TimeSpan.Zero : _process.TotalProcessorTime;
        }
    }

    protected bool IsEnding { get; set; }

    /// <summary>Returns the arguments that give a node these settings, each of which is <c>key=value</c>.</summary>
    public static string[] NodeArguments(params IEnumerable<string> settings) =>
        [.. settings.SelectMany(static setting => (string[])["-D", setting])];

    /// <summary>Kills the process with SIGKILL, and its children too if requested.</summary>
    /// <remarks>.NET suspends a process while it searches for its children, which is unlike a crash.</remarks>
    public Task Kill(bool includeChildren = false)
    {
        IsEnding = true;
        if (!HasExited) _process.Kill(includeChildren);
        return Exited;
    }

    /// <summary>Requests a clean stop with SIGTERM, and returns the exit code. On Windows it only waits.</summary>
    public Task<int> Terminate()
    {
        IsEnding = true;
        if (!HasExited) Signals.Terminate(_process);
        return Exited;
    }

    public void Dispose()
    {
        Kill(includeChildren: true).Wait(TimeSpan.FromSeconds(30));
        _process.Dispose();
        GC.SuppressFinalize(this);
    }

    private static void Forward(string? line, Action<string> callback)
    {
        if (line is not null) callback(line);
    }

    private async Task<int> WaitForExit()
    {
        await _process.WaitForExitAsync().ConfigureAwait(false);
        return _process.ExitCode;
    }
}
