using System.Net;
using System.Net.Http.Headers;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos;

/// <summary>The result of a client's HTTP request, which a fault may have left without a response.</summary>
/// <param name="Status">The status code, or null without a response.</param>
/// <param name="Body">The response's body, or the error message without a response.</param>
internal sealed record HttpReply(HttpStatusCode? Status, string Body)
{
    private HttpResponseHeaders? _headers;
    private bool _wasSent = true;

    public bool IsSuccess => (int?)Status is >= 200 and < 300;

    /// <summary>A description of the failure, or null after a success.</summary>
    public string? Error => IsSuccess ? null : Status is null ? Body : $"{(int)Status} {Body.Trim()}";

    /// <summary>The outcome of an operation on consistent keys that a fault has failed; otherwise null.</summary>
    public RegisterOutcome? OutcomeOfFault => Status switch
    {
        null => _wasSent ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied,
        HttpStatusCode.ServiceUnavailable =>
            Header("X-Dynamo-Outcome") == "unknown" ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied,
        _ => null,
    };

    /// <summary>Sends a request once.</summary>
    public static async Task<HttpReply> Send(
        HttpClient http, HttpMethod method, string url, HttpContent? body = null,
        params IEnumerable<(string Name, string Value)> headers)
    {
        using var request = new HttpRequestMessage(method, url) { Content = body };
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        try
        {
            using var response = await http.SendAsync(request);
            return new(response.StatusCode, await response.Content.ReadAsStringAsync()) { _headers = response.Headers };
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException or IOException)
        {
            return new(null, error is TaskCanceledException ? "request timed out" : error.Message)
            {
                _wasSent = error is not HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError },
            };
        }
    }

    public string? Header(string name) => _headers?.TryGetValues(name, out var values) == true ? values.First() : null;
}
