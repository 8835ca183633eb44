using System.Runtime.Versioning;
using System.ServiceProcess;
using Dynamo.Actors;

namespace Dynamo.Node;

/// <summary>Runs the node under the Windows service control manager.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService(Func<Task<int>> run, Action stop) : ServiceBase
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);
    private Task<int>? _node;
    private volatile bool _isStopping;

    /// <summary>Runs the service until it has stopped, and returns the exit code.</summary>
    /// <param name="command">The command line, which names a log file.</param>
    /// <param name="run">Runs the node, and returns its exit code.</param>
    /// <param name="stop">Requests a graceful stop.</param>
    /// <param name="codeOf">Returns the exit code for an error.</param>
    /// <exception cref="ConfigException">The process was not started as a service.</exception>
    public static int Run(
        CommandLine command, Func<CommandLine, Task<int>> run, Action stop, Func<Exception, int> codeOf)
    {
        // Windows ignores the name of a service that has its own process, so it can be registered under any name.
        using var service = new WindowsService(RunWithLog, stop) { ServiceName = "Dynamo", CanShutdown = true };
        service.AutoLog = false;
        Run(service);
        return service._node?.Result ?? throw new ConfigException(
            ["--service is for the command line of a Windows service. Omit it to run the node in a terminal."]);

        async Task<int> RunWithLog()
        {
            try
            {
                // A service starts in System32, where relative paths must not end up.
                var config = command.Config is null ? null : Path.GetFullPath(command.Config, AppContext.BaseDirectory);
                var folder = Path.GetDirectoryName(config);
                Directory.SetCurrentDirectory(Directory.Exists(folder) ? folder : AppContext.BaseDirectory);
                Console.SetOut(new ServiceLog(Path.GetFullPath(command.ServiceLog!)));
                Console.SetError(Console.Out);
                return await run(command with { Config = config }).ConfigureAwait(false);
            }
            catch (Exception fault)
            {
                var code = codeOf(fault);
                await Console.Error.WriteLineAsync(code == 1 ? fault.ToString() : fault.Message).ConfigureAwait(false);
                return code;
            }
        }
    }

    // Returns at once, because recovering a store can take longer than Windows waits for a service to start.
    protected override void OnStart(string[] args) => _node = Task.Run(async () =>
    {
        var code = await run().ConfigureAwait(false);
        // Windows applies the recovery actions only to a service that exits without reporting a stop.
        if (!_isStopping) Environment.Exit(code);
        return code;
    });

    protected override void OnStop()
    {
        var node = BeginStop();
        while (!node.Wait(ProgressInterval)) RequestAdditionalTime(ProgressInterval * 5);
        ExitCode = node.Result;
    }

    // A service cannot request more time while Windows shuts down.
    protected override void OnShutdown() => ExitCode = BeginStop().Result;

    private Task<int> BeginStop()
    {
        _isStopping = true;
        stop();
        return _node!;
    }
}
