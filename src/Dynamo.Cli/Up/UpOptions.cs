using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Cli.Up;

/// <summary>What <c>dynamo up</c> is to start.</summary>
internal sealed record UpOptions
{
    /// <summary>The largest number of nodes on one machine.</summary>
    public const int MaxNodes = 64;

    /// <summary>How far above its HTTP port a node's Akka.Remote port lies.</summary>
    public const int RemoteOffset = 10_000;

    /// <summary>How far below its HTTP port a node's port for Riak's protocol buffers lies: Riak's own are 8098 and 8087.</summary>
    public const int RiakOffset = 11;

    /// <summary>How many nodes, 1..64; those of a new cluster are called node1, node2, ...</summary>
    public required int Nodes { get; init; }

    /// <summary>The first node's HTTP port; node i serves on Http + i - 1, all of them 1..65535.</summary>
    public required int Http { get; init; }

    /// <summary>The folder that holds one folder per node, as a full path.</summary>
    public required string Data { get; init; }

    /// <summary>"sqlite", "buffered" or "memory".</summary>
    public required string Engine { get; init; }

    /// <summary>Whether values are gone with the processes.</summary>
    public bool InMemory => Engine == "memory";

    /// <summary>Q, fixed when the cluster is created.</summary>
    public required int Partitions { get; init; }

    /// <summary>The cluster that the folder holds already; null when it holds none.</summary>
    public KeptCluster? Kept { get; init; }

    /// <summary>The names of all nodes that have a place here, and with it their ports.</summary>
    public IReadOnlyList<string> Names =>
        Kept is null ? NewNames(Nodes, []) : [.. Kept.Names, .. NewNames(Math.Max(0, Nodes - Kept.Running.Count), Kept.Names)];

    /// <summary>Nodes that run beside the cluster until somebody takes them in.</summary>
    public IReadOnlyList<string> Newcomers => Kept is null ? [] : [.. Names.Skip(Kept.Names.Count)];

    /// <summary>The places of the nodes to start.</summary>
    public IReadOnlyList<int> Places =>
        [.. Enumerable.Range(0, Names.Count).Where(i => Kept is null || i >= Kept.Names.Count || Kept.Running.Contains(Names[i]))];

    /// <summary>Everything that is wrong, in one line; "" when the options can be used.</summary>
    public string Check()
    {
        List<string> wrong = [];
        if (Nodes is < 1 or > MaxNodes) wrong.Add($"--nodes is {Nodes}; it must be 1 to {MaxNodes}.");
        else if (Http < 1 || HttpPort(Names.Count - 1) > 65535)
            wrong.Add($"--http is {Http}; the ports from it to http + nodes - 1 must be 1 to 65535.");
        if (Partitions is < 8 or > 65536 || !int.IsPow2(Partitions))
            wrong.Add($"--partitions is {Partitions}; it must be a power of two, 8 to 65536.");
        return string.Join(' ', wrong);
    }

    /// <summary>The HTTP port of the node at an index.</summary>
    public int HttpPort(int index) => Http + index;

    /// <summary>The Akka.Remote port of the node at an index.</summary>
    /// <remarks>It must be the same after a restart: the cluster's first members are known by it.</remarks>
    public int RemotePort(int index) => Http + RemoteOffset + index;

    /// <summary>Whether nodes speak Riak's protocol buffers as well.</summary>
    public bool HasRiak { get; init; } = true;

    /// <summary>
    /// The port of the node at an index for Riak's protocol buffers, 8087 for the first one when HTTP has 8098; null for none, where it would be
    /// another one's for HTTP.
    /// </summary>
    public int? RiakPort(int index) => HasRiak && Http > RiakOffset && index < RiakOffset ? Http - RiakOffset + index : null;

    /// <summary>The address of the node at an index.</summary>
    public Uri Url(int index) => new($"http://127.0.0.1:{HttpPort(index)}");

    /// <summary>The folder of the node at an index.</summary>
    public string Folder(int index) => Path.Combine(Data, Names[index]);

    private static IReadOnlyList<string> NewNames(int count, IReadOnlyList<string> taken) =>
        [.. Enumerable.Range(1, MaxNodes + taken.Count).Select(static i => $"node{i}").Except(taken).Take(count)];
}

/// <summary>What a data folder says of the cluster in it, for whoever starts it again.</summary>
internal static class UpFolder
{
    // Beside the nodes' folders: what no node remembers. Text, one name=value a line.
    private const string FileName = "dynamo.up";

    /// <summary>Takes what was not said from the folder.</summary>
    /// <param name="options">What was said, and standard values for the rest.</param>
    /// <param name="said">The names of the options that were said.</param>
    /// <param name="embedded">Whether all nodes are to live in one process.</param>
    /// <exception cref="CommandFailure">What was said contradicts it; a sentence or two name the way on.</exception>
    public static UpOptions Complete(UpOptions options, IReadOnlySet<string> said, bool embedded)
    {
        if (options.InMemory) return options;
        var kept = KeptCluster.Read(options.Data);
        foreach (var (name, value) in Remembered(options.Data))
        {
            if (name == "http" && !said.Contains("--http") && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
                options = options with { Http = port };
            if (name == "engine" && !said.Contains("--engine") && value == "buffered") options = options with { Engine = value };
        }

        if (kept is null) return options;
        var (running, partitions) = (kept.Running.Count, kept.Founding.PartitionCount);
        if (said.Contains("--partitions") && options.Partitions != partitions)
            throw Contradiction($"--partitions is {options.Partitions}, and the cluster in {options.Data} was made with {partitions}, for good. Leave it out,");
        if (said.Contains("--nodes") && options.Nodes < running)
            throw Contradiction(
                $"--nodes is {options.Nodes}, and the cluster in {options.Data} has {running}: {string.Join(", ", kept.Running)}. Leave it out, and let nodes go "
                + $"while it runs ('dynamo cluster leave {kept.Running[^1]}', then 'dynamo cluster commit --wait'),");
        if (said.Contains("--nodes") && options.Nodes > running && embedded)
            throw Contradiction(
                $"--nodes is {options.Nodes}, and the cluster in {options.Data} has {running}. Leave it out, and take nodes in "
                + "while it runs ('dynamo cluster join NAME', then 'dynamo cluster commit'; they start by themselves),");
        return options with { Kept = kept, Partitions = partitions, Nodes = said.Contains("--nodes") ? options.Nodes : running };
    }

    /// <summary>Remembers what the nodes do not.</summary>
    /// <exception cref="CommandFailure">The folder cannot be written; one sentence says why.</exception>
    public static void Keep(UpOptions options)
    {
        try
        {
            PrivateFiles.CreateDirectory(options.Data);
            if (!options.InMemory)
                PrivateFiles.WriteAllText(Path.Combine(options.Data, FileName), $"http={options.Http}\nengine={options.Engine}\n");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailure(ExitCode.Failure, $"The data folder {options.Data} cannot be written: {fault.Message} Choose another with --data.");
        }
    }

    private static CommandFailure Contradiction(string sentence) => new(ExitCode.Failure, $"{sentence} or choose another folder with --data.");

    private static IEnumerable<(string Name, string Value)> Remembered(string data)
    {
        try
        {
            var path = Path.Combine(data, FileName);
            return File.Exists(path) ? [.. File.ReadLines(path).Take(16).Select(static line => line.Split('=', 2)).Where(static pair => pair.Length == 2).Select(static pair => (pair[0], pair[1]))] : [];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}

/// <summary>What <c>dynamo up</c> tells the user; lines of several nodes never mix.</summary>
internal sealed class UpOutput(Terminal terminal, bool json)
{
    private readonly Lock _lock = new();

    /// <summary>Something is worth knowing.</summary>
    public void Print(string sentence)
    {
        // With --json, standard output is for the one document.
        lock (_lock) (json ? terminal.Error : terminal.Text).WriteLine(sentence);
    }

    /// <summary>Something is being done, for whoever watches; never among what scripts read.</summary>
    public void Progress(string sentence) => Complain(sentence);

    /// <summary>Something went wrong.</summary>
    public void Complain(string sentence)
    {
        lock (_lock) terminal.Error.WriteLine(sentence);
    }

    /// <summary>The cluster can be used: names and addresses, then the line that scripts wait for.</summary>
    /// <param name="runtime">"akka" or "embedded".</param>
    /// <param name="options">What was started.</param>
    /// <param name="running">Each node that runs, its address and its process.</param>
    public void Ready(string runtime, UpOptions options, IReadOnlyList<(string Name, Uri Url, int Process)> running)
    {
        var nodes = running.Select(static node => new { node.Name, Url = $"{node.Url}".TrimEnd('/'), Pid = node.Process }).ToList();
        lock (_lock)
        {
            if (json)
            {
                terminal.Json(new { Ready = true, Runtime = runtime, options.Engine, options.Data, Nodes = nodes });
                return;
            }

            foreach (var node in nodes) terminal.Text.WriteLine($"{node.Name,-8} {node.Url}");
            var count = nodes.Count == 1 ? "1 node" : $"{nodes.Count} nodes";
            var where = options.InMemory ? "memory" : options.Data;
            terminal.Text.WriteLine($"ready: {count} ({runtime}), data in {where}; Ctrl-C stops.");
        }
    }
}

/// <summary>Finds out before anything starts whether its ports are free.</summary>
internal static class Ports
{
    /// <summary>One sentence that names the ports in use; null when every one is free on 127.0.0.1.</summary>
    public static string? InUse(IEnumerable<int> ports)
    {
        List<int> taken = [.. ports.Where(port => !IsFree(port))];
        return taken.Count switch
        {
            0 => null,
            1 => $"Port {taken[0]} is in use: stop what listens there, or choose others with --http.",
            _ => $"Ports {string.Join(", ", taken)} are in use: stop what listens there, or choose others with --http.",
        };
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            socket.Listen(1);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
