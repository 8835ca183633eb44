using System.Text.Json.Nodes;

namespace Dynamo.Node.Tests;

/// <summary>Vector searches with actors, scan threads and SQLite.</summary>
[Trait("Speed", "Slow")]
public sealed class VectorSearchTests
{
    [Theory]
    [InlineData("auto")]
    [InlineData("0")]
    public async Task Each_search_finds_the_latest_write_and_a_full_cache_is_reported(string cache)
    {
        await using var node = await TableNode.Start($"dynamo.storage.vector-cache={cache}");
        await node.CreateTable("points", """
            "VectorIndexes": [{ "IndexName": "nearest", "VectorAttribute": { "AttributeName": "e" }, "Dimensions": 4096,
              "DistanceFunction": "EUCLIDEAN", "Projection": { "ProjectionType": "ALL" } }],
            """);
        for (var i = 0; i < 3; i++)
        {
            var vector = $"[{string.Join(',', Enumerable.Repeat($$"""{"N":"{{i}}"}""", 4096))}]";
            await node.Call("PutItem", $$"""
                { "TableName": "points", "Item": { "pk": { "S": "k{{i}}" }, "e": { "L": {{vector}} } } }
                """);
            Assert.Contains($"\"k{i}\"", await node.Call("SearchVectors", $$"""
                { "TableName": "points", "IndexName": "nearest", "TopK": 1, "SearchVector": {{vector}} }
                """));
        }

        var isFull = cache == "0";
        if (isFull) await node.WhenLogged("vector_cache_full");
        Assert.Equal(isFull, (await Get("/admin/node")).Contains("Searches of points/nearest are slow"));
        Assert.Matches($"dynamo_vector_store_scans_total.* {(isFull ? 3 : 0)}\n", await Get("/metrics"));

        // The searches have scanned one, two and three vectors.
        var top = JsonNode.Parse(await Get("/admin/top"))!;
        Assert.Equal(6, (int)top["tables"]![0]!["scanned"]!);
        Assert.Empty(top["wasteful"]!.AsArray());

        Task<string> Get(string path) => TableNode.Http.GetStringAsync(new Uri(node.Node.Url + path));
    }
}
