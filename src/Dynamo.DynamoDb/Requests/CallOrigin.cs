using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>The sender of a call, for the audit log and <c>dynamo top</c>.</summary>
internal readonly record struct CallOrigin(HttpContext Http, string RequestId)
{
    private const string Credential = "AWS4-HMAC-SHA256 Credential=";

    public string Caller { get; init; } = AuditEntry.Anonymous;

    /// <summary>Whether the call's credentials are valid, or the node needs none.</summary>
    public bool IsAccepted { get; init; }

    public string Address => AuditEntry.AddressOf(Http.Connection.RemoteIpAddress);

    /// <summary>Returns the origin with the caller that it claims to be, once the headers have been checked.</summary>
    /// <remarks>An ID that the node has rejected is never logged, because it may be a misplaced secret.</remarks>
    public CallOrigin Claimed()
    {
        var header = Http.Request.Headers.Authorization.ToString().AsSpan();
        return header.StartsWith(Credential, StringComparison.Ordinal) && header.IndexOf('/') is > 0 and var end
            ? this with { Caller = ShownText.Of(string.Concat("unverified-key:", header[Credential.Length..end])) }
            : this;
    }

    /// <summary>Returns the origin of a call that has passed authentication with a token, keys or neither.</summary>
    public CallOrigin Accepted(Grant? grant, List<AccessToken>? keys) =>
        this with { Caller = grant?.Caller ?? (keys is null ? Caller : "key:" + keys[0].Name), IsAccepted = true };
}
