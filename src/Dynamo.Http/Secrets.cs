using System.Collections.Immutable;
using System.Globalization;
using System.Net;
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

/// <summary>The tokens that a server takes and the certificate that it shows, as their files have them now.</summary>
internal sealed class Secrets : IDisposable
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);
    private readonly Lock _looking = new();
    private readonly INodePort _node;
    private readonly ILogger _log;
    private readonly string _server;
    private readonly ImmutableArray<Grant> _fixed;
    private readonly List<RenewedFile<Grant[]>> _files = [];
    private readonly RenewedFile<Shown>? _certificate;
    private readonly ITimer? _timer;
    private Grant[] _grants = [];

    /// <summary>Reads them.</summary>
    /// <param name="node">The node that is served.</param>
    /// <param name="options">Which they are.</param>
    /// <param name="server">Who uses them, as the log is to call it.</param>
    /// <exception cref="HttpStartException">A file cannot be used.</exception>
    public Secrets(INodePort node, HttpOptions options, string server)
    {
        (_node, _log, _server) = (node, options.Log, server);
        AsksForToken = options.AsksForToken;
        _fixed = [
            .. options.BearerToken is { } one ? [Grant.Of("", Right.Administer, one)] : Array.Empty<Grant>(),
            .. options.Tokens.Where(static t => t.File.Length == 0).Select(static t => Grant.Of(t.Name, t.May, t.Token))];
        foreach (var token in options.Tokens.Where(static t => t.File.Length > 0))
            _files.Add(Open(
                token.File, (byte[] saved, out string error) => GrantsOf(token, saved, out error), $"Cannot listen on port {options.Port}: the token file"));
        Gather();
        if (options.Certificate is { } file)
            _certificate = Open(
                file, (byte[] saved, out string error) => Shown.Read(saved, options, out error), $"Cannot serve HTTPS on port {options.Port}: the certificate");
        if (_files.Count > 0 || _certificate is not null) _timer = options.Time.CreateTimer(_ => CheckFiles(), null, CheckEvery, CheckEvery);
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

    private static Grant[]? GrantsOf(AccessToken token, byte[] saved, out string error) =>
        SecretLines.Tokens(saved, out error)?.Select(line => Grant.Of(token.Name, token.May, line)).ToArray();

    private void Gather() => Volatile.Write(ref _grants, [.. _fixed, .. _files.SelectMany(static file => file.Now)]);

    // A disk that keeps one look waiting does not make the next ones wait too.
    private void CheckFiles()
    {
        if (!_looking.TryEnter()) return;
        try
        {
            foreach (var file in _files)
            {
                var said = file.Check();
                if (said is "") Gather();
                LogChange(said, file.Path, () => $"takes {(file.Now.Length == 1 ? "the token" : $"the {file.Now.Length} tokens")} of {file.Path}");
            }

            if (_certificate is { } certificate)
                LogChange(certificate.Check(), certificate.Path, () => $"shows the certificate of {certificate.Path}, good until {certificate.Now.Until}");
        }
        finally
        {
            _looking.Exit();
        }
    }

    private void LogChange(string? why, string file, Func<string> taken)
    {
        if (why is null) return;
        var said = why.Length == 0
            ? new NodeEvent(EventLevel.Info, EventNames.SecretTaken, "dynamo.http", $"{_server} {taken()}.", ("node", _node.Self), ("file", file))
            : new NodeEvent(
                EventLevel.Warning, EventNames.SecretRefused, "dynamo.http",
                $"{_server} goes on with what {file} held before: it {why}.", ("node", _node.Self), ("file", file));
        HttpLog.Write(_log, said);
    }

    /// <summary>A certificate that is shown.</summary>
    private sealed record Shown(SslStreamCertificateContext Context, string Until)
    {
        public static Shown? Read(byte[] saved, HttpOptions options, out string error)
        {
            if (CertificateFile.Read(saved, options.CertificatePassword, options.Time.GetUtcNow(), out error) is not { } file) return null;
            var until = file.Certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
            // Whoever is in the middle of a handshake may use the one before: none is disposed.
            return new Shown(SslStreamCertificateContext.Create(file.Certificate, file.Signers, offline: true), until);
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

    /// <summary>A file with tokens, one a line, which is read again when it changes; "" for none.</summary>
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

/// <summary>Keeps pages of other sites, opened in a browser on a machine that reaches the node, from using it.</summary>
/// <remarks>
/// A browser lets any page send a POST anywhere, and says in Origin who it is. A program sends no Origin, and nothing changes
/// for it. Against DNS rebinding, where a foreign name is made to lead to 127.0.0.1 and so becomes its own origin: a node
/// that is reached over loopback and asks for no token answers browsers only under addresses and names of this machine. Every browser
/// sends Accept-Language, and no script can keep it from that; a program that sends neither it nor Origin may use any name.
/// </remarks>
internal static class SameOrigin
{
    /// <summary>Why a request is refused, one sentence; "" when it is not.</summary>
    /// <param name="request">The request.</param>
    /// <param name="options">What the server was told about itself.</param>
    public static string Check(HttpRequest request, HttpOptions options)
    {
        if (IsForeignName(request, options))
            return "This node is reached over loopback without a token and so answers a browser only under an IP address or localhost; "
                + "a proxy in front of it can send that as the Host header, or a bearer token be set.";
        if (request.Method is "GET" or "HEAD") return "";
        var origin = request.Headers.Origin;
        return origin.Count == 0 || (SingleHeaders.One(origin) is { } one && IsSame(one, request.Host.Value ?? ""))
            ? ""
            : "A page of another site may not change anything here: the Origin header names another host than the Host header.";
    }

    // The scheme is left out, because a proxy that ends TLS in front of the node changes it and nothing else.
    private static bool IsSame(string origin, string host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var from)
        && from.Scheme is "http" or "https"
        && host.Length > 0
        && Uri.TryCreate($"{from.Scheme}://{host}", UriKind.Absolute, out var here)
        && from.Port == here.Port
        && from.IdnHost.Equals(here.IdnHost, StringComparison.OrdinalIgnoreCase);

    private static bool IsForeignName(HttpRequest request, HttpOptions options)
    {
        if (options.AsksForToken || !request.Host.HasValue) return false;
        if (request.Headers.AcceptLanguage.Count + request.Headers.Origin.Count == 0) return false;
        if (request.HttpContext.Connection.LocalIpAddress is not { } reached || !IPAddress.IsLoopback(reached)) return false;
        var name = request.Host.Host;
        return !IPAddress.TryParse(name.Trim('[', ']'), out _)
            && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            && !name.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            && !name.Equals(options.Host, StringComparison.OrdinalIgnoreCase)
            && !name.Equals(Environment.MachineName, StringComparison.OrdinalIgnoreCase);
    }
}
