using System.Threading.Channels;
using Dynamo.Chaos.Beds;
using Dynamo.Cli.Up;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A process started by a benchmark, with its output logged to a file.</summary>
internal sealed class ChildProcess : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(40);
    private readonly LaunchedProcess _process;
    private readonly StreamWriter _log;
    private readonly Channel<string> _output = Channel.CreateUnbounded<string>();
    private readonly string _logPath;
    private bool _isEnding, _isClosed;

    private ChildProcess(string name, BenchEnvironment env, IReadOnlyList<string> command, bool isQuiet, (string Name, string Value)? variable)
    {
        Name = name;
        _logPath = Path.Combine(env.Logs, name + ".log");
        _log = new StreamWriter(_logPath, append: true) { AutoFlush = true };
        _process = new LaunchedProcess(
            command, line => Keep(line, isKept: !isQuiet), line => Keep(line, isKept: false),
            variable is { } set ? [new(set.Name, set.Value)] : null);
        _ = End();
    }

    /// <summary>The name used in messages and for the log file.</summary>
    public string Name { get; }

    /// <summary>The process ID.</summary>
    public int Id => _process.Id;

    /// <summary>Completes with the exit code.</summary>
    public Task<int> Exited => _process.Exited;

    /// <summary>Whether the process exited unexpectedly.</summary>
    public bool HasCrashed => _process.HasExited && !_isEnding;

    /// <summary>The CPU time used so far, or zero after the process has exited.</summary>
    public TimeSpan Processor => _process.ProcessorTime;

    /// <summary>Starts a .NET assembly or a native program.</summary>
    /// <param name="name">The name used in messages and for the log file.</param>
    /// <param name="env">Provides the log directory.</param>
    /// <param name="command">The program and its arguments; an assembly is started by the SDK's host.</param>
    /// <param name="isQuiet">True if the caller will not read the output.</param>
    /// <param name="variable">An environment variable to start it with.</param>
    public static ChildProcess Start(
        string name, BenchEnvironment env, IReadOnlyList<string> command, bool isQuiet = false, (string Name, string Value)? variable = null) => new(
        name, env, command[0].EndsWith(".dll", StringComparison.OrdinalIgnoreCase) ? [env.Host, .. command] : command, isQuiet, variable);

    /// <summary>Returns whether a program is on the PATH.</summary>
    public static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, program)));

    /// <summary>Writes a line to the process's standard input.</summary>
    /// <exception cref="BenchException">The process has exited.</exception>
    public Task Send(string line) => HasCrashed ? throw Lost() : _process.Input.WriteLineAsync(line);

    /// <summary>Waits for the next output line that matches a predicate.</summary>
    /// <exception cref="BenchException">The process exited or the timeout elapsed.</exception>
    public async Task<string> Line(Func<string, bool> isWanted, TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            while (true)
                if (await _output.Reader.ReadAsync(limit.Token) is var line && isWanted(line)) return line;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BenchException($"{Name} did not print the expected line within {timeout.TotalMinutes:0} minutes; its output is in {_logPath}.");
        }
        catch (ChannelClosedException)
        {
            throw Lost();
        }
    }

    /// <summary>Creates the exception that reports an unexpected exit.</summary>
    public BenchException Lost() => new($"{Name} exited unexpectedly with code {_process.Exited.Result}; its output is in {_logPath}.");

    /// <summary>Suspends the process with SIGSTOP for the given time.</summary>
    public async Task Freeze(TimeSpan duration, CancellationToken cancel)
    {
        Kernel.Signal(Id, Kernel.SigStop);
        try
        {
            await Task.Delay(duration, cancel);
        }
        finally
        {
            Kernel.Signal(Id, Kernel.SigCont);
        }
    }

    /// <summary>Kills the process.</summary>
    /// <remarks>.NET suspends a process while it searches for its children, which is unlike a crash.</remarks>
    public async Task Kill(bool includeChildren = true)
    {
        _isEnding = true;
        await _process.Kill(includeChildren);
    }

    /// <summary>Stops the process by closing its input and signalling it, and kills it if that fails.</summary>
    public async ValueTask DisposeAsync()
    {
        _isEnding = true;
        try
        {
            _process.Input.Close();
            await _process.Terminate().WaitAsync(StopTimeout);
        }
        catch (Exception fault) when (fault is TimeoutException or IOException)
        {
            await Kill();
        }

        _process.Dispose();
        lock (_log)
        {
            _isClosed = true;
            _log.Dispose();
        }
    }

    private void Keep(string line, bool isKept)
    {
        lock (_log)
            if (!_isClosed) _log.WriteLine(line);
        if (isKept) _output.Writer.TryWrite(line);
    }

    // Completes only after all output has been read.
    private async Task End()
    {
        await _process.Exited;
        _output.Writer.TryComplete();
    }
}
