using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;

namespace Dynamo.Client;

/// <summary>The path and configuration for sending a <see cref="DynamoCommand"/> to a node over Akka.Remote.</summary>
/// <remarks>
/// <code>
/// var system = ActorSystem.Create("shop", config.WithFallback(DynamoRemote.DefaultConfig()));
/// var node = system.ActorSelection("akka.tcp://dynamo@127.0.0.1:18098" + DynamoRemote.Path);
/// var reply = await node.Ask&lt;DynamoReply&gt;(new Get("carts", "alice"), timeout);
/// </code>
/// The node must run version 0.4.0 or later, and must be able to connect to the sender's Akka.Remote address.
/// </remarks>
public static class DynamoRemote
{
    /// <summary>The path of the actor that accepts commands on every node, also for ClusterClient.Send.</summary>
    public const string Path = "/user/dynamo/kv";

    private const string SenderSettings = $"""
        # The nodes' akka.remote.dot-netty.tcp.maximum-frame-size. Larger commands are rejected with TooLarge.
        {CommandSerializer.NodeFrameSize} = 128000b
        # The legacy format is JSON, which cannot represent a command.
        akka.cluster.client.use-legacy-serialization = off
        """;

    /// <summary>Returns the fallback configuration for an actor system that sends commands to nodes.</summary>
    /// <remarks>
    /// It registers the serializer for commands and replies, and Akka's own serializers for ClusterClient. The
    /// application chooses the provider and the transport.
    /// </remarks>
    public static Config DefaultConfig() =>
        ConfigurationFactory.ParseString(SenderSettings + "\n" + CommandSerializer.Hocon)
            .WithFallback(ClusterClientReceptionist.DefaultConfig())
            .WithFallback(DistributedPubSub.DefaultConfig());
}
