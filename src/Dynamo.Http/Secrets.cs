using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Dynamo.Platform;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Dynamo.Http;

/// <summary>A server's tokens and TLS certificate, reloaded when their files change.</summary>
internal sealed class Secrets : IDisposable
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);
    private readonly Lock _polling = new();
    private readonly INodePort _node;
    private readonly ILogger _log;
    private readonly string _server;
    private readonly ImmutableArray<Grant> _fixed;
    private readonly List<(AccessToken Token, RenewedFile<TokenFile> File)> _files = [];
    private readonly RenewedFile<ServerCertificate>? _certificate;
    private readonly ITimer? _timer;
    private Grant[] _grants = [];

    /// <summary>Loads the tokens and the certificate.</summary>
    /// <param name="node">The node that the server belongs to.</param>
    /// <param name="options">The server's settings.</param>
    /// <param name="server">The server's name in log messages.</param>
    /// <exception cref="HttpStartException">A file is unreadable or invalid.</exception>
    public Secrets(INodePort node, HttpOptions options, string server)
    {
        (_node, _log, _server) = (node, options.Log, server);
        AsksForToken = options.AsksForToken;
        _fixed = [
            .. options.BearerToken is { } one ? [Grant.Of("", Right.Administer, one)] : Array.Empty<Grant>(),
            .. options.Tokens.Where(static t => t.File.Length == 0).Select(static t => Grant.Of(t.Name, t.May, t.Token))];
        foreach (var token in options.Tokens.Where(static t => t.File.Length > 0))
        {
            var file = Open<TokenFile>(token.File, TokenFile.Parse, $"Cannot listen on port {options.Port}: the token file");
            _files.Add((token, file));
            LogWarnings(file);
        }

        Gather();
        if (options.Certificate is { } path)
        {
            _certificate = Open(
                path, (byte[] saved, out string error) => ServerCertificate.Read(saved, options, out error),
                $"Cannot serve HTTPS on port {options.Port}: the certificate");
            node.ReportCertificate(_certificate.Now.Expiry);
        }

        if (_files.Count > 0 || _certificate is not null)
            _timer = options.Time.CreateTimer(_ => CheckFiles(), null, CheckEvery, CheckEvery);
    }

    /// <summary>Whether anybody must show a token.</summary>
    public bool AsksForToken { get; }

    /// <summary>How TLS is begun; null where there is none. Each connection has its own.</summary>
    public SslServerAuthenticationOptions? Tls => _certificate is not { Now: var shown } ? null : new()
    {
        ServerCertificateContext = shown.Context,
        // The system chooses the versions of TLS; every one that is older than 1.2 is refused whatever it chooses.
        EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
    };

    /// <summary>What a token lets its holder do; null when nobody knows it.</summary>
    /// <param name="hash"><see cref="Grant.HashOf"/> of the token.</param>
    /// <remarks>All are compared, each in the time that it always takes. Of several with the same token the most counts.</remarks>
    public Grant? Find(ReadOnlySpan<byte> hash)
    {
        if (!AsksForToken) return Grant.Everything;
        Grant? found = null;
        foreach (var grant in Volatile.Read(ref _grants))
            if (CryptographicOperations.FixedTimeEquals(hash, grant.Hash) && !(found?.May >= grant.May)) found = grant;
        return found;
    }

    public void Dispose() => _timer?.Dispose();

    private static RenewedFile<T> Open<T>(string file, FileReader<T> read, string otherwise)
        where T : class =>
        RenewedFile<T>.Open(file, read, out var error) ?? throw new HttpStartException($"{otherwise} {file} {error}.");

    private void Gather() => Volatile.Write(ref _grants, [
        .. _fixed,
        .. _files.SelectMany(static f => f.File.Now.Tokens.Select(token => Grant.Of(f.Token.Name, f.Token.May, token)))]);

    // Polls do not queue up behind one that a slow disk blocks.
    private void CheckFiles()
    {
        if (!_polling.TryEnter()) return;
        try
        {
            foreach (var (_, file) in _files)
            {
                if (file.Check() is not { } error) continue;
                if (error.Length == 0) Gather();
                LogChange(error, file.Path, $"{file.Now} from {file.Path}");
                if (error.Length == 0) LogWarnings(file);
            }

            if (_certificate is null) return;
            var certificateError = _certificate.Check();
            var expiry = _certificate.Now.Expiry;
            // Reported on every poll: a node that restarts behind a running server starts with empty telemetry.
            _node.ReportCertificate(expiry);
            if (certificateError is not null)
                LogChange(
                    certificateError, _certificate.Path,
                    $"the certificate from {_certificate.Path}, valid until {expiry.NotAfter:yyyy-MM-dd}");
        }
        finally
        {
            _polling.Exit();
        }
    }

    private void LogChange(string error, string file, string loaded)
    {
        if (error.Length == 0) Log(EventLevel.Info, EventNames.SecretTaken, file, $"{_server} loaded {loaded}.");
        else
            Log(
                EventLevel.Warning, EventNames.SecretRefused, file,
                $"{_server} keeps using the previous content of {file}: the file {error}.");
    }

    private void LogWarnings(RenewedFile<TokenFile> file)
    {
        foreach (var warning in file.Now.Warnings(file.Path))
            Log(EventLevel.Warning, EventNames.TokenFileWarning, file.Path, warning);
    }

    private void Log(EventLevel level, string name, string file, string message) =>
        HttpLog.Write(_log, new NodeEvent(level, name, "dynamo.http", message, ("node", _node.Self), ("file", file)));

    private sealed record ServerCertificate(SslStreamCertificateContext Context, CertificateExpiry Expiry)
    {
        public static ServerCertificate? Read(byte[] saved, HttpOptions options, out string error)
        {
            // Never disposed: a handshake in progress may still use a certificate that has been replaced.
            var file = CertificateFile.Read(saved, options.CertificatePassword, options.Time.GetUtcNow(), out error);
            return file is null ? null : new ServerCertificate(
                SslStreamCertificateContext.Create(file.Certificate, file.Signers, offline: true),
                CertificateExpiry.Of(CertificateExpiry.Http, file.Certificate, file.Signers));
        }
    }
}

/// <summary>What somebody may do; each right includes those before it.</summary>
public enum Right
{
    /// <summary>What needs no token: probes, and the console's own files.</summary>
    None,

    /// <summary>Keys, lists, properties, figures and the state of the cluster.</summary>
    Read,

    /// <summary>Values, counters, sets and maps are changed as well.</summary>
    Write,

    /// <summary>Everything: members, repairs, backups, settings, bucket types and properties too.</summary>
    Administer,
}

/// <summary>Tokens that clients show, and what those may who do.</summary>
/// <param name="Name">Whose they are, for people; it need not differ from others.</param>
/// <param name="May">What they may, <see cref="Right.Read"/> at least.</param>
public sealed record AccessToken(string Name, Right May)
{
    /// <summary>The token; "" when it is in <see cref="File"/>.</summary>
    public string Token { get; init; } = "";

    /// <summary>A file with one token per line and <c>#</c> comments, reloaded on change; "" for none.</summary>
    public string File { get; init; } = "";

    /// <summary>Everything but the token.</summary>
    public override string ToString() => $"{Name} may {May}";

    /// <summary>What is wrong, a clause; "" when it can be used.</summary>
    internal string Check() =>
        May is < Right.Read or > Right.Administer ? $"the token {Name} has no right"
        : string.IsNullOrWhiteSpace(Token) == (File.Length == 0) ? $"the token {Name} must have either a text or a file"
        : "";
}

/// <summary>The token that a request bears: as <c>Bearer</c>, or as the password of a <c>Basic</c> login, whoever the user.</summary>
internal static class Login
{
    private static readonly StringValues Bearer = "Bearer";
    private static readonly StringValues BearerOrBasic = new(["Bearer", "Basic realm=\"Dynamo\", charset=\"UTF-8\""]);

    /// <summary>What a request may; null when it must show a token first, or another one.</summary>
    public static Grant? Of(HttpRequest request, Secrets secrets) =>
        !secrets.AsksForToken ? Grant.Everything
        : Given(request.Headers.Authorization.ToString()) is { } given ? secrets.Find(Grant.HashOf(given)) : null;

    /// <summary>Says what is asked for.</summary>
    /// <remarks>
    /// A browser that is offered Basic asks for a name and a password in a window of its own; the console asks better. Every browser sends
    /// Accept-Language.
    /// </remarks>
    public static Task Ask(HttpContext http)
    {
        http.Response.Headers.WWWAuthenticate =
            http.Request.Headers.AcceptLanguage.Count > 0 ? Bearer : BearerOrBasic;
        return Answer.Text(http, 401, Given(http.Request.Headers.Authorization.ToString()) is null
            ? "This node asks for a bearer token in the Authorization header; clients that log in with Basic give it as the password."
            : "This node does not know that bearer token.");
    }

    // The bytes as they came; null when there is no such login.
    private static byte[]? Given(string header)
    {
        const string bearer = "Bearer ", basic = "Basic ";
        if (header.StartsWith(bearer, StringComparison.OrdinalIgnoreCase)) return Encoding.Latin1.GetBytes(header[bearer.Length..].Trim());
        if (!header.StartsWith(basic, StringComparison.OrdinalIgnoreCase)) return null;
        var login = new byte[header.Length];
        if (!Convert.TryFromBase64String(header[basic.Length..].Trim(), login, out var length)) return null;
        var colon = login.AsSpan(0, length).IndexOf((byte)':');
        return colon < 0 ? null : login[(colon + 1)..length];
    }
}

/// <summary>What a token lets its holder do.</summary>
/// <param name="Name">Whose token it is; "" for nobody's.</param>
/// <param name="May">What its holder may.</param>
/// <param name="Hash">The token's, by which it is known.</param>
internal sealed record Grant(string Name, Right May, byte[] Hash)
{
    /// <summary>That of everybody where no token is asked for.</summary>
    public static Grant Everything { get; } = new("", Right.Administer, []);

    /// <summary>That of who has shown no token.</summary>
    public static Grant Nothing { get; } = new("", Right.None, []);

    /// <summary>That of who asks for the console's page, which holds no data.</summary>
    public static Grant Page { get; } = new("", Right.Read, []);

    /// <summary>The grant of a token.</summary>
    public static Grant Of(string name, Right may, string token) => new(name, may, HashOf(Encoding.UTF8.GetBytes(token)));

    /// <summary>What a token is compared by: neither its length nor a common beginning shows in the time that takes.</summary>
    public static byte[] HashOf(ReadOnlySpan<byte> token) => SHA256.HashData(token);

    /// <summary>Why its holder is refused what needs a right; "" when he is not.</summary>
    public string Refuse(Right needed) =>
        needed <= May ? "" : $"The token \"{Name}\" may {Word(May)}; this needs one that may {Word(needed)}.";

    private static string Word(Right right) => right.ToString().ToLowerInvariant();
}
