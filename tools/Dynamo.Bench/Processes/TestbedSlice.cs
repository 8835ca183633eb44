using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Processes;

/// <summary>A part of a bed that a cluster and its clients have for themselves.</summary>
/// <param name="bed">The bed.</param>
/// <param name="first">Where the first node lives.</param>
/// <param name="clients">Where its clients do, counted from there.</param>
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
