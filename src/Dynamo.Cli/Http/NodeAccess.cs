using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Dynamo.Cli.Http;

/// <summary>The credentials and TLS settings for connecting to a cluster.</summary>
/// <param name="Token">The bearer token; null for none.</param>
/// <param name="Authorities">The trusted CA certificates; null for the system trust store.</param>
/// <param name="SkipVerification">Whether to skip certificate verification.</param>
internal sealed record NodeAccess(string? Token = null, X509Certificate2Collection? Authorities = null, bool SkipVerification = false)
{
    /// <summary>The user name for basic authentication, with the token as password; null for a bearer token.</summary>
    public string? User { get; init; }

    /// <summary>Returns the Authorization header; null if there are no credentials.</summary>
    public AuthenticationHeaderValue? Authorization() => User is not null
        ? new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{Token}")))
        : Token is null ? null : new AuthenticationHeaderValue("Bearer", Token);

    /// <summary>Returns the type's name. The default of a record would print the token.</summary>
    public override string ToString() => nameof(NodeAccess);

    /// <summary>Returns the options for verifying a server's certificate.</summary>
    public SslClientAuthenticationOptions Tls()
    {
        var options = new SslClientAuthenticationOptions();
        if (Authorities is not null)
        {
            options.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            options.CertificateChainPolicy.CustomTrustStore.AddRange(Authorities);
        }
#pragma warning disable CA5359 // The user has requested this with --insecure.
        if (SkipVerification) options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        return options;
    }
}
