using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Dynamo.Packages.Tests;

/// <summary>A node process from the tarball, with the production configuration and captured output.</summary>
internal sealed class InstalledNode : IDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Process _process;

    /// <summary>Starts the node.</summary>
    /// <param name="installed">The directory of the unpacked tarball.</param>
    /// <param name="name">The node's name.</param>
    /// <param name="settings">Overrides of the production configuration.</param>
    public InstalledNode(string installed, string name, IEnumerable<string> settings)
    {
        var arguments = settings.SelectMany(static setting => (string[])["-D", setting]);
        var start = new ProcessStartInfo(
            Path.Combine(installed, "bin", "dynamo-node"), ["--config", Path.Combine(installed, "config", "production.conf"), .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["NODE_NAME"] = name;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => _log.Enqueue($"{name}: {line.Data}");
        _process.ErrorDataReceived += (_, line) => _log.Enqueue($"{name}: {line.Data}");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The output so far.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>The number of times that the node has reloaded a secret file.</summary>
    public int SecretReloads => Regex.Count(Log, "event=secret_taken");

    /// <summary>Kills the process if it is still running.</summary>
    public void Dispose()
    {
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
