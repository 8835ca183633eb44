using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Copy;

/// <summary>Opens the source that <c>--from</c> names.</summary>
/// <param name="access">The credentials and trusted certificates for a server.</param>
/// <param name="parallel">The maximum number of concurrent requests to Riak.</param>
/// <param name="allowStale">Whether to use stale backups for partitions that have no other.</param>
/// <param name="retry">The retry policy.</param>
internal sealed class CopySources(NodeAccess access, int parallel, bool allowStale, TransientRetry retry)
{
    public const string NoPort = "none";

    /// <summary>The key file for encrypted backups; null for none.</summary>
    public string? KeyFile { get; init; }

    /// <summary>Riak's Protocol Buffers port as HOST:PORT, <see cref="NoPort"/>, or null for the default.</summary>
    public string? ProtocolBuffers { get; init; }

    /// <summary>Opens a directory with backups, or connects to Riak or Dynamo.</summary>
    /// <exception cref="CommandFailure">It cannot be used.</exception>
    public async Task<ICopySource> Open(string from, CancellationToken cancel)
    {
        if (Uri.TryCreate(from, UriKind.Absolute, out var url) && url.Scheme is "http" or "https")
            return await Connect(url, cancel);

        // A malformed URL may contain a password, so it is not repeated.
        if (!Directory.Exists(from)
            && (from.Contains("://", StringComparison.Ordinal)
                || from.Split('@') is [var login, _, ..] && login.Contains(':')))
            throw UsageError("--from is neither a directory nor an HTTP URL such as http://riak:8098.");
        return BackupSource.Open(Path.GetFullPath(from), allowStale, KeyFile);
    }

    private async Task<ICopySource> Connect(Uri url, CancellationToken cancel)
    {
        var credentials = access;
        if (url.UserInfo.Length > 0)
        {
            var login = url.UserInfo.Split(':', 2).Select(Uri.UnescapeDataString).ToArray();
            credentials = access with { User = login[0], Token = login.ElementAtOrDefault(1) ?? access.Token };
            url = new UriBuilder(url) { UserName = "", Password = "" }.Uri;
        }

        var node = new NodeClient(url, credentials, headerEncoding: Encoding.Latin1)
        {
            Advice = "--from can name any other node of the source.",
        };
        using var response = await node.SendUnchecked(HttpMethod.Get, NodeClient.ClusterPath, cancel);
        var body = await response.Content.ReadAsStringAsync(cancel);
        var status = response.StatusCode;
        if (status != HttpStatusCode.NotFound)
        {
            using var probe = await node.SendUnchecked(HttpMethod.Head, DynamoSource.ReadPath, cancel);
            status = probe.StatusCode;
        }

        if (response.IsSuccessStatusCode && AsDynamoCluster(body) is { } cluster)
        {
            return status == HttpStatusCode.MethodNotAllowed
                ? new DynamoSource(node, cluster, await StoreIds.Query(node, cluster, credentials, cancel), retry)
                : throw Failure($"The version at {url.Authority} cannot be copied from. Upgrade its cluster first.");
        }

        // With riak_control enabled, Riak serves /admin/cluster too, but never /admin/versions.
        if (status != HttpStatusCode.NotFound) throw Failure($"{url.Authority}: {body.Trim()}");
        var riak = await RiakSource.Open(node, credentials, parallel, retry, cancel);
        if (ProtocolBuffers != NoPort)
            riak.Port = new RiakPort(RiakPort.Parse(ProtocolBuffers ?? url.Host)!, credentials, url.Scheme == "https");
        return riak;
    }

    private static JsonObject? AsDynamoCluster(string body)
    {
        try
        {
            return JsonNode.Parse(body) is JsonObject cluster && cluster["id"] is JsonValue
                && cluster["members"] is JsonArray
                ? cluster : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
