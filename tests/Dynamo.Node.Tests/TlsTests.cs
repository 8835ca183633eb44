using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Dynamo.Platform;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Node processes over TLS, with config/tls.conf and generated development certificates.</summary>
public sealed class TlsTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string PlainHttp = "dynamo.http.tls.enabled=off";
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-tls-").FullName;
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(20) };
    private NodeProcesses _nodes = null!;

    public Task InitializeAsync()
    {
        CreateCertificates("ours");
        CreateCertificates("others");
        _nodes = new NodeProcesses(output, 3, 0, "dynamo.log.akka=error")
        {
            Config = Path.Combine(AppContext.BaseDirectory, "config", "tls.conf"),
            Environment = new Dictionary<string, string>
            {
                ["DYNAMO_CERTIFICATE"] = DevelopmentCertificates.NodeFile(Folder("ours"), "node"),
                ["SSL_CERT_FILE"] = DevelopmentCertificates.AuthorityFile(Folder("ours")),
                ["SSL_CERT_DIR"] = Folder("others"),
            },
        };
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Nodes_replicate_over_TLS_and_reject_plaintext_peers_and_untrusted_certificates()
    {
        // The system trusts both CAs.
        string[] verified =
        [
            PlainHttp, "dynamo.remote.tls.verify-dialled=on", "dynamo.remote.tls.verify-callers=on",
            $"dynamo.remote.tls.ca-file={DevelopmentCertificates.AuthorityFile(Folder("ours"))}",
        ];
        _nodes.Start(0, verified);
        _nodes.Start(1, verified);
        foreach (var invalid in (string[][])
            [["dynamo.remote.tls.enabled=off"], [$"dynamo.remote.tls.certificate={DevelopmentCertificates.NodeFile(Folder("others"), "node")}"]])
        {
            _nodes.Start(2, [PlainHttp, .. invalid]);
            await _nodes.WhenUp(2);
            await Eventually(async () => await Put(0, "w=2") == HttpStatusCode.NoContent);
            for (var i = 0; i < 5; i++) Assert.Equal(HttpStatusCode.ServiceUnavailable, await Put(0, "pw=3"));
            await _nodes.Kill(2);
        }

        _nodes.Start(2, verified);
        await _nodes.WhenSettled();
        // Use a new key for each attempt, because a failed put may still have been stored on some replicas.
        var agreed = 0;
        await Eventually(async () => await Put(0, "pw=3", $"agreed{++agreed}") == HttpStatusCode.NoContent);
        foreach (var node in (int[])[0, 1, 2])
            await Eventually(async () => await Text(node, $"/buckets/b/keys/agreed{agreed}?r=3") == "milk");
        await AssertRejectsPlaintext(_nodes.RemotePort(0));
        Assert.True(await IsAccepted(_nodes.RemotePort(0), "ours"));
        Assert.False(await IsAccepted(_nodes.RemotePort(0), "others"));
        Assert.False(await IsAccepted(_nodes.RemotePort(0), null));
    }

    [Fact]
    public async Task A_node_that_does_not_verify_callers_accepts_any_TLS_client()
    {
        _nodes.Start(0, PlainHttp, "dynamo.remote.tls.verify-dialled=on");
        await _nodes.WhenUp(0);
        Assert.True(await IsAccepted(_nodes.RemotePort(0), "others"));
        Assert.True(await IsAccepted(_nodes.RemotePort(0), null));
    }

    [UnixFact("bash")]
    public async Task A_node_serves_HTTPS_with_the_sample_configuration_and_rejects_plain_HTTP()
    {
        _nodes.Start(0);
        var https = _nodes.Url(0).Replace("http:", "https:", StringComparison.Ordinal);
        await _nodes.WhenLogged(0, $"listening on {https}");
        using var trusting = new HttpClient(new SocketsHttpHandler { SslOptions = Trusting("ours") });
        Assert.Equal("OK", await trusting.GetStringAsync($"{https}/ping"));
        Assert.Contains(https, await trusting.GetStringAsync($"{https}/admin/cluster"), StringComparison.Ordinal);
        using var untrusting = new HttpClient(new SocketsHttpHandler { SslOptions = Trusting("others") });
        await Assert.ThrowsAsync<HttpRequestException>(() => untrusting.GetStringAsync($"{https}/ping"));
        await Assert.ThrowsAsync<HttpRequestException>(() => _http.GetStringAsync($"{_nodes.Url(0)}/ping"));
        // The container's health check must detect HTTP or HTTPS on its own.
        Assert.Equal(0, await IsHealthy());
        await _nodes.Kill(0);
        Assert.Equal(1, await IsHealthy());
        _nodes.Start(0, PlainHttp);
        await _nodes.WhenUp(0);
        Assert.Equal(0, await IsHealthy());

        async Task<int> IsHealthy()
        {
            var start = new ProcessStartInfo("bash", [Path.Combine(AppContext.BaseDirectory, "config", "healthcheck.sh")]);
            start.Environment["HTTP_PORT"] = $"{new Uri(_nodes.Url(0)).Port}";
            using var check = Process.Start(start)!;
            await check.WaitForExitAsync();
            return check.ExitCode;
        }
    }

    [Fact]
    public async Task A_wrong_password_fails_the_start_with_an_error()
    {
        _nodes.Start(0, "dynamo.remote.tls.password=wrong");
        Assert.Equal(2, await _nodes.WhenExited(0));
        await _nodes.WhenLogged(0, "dynamo.remote.tls.certificate is ");
    }

    private string Folder(string name) => Path.Combine(_folder, name);

    private void CreateCertificates(string authority) => DevelopmentCertificates.Create(
        new CertificateOptions { Folder = Folder(authority), Hosts = ["localhost", "127.0.0.1"] }, DateTimeOffset.UtcNow);

    private async Task<string?> Text(int node, string path)
    {
        try
        {
            return await _http.GetStringAsync(_nodes.Url(node) + path);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private async Task<HttpStatusCode?> Put(int node, string query, string key = "k")
    {
        try
        {
            using var body = new StringContent("milk");
            using var response = await _http.PutAsync(new Uri($"{_nodes.Url(node)}/buckets/b/keys/{key}?timeout=5000&{query}"), body);
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private SslClientAuthenticationOptions Trusting(string authority)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(DevelopmentCertificates.AuthorityFile(Folder(authority)));
        return new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
    }

    private Task<bool> IsAccepted(int port, string? authority) => IsAccepted(
        port, Trusting("ours"), authority is null ? null : DevelopmentCertificates.NodeFile(Folder(authority), "node"));

    /// <summary>Sends Akka.Remote's handshake and returns whether the node responds with its own.</summary>
    internal static async Task<bool> IsAccepted(int port, SslClientAuthenticationOptions options, string? file)
    {
        // A node also closes a connection whose handshake exceeds its connection timeout, as the first one of a busy
        // test process can. Such a result proves nothing.
        var isAccepted = false;
        await Eventually("a handshake ends in time", async () =>
        {
            var clock = Stopwatch.StartNew();
            isAccepted = await TryHandshake(port, options, file);
            return isAccepted || clock.Elapsed < TimeSpan.FromSeconds(2.5);
        });
        return isAccepted;
    }

    private static async Task<bool> TryHandshake(int port, SslClientAuthenticationOptions options, string? file)
    {
        using var certificate = file is null ? null : X509CertificateLoader.LoadPkcs12FromFile(file, "");
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await using var stream = new SslStream(socket.GetStream());
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        try
        {
            options.TargetHost = CertificateOptions.CommonName;
            // Without the callback, .NET presents a certificate only if the server lists its issuer.
            if (certificate is not null) options.LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate;
            await stream.AuthenticateAsClientAsync(options, limit.Token);
            // A frame of Akka's protocol: ASSOCIATE, akka.ssl.tcp://stranger@127.0.0.1:1, and a number.
            var origin = (byte[])[0x0A, 8, .. "stranger"u8, 0x12, 9, .. "127.0.0.1"u8, 0x18, 1, 0x22, 7, .. "ssl.tcp"u8];
            var handshake = (byte[])[0x0A, (byte)origin.Length, .. origin, 0x11, 7, 0, 0, 0, 0, 0, 0, 0];
            var instruction = (byte[])[0x08, 1, 0x12, (byte)handshake.Length, .. handshake];
            await stream.WriteAsync((byte[])[(byte)(instruction.Length + 2), 0, 0, 0, 0x12, (byte)instruction.Length, .. instruction], limit.Token);
            return await stream.ReadAsync(new byte[64], limit.Token) > 0;
        }
        catch (IOException)
        {
            return false;
        }
    }

    // Sends plaintext Akka frames. TLS closes such a connection, with or without an alert record (type 21).
    private static async Task AssertRejectsPlaintext(int port)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var stream = socket.GetStream();
        await stream.WriteAsync(new byte[] { 0, 0, 0, 4, 18, 2, 8, 1, 0, 0, 0, 4, 18, 2, 8, 1 });
        var response = new byte[64];
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var length = 0;
        try
        {
            length = await stream.ReadAsync(response, limit.Token);
        }
        catch (IOException)
        {
            // Reset.
        }

        Assert.True(length == 0 || response[0] == 21, $"A plain-text connection was answered: {Convert.ToHexString(response[..length])}");
    }
}
