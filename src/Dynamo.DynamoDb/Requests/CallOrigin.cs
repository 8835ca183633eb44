using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>The sender of a call, for the audit log and <c>dynamo top</c>.</summary>
internal readonly record struct CallOrigin(HttpContext Http, string RequestId)
{
    private const string Credential = "AWS4-HMAC-SHA256 Credential=";

    // Most calls come from the same caller as the previous one.
    private static string _lastClaimed = "", _lastVerified = "";

    public string Caller { get; init; } = AuditEntry.Anonymous;

    /// <summary>Whether the call's credentials are valid, or the node needs none.</summary>
    public bool IsAccepted { get; init; }

    public string Address => AuditEntry.AddressOf(Http.Connection.RemoteIpAddress);

    /// <summary>Returns the origin with the caller that it claims to be, once the headers have been checked.</summary>
    /// <remarks>An ID that the node has rejected is never logged, because it may be a misplaced secret.</remarks>
    public CallOrigin Claimed()
    {
        var header = Http.Request.Headers.Authorization.ToString().AsSpan();
        if (!header.StartsWith(Credential, StringComparison.Ordinal) || header.IndexOf('/') is not (> 0 and var end))
            return this;
        var caller = Join("unverified-key:", header[Credential.Length..end], ref _lastClaimed);
        return this with { Caller = ShownText.Of(caller) };
    }

    /// <summary>Returns the origin of a call that has passed authentication with a token, keys or neither.</summary>
    public CallOrigin Accepted(Grant? grant, List<AccessToken>? keys) => this with
    {
        Caller = grant?.Caller ?? (keys is null ? Caller : Join("key:", keys[0].Name, ref _lastVerified)),
        IsAccepted = true,
    };

    private static string Join(string prefix, ReadOnlySpan<char> id, ref string last) =>
        last is var known && known.Length == prefix.Length + id.Length && known.AsSpan().EndsWith(id)
            ? known
            : last = string.Concat(prefix, id);
}
