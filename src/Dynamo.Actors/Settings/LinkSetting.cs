using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>The cross-cluster replication link configured in <c>dynamo.link</c>, on both clusters.</summary>
/// <param name="Name">The local name for the remote cluster.</param>
/// <param name="Address">The remote cluster's address; see <see cref="ClusterLink.Address"/>.</param>
/// <param name="Id">The link id, derived from the key that both clusters share.</param>
internal sealed record LinkSetting(string Name, string Address, ulong Id)
{
    private const string OfName = "dynamo.link.name", OfNodes = "dynamo.link.nodes", OfKey = "dynamo.link.key";
    private const int ShortestKey = 16;

    /// <summary>Reads the settings; returns null if no link is configured or a setting is invalid.</summary>
    public static LinkSetting? Read(SettingsReader reader, List<string> errors)
    {
        var (name, key) = (reader.Text(OfName), SecretLines.Unquoted(reader.Secret(OfKey).Trim()));
        List<string> nodes = [.. reader.Entries(OfNodes).Select(static entry => entry.GetString()?.Trim() ?? "")];
        if (name.Length == 0 && key.Length == 0 && nodes.Count == 0) return null;
        var before = errors.Count;
        if (ClusterLink.CheckName(name) is { Length: > 0 } wrong) errors.Add($"{OfName} is \"{name}\". {wrong}");
        if (key.Length < ShortestKey) errors.Add($"{OfKey} has {key.Length} characters; it needs {ShortestKey} or more, the same in both clusters.");
        foreach (var node in nodes.Where(static node => Contact.Parse(node) is null && !IsHttp(node)))
            errors.Add($"{OfNodes} has \"{UrlCredentials.Mask(node)}\", which is neither where a node listens, such as fra1:9001, nor where it serves HTTP.");
        if (errors.Count == before && nodes.TrueForAll(IsHttp))
            errors.Add($"{OfNodes} must say where a node of the other cluster listens for nodes, such as [\"fra1:9001\"].");
        var address = string.Join(',', nodes.Select(WithoutCredentials));
        if (address.Length > ClusterLink.MaxAddressBytes) errors.Add($"{OfNodes} is too long; a few nodes are enough, they tell of the others.");
        var id = BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"link {key}"))) | 1;
        return errors.Count == before ? new LinkSetting(name, address, id) : null;
    }

    /// <summary>Returns only the name, because the id is a secret.</summary>
    public override string ToString() => Name;

    // The address is replicated to every node and shown by /admin/link.
    private static string WithoutCredentials(string address) =>
        IsHttp(address) && new Uri(address) is { UserInfo.Length: > 0 } url
            ? UrlCredentials.Strip(url).AbsoluteUri.TrimEnd('/')
            : address;

    private static bool IsHttp(string address) => Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
}
