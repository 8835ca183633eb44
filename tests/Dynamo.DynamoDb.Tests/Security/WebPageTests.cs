using System.Net;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Without access keys, programs may call the API, but web pages may not.</summary>
public sealed class WebPageTests : SharedClusterTest
{
    [Theory]
    [InlineData(null, "Origin", "https://shop.example", false)]
    [InlineData(null, "Origin", "null", false)]
    [InlineData("rebound.example", "Origin", "http://rebound.example", false)]
    [InlineData("rebound.example", "Accept-Language", "en", false)]
    [InlineData("dynamodb.internal", "User-Agent", "Boto3", true)]
    [InlineData("localhost", "Accept-Language", "*", true)]
    public async Task Only_browsers_are_rejected(string? host, string header, string value, bool isAccepted)
    {
        using var request = TestCluster.Request(Cluster.Embedded.DynamoDbUrl, "DescribeLimits", "{}");
        request.Headers.Host = host;
        request.Headers.Add(header, value);

        using var response = await TestCluster.Http.SendAsync(request);

        Assert.Contains(
            isAccepted ? "TableMaxReadCapacityUnits" : "#AccessDeniedException",
            await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_CORS_preflight_allows_nothing()
    {
        using var request = new HttpRequestMessage(HttpMethod.Options, Cluster.Embedded.DynamoDbUrl)
        {
            Headers = { { "Origin", "https://shop.example" }, { "Access-Control-Request-Method", "POST" } },
        };

        using var response = await TestCluster.Http.SendAsync(request);

        Assert.Equal(HttpStatusCode.MethodNotAllowed, response.StatusCode);
        Assert.False(response.Headers.Contains("Access-Control-Allow-Origin"));
    }
}
