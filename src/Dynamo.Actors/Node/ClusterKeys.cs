using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>The shared keys by which a cluster's nodes recognise each other; several during key rotation.</summary>
/// <remarks>The first key is used for outgoing headers and new contexts. All keys are accepted.</remarks>
internal sealed class ClusterKeys : INoSerializationVerificationNeeded
{
    private readonly string[] _keys;
    private readonly ulong[] _hashes;

    public ClusterKeys(Founding founding, params string[] keys)
    {
        _keys = keys;
        _hashes = [.. keys.Select(key => HashOf(founding, key))];
        ContextCodec[] codecs = [.. keys.Select(key =>
            key.Length == 0 ? ContextCodec.For(founding) : new ContextCodec(Encoding.UTF8.GetBytes(key)))];
        Contexts = codecs[0].Taking(codecs.AsSpan(1));
    }

    /// <summary>The hash of the primary key, which is sent in every header.</summary>
    public ulong PrimaryHash => _hashes[0];

    /// <summary>The codec that creates contexts with the primary key and reads those of any key.</summary>
    public ContextCodec Contexts { get; }

    /// <summary>Returns whether a header's hash matches one of the keys.</summary>
    public bool Accepts(ulong hash) => Array.IndexOf(_hashes, hash) >= 0;

    /// <summary>Returns whether any of the given keys is already accepted.</summary>
    public bool SharesOneOf(string[] keys) => _keys.Intersect(keys).Any();

    private static ulong HashOf(Founding founding, string key) =>
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{founding.ClusterId} {key}")));
}

/// <summary>Watches the cluster key file and notifies the node's actors of changes.</summary>
internal sealed class ClusterKeyFile
{
    private readonly NodeWiring _wiring;
    private readonly ReloadableFile<string[]>? _file;

    /// <summary>Loads the file at once, because it may have changed since the configuration was read.</summary>
    public ClusterKeyFile(NodeWiring wiring)
    {
        _wiring = wiring;
        if (wiring.Options.ClusterKeyFile is not { Length: > 0 } path) return;
        _file = ReloadableFile<string[]>.Open(path, Read, out _);
        if (_file is not null) wiring.Keys = new ClusterKeys(wiring.Founding, _file.Current);
    }

    /// <summary>Reloads the file if it has changed. Call this once a second.</summary>
    public void Check()
    {
        if (_file?.Check() is not { } error) return;
        var keys = _file.Current.Length == 1 ? "the key" : $"the first of the {_file.Current.Length} keys";
        _wiring.LogRenewed(_file.Path, error, $"This node presents {keys} of {_file.Path} to its peers, and accepts {(_file.Current.Length == 1 ? "no other" : "all of them")}.");
        if (error.Length > 0) return;
        _wiring.Keys = new ClusterKeys(_wiring.Founding, _file.Current);
        _wiring.Link.Tell(_wiring.Keys, ActorRefs.NoSender);
        _wiring.Coordinator.Tell(_wiring.Keys, ActorRefs.NoSender);
    }

    // Replacing all keys in one step would isolate this node from its peers.
    private string[]? Read(byte[] content, out string error)
    {
        if (SecretLines.Keys(content, out error) is not { } keys) return null;
        if (_file is null || _wiring.Keys.SharesOneOf(keys)) return keys;
        error = "has none of the keys that this node accepts; add a new key as a second line first";
        return null;
    }
}
