using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>Builds the requests that a node or the command sends to a DynamoDB endpoint.</summary>
internal static class SignedRequest
{
    private const string Algorithm = "AWS4-HMAC-SHA256";

    /// <summary>Returns a call without a signature.</summary>
    public static HttpRequestMessage Create(Uri endpoint, string target, byte[] body) => new(HttpMethod.Post, endpoint)
    {
        Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/x-amz-json-1.0") } },
        Headers = { { "X-Amz-Target", target } },
    };

    /// <summary>Signs a call to the root path, and all of its headers, with AWS Signature Version 4.</summary>
    public static void Sign(
        this HttpRequestMessage request, byte[] body, string keyId, string secret, string region, DateTimeOffset now)
    {
        var time = now.UtcDateTime.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        var scope = $"{time[..8]}/{region}/dynamodb/aws4_request";
        request.Headers.Add("X-Amz-Date", time);
        var headers = request.Headers
            .Select(static header => (Name: header.Key.ToLowerInvariant(), Value: header.Value.First()))
            .Append((Name: "host", Value: request.RequestUri!.Authority))
            .OrderBy(static header => header.Name, StringComparer.Ordinal).ToList();
        var names = string.Join(';', headers.Select(static header => header.Name));
        var lines = string.Concat(headers.Select(static header => $"{header.Name}:{header.Value}\n"));
        var canonical = $"POST\n/\n\n{lines}\n{names}\n{Hash(body)}";
        var text = $"{Algorithm}\n{time}\n{scope}\n{Hash(Encoding.UTF8.GetBytes(canonical))}";
        var signature = scope.Split('/').Append(text).Aggregate(
            Encoding.UTF8.GetBytes($"AWS4{secret}"),
            static (key, part) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(part)));
        request.Headers.TryAddWithoutValidation(
            "Authorization",
            $"{Algorithm} Credential={Uri.EscapeDataString(keyId)}/{scope}, SignedHeaders={names}, "
            + $"Signature={Convert.ToHexStringLower(signature)}");
    }

    private static string Hash(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));
}
