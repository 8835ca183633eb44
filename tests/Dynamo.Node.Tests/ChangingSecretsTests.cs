using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Dynamo.Platform;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Rotates the token, certificate and cluster key under load, following docs/operations/security.md.</summary>
public sealed class ChangingSecretsTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly int[] All = [0, 1, 2];
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-secrets-").FullName;
    private readonly TokenSender _sender = new("old-token");
    private NodeProcesses _nodes = null!;

    private string Certificate => DevelopmentCertificates.NodeFile(_folder, "node");

    public async Task InitializeAsync()
    {
        Renew();
        _nodes = new NodeProcesses(output, 3, 0, "dynamo.remote.tls.verify-dialled=on", "dynamo.remote.tls.verify-callers=on")
        {
            Config = Path.Combine(AppContext.BaseDirectory, "config", "tls.conf"),
            Environment = new Dictionary<string, string>
            {
                ["DYNAMO_CERTIFICATE"] = Certificate,
                ["SSL_CERT_FILE"] = DevelopmentCertificates.AuthorityFile(_folder),
            },
        };
        _sender.Trust(DevelopmentCertificates.AuthorityFile(_folder));
        foreach (var node in All)
        {
            Write("tokens", node, "old-token");
            Write("keys", node, "old-key");
            _nodes.Start(node, $"dynamo.http.token-file={File("tokens", node)}", $"dynamo.cluster.key-file={File("keys", node)}");
        }

        foreach (var node in All) await _nodes.WhenLogged(node, "listening on https:");
    }

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _sender.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Token_certificate_and_key_rotate_under_load_without_rejected_or_lost_requests()
    {
        string[] urls = [.. All.Select(node => _nodes.Url(node).Replace("http:", "https:", StringComparison.Ordinal))];
        await using var load = new HttpLoad("b", 8, urls, "pr=2&pw=2", _sender) { BacksOff = true };
        // Wait until each node can reach both peers.
        using (var http = new HttpClient(_sender, disposeHandler: false))
            foreach (var url in urls) await Eventually(async () => (await http.GetAsync(new Uri($"{url}/buckets/b/keys/none?pr=3"))).StatusCode == HttpStatusCode.NotFound);
        load.Start(workers: 8);
        await AwaitRequests(load, 40);

        // Every node accepts the old and the new secrets, and presents a renewed certificate.
        Renew();
        foreach (var node in All) Write("tokens", node, "old-token", "new-token");
        foreach (var node in All) Write("keys", node, "old-key", "new-key");
        await AwaitReloads(4, All);
        using var renewed = X509CertificateLoader.LoadPkcs12FromFile(Certificate, "");
        foreach (var node in All)
            foreach (var port in (int[])[_nodes.RemotePort(node), new Uri(urls[node]).Port])
                Assert.Equal(renewed.Thumbprint, await PresentedThumbprint(port));

        // The nodes switch to presenting the new key, one before the others, and clients switch to the new token.
        _sender.Token = "new-token";
        Write("keys", 0, "new-key", "old-key");
        await AwaitReloads(5, 0);
        await AwaitRequests(load, 40);
        foreach (var node in All[1..]) Write("keys", node, "new-key", "old-key");
        await AwaitReloads(5, All[1..]);
        // Until every client has written again, and holds a context of the new key.
        await AwaitRequests(load, 160);

        // Remove the old secrets.
        foreach (var node in All) Write("keys", node, "new-key");
        foreach (var node in All) Write("tokens", node, "new-token");
        await AwaitReloads(7, All);
        await AwaitRequests(load, 40);
        var phase = await load.Stop();
        Assert.True(phase.IsClean, $"{phase}\nNode logs:\n{_nodes.Log}");
        output.WriteLine($"{phase}");

        _sender.Token = "old-token";
        Assert.All(await Task.WhenAll(urls.Select(url => load.Read(url, "key0001"))), static response => Assert.Equal(HttpStatusCode.Unauthorized, response.Status));
        foreach (var eventName in (string[])["node_unreachable", "not_listened_to", "input_refused", "secret_refused"])
            Assert.DoesNotContain(eventName, _nodes.Log, StringComparison.Ordinal);
    }

    private Task AwaitRequests(HttpLoad load, int requests)
    {
        var before = load.Now.Done;
        return load.AtFullRate(Eventually(() => load.Now.Done >= before + requests || !load.Now.Failures.IsEmpty));
    }

    // Waits until each node has reloaded the given number of files since it started.
    private Task AwaitReloads(int times, params int[] nodes) => Eventually(() => Array.TrueForAll(
        nodes, node => Regex.Count(_nodes.Log, $"(?m)^{NodeProcesses.Name(node)}: .* event=secret_taken") >= times));

    private string File(string kind, int node) => Path.Combine(_folder, $"{kind}-{node}");

    private void Write(string kind, int node, params string[] lines) => System.IO.File.WriteAllLines(File(kind, node), lines);

    private void Renew() => DevelopmentCertificates.Create(
        new CertificateOptions { Folder = _folder, Hosts = ["localhost", "127.0.0.1"], Force = true }, DateTimeOffset.UtcNow);

    private async Task<string?> PresentedThumbprint(int port)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        using var own = X509CertificateLoader.LoadPkcs12FromFile(Certificate, "");
        var thumbprint = "";
        await using var stream = new SslStream(
            socket.GetStream(), false, (_, presented, _, _) => (thumbprint = presented?.GetCertHashString()) is not null, (_, _, _, _, _) => own);
        await stream.AuthenticateAsClientAsync("localhost");
        return thumbprint;
    }
}
