using System.Text;

namespace Dynamo.Chaos.Tables;

/// <summary>Builds DynamoDB calls without an SDK, for nodes without access keys.</summary>
internal static class RawRequest
{
    /// <summary>A signature that is not verified, but costs a node as much to receive as an SDK's.</summary>
    public static readonly string Authorization =
        "AWS4-HMAC-SHA256 Credential=tools/20260101/us-east-1/dynamodb/aws4_request, "
        + $"SignedHeaders=host;x-amz-date, Signature={new string('0', 64)}";

    /// <summary>Returns a call. A target without a prefix is one of DynamoDB's operations.</summary>
    public static HttpRequestMessage Call(Uri node, string target, string json) =>
        Call(node, target, Encoding.UTF8.GetBytes(json));

    /// <inheritdoc cref="Call(Uri, string, string)"/>
    public static HttpRequestMessage Call(Uri node, string target, byte[] json)
    {
        var content = new ByteArrayContent(json);
        content.Headers.TryAddWithoutValidation("Content-Type", "application/x-amz-json-1.0");
        var request = new HttpRequestMessage(HttpMethod.Post, node) { Content = content };
        request.Headers.Add("X-Amz-Target", target.Contains('.') ? target : $"DynamoDB_20120810.{target}");
        request.Headers.Add("X-Amz-Date", "20260101T000000Z");
        request.Headers.TryAddWithoutValidation("Authorization", Authorization);
        return request;
    }
}
