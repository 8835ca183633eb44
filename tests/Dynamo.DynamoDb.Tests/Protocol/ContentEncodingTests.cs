using System.IO.Compression;
using System.Text;
using Dynamo.Http;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Compressed request bodies.</summary>
public sealed class ContentEncodingTests : SharedClusterTest
{
    private const string Body = """{"TableName":"absent"}""", Served = "Table: absent not found";

    [Theory]
    [InlineData("gzip")]
    [InlineData("identity, X-GZip")]
    public async Task A_gzip_body_is_served(string encoding)
    {
        Assert.Contains(Served, await Post(encoding, Compress(Body)));
        Assert.Contains(Served, await Post(encoding, [.. Compress(Body[..5]), .. Compress(Body[5..])]));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("UTF8")]
    [InlineData("amz-1.0")]
    public async Task A_plain_body_is_served_if_the_header_names_no_compression(string encoding) =>
        Assert.Contains(Served, await Post(encoding, Encoding.UTF8.GetBytes(Body)));

    [Fact]
    public async Task The_size_limit_applies_to_the_decompressed_body()
    {
        var largest = Compress(Body.PadRight(ApiDispatcher.MaxBodyBytes));

        Assert.Contains(Served, await Post("gzip", largest));
        Assert.Matches("^413 .*Request size exceeded", await Post("gzip", [.. largest, .. Compress(" ")]));
    }

    [Fact]
    public async Task A_truncated_or_altered_gzip_body_is_a_serialization_error()
    {
        var whole = Compress(Body);
        byte[][] bodies = [[], whole[..15], whole[..^8], whole[..^1], [.. whole[..^1], 1], [.. "{}"u8]];

        foreach (var body in bodies) Assert.Matches("^400 .*SerializationException.*gzip", await Post("gzip", body));
    }

    [Theory]
    [InlineData("br")]
    [InlineData("gzip, zstd")]
    [InlineData("gzip, gzip")]
    public async Task Another_encoding_is_rejected_by_name(string encoding) =>
        Assert.Matches($"^415 .*Content-Encoding {encoding} ", await Post(encoding, Compress(Body)));

    [Fact]
    public async Task The_signature_covers_the_compressed_bytes()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with
        {
            Nodes = 1,
            DynamoDbAccessKeys = [new("admin", Right.Administer) { Secret = "test" }],
        });
        var body = Compress(Body);
        using var request = SignedRequest.Create(
            new Uri(cluster.Embedded.DynamoDbUrl), TestCluster.TargetOf("DescribeTable"), body);
        request.Sign(body, "admin", "test", "us-east-1", DateTimeOffset.UtcNow);

        Assert.Contains(Served, await Send(request, "gzip"));
    }

    private static byte[] Compress(string text)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest))
            gzip.Write(Encoding.UTF8.GetBytes(text));
        return compressed.ToArray();
    }

    private static async Task<string> Send(HttpRequestMessage request, string encoding)
    {
        request.Content!.Headers.Add("Content-Encoding", encoding);
        using var response = await TestCluster.Http.SendAsync(request);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    private async Task<string> Post(string encoding, byte[] body)
    {
        using var request = TestCluster.Request(Cluster.Embedded.DynamoDbUrl, "DescribeTable", "");
        request.Content = new ByteArrayContent(body);
        return await Send(request, encoding);
    }
}
