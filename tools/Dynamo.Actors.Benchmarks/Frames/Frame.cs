using Akka.Actor;
using Akka.Serialization;

namespace Dynamo.Actors.Benchmarks.Frames;

/// <summary>The kind of the entries in a batch.</summary>
internal enum FrameKind
{
    /// <summary>A client's gets and puts.</summary>
    Requests,

    /// <summary>Responses to a client.</summary>
    Replies,

    /// <summary>A coordinator's gets and puts, for a replica.</summary>
    Asks,

    /// <summary>A replica's responses to a coordinator.</summary>
    Answers,
}

/// <summary>A batch of entries, or a single one.</summary>
/// <remarks>
/// <code>
///   Requests, Asks      number, 0, key         a get          number, 1, key, value     a put
///   Replies, Answers    number, 0, value       done           number, 1, value          failed
/// </code>
/// Numbers are LEB128, keys and values carry their length in front.
/// </remarks>
/// <param name="Kind">The kind of the entries.</param>
/// <param name="Bytes">The entries.</param>
internal sealed record Frame(FrameKind Kind, byte[] Bytes)
{
    /// <summary>The maximum key and value sizes in bytes.</summary>
    public const int MaxKey = 64, MaxValue = 32 << 10;
}

/// <summary>Serializes a frame as its raw bytes, with its kind as the manifest.</summary>
internal sealed class FrameSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private static readonly string[] Manifests = ["q", "a", "r", "s"];

    public override int Identifier => 7390;

    public override string Manifest(object o) => Manifests[(int)((Frame)o).Kind];

    public override byte[] ToBinary(object obj) => ((Frame)obj).Bytes;

    public override object FromBinary(byte[] bytes, string manifest) => new Frame((FrameKind)Array.IndexOf(Manifests, manifest), bytes);
}
