using Akka.Actor;
using Akka.Serialization;

namespace Dynamo.Persistence;

/// <summary>An event or a snapshot as one of Akka's serializers has encoded it.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, byte[] Bytes)
{
    /// <summary>Serializes an object.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="value">The object.</param>
    /// <param name="defaultSerializer">The serializer for types without a binding, or null for the system's.</param>
    public static Payload Of(ExtendedActorSystem system, object value, string? defaultSerializer)
    {
        var serializer = system.Serialization.FindSerializerFor(value, defaultSerializer);
        // Actor references are serialized with the address of the current transport.
        return Serialization.WithTransport(system, (serializer, value), static state => new Payload(
            state.serializer.Identifier,
            Serialization.ManifestFor(state.serializer, state.value) ?? "",
            state.serializer.ToBinary(state.value)));
    }

    public object ToObject(ActorSystem system) => system.Serialization.Deserialize(Bytes, SerializerId, Manifest);
}
