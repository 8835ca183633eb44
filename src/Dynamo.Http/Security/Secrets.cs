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
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private readonly Lock _polling = new();
    private readonly INodePort _node;
    private readonly ILogger _log;
    private readonly string _server;
    private readonly ImmutableArray<Grant> _fixed;
    private readonly List<(AccessToken Token, ReloadableFile<TokenFile> File)> _files = [];
    private readonly ReloadableFile<ServerCertificate>? _certificate;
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
        RequiresToken = options.RequiresToken;
        _fixed = [
            .. options.BearerToken is { } one ? [Grant.Of("", Right.Administer, one)] : Array.Empty<Grant>(),
            .. options.Tokens.Where(static t => t.File.Length == 0).Select(static t => Grant.Of(t.Name, t.May, t.Token))];
        foreach (var token in options.Tokens.Where(static t => t.File.Length > 0))
        {
            var file = Open<TokenFile>(token.File, TokenFile.Parse, $"Cannot listen on port {options.Port}: the token file");
            _files.Add((token, file));
            LogWarnings(file);
        }

        RebuildGrants();
        if (options.Certificate is { } path)
        {
            _certificate = Open(
                path, (byte[] saved, out string error) => ServerCertificate.Read(saved, options, out error),
                $"Cannot serve HTTPS on port {options.Port}: the certificate");
            node.ReportCertificate(_certificate.Current.Expiry);
        }

        if (_files.Count > 0 || _certificate is not null)
            _timer = options.Time.CreateTimer(_ => CheckFiles(), null, PollInterval, PollInterval);
    }

    /// <summary>Whether clients must present a token.</summary>
    public bool RequiresToken { get; }

    /// <summary>New TLS options for one connection, or null if TLS is not configured.</summary>
    public SslServerAuthenticationOptions? Tls => _certificate is not { Current: var current } ? null : new()
    {
        ServerCertificateContext = current.Context,
        // Never negotiate anything older than TLS 1.2, whatever the system allows.
        EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
    };

    /// <summary>Returns the grant for a token hash (<see cref="Grant.HashOf"/>), or null if it is unknown.</summary>
    /// <remarks>Compares against every token in constant time. If several match, the highest permission wins.</remarks>
    public Grant? Find(ReadOnlySpan<byte> hash)
    {
        if (!RequiresToken) return Grant.Unrestricted;
        Grant? found = null;
        foreach (var grant in Volatile.Read(ref _grants))
            if (CryptographicOperations.FixedTimeEquals(hash, grant.Hash) && !(found?.Permission >= grant.Permission)) found = grant;
        return found;
    }

    public void Dispose() => _timer?.Dispose();

    private static ReloadableFile<T> Open<T>(string file, FileReader<T> read, string errorPrefix)
        where T : class =>
        ReloadableFile<T>.Open(file, read, out var error) ?? throw new HttpStartException($"{errorPrefix} {file} {error}.");

    private void RebuildGrants() => Volatile.Write(ref _grants, [
        .. _fixed,
        .. _files.SelectMany(static f => f.File.Current.Tokens.Select(token => Grant.Of(f.Token.Name, f.Token.May, token)))]);

    // Polls do not queue up behind one that a slow disk blocks.
    private void CheckFiles()
    {
        if (!_polling.TryEnter()) return;
        try
        {
            foreach (var (_, file) in _files)
            {
                if (file.Check() is not { } error) continue;
                if (error.Length == 0) RebuildGrants();
                LogChange(error, file.Path, $"{file.Current} from {file.Path}");
                if (error.Length == 0) LogWarnings(file);
            }

            if (_certificate is null) return;
            var certificateError = _certificate.Check();
            var expiry = _certificate.Current.Expiry;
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

    private void LogWarnings(ReloadableFile<TokenFile> file)
    {
        foreach (var warning in file.Current.Warnings(file.Path))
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

/// <summary>A permission level. Each level includes the ones before it.</summary>
public enum Right
{
    /// <summary>No token required: health probes and the console's files.</summary>
    None,

    /// <summary>Read keys, listings, properties, metrics and cluster state.</summary>
    Read,

    /// <summary>Also modify values, counters, sets and maps.</summary>
    Write,

    /// <summary>Also manage membership, repairs, backups, settings, bucket types and properties.</summary>
    Administer,
}

/// <summary>A client token, or a file of tokens, with its permission level.</summary>
/// <param name="Name">A label for messages. It need not be unique.</param>
/// <param name="May">The permission level, at least <see cref="Right.Read"/>.</param>
public sealed record AccessToken(string Name, Right May)
{
    /// <summary>The token; "" when it is in <see cref="File"/>.</summary>
    public string Token { get; init; } = "";

    /// <summary>A file with one token per line and <c>#</c> comments, reloaded on change; "" for none.</summary>
    public string File { get; init; } = "";

    /// <summary>Returns the name and permission level, never the token.</summary>
    public override string ToString() => $"{Name} may {May}";

    /// <summary>Returns a validation error as a lowercase clause, or "".</summary>
    internal string Check() =>
        May is < Right.Read or > Right.Administer ? $"the token {Name} has no valid permission"
        : string.IsNullOrWhiteSpace(Token) == (File.Length == 0) ? $"the token {Name} must have either a value or a file"
        : "";
}

/// <summary>Authenticates requests by <c>Bearer</c> token or <c>Basic</c> password. The user name is ignored.</summary>
internal static class TokenAuthentication
{
    private static readonly StringValues Bearer = "Bearer";
    private static readonly StringValues BearerOrBasic = new(["Bearer", "Basic realm=\"Dynamo\", charset=\"UTF-8\""]);

    /// <summary>Returns the request's grant, or null if its token is missing or unknown.</summary>
    public static Grant? Authenticate(HttpRequest request, Secrets secrets) =>
        !secrets.RequiresToken ? Grant.Unrestricted
        : ExtractToken(request.Headers.Authorization.ToString()) is { } presented ? secrets.Find(Grant.HashOf(presented)) : null;

    /// <summary>Responds with a 401 challenge.</summary>
    /// <remarks>
    /// Browsers, recognised by Accept-Language, are not offered Basic: it would open their login dialog instead of the
    /// console's token prompt.
    /// </remarks>
    public static Task Challenge(HttpContext http)
    {
        http.Response.Headers.WWWAuthenticate =
            http.Request.Headers.AcceptLanguage.Count > 0 ? Bearer : BearerOrBasic;
        return HttpResponses.Text(http, 401, ExtractToken(http.Request.Headers.Authorization.ToString()) is null
            ? "This node requires a bearer token in the Authorization header; with Basic authentication, send it as the password."
            : "The bearer token is not valid on this node.");
    }

    // Returns the raw token bytes, or null if the header has no supported credentials.
    private static byte[]? ExtractToken(string header)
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

/// <summary>The permission granted to a token's holder.</summary>
/// <param name="Name">The token's label, or "".</param>
/// <param name="Permission">The permission level.</param>
/// <param name="Hash">The token's hash.</param>
internal sealed record Grant(string Name, Right Permission, byte[] Hash)
{
    /// <summary>The grant for all clients when authentication is disabled.</summary>
    public static Grant Unrestricted { get; } = new("", Right.Administer, []);

    /// <summary>The grant for unauthenticated clients.</summary>
    public static Grant Anonymous { get; } = new("", Right.None, []);

    /// <summary>The grant for loading the console page, which holds no data.</summary>
    public static Grant ConsolePage { get; } = new("", Right.Read, []);

    public static Grant Of(string name, Right may, string token) => new(name, may, HashOf(Encoding.UTF8.GetBytes(token)));

    /// <summary>Hashes a token, so that comparison time reveals neither its length nor a matching prefix.</summary>
    public static byte[] HashOf(ReadOnlySpan<byte> token) => SHA256.HashData(token);

    /// <summary>Returns an error message if the grant lacks the permission, or "".</summary>
    public string Authorize(Right needed) =>
        needed <= Permission ? "" : $"The token \"{Name}\" has {Word(Permission)} permission; this request requires {Word(needed)} permission.";

    private static string Word(Right right) => right.ToString().ToLowerInvariant();
}
