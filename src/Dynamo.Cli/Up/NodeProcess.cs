using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Cli.Up;

/// <summary>A running node process; what it prints goes to <c>node.log</c> in its folder.</summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly AppendedLog _log;
    private readonly Action<string> _say;
    private readonly string _name;

    private NodeProcess(NodeLaunch launch, Action<string> say)
    {
        _name = launch.Name;
        _say = say;
        var folder = PrivateFiles.CreateDirectory(launch.Options.Folder(launch.Index));
        _log = new AppendedLog(Path.Combine(folder, "node.log"));
        var start = new ProcessStartInfo(launch.Executable, launch.Arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, e) => Keep(e.Data, isError: false);
        _process.ErrorDataReceived += (_, e) => Keep(e.Data, isError: true);
        _process.Start();
        Exited = Run();
    }

    /// <summary>Ends with the exit code once the process has ended and everything it printed is in the log.</summary>
    public Task<int> Exited { get; }

    /// <summary>Whether the process was asked to stop.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>The operating system's number for the process.</summary>
    public int Id => _process.Id;

    /// <summary>The processor time that it has used; none when it has ended.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            try
            {
                _process.Refresh();
                return _process.TotalProcessorTime;
            }
            catch (InvalidOperationException)
            {
                return TimeSpan.Zero;
            }
        }
    }

    /// <summary>Starts a node.</summary>
    /// <param name="launch">Which node, and how.</param>
    /// <param name="say">Takes a line for the user.</param>
    /// <exception cref="CommandFailure">It cannot be started; one sentence says why.</exception>
    public static NodeProcess Start(NodeLaunch launch, Action<string> say)
    {
        try
        {
            return new NodeProcess(launch, say);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailure(ExitCode.Failure, $"The folder {launch.Options.Folder(launch.Index)} cannot be written: {fault.Message}");
        }
        catch (Win32Exception fault)
        {
            throw new CommandFailure(ExitCode.Failure, $"{launch.Executable} cannot be started: {fault.Message}");
        }
    }

    /// <summary>Asks the process to stop, and kills it when it has not within the limit.</summary>
    /// <returns>Its exit code; null when it had to be killed.</returns>
    public async Task<int?> Stop(TimeSpan limit)
    {
        IsStopping = true;
        Signals.Terminate(_process);
        try
        {
            return await Exited.WaitAsync(limit);
        }
        catch (TimeoutException)
        {
            _process.Kill(entireProcessTree: true);
            await Exited;
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Stop(TimeSpan.Zero);
        _process.Dispose();
    }

    private async Task<int> Run()
    {
        _process.StandardInput.Close();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        await _process.WaitForExitAsync();
        return _process.ExitCode;
    }

    private void Keep(string? line, bool isError)
    {
        if (line is null) return;
        _log.Add(line);
        // A stack trace stays in the log: only the line that says what happened is for the terminal.
        var isTrace = line.Length == 0 || char.IsWhiteSpace(line[0]);
        if (!isTrace && (isError || line.Split(' ', 3) is [_, "ERROR", _])) _say($"{_name}: {line}");
    }
}

/// <summary>How one node process is started: the only place that knows Dynamo.Node's command line.</summary>
/// <param name="Program">The path of Dynamo.Node.dll, or of an executable.</param>
/// <param name="Options">What is started.</param>
/// <param name="Index">Which of its nodes this is, 0-based.</param>
internal sealed record NodeLaunch(string Program, UpOptions Options, int Index)
{
    /// <summary>The node's name.</summary>
    public string Name => Options.Names[Index];

    /// <summary>The executable to start.</summary>
    public string Executable => IsAssembly
        ? Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } host ? host : "dotnet"
        : Program;

    /// <summary>Its arguments: settings that override the node's defaults.</summary>
    public IReadOnlyList<string> Arguments =>
    [
        .. IsAssembly ? [Program] : Array.Empty<string>(),
        .. Setting("dynamo.node.name", Name),
        .. Setting("dynamo.http.port", $"{Options.HttpPort(Index)}"),
        .. Options.RiakPort(Index) is { } riak ? Setting("dynamo.riak.port", $"{riak}") : [],
        .. Setting("dynamo.storage.folder", Options.Folder(Index)),
        .. Setting("dynamo.storage.engine", Options.Engine),
        .. Setting("dynamo.cluster.partitions", $"{Options.Partitions}"),
        .. Setting("dynamo.cluster.members", $"[{string.Join(',', First.Select(Member))}]"),
        .. Founding is null ? [] : Setting("dynamo.cluster.name", Founding.ClusterName),
        .. Founding is null ? [] : Setting("dynamo.cluster.target-n-val", $"{Founding.TargetNVal}"),
        .. IsFirst(Name) ? [] : Setting("dynamo.node.address", $"127.0.0.1:{Options.RemotePort(Index)}"),
        .. Later.Count == 0 ? [] : Setting("dynamo.node.contacts", $"[{string.Join(',', Later.Select(Member))}]"),
    ];

    /// <summary>Whether a node program knows Riak's protocol buffers: that of an earlier release does not, and refuses their setting.</summary>
    public static bool SpeaksRiak(string program)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(program))!;
        return File.Exists(Path.Combine(folder, "Dynamo.Riak.dll")) || !File.Exists(Path.Combine(folder, "Dynamo.Core.dll"));
    }

    private Founding? Founding => Options.Kept?.Founding;

    private IEnumerable<string> First => Options.Names.Where(IsFirst);

    // Members that have joined: no list of first members says where they are.
    private List<string> Later => [.. Options.Kept?.Running.Where(name => !IsFirst(name) && name != Name) ?? []];

    private bool IsFirst(string name) => Founding is null || Founding.Members.Any(member => member.Node.Name == name);

    private string Member(string name)
    {
        var port = Options.RemotePort(Options.Names.ToList().IndexOf(name));
        return Founding?.Members.FirstOrDefault(member => member.Node.Name == name) is { } first && (first.Weight != 1 || first.Zone.Length > 0)
            ? $$"""{name="{{name}}",host="127.0.0.1",port={{port}},weight={{first.Weight}},zone={{Quoted(first.Zone)}}}"""
            : $"\"{name}@127.0.0.1:{port}\"";
    }

    private static string Quoted(string text) =>
        $"\"{text.Replace("\\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal).Replace("$", @"\u0024", StringComparison.Ordinal)}\"";

    private static string[] Setting(string key, string value) => ["-D", $"{key}={value}"];

    private bool IsAssembly => Program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase);
}

/// <summary>Ctrl-C, SIGTERM and a closed terminal, as a token that says: stop cleanly.</summary>
internal sealed class StopSignal : IDisposable
{
    private readonly CancellationTokenSource _source = new();
    private readonly List<PosixSignalRegistration> _registrations = [];

    public StopSignal()
    {
        foreach (var signal in new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP })
            _registrations.Add(PosixSignalRegistration.Create(signal, context =>
            {
                // Not the default, which ends the process at once and would leave the nodes alone.
                context.Cancel = true;
                _source.Cancel();
            }));
    }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Token => _source.Token;

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
        _source.Dispose();
    }
}

/// <summary>A log that others may empty or move away while it is written, as <c>truncate</c> and logrotate do.</summary>
/// <remarks>
/// Each line opens the file anew. A stream that stays open goes on at the place where it was, and what lies before that in an emptied file is a hole
/// of zeros: .NET has no way to open a file so that the system itself appends.
/// </remarks>
internal sealed class AppendedLog
{
    private readonly Lock _lock = new();
    private readonly string _path;

    /// <summary>A log in a folder that is there.</summary>
    /// <exception cref="IOException">It cannot be written; so it is with <see cref="UnauthorizedAccessException"/>.</exception>
    public AppendedLog(string path)
    {
        _path = path;
        PrivateFiles.AppendAllText(path, "");
    }

    /// <summary>Adds a line; what a full disk does not take is lost.</summary>
    public void Add(string line)
    {
        try
        {
            lock (_lock) PrivateFiles.AppendAllText(_path, line + Environment.NewLine);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // It must not stop the nodes, which say themselves what is wrong with the disk.
        }
    }
}

/// <summary>Finds out when a cluster can be used.</summary>
/// <param name="nodes">The nodes that are being started: names and addresses.</param>
/// <param name="newcomers">Those among them that are no members: they need only answer.</param>
internal sealed class Readiness(IReadOnlyList<(string Name, Uri Url)> nodes, IReadOnlyList<string> newcomers)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private const string NoAnswer = "no answer yet";
    private readonly string[] _missing = [.. nodes.Select(static _ => NoAnswer)];

    /// <summary>What is still waited for, in a few words.</summary>
    public string Missing => string.Join("; ", nodes.Zip(_missing).Where(static node => node.Second.Length > 0)
        .GroupBy(static node => node.Second, static node => node.First.Name).Select(static same => $"{string.Join(", ", same)}: {same.Key}"));

    /// <summary>The nodes that have not answered yet.</summary>
    public IReadOnlyList<string> Silent => [.. nodes.Zip(_missing).Where(static node => node.Second == NoAnswer).Select(static node => node.First.Name)];

    /// <summary>Waits until every node answers, and every member says that it reaches all the others here.</summary>
    /// <param name="cancel">Gives up.</param>
    public async Task Wait(CancellationToken cancel) =>
        await Task.WhenAll(Enumerable.Range(0, nodes.Count).Select(i => WaitFor(i, cancel)));

    private async Task WaitFor(int index, CancellationToken cancel)
    {
        using var client = new NodeClient(nodes[index].Url, limit: TimeSpan.FromSeconds(5));
        while ((_missing[index] = await Lacks(client, nodes[index].Name, cancel)).Length > 0) await Task.Delay(Pause, cancel);
    }

    private async Task<string> Lacks(NodeClient client, string name, CancellationToken cancel)
    {
        if (!await client.Ping(cancel)) return NoAnswer;
        if (newcomers.Contains(name)) return "";
        try
        {
            var cluster = await client.Json<ClusterAnswer>("/admin/cluster", cancel);
            var reached = cluster.Members.Where(static member => member.Reachable).Select(static member => member.Name);
            List<string> away = [.. nodes.Select(static node => node.Name).Except(newcomers).Except(reached).Except(Coming(cluster))];
            return away.Count == 0 ? "" : $"does not reach {string.Join(" and ", away)} yet";
        }
        catch (CommandFailure failure)
        {
            return failure.Message;
        }
    }

    // A member of no settled ring: it is on its way in or out, and whether it is reached is told elsewhere.
    private static IEnumerable<string> Coming(ClusterAnswer cluster) =>
        cluster.Membership?.Nodes.Where(row => cluster.Members.All(member => member.Name != row.Name)).Select(static row => row.Name) ?? [];
}

/// <summary>Knows when a start does not get on any more, however slow the machine is.</summary>
/// <remarks>
/// On a busy machine a node may take minutes until it answers. All that shows from outside meanwhile is that it uses what processor time it gets; one
/// that hangs uses none.
/// </remarks>
/// <param name="limit">How long nothing may get on.</param>
internal sealed class StandstillTimer(TimeSpan limit)
{
    // A process that waits for something still wakes now and then.
    private const double Idle = 0.002;
    private string _missing = "";
    private TimeSpan _lookedAt, _changedAt, _used;

    /// <summary>Looks again; true when nothing has got on for too long.</summary>
    /// <param name="now">The time since the start.</param>
    /// <param name="missing">What is waited for, in words.</param>
    /// <param name="used">The processor time that the nodes which do not answer yet have used so far.</param>
    public bool IsOver(TimeSpan now, string missing, TimeSpan used)
    {
        if (missing != _missing || used - _used > (now - _lookedAt) * Idle) _changedAt = now;
        (_missing, _used, _lookedAt) = (missing, used, now);
        return now - _changedAt >= limit;
    }
}
