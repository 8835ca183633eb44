using System.Diagnostics;

namespace Dynamo.Hosts.Tests;

/// <summary>Hosts, each a network namespace, with a router between them.</summary>
/// <remarks>
/// <code>
///   host n:  10.88.n.2  --  10.88.n.1  router
/// </code>
/// Tests control name resolution: <c>ip netns exec</c> mounts the files of /etc/netns/NAME over those in /etc.
/// </remarks>
internal sealed class Network : IDisposable
{
    private static int _instances;
    private readonly string _prefix = $"dh{Environment.ProcessId}-{Interlocked.Increment(ref _instances)}-";
    private readonly Dictionary<int, string> _addresses = [];

    public Network(int hosts)
    {
        Ip("netns", "add", Router);
        Ip("-n", Router, "link", "set", "lo", "up");
        Run("ip", "netns", "exec", Router, "sysctl", "-qw", "net.ipv4.ip_forward=1");
        for (var host = 1; host <= hosts; host++) Add(host);
    }

    public string Router => _prefix + "r";

    /// <summary>A host's address.</summary>
    public string this[int host] => _addresses[host];

    /// <summary>Returns the router's address on a host's subnet.</summary>
    public static string Gateway(int host) => $"10.88.{host}.1";

    /// <summary>Returns the start info that runs a program on a host.</summary>
    public string[] On(string host, params string[] command) => ["ip", "netns", "exec", host, .. command];

    public string NameOf(int host) => $"{_prefix}{host}";

    /// <summary>Replaces a host's IP address.</summary>
    public void Move(int host, int to)
    {
        var (name, device) = (NameOf(host), $"v{host}");
        Ip("-n", name, "addr", "flush", "dev", device);
        _addresses[host] = $"10.88.{host}.{to}";
        Ip("-n", name, "addr", "add", $"{_addresses[host]}/24", "dev", device);
        Ip("-n", name, "route", "add", "default", "via", Gateway(host));
    }

    /// <summary>Connects a host to the network or disconnects it.</summary>
    public void SetConnected(int host, bool isConnected) => Ip("-n", Router, "link", "set", $"r{host}", isConnected ? "up" : "down");

    /// <summary>Makes the router silently drop a host's packets instead of forwarding them.</summary>
    public void BlockForwarding(int host) =>
        Run("ip", "netns", "exec", Router, "sysctl", "-qw", $"net.ipv4.conf.r{host}.forwarding=0");

    /// <summary>Writes the hosts file of every host.</summary>
    public void SetHostNames(params (string Name, string Address)[] names)
    {
        foreach (var host in _addresses.Keys)
        {
            File.WriteAllLines(
                $"/etc/netns/{NameOf(host)}/hosts",
                ["127.0.0.1 localhost", .. names.Select(static n => $"{n.Address} {n.Name}")]);
        }
    }

    public void Dispose()
    {
        foreach (var name in (string[])[.. _addresses.Keys.Select(NameOf), Router])
        {
            Run("ip", "netns", "del", name);
            if (Directory.Exists($"/etc/netns/{name}")) Directory.Delete($"/etc/netns/{name}", recursive: true);
        }
    }

    private static void Ip(params string[] arguments) => Run("ip", arguments);

    private static void Run(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        var error = process.StandardError.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{program} {string.Join(' ', arguments)}: {error}");
    }

    private void Add(int host)
    {
        var name = NameOf(host);
        Ip("netns", "add", name);
        Directory.CreateDirectory($"/etc/netns/{name}");
        _addresses.Add(host, "");
        Ip("link", "add", $"v{host}", "netns", name, "type", "veth", "peer", "name", $"r{host}", "netns", Router);
        Ip("-n", name, "link", "set", "lo", "up");
        Ip("-n", name, "link", "set", $"v{host}", "up");
        Ip("-n", Router, "addr", "add", $"{Gateway(host)}/24", "dev", $"r{host}");
        Ip("-n", Router, "link", "set", $"r{host}", "up");
        Move(host, 2);
    }
}
