using System.Net.Sockets;
using Dynamo.Testing;

namespace Dynamo.Chaos.Beds;

/// <summary>The network environment of a run: node addresses, fault injection and process placement.</summary>
internal abstract class Testbed : IDisposable
{
    /// <summary>A phrase for reports that describes where the nodes run.</summary>
    public abstract string Description { get; }

    /// <summary>The switch that injects network faults, or null if they are unsupported.</summary>
    public virtual PacketSwitch? Switch => null;

    /// <summary>The address of a node.</summary>
    public abstract string Host(int node);

    /// <summary>Returns a node's HTTP port.</summary>
    public abstract int HttpPort(int node);

    /// <summary>Returns a node's Akka.Remote port.</summary>
    public abstract int RemotePort(int node);

    /// <summary>Returns the port of a node's DynamoDB API.</summary>
    public virtual int DynamoDbPort(int node) => 8000;

    /// <summary>Creates an HTTP handler that connects from the clients' network.</summary>
    public virtual SocketsHttpHandler HttpHandler() => new();

    /// <summary>Wraps a command so that it runs in a node's network, or in the clients' if the node is null.</summary>
    public abstract string[] Command(int? node, params string[] command);

    /// <summary>A node's URL.</summary>
    public string Url(int node) => $"http://{Host(node)}:{HttpPort(node)}";

    /// <summary>Returns a node's DynamoDB endpoint.</summary>
    public string DynamoDbUrl(int node) => $"http://{Host(node)}:{DynamoDbPort(node)}";

    /// <summary>Returns the settings that make a node serve <see cref="DynamoDbUrl"/>.</summary>
    public string[] DynamoDbSettings(int node) => [$"dynamo.dynamodb.port={DynamoDbPort(node)}"];

    /// <summary>A node's name.</summary>
    public static string NameOf(int node) => $"node{node + 1}";

    public virtual void Dispose()
    {
    }
}

/// <summary>Runs all nodes on 127.0.0.1. It needs no privileges but cannot inject network faults.</summary>
internal sealed class LoopbackTestbed(int nodes) : Testbed
{
    private readonly int[] _ports = FreePorts.Next(3 * nodes);

    public override string Description => "on 127.0.0.1";

    public override string Host(int node) => "127.0.0.1";

    public override int HttpPort(int node) => _ports[node];

    public override int RemotePort(int node) => _ports[nodes + node];

    public override int DynamoDbPort(int node) => _ports[(2 * nodes) + node];

    public override string[] Command(int? node, params string[] command) => command;
}

/// <summary>Each node in a network namespace of its own, and the clients in one more, joined by a <see cref="PacketSwitch"/>.</summary>
internal sealed class NamespaceTestbed : Testbed
{
    private const string Device = "dyn0", Network = "10.77.0";
    private readonly string[] _names;
    private readonly PacketSwitch _switch;

    private NamespaceTestbed(string[] names, PacketSwitch between) => (_names, _switch) = (names, between);

    public override string Description => "in network namespaces of their own";

    public override PacketSwitch Switch => _switch;

    private string Clients => _names[^1];

    /// <summary>The address of the clients.</summary>
    public string ClientHost => $"{Network}.{_names.Length}";

    /// <summary>Creates the namespaces, or returns null if they are unsupported or not permitted.</summary>
    /// <param name="prefix">The prefix of the namespace names, unique among concurrent users of the machine.</param>
    /// <param name="nodes">The maximum number of nodes.</param>
    /// <param name="seed">The seed for packet loss and jitter.</param>
    /// <param name="reason">The error message, or null on success.</param>
    public static NamespaceTestbed? TryMake(string prefix, int nodes, ulong seed, out string? reason)
    {
        reason = null;
        string[] names = [.. Enumerable.Range(1, nodes).Select(i => $"{prefix}{i}"), $"{prefix}c"];
        if (!OperatingSystem.IsLinux()) return Fail("Network namespaces require Linux.", out reason);
        if (!File.Exists("/dev/net/tun")) return Fail("/dev/net/tun is missing.", out reason);
        var files = new List<int>();
        try
        {
            for (var i = 0; i < names.Length; i++)
            {
                var name = names[i];
                Shell.Run("ip", "netns", "add", name);
                files.Add(NamespaceThread.Run(name, static () => Kernel.OpenTun(Device)));
                Shell.Run("ip", "-n", name, "link", "set", "lo", "up");
                Shell.Run("ip", "-n", name, "addr", "add", $"{Network}.{i + 1}/24", "dev", Device);
                Shell.Run("ip", "-n", name, "link", "set", Device, "up");
            }

            return new NamespaceTestbed(names, new PacketSwitch([.. files], seed));
        }
        catch (ChaosException fault)
        {
            foreach (var file in files) Kernel.Close(file);
            foreach (var name in names) Shell.Try("ip", "netns", "del", name);
            return Fail(fault.Message, out reason);
        }
    }

    public override string Host(int node) => $"{Network}.{node + 1}";

    public override int HttpPort(int node) => 8098;

    public override int RemotePort(int node) => 9001;

    public override SocketsHttpHandler HttpHandler() => NamespaceThread.HttpHandler(Clients);

    /// <summary>Creates an unconnected socket in the clients' namespace.</summary>
    public Socket ClientSocket() => NamespaceThread.TcpSocket(Clients);

    public override string[] Command(int? node, params string[] command) =>
        ["ip", "netns", "exec", node is { } number ? _names[number] : Clients, .. command];

    public override void Dispose()
    {
        _switch.Dispose();
        foreach (var name in _names) Shell.Try("ip", "netns", "del", name);
        base.Dispose();
    }

    private static NamespaceTestbed? Fail(string message, out string reason)
    {
        reason = message;
        return null;
    }
}
