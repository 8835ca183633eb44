using System.Security.Cryptography.X509Certificates;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>The connection to Riak's Protocol Buffers port.</summary>
public sealed class RiakPortTests
{
    [Theory]
    [InlineData("riak", "riak:8087")]
    [InlineData("riak:10017", "riak:10017")]
    [InlineData("[::1]:1", "::1:1")]
    [InlineData("http://riak:8087", null)]
    [InlineData("riak:port", null)]
    [InlineData("", null)]
    public void An_address_is_a_host_with_an_optional_port(string text, string? expected) =>
        Assert.Equal(expected, RiakPort.Parse(text) is { } parsed ? $"{parsed.Host}:{parsed.Port}" : null);

    [Fact]
    public async Task The_password_is_sent_only_after_the_certificate_has_been_verified()
    {
        using var folder = new TemporaryFolder();
        DevelopmentCertificates.Create(new() { Folder = folder.Path, Hosts = ["127.0.0.1"] }, DateTimeOffset.UtcNow);
        using var authority =
            X509CertificateLoader.LoadCertificateFromFile(DevelopmentCertificates.AuthorityFile(folder.Path));
        using var certificate =
            X509CertificateLoader.LoadPkcs12FromFile(DevelopmentCertificates.NodeFile(folder.Path, "node"), "");
        await using var riak = new MockRiak();
        riak["k"] = RiakObject.Text("v");
        riak.ProtocolBuffers.Certificate = certificate;
        var access = new NodeAccess("secret") { User = "ann" };

        await Assert.ThrowsAsync<CommandFailure>(() => Read(access, usesTls: true));
        await Read(access, usesTls: false);
        Assert.Null(riak.ProtocolBuffers.Login);
        await Read(access with { Authorities = [authority] }, usesTls: true);
        Assert.Equal("ann:secret", riak.ProtocolBuffers.Login);

        async Task Read(NodeAccess credentials, bool usesTls)
        {
            using var port = new RiakPort(RiakPort.Parse(riak.ProtocolBuffers.Address)!, credentials, usesTls);
            Assert.Single(await port.ReadHeads(Key.Of("b", "k"), CancellationToken.None));
        }
    }
}
