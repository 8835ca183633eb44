using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Holds what a configuration asks for against the machine that this process runs on.</summary>
internal static class MachineChecks
{
    private const long LeastDisk = 1L << 30, LittleDisk = 10L << 30;
    private const int FewFiles = 4096;
    private static readonly TimeSpan ReachLimit = TimeSpan.FromSeconds(2);

    /// <param name="facts">What the node program read.</param>
    /// <param name="cancel">Ends it.</param>
    /// <param name="isRunning">Whether the node runs, so that its ports are in use.</param>
    public static async Task<IReadOnlyList<Finding>> Of(JsonObject facts, CancellationToken cancel, bool isRunning = false)
    {
        var findings = new List<Finding>
        {
            Port("HTTP port", facts["http_host"]!.ToString(), facts["http_port"]!.GetValue<int>(), "dynamo.http.port", isRunning),
            Port("Akka.Remote port", facts["bind_host"]!.ToString(), facts["remote_port"]!.GetValue<int>(), "the node's entry in dynamo.cluster.members", isRunning),
        };
        if (facts["riak_port"]?.GetValue<int>() is { } riak)
            findings.Add(Port(
                "Protocol Buffers port", facts["http_host"]!.ToString(), riak, "dynamo.riak.port", isRunning));
        if (facts["sqlite_error"]?.ToString() is { } sqlite)
            findings.Add(facts["folder"] is null
                ? Finding.Warn("SQLite", sqlite, "The memory engine works without it.")
                : Finding.Fail("SQLite", sqlite, "The node cannot start until then."));
        if (facts["folder"]?.ToString() is { } folder) findings.AddRange(Folder(folder, facts["node"]!.ToString(), facts["cluster"]!.ToString()));
        if (OpenFiles.Limit is { } files) findings.Add(Files(files));
        findings.AddRange(Exposure(facts));
        findings.AddRange((facts["token_file_warnings"] as JsonArray ?? [])
            .Select(static warning => Finding.Warn("token file", $"{warning}", "")));
        findings.AddRange(CertificateChecks.Of(facts));
        if (!facts["has_key"]!.GetValue<bool>())
            findings.Add(Finding.Warn("cluster key", "There is none, so contexts can be forged by who knows the cluster.", "Set dynamo.cluster.key, the same on all nodes."));
        var others = await Task.WhenAll(facts["others"]!.AsArray().Select(other => Reach(other!["name"]!.ToString(), other["address"]!.ToString(), cancel)));
        findings.AddRange(others);
        return findings;
    }

    /// <summary>Whether so many open files are enough: each connection of a client is one.</summary>
    /// <param name="files">How many there may be.</param>
    /// <param name="whose">Whose they are, behind "allowed".</param>
    public static Finding Files(long files, string whose = "") => files >= FewFiles
        ? Finding.Ok("open files", $"{files} are allowed{whose}.")
        : Finding.Warn(
            "open files", $"Only {files} are allowed{whose}, and each connection takes one: when few are left, clients are refused.",
            "Raise the limit (ulimit -n, LimitNOFILE) to 4096 or more.");

    // The all-clear covers every port, so it is given only when none has a warning.
    private static List<Finding> Exposure(JsonObject facts)
    {
        (string Field, string Advice)[] ports =
        [
            ("exposure", "Configure mutual TLS in dynamo.remote.tls, or listen on loopback only."),
            ("http_exposure", "Set dynamo.http.token-file and dynamo.http.tls, or listen on loopback only."),
            ("riak_exposure", ""),
        ];
        List<Finding> warnings = [.. ports.Where(port => facts[port.Field]?.ToString() is { Length: > 0 })
            .Select(port => Finding.Warn("exposure", facts[port.Field]!.ToString(), port.Advice))];
        return warnings.Count > 0 ? warnings
            : [Finding.Ok("exposure", "Every port either listens on loopback only or requires TLS and authentication.")];
    }

    private static Finding Port(string what, string host, int port, string setting, bool isRunning)
    {
        if (isRunning) return Finding.Ok(what, $"{port} on {host} is the node's own, which runs.");
        if (port == 0) return Finding.Ok(what, "Any free one is taken.");
        var address = host is "*" or "0.0.0.0" ? IPAddress.Any : host == "localhost" ? IPAddress.Loopback
            : IPAddress.TryParse(host, out var parsed) ? parsed : null;
        if (address is null) return Finding.Ok(what, $"{port} on {host}; whether it is free shows at the start.");
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port));
            socket.Listen(1);
            return Finding.Ok(what, $"{port} on {host} is free.");
        }
        catch (SocketException fault)
        {
            var why = fault.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => $"{port} on {host} is in use" + (PortOwner.Of(port) is { } owner ? $" by {owner}." : " by another process."),
                SocketError.AddressNotAvailable => $"{host} is no address of this machine.",
                _ => $"{port} on {host} cannot be had: {fault.Message}",
            };
            return Finding.Fail(what, why, $"Stop what listens there, or change {setting}.");
        }
    }

    private static IEnumerable<Finding> Folder(string folder, string node, string cluster)
    {
        var path = Path.GetFullPath(folder);
        var marker = Path.Combine(path, DataFolder.MarkerFile);
        string[] lines = File.Exists(marker) ? [.. File.ReadLines(marker).Take(16)] : [];
        if (lines.Length > 0 && !(lines.Contains($"node={node}") && lines.Contains($"cluster={cluster}")))
            yield return Finding.Fail(
                "data folder", $"{path} belongs to {lines.FirstOrDefault(static l => l.StartsWith("node=", StringComparison.Ordinal)) ?? "another node"} of another cluster or name.",
                "Give each node a folder of its own, for life; first members and the number of partitions may not change.");
        else yield return Finding.Ok("data folder", lines.Length > 0 ? $"{path} is {node}'s." : $"{path} is new.");
        yield return Flush(path);
        if (DiskSpace.Free(path) is not { } free) yield break;
        var said = $"{free >> 20} MiB are free.";
        yield return free < LeastDisk ? Finding.Fail("disk", said, "A node needs 1 GiB at the very least.")
            : free < LittleDisk ? Finding.Warn("disk", said, "Plan for twice the data, since backups and the write-ahead log take room.")
            : Finding.Ok("disk", said);
    }

    private static Finding Flush(string path)
    {
        try
        {
            // Where the folder would be made, when it is not there yet.
            while (!Directory.Exists(path) && Path.GetDirectoryName(path) is { } parent) path = parent;
            var probe = Path.Combine(path, $".doctor-{Environment.ProcessId}");
            using (var file = new FileStream(probe, FileMode.CreateNew, FileAccess.Write, FileShare.None, 4096, FileOptions.DeleteOnClose))
            {
                file.WriteByte(1);
                file.Flush(flushToDisk: true);
            }

            return Finding.Ok("disk", $"{path} can be written and flushed.");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return Finding.Fail("disk", $"{path} cannot be written: {fault.Message}", "Give it to the user that the node runs as.");
        }
    }

    private static async Task<Finding> Reach(string name, string address, CancellationToken cancel)
    {
        var at = address.LastIndexOf(':');
        if (at < 0 || !int.TryParse(address[(at + 1)..], out var port)) return Finding.Warn("member", $"{name} has no address.", "");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(ReachLimit);
        try
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(address[..at].Trim('[', ']'), port, limit.Token);
            return Finding.Ok("member", $"{name} listens at {address}.");
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException)
        {
            return Finding.Warn("member", $"{name} is not reached at {address}.", "It may not be started yet; else look at its host name and the firewall.");
        }
    }
}

/// <summary>Which process listens on a port, where the system tells: Linux, and processes of the same user.</summary>
internal static class PortOwner
{
    /// <summary>"name (pid 123)"; null when it is not known.</summary>
    public static string? Of(int port)
    {
        try
        {
            var sockets = Sockets(port);
            if (sockets.Count == 0) return null;
            foreach (var folder in Directory.EnumerateDirectories("/proc"))
                if (int.TryParse(Path.GetFileName(folder), out var pid) && Holds(folder, sockets))
                    return $"{File.ReadAllText(Path.Combine(folder, "comm")).Trim()} (pid {pid})";
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        return null;
    }

    // Of lines such as "0: 0100007F:1FA2 00000000:0000 0A ... 12345", 0A meaning that it listens.
    private static HashSet<string> Sockets(int port)
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (var table in (string[])["/proc/net/tcp", "/proc/net/tcp6"])
        {
            if (!File.Exists(table)) continue;
            foreach (var line in File.ReadLines(table).Skip(1))
            {
                var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                if (fields.Length > 9 && fields[3] == "0A"
                    && fields[1].EndsWith($":{port.ToString("X4", CultureInfo.InvariantCulture)}", StringComparison.Ordinal))
                    found.Add($"socket:[{fields[9]}]");
            }
        }

        return found;
    }

    private static bool Holds(string process, HashSet<string> sockets)
    {
        try
        {
            return Directory.EnumerateFiles(Path.Combine(process, "fd")).Any(file => sockets.Contains(new FileInfo(file).LinkTarget ?? ""));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // Another user's, or gone.
            return false;
        }
    }
}

/// <summary>One thing that was looked at.</summary>
/// <param name="Level">"ok", "warn" or "fail".</param>
/// <param name="What">What was looked at.</param>
/// <param name="Sentence">What was found.</param>
/// <param name="Advice">What to do; empty when nothing.</param>
internal sealed record Finding(string Level, string What, string Sentence, string Advice)
{
    public static Finding Ok(string what, string sentence) => new("ok", what, sentence, "");

    public static Finding Warn(string what, string sentence, string advice) => new("warn", what, sentence, advice);

    public static Finding Fail(string what, string sentence, string advice) => new("fail", what, sentence, advice);
}
