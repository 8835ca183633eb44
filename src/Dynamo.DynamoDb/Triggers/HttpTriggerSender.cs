using System.Globalization;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Text;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Calls the handlers that the node's current configuration allows. It is thread-safe.</summary>
internal sealed class HttpTriggerSender(HttpOptions options) : ITriggerSender, IDisposable
{
    // A reload replaces the targets, so that no connection outlives the CAs that verified it.
    private readonly ConditionalWeakTable<TriggerTarget, HttpMessageInvoker> _clients = [];

    public string? WhyForbidden(Uri url) => Check(url).Error;

    public async Task<HandlerResponse> Post(
        Uri url, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancel)
    {
        var (target, forbidden) = Check(url);
        if (target is null) throw new IOException(forbidden);
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new ReadOnlyMemoryContent(body) };
        request.Content.Headers.ContentType = new("application/json");
        request.Headers.Add("User-Agent", TriggerCalls.UserAgent);
        if (target.Token is { } token) request.Headers.TryAddWithoutValidation("Authorization", $"Bearer {token()}");
        using var expiry = new CancellationTokenSource(timeout, options.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(expiry.Token, cancel);
        try
        {
            using var response = await _clients.GetValue(target, NewClient).SendAsync(request, stop.Token);
            var text = response.IsSuccessStatusCode ? await Read(response.Content, stop.Token) : "";
            return new((int)response.StatusCode, text, response.Headers.Contains("X-Amz-Function-Error"))
            {
                RetryAfter = RetryAfter(response.Headers),
            };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new TimeoutException();
        }
        catch (HttpRequestException error)
        {
            var cause = error.GetBaseException().Message.TrimEnd('.');
            throw error.HttpRequestError switch
            {
                HttpRequestError.SecureConnectionError => new IOException(
                    $"TLS with {url} has failed: {cause}. Check that it serves HTTPS, that its certificate has this "
                    + $"host name, and the ca-file in {TriggerTarget.Setting}."),
                HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError =>
                    new IOException($"{url} cannot be reached: {cause}."),

                // The message of any other error can quote the response.
                _ => new EndOfStreamException(
                    $"{url} has closed the connection, or has sent an invalid HTTP response."),
            };
        }
    }

    public void Dispose()
    {
        foreach (var (_, client) in _clients) client.Dispose();
    }

    private static HttpMessageInvoker NewClient(TriggerTarget target) => new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        UseCookies = false,
        MaxResponseDrainSize = 0,

        // Node.js closes a connection after five idle seconds, which could fail a call.
        PooledConnectionIdleTimeout = TimeSpan.FromSeconds(3),
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        SslOptions = new()
        {
            CertificateChainPolicy = TrustedAuthorities.PolicyOf(target.Authorities),
            AllowTlsResume = false,
        },
    });

    private static async Task<string?> Read(HttpContent content, CancellationToken cancel)
    {
        try
        {
            await content.LoadIntoBufferAsync(HandlerResponse.MaxBytes, cancel);
            return Encoding.UTF8.GetString(await content.ReadAsByteArrayAsync(cancel));
        }
        catch (HttpRequestException error) when (error.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            return null;
        }
    }

    // The typed header rejects fractions and large numbers. A date is by the handler's clock.
    private TimeSpan RetryAfter(HttpResponseHeaders headers) =>
        headers.NonValidated.TryGetValues("Retry-After", out var values) && decimal.TryParse(
            values.First(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            ? TimeSpan.FromSeconds((double)Math.Min(seconds, int.MaxValue))
            : (headers.RetryAfter?.Date - (headers.Date ?? options.Time.GetUtcNow())).GetValueOrDefault();

    private (TriggerTarget? Target, string? Error) Check(Uri url) =>
        options.IsNodePort(url) ? (null, $"{url} is a node's own port. Use the URL of your handler.")
        : TriggerTarget.Find(options.TriggerTargets(), url) is { } target ? (target, null)
        : (null, $"{url} is not allowed. Add it to {TriggerTarget.Setting} on every node, and run 'dynamo reload'.");
}
