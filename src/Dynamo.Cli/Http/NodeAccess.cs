using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;

namespace Dynamo.Cli.Http;

/// <summary>How the nodes let one in, and how one knows them.</summary>
/// <param name="Token">The bearer token; null for none.</param>
/// <param name="Authorities">Who must have signed the nodes' certificates; null for whom this machine trusts.</param>
/// <param name="AnyCertificate">Whether any certificate will do.</param>
internal sealed record NodeAccess(string? Token = null, X509Certificate2Collection? Authorities = null, bool AnyCertificate = false)
{
    /// <summary>Whose password the token is, for a server with users, as Riak has them; null for a bearer token.</summary>
    public string? User { get; init; }

    /// <summary>What is sent with each request; null for nothing.</summary>
    public AuthenticationHeaderValue? Authorization() => User is not null
        ? new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{Token}")))
        : Token is null ? null : new AuthenticationHeaderValue("Bearer", Token);

    /// <summary>Returns the type's name. The default of a record would print the token.</summary>
    public override string ToString() => nameof(NodeAccess);

    /// <summary>How the TLS of a connection is checked.</summary>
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
#pragma warning disable CA5359 // Asked for by name: --insecure.
        if (AnyCertificate) options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        return options;
    }
}

/// <summary>Whom requests are meant for.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Cluster">Its cluster's id.</param>
internal sealed record Meant(string Node, string Cluster)
{
    /// <summary>Who answers in its place, by its name and its cluster's id; null when it is the one that is meant.</summary>
    public string? Another(string? self, string? cluster) =>
        self != Node ? $"{self ?? "something else"}, not {Node}" : cluster != Cluster ? $"a {Node} of another cluster" : null;
}

/// <summary>A node that has answered as the one that is meant.</summary>
/// <param name="Client">Speaks to it.</param>
/// <param name="Cluster">What it says of the cluster, its answer at <see cref="NodeClient.ClusterPath"/>.</param>
internal readonly record struct Member(NodeClient Client, JsonNode Cluster);

/// <summary>The nodes of a cluster, each at the address that it has told the others, and nobody else in its place.</summary>
/// <param name="asked">The node that has named them.</param>
/// <param name="self">Its name.</param>
/// <param name="cluster">The cluster's id.</param>
/// <param name="access">What they ask for, and how they are known.</param>
internal sealed class Members(NodeClient asked, string? self, string cluster, NodeAccess? access)
{
    /// <summary>Asks a node for its name, which nodes of every version tell, before anything else is asked of it.</summary>
    /// <param name="name">The node.</param>
    /// <param name="url">Where it says that it serves HTTP.</param>
    /// <param name="limit">How long an answer may take; null for the usual time.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="CommandFailure">It does not answer, or somebody else does.</exception>
    public async Task<Member> Reach(string name, string url, TimeSpan? limit, CancellationToken cancel)
    {
        // The asked node has just answered where it was asked, though others may find it elsewhere; a proxy may lead to another one next time.
        List<Uri> places = name == self ? [asked.Url] : [];
        if (Uri.TryCreate(url, UriKind.Absolute, out var told)) places.Add(told);
        if (places.Count == 0) throw new CommandFailure(ExitCode.Unreachable, "Where it serves HTTP is not known.");
        // A password in the URL of the first node is the token for the other members too.
        var credentials = access?.Token is null ? asked.Access : access;
        for (var i = 0; ; i++)
        {
            var client = new NodeClient(places[i], credentials, limit) { Meant = new Meant(name, cluster), Advice = "If it is up, this machine cannot reach it." };
            try
            {
                return new Member(client, await client.Json(NodeClient.ClusterPath, cancel));
            }
            catch (CommandFailure) when (i + 1 < places.Count)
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

/// <summary>Tries again what may go well a moment later: a node that restarts, or has too much to do.</summary>
/// <param name="limit">How long it is tried.</param>
/// <param name="attempt">How long an attempt may take; two minutes when null.</param>
internal sealed class Persistence(TimeSpan limit, TimeSpan? attempt = null)
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(100), Longest = TimeSpan.FromSeconds(5), UsualAttempt = TimeSpan.FromMinutes(2);

    /// <summary>The result of the first attempt that succeeds.</summary>
    /// <exception cref="CommandFailure">None did; it is the last one's.</exception>
    public async Task<T> Try<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancel)
    {
        var wait = First;
        for (var waited = TimeSpan.Zero; ; waited += wait, wait = wait * 2 > Longest ? Longest : wait * 2)
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            ending.CancelAfter(attempt ?? UsualAttempt);
            try
            {
                return await work(ending.Token);
            }
            catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable && waited < limit)
            {
            }
            catch (Exception fault) when (fault is HttpRequestException or IOException or OperationCanceledException && !cancel.IsCancellationRequested)
            {
                // It broke off half way.
                if (waited >= limit) throw new CommandFailure(ExitCode.Unreachable, $"An answer breaks off each time: {fault.Message}");
            }

            await Task.Delay(wait, cancel);
        }
    }
}
