using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Dynamo.Testing;

/// <summary>An HTTP handler that adds a replaceable bearer token and can trust a private CA.</summary>
/// <param name="token">The first token.</param>
public sealed class TokenSender(string token) : DelegatingHandler(new SocketsHttpHandler())
{
    /// <summary>The token sent with subsequent requests.</summary>
    public string Token { get; set; } = token;

    /// <summary>Trusts only the CA in the given PEM file. Call before the first request.</summary>
    public void Trust(string authority)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(authority);
        ((SocketsHttpHandler)InnerHandler!).SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
    }

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", Token);
        return base.SendAsync(request, cancellationToken);
    }
}
