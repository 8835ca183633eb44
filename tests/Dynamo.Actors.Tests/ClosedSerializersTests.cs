using System.Reflection;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch.SysMsg;
using Akka.Serialization;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>No serializer on a node or a client instantiates a type that the sender chooses.</summary>
public sealed class ClosedSerializersTests : IAsyncLifetime
{
    // Akka's default configuration, which an untrusted sender uses.
    private const string DefaultConfig = "akka { loglevel = ERROR, actor.provider = remote, remote.dot-netty.tcp { hostname = \"127.0.0.1\", port = 0 } }";
    private readonly ActorSystem _node = ActorSystem.Create(
        "dynamo", new AkkaSettings { Self = new NodeId("node1"), Host = "127.0.0.1", Port = 0 }.ToConfig(ConfigurationFactory.ParseString("akka.loglevel = ERROR")));
    private readonly ActorSystem _client = ActorSystem.Create("shop", PrivateActorSystem.Settings("127.0.0.1"));
    private readonly ActorSystem _untrusted = ActorSystem.Create("stranger", DefaultConfig);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_node.Terminate(), _client.Terminate(), _untrusted.Terminate());

    private static class Instances
    {
        public static int Exceptions, Messages;
    }

    /// <summary>An exception that counts how often it is deserialized.</summary>
    [Serializable]
    public sealed class PlantedException : Exception
    {
        public PlantedException()
        {
        }

#pragma warning disable SYSLIB0051 // The constructor that Akka uses to deserialize exceptions.
        private PlantedException(SerializationInfo info, StreamingContext context)
            : base(info, context) => Interlocked.Increment(ref Instances.Exceptions);
#pragma warning restore SYSLIB0051
    }

    /// <summary>A message that counts calls of its parameterless constructor.</summary>
    public sealed class PlantedMessage
    {
        public PlantedMessage() => Interlocked.Increment(ref Instances.Messages);
    }

    [Fact]
    public void A_node_has_these_serializers_and_no_others() => Assert.Equal(
        [
            "0 NullSerializer", "1 RefusingSerializer", "4 ByteArraySerializer", "5 AkkaClusterMessages", "6 AkkaSelections",
            "9 AkkaPublications", "15 ClusterClientMessageSerializer", "16 AkkaMiscMessages", "17 PrimitiveSerializers",
            "22 DeathWatchSerializer", "7301 DynamoSerializer", "7302 ClientSerializer", "7303 CommandSerializer",
        ],
        SerializersOf(_node));

    [Fact]
    public void A_client_has_these_serializers_and_no_others() => Assert.Equal(
        [
            "0 NullSerializer", "1 RefusingSerializer", "4 ByteArraySerializer", "6 AkkaSelections", "9 AkkaPublications",
            "15 ClusterClientMessageSerializer", "16 AkkaMiscMessages", "17 PrimitiveSerializers", "22 WatchMessages", "7302 ClientSerializer",
            "7303 CommandSerializer",
        ],
        SerializersOf(_client));

    [Fact]
    public void Every_binding_uses_an_allowed_serializer_and_unbound_types_are_rejected()
    {
        foreach (var system in new[] { _node, _client })
        {
            Assert.IsType<RefusingSerializer>(system.Serialization.FindSerializerForType(typeof(object)));
            var allowed = SerializersOf(system);
            var bindings = system.Settings.Config.GetConfig("akka.actor.serialization-bindings").AsEnumerable().ToList();
            Assert.True(bindings.Count > 20, "Too few bindings were found.");
            foreach (var (type, _) in bindings)
            {
                if (Type.GetType(type) is not { } bound) continue;
                var serializer = system.Serialization.FindSerializerForType(bound);
                Assert.Contains($"{serializer.Identifier} {serializer.GetType().Name}", allowed);
            }
        }
    }

    [Fact]
    public void Exceptions_are_deserialized_by_Akkas_default_serializers_but_not_by_ours()
    {
        Instances.Exceptions = 0;
        foreach (object message in (object[])[new Status.Failure(new PlantedException()), new Recreate(new PlantedException())])
        {
            var (id, manifest, bytes) = Serialize(message);
            _untrusted.Serialization.Deserialize(bytes, id, manifest);
            Assert.Equal(1, Interlocked.Exchange(ref Instances.Exceptions, 0));
            foreach (var system in new[] { _node, _client })
                Assert.Throws<SerializationException>(() => system.Serialization.Deserialize(bytes, id, manifest));
            // Wrapping the message in an envelope makes no difference.
            var (outerId, outerManifest, outer) = Serialize(new ActorSelectionMessage(message is Status.Failure ? message : new Identify(message), []));
            foreach (var system in new[] { _node, _client })
                Assert.Throws<SerializationException>(() => system.Serialization.Deserialize(outer, outerId, outerManifest));
        }

        Assert.Equal(0, Instances.Exceptions);
    }

    [Fact]
    public void Arbitrary_types_are_instantiated_by_Akkas_protobuf_serializer_but_not_by_ours()
    {
        Instances.Messages = 0;
        var manifest = typeof(PlantedMessage).AssemblyQualifiedName!;
        Assert.Throws<ArgumentException>(() => _untrusted.Serialization.Deserialize([], 2, manifest));
        Assert.Equal(1, Instances.Messages);
        foreach (var system in new[] { _node, _client })
            Assert.Throws<SerializationException>(() => system.Serialization.Deserialize([], 2, manifest));
        Assert.Equal(1, Instances.Messages);
    }

    [Fact]
    public void Remote_stop_suspend_and_resume_messages_are_rejected()
    {
        foreach (object message in (object[])[new Suspend(), new Terminate(), new Resume(null), Kill.Instance, PoisonPill.Instance])
        {
            var (id, manifest, bytes) = Serialize(message);
            foreach (var system in new[] { _node, _client })
                Assert.Throws<SerializationException>(() => system.Serialization.Deserialize(bytes, id, manifest));
        }
    }

    [Fact]
    public async Task Only_the_public_actor_can_be_watched_and_by_a_bounded_number_of_systems()
    {
        var root = _node.ActorOf(Props.Create(static () => new WatchedActor()), "dynamo");
        Assert.Equal(0, await Watchers(root));
        var kv = await _node.ActorSelection(DynamoRemote.Path).ResolveOne(DefaultLimit);

        Receive(new Watch(Remote(root), Watcher(0)));
        for (var i = 0; i < DeathWatchSerializer.MaxWatchers + 10; i++) Receive(new Watch(Remote(kv), Watcher(i)));
        Assert.Equal((0, DeathWatchSerializer.MaxWatchers), (await Watchers(root), await Watchers(kv)));

        for (var i = 10; i < DeathWatchSerializer.MaxWatchers + 10; i++) Receive(new Unwatch(Remote(kv), Watcher(i)));
        Assert.Equal(0, await Watchers(kv));

        static Task<int> Watchers(IActorRef actor) => actor.Ask<int>("count", DefaultLimit);

        static IActorRefProvider ProviderOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider;

        IInternalActorRef Resolve(string path) => (IInternalActorRef)ProviderOf(_untrusted).ResolveActorRef(path);

        IInternalActorRef Remote(IActorRef actor) =>
            Resolve(actor.Path.ToSerializationFormatWithAddress(ProviderOf(_node).DefaultAddress));

        IInternalActorRef Watcher(int number) =>
            Resolve($"{ProviderOf(_untrusted).DefaultAddress.WithSystem($"app{number}")}/system/remote-watcher");

        void Receive(object message)
        {
            var (id, manifest, bytes) = Serialize(message);
            Assert.IsAssignableFrom<IPossiblyHarmful>(_node.Serialization.Deserialize(bytes, id, manifest));
        }
    }

    /// <summary>Responds with the number of its watchers, which Akka keeps in private state.</summary>
    private sealed class WatchedActor : UntypedActor
    {
        protected override void PreStart()
        {
            if (Self.Path.Name == "dynamo") Context.ActorOf(Props.Create(static () => new WatchedActor()), "kv");
        }

        protected override void OnReceive(object message)
        {
            var state = typeof(ActorCell).GetField("_state", BindingFlags.Instance | BindingFlags.NonPublic)!;
            var watchers = state.FieldType.GetMethod("GetWatchedBy")!.Invoke(state.GetValue(Context), null);
            Sender.Tell(((IEnumerable<IActorRef>)watchers!).Count());
        }
    }

    [Fact]
    public void Deeply_nested_envelopes_are_rejected_before_the_stack_overflows()
    {
        foreach (var depth in (int[])[2, 8])
        {
            var (id, manifest, bytes) = Nested(depth);
            Assert.IsType<ActorSelectionMessage>(_node.Serialization.Deserialize(bytes, id, manifest));
        }

        foreach (var depth in (int[])[9, 500])
        {
            var (id, manifest, bytes) = Nested(depth);
            foreach (var system in new[] { _node, _client })
            {
                var fault = Assert.Throws<SerializationException>(() => system.Serialization.Deserialize(bytes, id, manifest));
                Assert.Contains("more than 8 deep", fault.GetBaseException().Message, StringComparison.Ordinal);
            }
        }

        // A rejection resets the depth counter, so the next valid message is accepted.
        var (again, name, good) = Nested(8);
        Assert.NotNull(_node.Serialization.Deserialize(good, again, name));
    }

    private (int Id, string Manifest, byte[] Bytes) Nested(int depth)
    {
        object message = "hello";
        for (var i = 0; i < depth; i++) message = new ActorSelectionMessage(message, []);
        return Serialize(message);
    }

    // Serializes a message as a default Akka system would.
    private (int Id, string Manifest, byte[] Bytes) Serialize(object message)
    {
        var serializer = _untrusted.Serialization.FindSerializerFor(message);
        return (serializer.Identifier, Akka.Serialization.Serialization.ManifestFor(serializer, message), serializer.ToBinary(message));
    }

    // Akka's serializer table is private. If a release renames the field, this throws instead of passing silently.
    private static List<string> SerializersOf(ActorSystem system)
    {
        var table = typeof(Akka.Serialization.Serialization)
            .GetField("_serializersById", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(system.Serialization);
        return [.. ((Dictionary<int, Serializer>)table!).OrderBy(static e => e.Key).Select(static e => $"{e.Key} {e.Value.GetType().Name}")];
    }
}
