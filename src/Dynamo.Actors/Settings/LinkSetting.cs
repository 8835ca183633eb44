using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>A link that a node's settings ask for, <c>dynamo.link</c>; those of the other cluster ask for the same.</summary>
/// <param name="Name">What the other cluster is called here.</param>
/// <param name="Address">Where it is, see <see cref="ClusterLink.Address"/>.</param>
/// <param name="Id">The link's number, which follows from the key that both sides are given.</param>
internal sealed record LinkSetting(string Name, string Address, ulong Id)
{
    private const string OfName = "dynamo.link.name", OfNodes = "dynamo.link.nodes", OfKey = "dynamo.link.key";
    private const int ShortestKey = 16;

    /// <summary>Reads it; null when no link is asked for, or something is wrong.</summary>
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

    /// <summary>Its name: the number is for nobody's eyes.</summary>
    public override string ToString() => Name;

    // The address is replicated to every node and shown by /admin/link.
    private static string WithoutCredentials(string address) =>
        IsHttp(address) && new Uri(address) is { UserInfo.Length: > 0 } url
            ? UrlCredentials.Strip(url).AbsoluteUri.TrimEnd('/')
            : address;

    private static bool IsHttp(string address) => Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
}
