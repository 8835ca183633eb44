using System.Globalization;
using System.Net;
using System.Text;

namespace Dynamo.Testing.Load;

/// <summary>Sends load to one node through the Riak-compatible HTTP API.</summary>
/// <param name="http">The HTTP client, whose timeout applies to every request.</param>
/// <param name="url">The node's URL, without a trailing slash.</param>
/// <param name="node">The node's zero-based index.</param>
/// <param name="query">The query string of every request, such as <c>?r=1</c>; empty for none.</param>
/// <param name="longValues">The maximum size in bytes to which one value in sixteen is zero-padded; 0 for no
/// padding.</param>
public sealed class HttpTarget(HttpClient http, string url, int? node, string query = "", int longValues = 0) : ILoadTarget
{
    /// <inheritdoc/>
    public int? Node => node;

    /// <inheritdoc/>
    public Task<LoadResponse> Get(string key) => Send(HttpMethod.Get, key, default);

    /// <inheritdoc/>
    public Task<LoadResponse> Put(string key, long value, ReadOnlyMemory<byte> context) =>
        Send(HttpMethod.Put, key, context, new StringContent(TextOf(value), Encoding.ASCII, "text/plain"));

    /// <inheritdoc/>
    public Task<LoadResponse> Delete(string key, ReadOnlyMemory<byte> context) => Send(HttpMethod.Delete, key, context);

    private string TextOf(long value) =>
        value.ToString(CultureInfo.InvariantCulture).PadLeft(value / 2 % 16 == 0 ? longValues >> (int)(value / 32 % 4) : 0, '0');

    private async Task<LoadResponse> Send(HttpMethod method, string key, ReadOnlyMemory<byte> context, HttpContent? content = null)
    {
        using var request = new HttpRequestMessage(method, $"{url}/buckets/{SharedLoadState.Bucket}/keys/{key}{query}") { Content = content };
        if (method == HttpMethod.Get) request.Headers.Accept.ParseAdd("multipart/mixed, */*;q=0.5");
        if (!context.IsEmpty) request.Headers.Add("X-Riak-Vclock", Convert.ToBase64String(context.Span));
        try
        {
            using var response = await http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            var token = response.Headers.TryGetValues("X-Riak-Vclock", out var values) ? Convert.FromBase64String(values.First()) : [];
            if (response.StatusCode == HttpStatusCode.NotFound && method != HttpMethod.Put)
                return new LoadResponse(true, null, token, [], Nothing: method == HttpMethod.Delete);
            if (response.StatusCode != HttpStatusCode.MultipleChoices && !response.IsSuccessStatusCode)
                return LoadResponse.Failed($"{(int)response.StatusCode} {body.Trim()}");
            return new LoadResponse(true, null, token, method == HttpMethod.Get ? [.. Numbers(body)] : []);
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException)
        {
            return LoadResponse.Failed(fault is TaskCanceledException ? "request timed out" : fault.Message);
        }
    }

    // Every value is a number, so in a multipart response the bodies are the purely numeric lines.
    private static IEnumerable<long> Numbers(string body)
    {
        foreach (var line in body.Split('\n'))
            if (long.TryParse(line.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var number)) yield return number;
    }
}
