using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Dynamo.Embedded;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Dynamo.Telemetry;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>The Protocol Buffers port with StartTLS required, and with a certificate but no such requirement.</summary>
public sealed class RequireTlsTests : IDisposable
{
    private static readonly ByteString Name = ByteString.CopyFromUtf8("k");
    private static readonly RpbGetReq Get = new() { Bucket = Name, Key = Name };
    private static readonly RpbPutReq Put = new() { Bucket = Name, Key = Name, Content = new() { Value = Name } };
    private static readonly RpbAuthReq Login = new() { User = Name, Password = ByteString.CopyFromUtf8("secret") };

    private readonly string _file = Path.GetTempFileName();
    private readonly System.Collections.Concurrent.ConcurrentQueue<NodeEvent> _log = new();
    private readonly X509Certificate2 _certificate;

    public RequireTlsTests()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        _certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllBytes(_file, _certificate.Export(X509ContentType.Pfx));
    }

    public void Dispose()
    {
        _certificate.Dispose();
        File.Delete(_file);
    }

    [Theory]
    [InlineData("secret")]
    [InlineData(null)]
    public async Task Every_message_is_rejected_until_StartTLS(string? token)
    {
        await using var cluster = await Start(token, requiresTls: true);
        using var wire = new Wire(cluster["node1"].RiakPort);

        const string expected = "Security is enabled, please STARTTLS first";
        Assert.Equal(expected, await wire.ExpectError(MessageCodes.Authenticate, Login));
        Assert.Equal(expected, await wire.ExpectError(MessageCodes.Put, Put));
        for (byte code = 0; code < MessageCodes.StartTls; code++) Assert.Equal(expected, await wire.ExpectError(code));

        await wire.StartTls(_certificate);
        if (token is not null) Assert.Contains("authenticate", await wire.ExpectError(MessageCodes.Get, Get));
        await wire.Request(MessageCodes.Authenticate, Login, RpbGetResp.Parser);
        Assert.Empty((await wire.Request(MessageCodes.Get, Get, RpbGetResp.Parser)).Content);
        Assert.DoesNotContain(_log, static entry => entry.Name == EventNames.Exposed);
    }

    [Fact]
    public async Task Without_the_setting_plaintext_keeps_working_and_the_node_warns()
    {
        await using var cluster = await Start("secret", requiresTls: false);
        using var wire = new Wire(cluster["node1"].RiakPort);

        await wire.Request(MessageCodes.Authenticate, Login, RpbGetResp.Parser);
        await wire.Request(MessageCodes.Put, Put, RpbPutResp.Parser);

        var warning = Assert.Single(_log, static entry => entry.Name == EventNames.Exposed);
        Assert.Contains("dynamo.riak.require-tls", warning.Sentence);
    }

    [Fact]
    public async Task Requiring_TLS_without_a_certificate_fails_at_startup()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8 });

        var fault = await Assert.ThrowsAsync<HttpStartException>(
            () => DynamoRiak.StartAsync(cluster["node1"].Port, new HttpOptions { RequireStartTls = true }));

        Assert.Contains("no certificate", fault.Message);
    }

    [Fact]
    public void Options_can_be_logged_without_their_secrets() => Assert.DoesNotContain(
        "secret",
        $"{new HttpOptions { BearerToken = "secret", CertificatePassword = "secret" }}"
            + $"{new EmbeddedOptions { HttpToken = "secret", HttpCertificatePassword = "secret" }}");

    private Task<EmbeddedCluster> Start(string? token, bool requiresTls) => EmbeddedCluster.StartAsync(new()
    {
        Nodes = 1,
        Partitions = 8,
        HttpPort = 0,
        RiakPort = 0,
        HttpToken = token,
        HttpCertificate = _file,
        RiakRequiresTls = requiresTls,
        Log = _log.Enqueue,
    });
}
