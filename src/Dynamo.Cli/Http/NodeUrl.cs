using Dynamo.Platform;

namespace Dynamo.Cli.Http;

/// <summary>A node's URL with its credentials removed, so that no message or help text can print them.</summary>
/// <param name="given">The URL as the user wrote it.</param>
internal sealed class NodeUrl(Uri given) : Uri(UrlCredentials.Strip(given).AbsoluteUri)
{
    /// <summary>The URL's password, which is the token unless another one is given; null if there is none.</summary>
    public string? Password { get; } =
        given.UserInfo.Split(':', 2) is [_, { Length: > 0 } password] ? UnescapeDataString(password) : null;
}
