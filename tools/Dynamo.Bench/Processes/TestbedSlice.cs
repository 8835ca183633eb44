using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Processes;

/// <summary>The namespaces of a shared testbed that belong to one cluster and its clients.</summary>
/// <param name="bed">The shared testbed.</param>
/// <param name="first">The index of the first node's namespace.</param>
/// <param name="clients">The index of the clients' namespace, relative to the first node's.</param>
internal sealed class TestbedSlice(NamespaceTestbed bed, int first, int clients) : Testbed
{
    /// <summary>The address of the clients.</summary>
    public string ClientHost => Host(clients);

    public override string Description => bed.Description;

    public override PacketSwitch Switch => bed.Switch;

    public override string Host(int node) => bed.Host(first + node);

    public override int HttpPort(int node) => bed.HttpPort(first + node);

    public override int RemotePort(int node) => bed.RemotePort(first + node);

    public override SocketsHttpHandler HttpHandler() => bed.HttpHandler(first + clients);

    public override string[] Command(int? node, params string[] command) => bed.Command(first + (node ?? clients), command);
}
