using System.Collections.Concurrent;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A PostgreSQL server on 127.0.0.1.</summary>
internal sealed class PostgresCluster : ServerGroup
{
    private const string User = "bench";
    private static readonly string[] Programs = ["postgres", "initdb", "psql"];
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly BenchEnvironment _env;
    private readonly string _port = $"{FreePorts.Next(1)[0]}";

    private PostgresCluster(BenchEnvironment env) => _env = env;

    private string[] Connection => ["--host", "127.0.0.1", "--port", _port, "--username", User];

    /// <summary>Returns the reason why PostgreSQL cannot be started, or null.</summary>
    public static string? SkipReason() => Programs.Concat(Environment.IsPrivilegedProcess ? ["setpriv"] : [])
        .FirstOrDefault(static program => !ChildProcess.IsOnPath(program)) is { } missing
            ? $"{missing} is not on the PATH."
            : null;

    /// <summary>Runs a psql script without a time limit, and returns its unaligned output.</summary>
    public async Task<string> RunScript(IEnumerable<string> lines, CancellationToken cancel)
    {
        var script = Path.Combine(_env.Data, "script.sql");
        await File.WriteAllLinesAsync(script, lines, cancel);
        var (exitCode, text) = await Output(
            ["psql", .. Connection, "-v", "ON_ERROR_STOP=1", "-XAtqf", script, "postgres"], cancel, isLong: true);
        return exitCode == 0 ? text : throw new BenchException($"psql failed: {text}");
    }

    /// <summary>Starts the server, with settings of the form <c>name=value</c>.</summary>
    public static Task<PostgresCluster> Start(BenchEnvironment env, string[] settings, CancellationToken cancel)
    {
        var cluster = new PostgresCluster(env);
        return Started(cluster, () => cluster.StartServer(env.EmptyFolder(), settings, cancel));
    }

    // PostgreSQL refuses to run as root.
    private static string[] Unprivileged(params string[] command) => Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", .. command]
        : command;

    private async Task StartServer(string folder, string[] settings, CancellationToken cancel)
    {
        var data = Path.Combine(folder, "postgres");
        if (Environment.IsPrivilegedProcess) await Execute(["chown", "65534:65534", folder], cancel);
        await Execute(Unprivileged("initdb", "--no-sync", "--auth=trust", "--username", User, data), cancel);
        var options = settings.Select(static setting => $"--{setting}");
        string[] command = ["postgres", "-D", data, "-h", "127.0.0.1", "-p", _port, "-k", "", .. options];
        Add("postgres", _env, Unprivileged(command));
        await Until(
            async () => await Output(["psql", .. Connection, "-XAtc", "SELECT true", "postgres"], cancel) is (0, "t"),
            $"PostgreSQL has not started; its logs are in {_env.Logs}", cancel, StartTimeout);
    }

    private static async Task Execute(string[] command, CancellationToken cancel)
    {
        if (await Output(command, cancel) is (not 0, var output))
            throw new BenchException($"{string.Join(' ', command)} failed: {output}");
    }

    private static async Task<(int ExitCode, string Text)> Output(
        string[] command, CancellationToken cancel, bool isLong = false)
    {
        ConcurrentQueue<string> lines = [];
        using var process = new LaunchedProcess(command, lines.Enqueue);
        var timeout = isLong ? Timeout.InfiniteTimeSpan : StartTimeout;
        return (await process.Exited.WaitAsync(timeout, cancel), string.Join('\n', lines));
    }
}
