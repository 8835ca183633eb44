using System.Globalization;
using Akka.Actor;
using Akka.Remote.TestKit;
using Dynamo.Actors;

namespace Dynamo.MultiNode.TestKit;

/// <summary>An actor in the test kit's system that replies with the endpoint of this process's node.</summary>
internal sealed class EndpointReporter : ReceiveActor
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "endpoint";

    private const string Query = "get-endpoint";

    public EndpointReporter(NodeEndpoint here) => Receive<string>(_ => Sender.Tell($"{here.Host}:{here.Port}"));

    public static Props Of(NodeEndpoint here) => Props.Create(() => new EndpointReporter(here));

    public static async Task<NodeEndpoint> Ask(MultiNodeSpec spec, RoleName node, TimeSpan timeout)
    {
        var response = await spec.Sys.ActorSelection(spec.Node(node) / "user" / Name).Ask<string>(Query, timeout)
            .ConfigureAwait(false);
        var colon = response.LastIndexOf(':');
        return new NodeEndpoint(response[..colon], int.Parse(response[(colon + 1)..], CultureInfo.InvariantCulture));
    }
}
