using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Dynamo.Testing;

namespace Dynamo.Packages.Tests;

/// <summary>A node process from the tarball, with the production configuration and captured output.</summary>
internal sealed class InstalledNode : IDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly LaunchedProcess _process;

    /// <summary>Starts the node.</summary>
    /// <param name="installed">The directory of the unpacked tarball.</param>
    /// <param name="name">The node's name.</param>
    /// <param name="settings">Overrides of the production configuration.</param>
    public InstalledNode(string installed, string name, IEnumerable<string> settings)
    {
        string[] command =
        [
            Path.Combine(installed, "bin", "dynamo-node"), "--config", Path.Combine(installed, "config", "production.conf"),
            .. LaunchedProcess.NodeArguments(settings),
        ];
        _process = new LaunchedProcess(command, line => _log.Enqueue($"{name}: {line}"), null, [new("NODE_NAME", name)]);
    }

    /// <summary>The output so far.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>The number of times that the node has reloaded a secret file.</summary>
    public int SecretReloads => Regex.Count(Log, "event=secret_taken");

    /// <summary>Kills the process if it is still running.</summary>
    public void Dispose() => _process.Dispose();
}
