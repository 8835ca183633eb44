using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Platform;

namespace Dynamo.Client;

/// <summary>How connections of <see cref="SocketTransport"/> are encrypted, and whom they may lead to and come from.</summary>
/// <remarks>
/// What it reads are settings that Akka's transport has as well, below <c>ssl</c>: certificate.path and certificate.password; suppress-validation, with which
/// nobody's certificate is looked at; and require-mutual-authentication, with which who connects must show one. A certificate is good when
/// this machine trusts it and it bears the first DNS name of our own: the systems of a cluster have that in common, and strangers whom the same authority vouches for do not.
/// An application that gives its actor system a <see cref="DotNettySslSetup"/> has Akka's rules instead: the chain, the host's name if it asks for that, or a callback of its own.
/// Whoever fails ends the one connection: Akka's transport, since 1.5.51, ends the actor system that has called, and one node with an expired certificate would
/// end all others.
/// </remarks>
internal sealed class TlsHandshake
{
    private readonly TlsIdentity _own;
    private readonly CertificateValidationCallback? _akkas;
    private readonly bool _looks, _asksCallers;

    private TlsHandshake(TlsIdentity own, bool looks, bool asksCallers, CertificateValidationCallback? akkas) =>
        (_own, _looks, _asksCallers, _akkas) = (own, looks, asksCallers, akkas);

    /// <summary>Reads the transport's section; null where it asks for no TLS.</summary>
    /// <param name="config">The section.</param>
    /// <param name="setup">What the application has given its actor system; null for nothing.</param>
    /// <exception cref="ConfigurationException">The certificate cannot be used, or the section asks for what is not here.</exception>
    public static TlsHandshake? Read(Config config, DotNettySslSetup? setup = null)
    {
        if (!config.GetBoolean("enable-ssl")) return null;
        if (setup is not null) return new TlsHandshake(TlsIdentity.Of(setup), !setup.SuppressValidation, setup.RequireMutualAuthentication, RuleOf(setup));
        var path = config.GetString("ssl.certificate.path", "") ?? "";
        if (path.Length == 0 || config.GetBoolean("ssl.certificate.use-thumbprint-over-file"))
            throw new ConfigurationException(
                "Dynamo.Client.SocketTransport takes its certificate from the file that ssl.certificate.path names, or from a DotNettySslSetup; for one from elsewhere set "
                + $"transport-class = \"{ClientProtocol.AkkaTransport}\".");
        var looks = !config.GetBoolean("ssl.suppress-validation");
        return new TlsHandshake(
            TlsIdentity.OfFile(path, config.GetString("ssl.certificate.password", "") ?? "", keepsName: looks),
            looks, config.GetBoolean("ssl.require-mutual-authentication"), akkas: null);
    }

    /// <inheritdoc cref="TlsIdentity.Check"/>
    public CertificateRead? Check() => _own.Check();

    /// <summary>Encrypts a connection that this system has made.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="host">The host that it leads to.</param>
    /// <param name="patience">How long it may take.</param>
    /// <exception cref="AuthenticationException">The other end's certificate is not good, or ours is not to it.</exception>
    /// <exception cref="IOException">The other end speaks no TLS, or has gone.</exception>
    public Task<SslStream> Call(Socket socket, string host, TimeSpan patience)
    {
        var own = _own.Now();
        return Shake(
            new NetworkStream(socket, ownsSocket: true), patience,
            (stream, cancel) => stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = _akkas is null ? own.Name : host,
                    ClientCertificateContext = own.Context,
                    RemoteCertificateValidationCallback = (_, shown, chain, errors) => _akkas is { } rule
                        ? rule(shown as X509Certificate2, chain, host, errors, NoLogger.Instance)
                        : !_looks || errors == SslPolicyErrors.None,
                },
                cancel));
    }

    /// <summary>Encrypts a connection that has come.</summary>
    /// <inheritdoc cref="Call" path="/exception"/>
    public Task<SslStream> Answer(NetworkStream connection, TimeSpan patience)
    {
        var (own, socket) = (_own.Now(), connection.Socket);
        return Shake(
            connection, patience,
            (stream, cancel) => stream.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = own.Context,
                    ClientCertificateRequired = _asksCallers,
                    RemoteCertificateValidationCallback = (_, shown, chain, errors) => !_asksCallers
                        || (shown is X509Certificate2 its && (_akkas is { } rule
                            ? rule(its, chain, socket.RemoteEndPoint?.ToString() ?? "", errors, NoLogger.Instance)
                            : !_looks || (errors == SslPolicyErrors.None && its.MatchesHostname(own.Name)))),
                },
                cancel));
    }

    // As Akka's transport reads the same setup.
    private static CertificateValidationCallback RuleOf(DotNettySslSetup setup)
    {
        if (setup.CustomValidator is { } own) return own;
        var log = NoLogger.Instance;
        return (setup.SuppressValidation, setup.ValidateCertificateHostname) switch
        {
            (true, false) => static (_, _, _, _, _) => true,
            (true, true) => CertificateValidation.ValidateHostname(null, log),
            (false, false) => CertificateValidation.ValidateChain(log),
            (false, true) => CertificateValidation.Combine(CertificateValidation.ValidateChain(log), CertificateValidation.ValidateHostname(null, log)),
        };
    }

    private static async Task<SslStream> Shake(
        NetworkStream connection, TimeSpan patience, Func<SslStream, CancellationToken, Task> authenticate)
    {
        var stream = new SslStream(connection);
        try
        {
            using var limit = new CancellationTokenSource(patience);
            await authenticate(stream, limit.Token).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}

/// <summary>The certificate that a system shows: that which its file or its application has at the time, so that one can be renewed while the system runs.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class TlsIdentity
{
    private readonly Lock _looking = new();
    private readonly RenewedFile<Shown>? _file;
    private readonly DotNettySslSetup? _setup;
    private volatile Shown? _ofSetup;

    private TlsIdentity(RenewedFile<Shown>? file, DotNettySslSetup? setup) => (_file, _setup) = (file, setup);

    /// <summary>That of a PKCS #12 file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="password">Its password.</param>
    /// <param name="keepsName">Whether others know this system by the certificate's first DNS name, so that another one must bear the same.</param>
    /// <exception cref="ConfigurationException">It cannot be used.</exception>
    public static TlsIdentity OfFile(string path, string password, bool keepsName = false)
    {
        RenewedFile<Shown>? file = null;
        file = RenewedFile<Shown>.Open(path, Read, out var fault);
        return file is null ? throw new ConfigurationException($"The certificate file {path} {fault}.") : new TlsIdentity(file, null);

        // An expired one may be what there is at the start; it never takes the place of another.
        Shown? Read(byte[] saved, out string error)
        {
            var before = file?.Now;
            if (CertificateFile.Read(saved, password, before is null ? null : DateTimeOffset.UtcNow, out error) is not { } read) return null;
            var shown = new Shown(read.Certificate, read.Signers);
            if (before is null || !keepsName || shown.Name == before.Name) return shown;
            error = $"bears \"{shown.Name}\" as its first DNS name and not \"{before.Name}\", by which the others know this system";
            return null;
        }
    }

    /// <summary>That of an application's setup, which may have a source that renews it.</summary>
    public static TlsIdentity Of(DotNettySslSetup setup) => new(null, setup);

    /// <summary>The certificate with those that signed it, and its first DNS name.</summary>
    public Shown Now()
    {
        if (_file is not null) return _file.Now;
        var (last, certificate) = (_ofSetup, _setup!.Certificate);
        return last is not null && ReferenceEquals(last.Certificate, certificate) ? last : _ofSetup = new Shown(certificate, []);
    }

    /// <summary>Looks whether the file has changed; null when there is nothing to tell.</summary>
    public CertificateRead? Check()
    {
        if (_file is null || !_looking.TryEnter()) return null;
        try
        {
            return _file.Check() is { } fault ? new CertificateRead(_file.Path, fault) : null;
        }
        finally
        {
            _looking.Exit();
        }
    }

    /// <summary>A certificate that is shown.</summary>
    /// <param name="certificate">The certificate, with its key.</param>
    /// <param name="signers">Those that signed it.</param>
    internal sealed class Shown(X509Certificate2 certificate, X509Certificate2Collection signers)
    {
        public X509Certificate2 Certificate { get; } = certificate;

        public SslStreamCertificateContext Context { get; } = SslStreamCertificateContext.Create(certificate, signers, offline: true);

        /// <summary>Its first DNS name.</summary>
        public string Name { get; } = certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false);
    }
}

/// <summary>The certificate file of <see cref="SocketTransport"/> has changed; published on its system's event stream.</summary>
/// <param name="File">The file.</param>
/// <param name="Fault">Why it cannot be used, a clause, and the one before goes on; "" when it is shown from now on.</param>
public sealed record CertificateRead(string File, string Fault);
