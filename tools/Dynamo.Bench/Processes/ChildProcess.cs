using System.Threading.Channels;
using Dynamo.Chaos.Beds;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A process started by a benchmark, with its output logged to a file.</summary>
internal sealed class ChildProcess : LaunchedProcess, IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(40);
    private readonly string _name;
    private readonly Output _output;

    private ChildProcess(
        string name, IReadOnlyList<string> command, Output output, (string Name, string Value)? variable)
        : base(command, output.Keep, output.Log, variable is { } set ? [new(set.Name, set.Value)] : null)
    {
        (_name, _output) = (name, output);
        _ = End();
    }

    /// <summary>Starts a .NET assembly or a native program.</summary>
    /// <param name="name">The name used in messages and for the log file.</param>
    /// <param name="env">Provides the log directory.</param>
    /// <param name="command">The program and its arguments; an assembly is started by the SDK's host.</param>
    /// <param name="isQuiet">True if the caller will not read the output.</param>
    /// <param name="variable">An environment variable to start it with.</param>
    public static ChildProcess Start(
        string name, BenchEnvironment env, IReadOnlyList<string> command, bool isQuiet = false,
        (string Name, string Value)? variable = null) => new(
        name, command[0].EndsWith(".dll", StringComparison.OrdinalIgnoreCase) ? [env.Host, .. command] : command,
        new Output(Path.Combine(env.Logs, name + ".log"), isQuiet), variable);

    /// <summary>Returns whether a program is on the PATH.</summary>
    public static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, program)));

    /// <summary>Writes a line to the process's standard input.</summary>
    /// <exception cref="BenchException">The process has exited.</exception>
    public Task Send(string line) => HasCrashed ? throw Lost() : Input.WriteLineAsync(line);

    /// <summary>Waits for the next output line that matches a predicate.</summary>
    /// <exception cref="BenchException">The process exited or the timeout elapsed.</exception>
    public async Task<string> Line(Func<string, bool> isWanted, TimeSpan timeout, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            while (true)
                if (await _output.Lines.Reader.ReadAsync(limit.Token) is var line && isWanted(line)) return line;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BenchException(
                $"{_name} did not print the expected line within {timeout.TotalMinutes:0} minutes; "
                + $"its output is in {_output.Path}.");
        }
        catch (ChannelClosedException)
        {
            throw Lost();
        }
    }

    /// <summary>Creates the exception that reports an unexpected exit.</summary>
    public BenchException Lost() =>
        new($"{_name} exited unexpectedly with code {Exited.Result}; its output is in {_output.Path}.");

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

    /// <summary>Stops the process by closing its input and signalling it, and kills it if that fails.</summary>
    public async ValueTask DisposeAsync()
    {
        IsEnding = true;
        try
        {
            if (!HasExited) Input.Close();
            await Terminate().WaitAsync(StopTimeout);
        }
        catch (Exception fault) when (fault is TimeoutException or IOException)
        {
            await Kill(includeChildren: true);
        }

        Dispose();
        _output.Close();
    }

    // Completes only after all output has been read.
    private async Task End()
    {
        await Exited;
        _output.Lines.Writer.TryComplete();
    }

    private sealed class Output(string path, bool isQuiet)
    {
        private readonly StreamWriter _log = new(path, append: true) { AutoFlush = true };
        private bool _isClosed;

        public string Path => path;

        public Channel<string> Lines { get; } = Channel.CreateUnbounded<string>();

        public void Keep(string line)
        {
            Log(line);
            if (!isQuiet) Lines.Writer.TryWrite(line);
        }

        public void Log(string line)
        {
            lock (_log)
                if (!_isClosed) _log.WriteLine(line);
        }

        public void Close()
        {
            lock (_log)
            {
                _isClosed = true;
                _log.Dispose();
            }
        }
    }
}
