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

    /// <summary>Returns a comparer of objects by their types and their serialized forms.</summary>
    /// <remarks>An event's own <c>Equals</c> may compare references, or only an ID.</remarks>
    public static IEqualityComparer<object> Comparer(ExtendedActorSystem system, string? defaultSerializer) =>
        EqualityComparer<object>.Create((a, b) => a?.GetType() == b?.GetType()
            && (a is null || Of(system, a, defaultSerializer).Matches(Of(system, b!, defaultSerializer))));

    public bool Matches(Payload other) =>
        (SerializerId, Manifest) == (other.SerializerId, other.Manifest) && Bytes.AsSpan().SequenceEqual(other.Bytes);

    public object ToObject(ActorSystem system) => system.Serialization.Deserialize(Bytes, SerializerId, Manifest);
}
