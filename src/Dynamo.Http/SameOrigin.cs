using System.Net;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>Protects a node against cross-site request forgery and DNS rebinding.</summary>
/// <remarks>
/// Any web page can send a POST to any address, but the browser names the page in the Origin header. Programs send no
/// Origin and are not affected. DNS rebinding points a foreign name at 127.0.0.1, which makes the page same-origin, so
/// a node that is reached over loopback without a token serves browsers only under local addresses and names. Browsers
/// are recognised by Accept-Language, which scripts cannot remove; a client without it and Origin may use any name.
/// </remarks>
internal static class SameOrigin
{
    /// <summary>Returns the reason for rejecting a request, or "" if it is allowed.</summary>
    /// <param name="request">The request.</param>
    /// <param name="options">The server's settings.</param>
    public static string Check(HttpRequest request, HttpOptions options)
    {
        if (IsForeignName(request, options))
            return "This node is reached over loopback without a token and so answers a browser only under an IP address or localhost; "
                + "a proxy in front of it can send that as the Host header, or a bearer token be set.";
        if (request.Method is "GET" or "HEAD") return "";
        var origin = request.Headers.Origin;
        return origin.Count == 0 || (SingleHeaders.One(origin) is { } one && IsSame(one, request.Host.Value ?? ""))
            ? ""
            : "A page of another site may not change anything here: the Origin header names another host than the Host header.";
    }

    // The scheme is left out, because a TLS-terminating proxy in front of the node changes it.
    private static bool IsSame(string origin, string host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var from)
        && from.Scheme is "http" or "https"
        && host.Length > 0
        && Uri.TryCreate($"{from.Scheme}://{host}", UriKind.Absolute, out var here)
        && from.Port == here.Port
        && from.IdnHost.Equals(here.IdnHost, StringComparison.OrdinalIgnoreCase);

    private static bool IsForeignName(HttpRequest request, HttpOptions options)
    {
        if (options.AsksForToken || !request.Host.HasValue) return false;
        if (request.Headers.AcceptLanguage.Count + request.Headers.Origin.Count == 0) return false;
        if (request.HttpContext.Connection.LocalIpAddress is not { } reached || !IPAddress.IsLoopback(reached)) return false;
        var name = request.Host.Host;
        return !IPAddress.TryParse(name.Trim('[', ']'), out _)
            && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            && !name.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            && !name.Equals(options.Host, StringComparison.OrdinalIgnoreCase)
            && !name.Equals(Environment.MachineName, StringComparison.OrdinalIgnoreCase);
    }
}
