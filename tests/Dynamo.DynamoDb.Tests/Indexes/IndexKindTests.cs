using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;
using static Dynamo.DynamoDb.Tests.IndexedTables;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Applications cannot tell the two kinds of global indexes apart.</summary>
public sealed class IndexKindTests : SharedClusterTest
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(987, 0)]
    [InlineData(1020, 0)]
    [InlineData(0, 2000)]
    public async Task Both_kinds_return_the_same_pages(int sortKeyPadding, int itemKeyPadding)
    {
        var table = await Cluster.CreateTable(configure: static request =>
        {
            request.AttributeDefinitions.AddRange([new("a", "S"), new("b", "S"), new("s", "S")]);
            request.GlobalSecondaryIndexes = [Global("polled", ["a", "b"], "s"), Global("entries", ["a", "b"], "s")];
            request.Tags = [new() { Key = "dynamo:index:entries", Value = "Partitioned" }];
        });
        var definition = await new InterceptedNode(Cluster).Service.Catalog.Describe(table);
        Assert.Equal(["colocated", "partitioned"], definition.Indexes.Select(static index => index.Kind));
        string[] names = ["x", "x\0", "x\0\u0001", "x/", "xy", "y"];
        var (random, padding) = (new Prng(1), new string('s', sortKeyPadding));
        for (var i = 0; i < 24; i++)
        {
            await Db.PutItemAsync(table, MapOf(
                ("pk", new string('k', itemKeyPadding) + names[random.Below(6)] + random.Below(2)),
                ("a", "p\0\u0001"), ("b", i % 8 == 0 ? null : "q"), ("s", padding + names[random.Below(6)])));
        }

        var found = 0;
        foreach (var condition in (string[])["s = :s", "s < :s", "s <= :s", "s > :s", "s >= :s", "begins_with(s, :s)"])
            foreach (var isForward in (bool[])[true, false])
            {
                var expected = await Db.ReadAll(Query("polled", condition, isForward));
                Assert.Equal(expected, await Db.ReadAll(Query("entries", condition, isForward)));
                found += expected.Count;
            }

        Assert.InRange(found, 24, 144);

        QueryRequest Query(string index, string condition, bool isForward) => new(table)
        {
            IndexName = index,
            KeyConditionExpression = $"a = :a AND b = :b AND {condition}",
            ExpressionAttributeValues = MapOf((":a", "p\0\u0001"), (":b", "q"), (":s", padding + "x\0")),
            ScanIndexForward = isForward,
            Limit = 2,
        };
    }

    [Fact]
    public async Task An_unknown_kind_is_rejected() => Assert.Contains(
        "partitioned or colocated",
        (await Assert.ThrowsAsync<AmazonDynamoDBException>(() => Cluster.CreateTable(
            configure: static request => request.Tags = [new() { Key = "dynamo:indexes", Value = "true" }]))).Message);

    [Theory]
    [InlineData(2, true)]
    [InlineData(10, false)]
    public void A_hot_key_is_found_across_the_parts_of_a_pass(int oneIn, bool isHot)
    {
        var index = new IndexDefinition("index", 1, IsLocal: false, [new("v", AttributeType.S)], []);
        var table = new TableDefinition("table", "id", new("pk", AttributeType.S), null) { Indexes = [index] };
        var parts = Enumerable.Range(0, 2_000).Chunk(100).Select(numbers =>
        {
            var totals = new TaskTotals();
            foreach (var n in numbers)
                totals.Statistics.Add(table, Item.Empty.With("v", AttributeValue.Of(n % oneIn == 0 ? "hot" : $"{n}")));
            return totals.Encode();
        });

        var share = TaskTotals.Sum(parts).Statistics.HotKeyShareOf(index);

        Assert.True(isHot ? share is > 0.44 and <= 0.5 : share is null, $"{share}");
    }
}
