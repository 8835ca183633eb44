using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Akka.TestKit.Xunit2;
using Dynamo.Actors.Testing;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>The types that a node can and cannot serialize.</summary>
public sealed class SerializerTests : TestKit
{
    private static readonly byte[] Payload = [1, 2, 3];

    public SerializerTests()
        : base(new AkkaSettings { Self = new NodeId("node1"), Host = "127.0.0.1", Port = 0 }.ToConfig(), AkkaSettings.SystemName)
    {
    }

    /// <summary>A type defined by an application or an attacker.</summary>
    public sealed record Foreign(string Text);

    public static TheoryData<object, int, string> Envelopes => new()
    {
        { new PeerFrame(Payload), DynamoSerializer.Id, "f" },
        { new PeerChunk(Payload), DynamoSerializer.Id, "k" },
        { new HelloFrame(Payload), DynamoSerializer.Id, "h" },
        { new RejectionFrame(Payload), DynamoSerializer.Id, "r" },
        { new ClientRequests(Payload), ClientProtocol.SerializerId, "q" },
        { new ClientReplies(Payload), ClientProtocol.SerializerId, "a" },
        { new ClientChunk(Payload), ClientProtocol.SerializerId, "k" },
        { new RingRequest(3), ClientProtocol.SerializerId, "r" },
        {
            new RingSnapshot(LoopbackCluster.CreateBootstrapConfig("test", 2), 0, [new RingSnapshot.Node(new NodeId("node1"), "akka.tcp://dynamo@h:1", true)], []),
            ClientProtocol.SerializerId, "s"
        },
    };

    [Theory]
    [MemberData(nameof(Envelopes))]
    public void Every_envelope_keeps_its_serializer_manifest_and_content(object envelope, int serializerId, string manifest)
    {
        var serializer = (SerializerWithStringManifest)Sys.Serialization.FindSerializerFor(envelope);
        Assert.Equal(serializerId, serializer.Identifier);
        Assert.Equal(manifest, serializer.Manifest(envelope));
        var bytes = serializer.ToBinary(envelope);
        var back = Sys.Serialization.Deserialize(bytes, serializerId, manifest);
        Assert.Equal(envelope.GetType(), back.GetType());
        Assert.Equal(bytes, serializer.ToBinary(back));
    }

    [Fact]
    public void A_foreign_type_cannot_be_serialized()
    {
        foreach (object foreign in new object[] { new Foreign("x"), new Uri("http://x"), new Dictionary<string, object>(), new StringWriter() })
            Assert.Throws<SerializationException>(() => Sys.Serialization.FindSerializerFor(foreign).ToBinary(foreign));
    }

    [Theory]
    [InlineData(1, "Dynamo.Actors.Tests.SerializerTests+Foreign, Dynamo.Actors.Tests")]
    [InlineData(1, "System.IO.FileInfo, System.Private.CoreLib")]
    [InlineData(DynamoSerializer.Id, "Dynamo.Actors.Tests.SerializerTests+Foreign, Dynamo.Actors.Tests")]
    [InlineData(DynamoSerializer.Id, "x")]
    [InlineData(ClientProtocol.SerializerId, "x")]
    [InlineData(999, "x")]
    public void A_foreign_type_cannot_be_deserialized(int serializerId, string manifest)
    {
        // The JSON that Akka's default serializer produces, including the type name.
        var bytes = new NewtonSoftJsonSerializer((ExtendedActorSystem)Sys).ToBinary(new Foreign("x"));
        Assert.Throws<SerializationException>(() => Sys.Serialization.Deserialize(bytes, serializerId, manifest));
    }

    [Fact]
    public void Corrupt_payloads_for_our_serializers_are_rejected()
    {
        Assert.Throws<SerializationException>(() => Sys.Serialization.Deserialize(Payload, DynamoSerializer.Id, "S"));
        Assert.Throws<SerializationException>(() => Sys.Serialization.Deserialize(Payload, ClientProtocol.SerializerId, "s"));
    }

    [Fact]
    public void Akkas_built_in_messages_can_be_serialized()
    {
        foreach (object message in new object[] { new Identify("x"), new ActorIdentity("x", TestActor), "text", 7 })
        {
            var serializer = Sys.Serialization.FindSerializerFor(message);
            Assert.IsNotType<RefusingSerializer>(serializer);
            serializer.ToBinary(message);
        }
    }

    [Fact]
    public void User_configuration_cannot_override_safety_critical_Akka_settings()
    {
        var user = ConfigurationFactory.ParseString(
            """
            akka.actor.serializers.json = "Akka.Serialization.NewtonSoftJsonSerializer, Akka"
            akka.cluster.downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
            akka.remote.retry-gate-closed-for = 3 s
            """);
        var config = new AkkaSettings { Self = new NodeId("node1"), Host = "h", Port = 1 }.ToConfig(user);
        Assert.Contains(nameof(RefusingSerializer), config.GetString("akka.actor.serializers.json"), StringComparison.Ordinal);
        Assert.Contains("NoDowning", config.GetString("akka.cluster.downing-provider-class"), StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromSeconds(3), config.GetTimeSpan("akka.remote.retry-gate-closed-for"));
    }
}
