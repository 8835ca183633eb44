using System.Diagnostics;
using System.Net;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Dynamo.Http;

/// <summary>Where and how a node speaks HTTP.</summary>
public sealed record HttpOptions
{
    /// <summary>The largest <see cref="MaxValueBytes"/>: 16 MiB.</summary>
    public const int LargestMaxValueBytes = 16 << 20;

    /// <summary>The address to listen on: an IP address or a host name; 127.0.0.1 by default.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>The port, 0..65535; 0, the default, takes any free one.</summary>
    public int Port { get; init; }

    /// <summary>The largest value taken, in bytes, 1..16 MiB; 1 MiB by default.</summary>
    public int MaxValueBytes { get; init; } = 1 << 20;

    /// <summary>
    /// A token with every right. Where there is one, here or in <see cref="Tokens"/>, every request but /ping and the console's own files must
    /// bear one as <c>Authorization: Bearer</c>; null by default.
    /// </summary>
    public string? BearerToken { get; init; }

    /// <summary>More tokens, each with its right; none by default.</summary>
    public IReadOnlyList<AccessToken> Tokens { get; init; } = [];

    /// <summary>
    /// A PKCS #12 file with a certificate and its private key: then HTTPS is spoken, and nothing else; null, the default, speaks HTTP. A renewed
    /// one is shown within seconds.
    /// </summary>
    public string? Certificate { get; init; }

    /// <summary>The file's password; "" by default.</summary>
    public string CertificatePassword { get; init; } = "";

    /// <summary>
    /// Whether the Protocol Buffers port rejects every message until the client has sent StartTLS; false by default.
    /// Requires <see cref="Certificate"/>. It has no effect on the HTTP port.
    /// </summary>
    public bool RequireStartTls { get; init; }

    /// <summary>Requests served at once, 1..1,000,000; 1,024 by default. More are answered 503; /ping always passes.</summary>
    public int MaxConcurrentRequests { get; init; } = 1024;

    /// <summary>Where faults of the server itself are logged; nowhere by default.</summary>
    public ILogger Log { get; init; } = NullLogger.Instance;

    /// <summary>The clock behind the last-minute numbers of /stats, and behind how long protocol buffers wait for a client.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Where connections are taken in.</summary>
    internal ConnectionLimiter Connections { get; init; } = ConnectionLimiter.OfProcess;

    /// <summary>What to warn an operator of at the start: one sentence, "" when there is nothing.</summary>
    /// <remarks>Beyond this machine a token and TLS are both needed: without TLS whoever is on the way reads the token.</remarks>
    public string Warning => WarningFor(Host, AsksForToken, Certificate is not null);

    /// <summary>Everything that is wrong with the options, in one sentence; "" when they can be used.</summary>
    public string Check()
    {
        var errors = new List<string>();
        if (string.IsNullOrWhiteSpace(Host)) errors.Add("the host is empty");
        if (Port is < 0 or > 65535) errors.Add($"the port is {Port} and must be 0 to 65535");
        if (MaxValueBytes is < 1 or > LargestMaxValueBytes)
            errors.Add($"the largest value is {MaxValueBytes} bytes and must be 1 to {LargestMaxValueBytes}");
        if (MaxConcurrentRequests is < 1 or > 1_000_000)
            errors.Add($"the limit of concurrent requests is {MaxConcurrentRequests} and must be 1 to 1000000");
        if (BearerToken is not null && string.IsNullOrWhiteSpace(BearerToken)) errors.Add("the bearer token is empty");
        errors.AddRange(Tokens.Select(static token => token.Check()).Where(static wrong => wrong.Length > 0));
        if (Certificate is not null && string.IsNullOrWhiteSpace(Certificate)) errors.Add("the certificate's file is empty");
        return errors.Count == 0 ? "" : $"The HTTP settings cannot be used: {string.Join("; ", errors)}.";
    }

    /// <summary>Returns the host and port. The default of a record would print the token and the password.</summary>
    public override string ToString() => $"{nameof(HttpOptions)} {{ Host = {Host}, Port = {Port} }}";

    internal static string WarningFor(string host, bool hasToken, bool hasTls)
    {
        if (IsLoopback(host) || (hasToken && hasTls)) return "";
        return hasToken
            ? $"HTTP listens on {host} without TLS: tokens and data cross the network in plaintext."
            : $"HTTP listens on {host} without a bearer token{(hasTls ? "" : " and without TLS")}: "
                + "any client that reaches the port can read and write all data.";
    }

    internal bool AsksForToken => BearerToken is not null || Tokens.Count > 0;

    internal static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));
}

/// <summary>The HTTP server could not start; the message is one sentence that names the port.</summary>
public sealed class HttpStartException : Exception
{
    public HttpStartException(string message)
        : base(message)
    {
    }

    public HttpStartException(string message, Exception? inner)
        : base(message, inner)
    {
    }
}

/// <summary>Passes what the HTTP side logs, faults of its own and events that have a name, to the node's one log.</summary>
/// <param name="say">The node's log.</param>
public sealed class HttpLog(Action<NodeEvent> say) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    /// <summary>Logs an event: as it is where a node's log takes it, elsewhere as its sentence.</summary>
    internal static void Write(ILogger log, NodeEvent said) => log.Log(
        said.Level >= EventLevel.Warning ? LogLevel.Warning : LogLevel.Information, default, said, null, static (it, _) => it.Sentence);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (state is NodeEvent own) say(own);
        if (state is NodeEvent || !IsEnabled(logLevel)) return;
        var level = logLevel >= LogLevel.Error ? EventLevel.Error : EventLevel.Warning;
        if (eventId.Name is { } name)
        {
            say(new NodeEvent(level, name, "dynamo.http", formatter(state, exception)));
            return;
        }

        var fault = exception is null ? "" : $"{exception.GetType().Name}: {exception.Message}";
        say(new NodeEvent(level, EventNames.HttpFault, "dynamo.http", formatter(state, exception), ("fault", fault)));
    }
}

/// <summary>The server's activity of each HTTP request, below the one that its <c>traceparent</c> header names.</summary>
/// <remarks>
/// Kestrel stands here without the host that would make them. Names and tags are those of OpenTelemetry's conventions; the path is
/// told as its pattern, since the path itself holds the key.
/// </remarks>
internal static class HttpTraces
{
    private static readonly ActivitySource Source = new(NodeMeter.Name, Build.Version);

    /// <summary>Begins the activity and makes it the current one; null when nobody listens.</summary>
    public static Activity? Begin(HttpContext http)
    {
        if (!Source.HasListeners()) return null;
        DistributedContextPropagator.Current.ExtractTraceIdAndState(http.Request.Headers, Header, out var parent, out var state);
        ActivityContext.TryParse(parent, state, isRemote: true, out var context);
        var activity = Source.StartActivity(http.Request.Method, ActivityKind.Server, context);
        activity?.SetTag("http.request.method", http.Request.Method).SetTag("url.scheme", http.Request.Scheme);
        return activity;
    }

    /// <summary>The route is known now.</summary>
    public static void Name(Route route, string[] segments)
    {
        if (Activity.Current is not { Kind: ActivityKind.Server } activity || activity.Source != Source) return;
        var pattern = "/" + string.Join('/', segments.Select((segment, at) =>
            at > 0 && at == route.BucketAt ? "{bucket}" : at > 0 && at == route.KeyAt ? "{key}" : segment));
        activity.DisplayName = $"{activity.OperationName} {pattern}";
        activity.SetTag("http.route", pattern);
    }

    /// <summary>The request has been answered.</summary>
    public static void End(Activity? activity, HttpContext http)
    {
        if (activity is null) return;
        activity.SetTag("http.response.status_code", http.Response.StatusCode);
        if (http.Response.StatusCode >= 500) activity.SetStatus(ActivityStatusCode.Error);
        activity.Dispose();
    }

    private static void Header(object? carrier, string name, out string? value, out IEnumerable<string>? values)
    {
        values = null;
        value = ((IHeaderDictionary)carrier!)[name];
    }
}
