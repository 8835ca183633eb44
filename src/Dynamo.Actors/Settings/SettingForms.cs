using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>One entry of <c>dynamo.cluster.members</c> or <c>dynamo.node.contacts</c>.</summary>
/// <param name="Member">The member's name, weight and zone.</param>
/// <param name="Endpoint">The host and port of its actor system.</param>
internal sealed record MemberSetting(RingMember Member, NodeEndpoint Endpoint)
{
    private const string Members = "dynamo.cluster.members";
    private static readonly string[] Fields = ["name", "host", "port", "weight", "zone"];

    /// <summary>Parses an entry of the setting <paramref name="key"/>.</summary>
    /// <returns>Null if the entry is invalid; the reasons are added to <paramref name="errors"/>.</returns>
    public static MemberSetting? Read(HoconValue entry, List<string> errors, string key = Members)
    {
        var before = errors.Count;
        var read = entry.IsObject() ? ReadGroup(key, entry.GetObject(), errors) : ReadText(key, entry.GetString() ?? "", errors);
        return errors.Count == before ? read : null;
    }

    /// <summary>Returns the entry for a node that joins later; null if its name or address is invalid.</summary>
    public static MemberSetting? OfJoining(string name, string address, List<string> errors)
    {
        var colon = address.LastIndexOf(':');
        if (colon > 0 && NodeId.TryParse(name, out var node)
            && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is >= 1 and <= 65535)
            return new MemberSetting(new RingMember(node), new NodeEndpoint(address[..colon], port));
        errors.Add($"dynamo.node.address is \"{address}\"; it must be of the form host:port.");
        return null;
    }

    private static MemberSetting? ReadText(string key, string text, List<string> errors)
    {
        var at = text.IndexOf('@', StringComparison.Ordinal);
        var colon = text.LastIndexOf(':');
        if (at > 0 && colon > at + 1)
            return Make(key, text, text[..at], text[(at + 1)..colon], text[(colon + 1)..], "1", "", errors);
        errors.Add($"{key} has the entry \"{text}\"; it must be of the form name@host:port.");
        return null;
    }

    private static MemberSetting? ReadGroup(string key, HoconObject group, List<string> errors)
    {
        foreach (var field in group.Items.Keys.Except(Fields))
            errors.Add(
                $"{key} has an entry with {field}, which is not a setting; there are {string.Join(", ", Fields)}.");
        var name = Field("name", "");
        return Make(key, name, name, Field("host", ""), Field("port", ""), Field("weight", "1"), Field("zone", ""), errors);

        string Field(string field, string otherwise) =>
            group.Items.TryGetValue(field, out var value) ? value.GetString() ?? otherwise : otherwise;
    }

    private static MemberSetting? Make(
        string key, string shown, string name, string host, string port, string weight, string zone, List<string> errors)
    {
        var entry = $"{key} has the entry \"{shown}\"";
        if (!NodeId.TryParse(name, out var node))
            errors.Add($"{entry}; a name has 1 to 64 letters, digits, '-', '_' or '.'.");
        if (host.Length == 0) errors.Add($"{entry}; it names no host.");
        if (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var portNumber)
            || portNumber is < 1 or > 65535)
            errors.Add($"{entry}; the port must be 1 to 65535.");
        if (!int.TryParse(weight, NumberStyles.None, CultureInfo.InvariantCulture, out var weightNumber)
            || weightNumber is < 1 or > RingMember.MaxWeight)
            errors.Add($"{entry}; the weight must be 1 to {RingMember.MaxWeight}.");
        return node.IsNone
            ? null
            : new MemberSetting(new RingMember(node, weightNumber, zone), new NodeEndpoint(host, portNumber));
    }
}

/// <summary>The HTTP URL that a node advertises: configured, or derived from its listen addresses.</summary>
internal static class HttpUrlSetting
{
    private const string Key = "dynamo.http.url";

    // Nodes exchange the URL in the handshake, which holds at most 500 bytes.
    private const int Longest = 400;

    /// <summary>Returns the configured URL without a trailing slash; "" if it is unset or invalid.</summary>
    public static string Read(SettingsReader reader, List<string> errors)
    {
        var text = reader.Text(Key);
        if (text.Length == 0) return "";
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            && url is { Query: "", Fragment: "", UserInfo: "", AbsoluteUri.Length: <= Longest } && !IsEverywhere(url.Host))
            return url.AbsoluteUri.TrimEnd('/');
        errors.Add(
            $"{Key} is \"{UrlCredentials.Mask(text)}\"; it must be an address such as https://db1.example.org:8098, of at most {Longest} characters.");
        return "";
    }

    /// <summary>Builds the URL from the HTTP listener's scheme, host and port.</summary>
    /// <remarks>A wildcard host is replaced by <paramref name="remote"/>, the node's Akka.Remote host.</remarks>
    public static string Of(string scheme, string host, string remote, int port)
    {
        if (IsEverywhere(host)) host = IsEverywhere(remote) ? "127.0.0.1" : remote;
        var bare = host.Trim('[', ']');
        return $"{scheme}://{(IPAddress.TryParse(bare, out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{bare}]" : host)}:{port}";
    }

    private static bool IsEverywhere(string host) =>
        host == "*" || (IPAddress.TryParse(host.Trim('[', ']'), out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)));
}

/// <summary>Shell-style path expansion: <c>~/data</c>, <c>%APPDATA%/data</c>, <c>$HOME/data</c>.</summary>
internal static partial class PathSetting
{
    /// <summary>Returns the expanded path, or "" if it is invalid.</summary>
    /// <param name="written">The configured value.</param>
    /// <param name="literally">The same value, taken literally.</param>
    /// <param name="error">The end of an error message, such as "names …", with a full stop; "" on success.</param>
    public static string Read(string written, string literally, out string error)
    {
        error = "";
        var unset = "";
        var path = Beginning().Replace(written, match => match.Value == "~" ? Home() : ValueOf(match));
        path = Variable().Replace(path, static match => Environment.GetEnvironmentVariable(match.Groups["name"].Value) ?? match.Value);
        // Older versions did not expand paths, so existing data may be in a directory literally named ~.
        if (literally != path && HasContent(literally)) return literally;
        if (unset.Length > 0) error = $"names {unset}, which is no variable that is set.";
        else if (path.Any(char.IsControl))
            error = "has a tab, the end of a line or the like in it: in quotes \\ begins such a sign, so write \\\\ or / in a path.";
        return error.Length > 0 ? "" : path;

        string ValueOf(Match match)
        {
            if (Environment.GetEnvironmentVariable(match.Groups["name"].Value) is { Length: > 0 } set) return set;
            unset = match.Value;
            return "";
        }
    }

    private static string Home() => Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    private static bool HasContent(string path)
    {
        try
        {
            return File.Exists(path) || (Directory.Exists(path) && Directory.EnumerateFileSystemEntries(path).Any());
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    [GeneratedRegex(@"^(~(?=[/\\]|\z)|%(?<name>[A-Za-z_]\w*)%|\$\{(?<name>[A-Za-z_]\w*)\}|\$(?<name>[A-Za-z_]\w*))")]
    private static partial Regex Beginning();

    [GeneratedRegex(@"%(?<name>[A-Za-z_][\w()]*)%")]
    private static partial Regex Variable();
}
