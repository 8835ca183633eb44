using System.Collections.Concurrent;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A PostgreSQL primary and a synchronous standby on 127.0.0.1, with default settings otherwise.</summary>
internal sealed class PostgresCluster : ServerGroup
{
    private const string User = "bench";
    private static readonly string[] Programs = ["postgres", "initdb", "pg_basebackup", "psql"];
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly BenchEnvironment _env;
    private readonly string[] _ports = [.. FreePorts.Next(2).Select(static port => $"{port}")];

    private PostgresCluster(BenchEnvironment env) => _env = env;

    /// <summary>The primary's connection string for Npgsql.</summary>
    public string ConnectionString => $"Host=127.0.0.1;Port={_ports[0]};Username={User};Database=postgres";

    private string[] Primary => ["--host", "127.0.0.1", "--port", _ports[0], "--username", User];

    /// <summary>Returns the reason why PostgreSQL cannot be started, or null.</summary>
    public static string? SkipReason() => Programs.Concat(Environment.IsPrivilegedProcess ? ["setpriv"] : [])
        .FirstOrDefault(static program => !ChildProcess.IsOnPath(program)) is { } missing
            ? $"{missing} is not on the PATH."
            : null;

    /// <summary>Starts both servers, and waits until commits require the standby's flush.</summary>
    public static Task<PostgresCluster> Start(BenchEnvironment env, CancellationToken cancel) =>
        Start(env, ["synchronous_standby_names=*"], hasStandby: true, cancel);

    /// <summary>Starts only the primary, with settings of the form <c>name=value</c>.</summary>
    public static Task<PostgresCluster> StartAlone(BenchEnvironment env, string[] settings, CancellationToken cancel) =>
        Start(env, settings, hasStandby: false, cancel);

    /// <summary>Runs a psql script without a time limit, and returns its unaligned output.</summary>
    public async Task<string> RunScript(IEnumerable<string> lines, CancellationToken cancel)
    {
        var script = Path.Combine(_env.Data, "script.sql");
        await File.WriteAllLinesAsync(script, lines, cancel);
        var (exitCode, text) = await Output(
            ["psql", .. Primary, "-v", "ON_ERROR_STOP=1", "-XAtqf", script, "postgres"], cancel, isLong: true);
        return exitCode == 0 ? text : throw new BenchException($"psql failed: {text}");
    }

    private static async Task<PostgresCluster> Start(
        BenchEnvironment env, string[] settings, bool hasStandby, CancellationToken cancel)
    {
        var cluster = new PostgresCluster(env);
        try
        {
            await cluster.StartServers(env.EmptyFolder(), settings, hasStandby, cancel);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    // PostgreSQL refuses to run as root.
    private static string[] Unprivileged(params string[] command) => Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", .. command]
        : command;

    private async Task StartServers(string folder, string[] settings, bool hasStandby, CancellationToken cancel)
    {
        var (primary, standby) = (Path.Combine(folder, "primary"), Path.Combine(folder, "standby"));
        if (Environment.IsPrivilegedProcess) await Execute(["chown", "65534:65534", folder], cancel);
        await Execute(Unprivileged("initdb", "--no-sync", "--auth=trust", "--username", User, primary), cancel);
        StartServer("primary", primary, _ports[0], [.. settings.Select(static setting => $"--{setting}")]);
        await WhenTrue("SELECT true", cancel);
        if (!hasStandby) return;
        await Execute(
            Unprivileged(["pg_basebackup", .. Primary, "--checkpoint=fast", "--write-recovery-conf", "-D", standby]),
            cancel);
        StartServer("standby", standby, _ports[1]);
        await WhenTrue("SELECT sync_state = 'sync' FROM pg_stat_replication", cancel);
    }

    private void StartServer(string name, string data, string port, params string[] settings) =>
        Add(name, _env, Unprivileged(["postgres", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "", .. settings]));

    private async Task WhenTrue(string query, CancellationToken cancel)
    {
        var end = DateTime.UtcNow + StartTimeout;
        while (await Output(["psql", .. Primary, "-XAtc", query, "postgres"], cancel) is not (0, "t"))
        {
            CheckAlive();
            if (DateTime.UtcNow > end)
                throw new BenchException($"PostgreSQL did not start; its logs are in {_env.Logs}.");
            await Task.Delay(200, cancel);
        }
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
