using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Dynamo.Platform;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Token, certificate and cluster key change while three nodes serve; docs/operations/security.md has the same steps.</summary>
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
        _nodes = new NodeProcesses(3, 0, "dynamo.remote.tls.verify-dialled=on", "dynamo.remote.tls.verify-callers=on")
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

        foreach (var node in All) await _nodes.WhenSaid(node, "listening on https:");
    }

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _sender.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Token_certificate_and_key_change_under_load_and_no_request_is_refused_or_lost()
    {
        string[] urls = [.. All.Select(node => _nodes.Url(node).Replace("http:", "https:", StringComparison.Ordinal))];
        await using var load = new HttpLoad("b", 8, urls, "pr=2&pw=2", _sender);
        // Each node has heard both others.
        using (var http = new HttpClient(_sender, disposeHandler: false))
            foreach (var url in urls) await _nodes.UntilOrLog(async () => (await http.GetAsync(new Uri($"{url}/buckets/b/keys/none?pr=3"))).StatusCode == HttpStatusCode.NotFound);
        load.Start(workers: 8);
        await Go(load, 40);

        // Every node takes both, and shows another certificate.
        Renew();
        foreach (var node in All) Write("tokens", node, "old-token", "new-token");
        foreach (var node in All) Write("keys", node, "old-key", "new-key");
        await Taken(4, All);
        using var renewed = X509CertificateLoader.LoadPkcs12FromFile(Certificate, "");
        foreach (var node in All)
            foreach (var port in (int[])[_nodes.RemotePort(node), new Uri(urls[node]).Port])
                Assert.Equal(renewed.Thumbprint, await Shown(port));

        // Every node shows the new key, one before the others; clients have the new token.
        _sender.Token = "new-token";
        Write("keys", 0, "new-key", "old-key");
        await Taken(5, 0);
        await Go(load, 40);
        foreach (var node in All[1..]) Write("keys", node, "new-key", "old-key");
        await Taken(5, All[1..]);
        // Until every client has written again, and holds a context of the new key.
        await Go(load, 160);

        // The old ones go out.
        foreach (var node in All) Write("keys", node, "new-key");
        foreach (var node in All) Write("tokens", node, "new-token");
        await Taken(7, All);
        await Go(load, 40);
        var phase = await load.Stop();
        Assert.True(phase.IsClean, $"{phase}\nThe nodes said:\n{_nodes.Log}");
        output.WriteLine($"{phase}");

        _sender.Token = "old-token";
        Assert.All(await Task.WhenAll(urls.Select(url => load.Read(url, "key0001"))), static answer => Assert.Equal(HttpStatusCode.Unauthorized, answer.Status));
        foreach (var trouble in (string[])["node_unreachable", "not_listened_to", "input_refused", "secret_refused"])
            Assert.DoesNotContain(trouble, _nodes.Log, StringComparison.Ordinal);
    }

    private Task Go(HttpLoad load, int requests)
    {
        var before = load.Now.Done;
        return _nodes.UntilOrLog(() => Task.FromResult(load.Now.Done >= before + requests || !load.Now.Failures.IsEmpty));
    }

    // So many changed files have been taken by a node since its start.
    private Task Taken(int times, params int[] nodes) => _nodes.UntilOrLog(() => Task.FromResult(Array.TrueForAll(
        nodes, node => Regex.Count(_nodes.Log, $"(?m)^{NodeProcesses.Name(node)}: .* event=secret_taken") >= times)));

    private string File(string kind, int node) => Path.Combine(_folder, $"{kind}-{node}");

    private void Write(string kind, int node, params string[] lines) => System.IO.File.WriteAllLines(File(kind, node), lines);

    private void Renew() => DevelopmentCertificates.Create(
        new CertificateOptions { Folder = _folder, Hosts = ["localhost", "127.0.0.1"], Force = true }, DateTimeOffset.UtcNow);

    private async Task<string?> Shown(int port)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        using var own = X509CertificateLoader.LoadPkcs12FromFile(Certificate, "");
        var print = "";
        await using var stream = new SslStream(
            socket.GetStream(), false, (_, shown, _, _) => (print = shown?.GetCertHashString()) is not null, (_, _, _, _, _) => own);
        await stream.AuthenticateAsClientAsync("localhost");
        return print;
    }
}
