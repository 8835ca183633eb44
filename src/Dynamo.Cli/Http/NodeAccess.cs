using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;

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

/// <summary>The identity of the node that a request is intended for.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Cluster">Its cluster's id.</param>
internal sealed record ExpectedNode(string Node, string Cluster)
{
    /// <summary>Describes the node that responded instead of this one; null if the name and cluster id match.</summary>
    public string? DescribeMismatch(string? self, string? cluster) =>
        self != Node ? $"{self ?? "something else"}, not {Node}" : cluster != Cluster ? $"a {Node} of another cluster" : null;
}

/// <summary>A connection to a member whose identity has been verified.</summary>
/// <param name="Client">The client for the member.</param>
/// <param name="Cluster">Its response to <see cref="NodeClient.ClusterPath"/>.</param>
internal readonly record struct MemberConnection(NodeClient Client, JsonNode Cluster);

/// <summary>Connects to a cluster's members at their advertised URLs, and verifies their identities.</summary>
/// <param name="firstNode">The client for the node that listed the members.</param>
/// <param name="self">That node's name.</param>
/// <param name="cluster">The cluster's id.</param>
/// <param name="access">The credentials and TLS settings.</param>
internal sealed class MemberConnector(NodeClient firstNode, string? self, string cluster, NodeAccess? access)
{
    /// <summary>Connects to a member and checks its name and cluster id, which every version reports.</summary>
    /// <param name="name">The member's name.</param>
    /// <param name="url">Its advertised HTTP address.</param>
    /// <param name="timeout">The request timeout; null for the default.</param>
    /// <param name="cancel">Cancels the request.</param>
    /// <exception cref="CommandFailure">The member does not respond, or another node responds instead.</exception>
    public async Task<MemberConnection> Connect(string name, string url, TimeSpan? timeout, CancellationToken cancel)
    {
        // For the first node, prefer the URL that has just worked. Its advertised URL is the fallback, because a load
        // balancer may route the next request to another node.
        List<Uri> urls = name == self ? [firstNode.Url] : [];
        if (Uri.TryCreate(url, UriKind.Absolute, out var advertised)) urls.Add(advertised);
        if (urls.Count == 0) throw new CommandFailure(ExitCode.Unreachable, "Its HTTP address is unknown.");
        // A password in the URL of the first node is the token for the other members too.
        var credentials = access?.Token is null ? firstNode.Access : access;
        for (var i = 0; ; i++)
        {
            var client = new NodeClient(urls[i], credentials, timeout) { Expected = new ExpectedNode(name, cluster), Advice = "If it is up, this machine cannot reach it." };
            try
            {
                return new MemberConnection(client, await client.Json(NodeClient.ClusterPath, cancel));
            }
            catch (CommandFailure) when (i + 1 < urls.Count)
            {
                client.Dispose();
            }
            catch
            {
                client.Dispose();
                throw;
            }
        }
    }
}

/// <summary>Retries transient failures, such as a restarting or overloaded node, with exponential backoff.</summary>
/// <param name="maxBackoff">The total backoff time after which to give up.</param>
/// <param name="attemptTimeout">The timeout of each attempt; null for two minutes.</param>
internal sealed class TransientRetry(TimeSpan maxBackoff, TimeSpan? attemptTimeout = null)
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(100), MaxDelay = TimeSpan.FromSeconds(5), DefaultAttemptTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Returns the result of the first successful attempt.</summary>
    /// <exception cref="CommandFailure">The error is permanent, or every attempt failed.</exception>
    public async Task<T> Try<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancel)
    {
        var wait = InitialDelay;
        for (var waited = TimeSpan.Zero; ; waited += wait, wait = wait * 2 > MaxDelay ? MaxDelay : wait * 2)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            timeout.CancelAfter(attemptTimeout ?? DefaultAttemptTimeout);
            try
            {
                return await work(timeout.Token);
            }
            catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable && waited < maxBackoff)
            {
            }
            catch (Exception fault) when (fault is HttpRequestException or IOException or OperationCanceledException && !cancel.IsCancellationRequested)
            {
                // The response was interrupted or timed out.
                if (waited >= maxBackoff) throw new CommandFailure(ExitCode.Unreachable, $"The response was interrupted on every attempt: {fault.Message}");
            }

            await Task.Delay(wait, cancel);
        }
    }
}
