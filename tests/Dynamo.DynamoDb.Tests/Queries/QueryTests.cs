using System.Globalization;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Sdk = Amazon.DynamoDBv2.Model;
using SdkItem = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;

namespace Dynamo.DynamoDb.Tests;

public class QueryTests : SharedClusterTest
{
    [Fact]
    public async Task Key_conditions_page_in_numeric_order_in_both_directions()
    {
        var table = await Cluster.CreateTable("N");
        int[] numbers = [-100, -9, 0, 2, 10, 11, 300];
        await Put(table, numbers.Select(static n => ItemOf("p", n)).Append(ItemOf("p0", 2)).Append(ItemOf("o", 2)));
        (string Condition, Func<int, bool> Holds)[] cases =
        [
            ("", static _ => true), ("AND sk = :n", static n => n == 2), ("AND sk < :n", static n => n < 2),
            ("AND sk <= :n", static n => n <= 2), ("AND sk > :n", static n => n > 2), ("AND sk >= :n", static n => n >= 2),
        ];

        foreach (var (condition, holds) in cases)
        {
            var request = QueryOf(table, condition, condition.Length == 0 ? null : 2);
            request.Limit = 2;
            Assert.Equal(numbers.Where(holds), (await ReadAll(request)).Select(SortKeyOf));
            request.ScanIndexForward = false;
            Assert.Equal(numbers.Where(holds).Reverse(), (await ReadAll(request)).Select(SortKeyOf));
        }
    }

    [Fact]
    public async Task The_limit_counts_items_before_the_filter_and_an_empty_page_continues()
    {
        var table = await Cluster.CreateTable("N");
        await Put(table, Enumerable.Range(0, 4).Select(static n => ItemOf("p", n)));
        var request = QueryOf(table, "", 3);
        request.FilterExpression = "num = :n";
        request.Limit = 2;

        var first = await Db.QueryAsync(request);
        Assert.Equal((0, 2), (first.Items.Count, first.ScannedCount));
        Assert.Equal(["pk", "sk"], first.LastEvaluatedKey.Keys.Order());

        request.ExclusiveStartKey = first.LastEvaluatedKey;
        request.Select = Select.COUNT;
        request.Limit = 3;
        var second = await Db.QueryAsync(request);
        Assert.Equal((1, 2), (second.Count, second.ScannedCount));
        Assert.Null(second.Items);
        Assert.Null(second.LastEvaluatedKey);
    }

    [Fact]
    public async Task A_page_ends_with_the_item_that_reaches_one_megabyte_and_is_charged_for_all_of_them()
    {
        var table = await Cluster.CreateTable("N");
        await Put(table, Enumerable.Range(0, 5).Select(static n => ItemOf("p", n, new string('x', 300_000))));
        var request = QueryOf(table, "", null);
        request.ProjectionExpression = "sk";
        request.ReturnConsumedCapacity = ReturnConsumedCapacity.TOTAL;

        var page = await Db.QueryAsync(request);
        var scanned = await Db.ScanAsync(new Sdk.ScanRequest(table) { Select = Select.COUNT, ConsistentRead = true });

        Assert.Equal([0, 1, 2, 3], page.Items.Select(SortKeyOf));
        Assert.Equal(3, SortKeyOf(page.LastEvaluatedKey));
        Assert.Equal(293 / 2.0, page.ConsumedCapacity.CapacityUnits);
        Assert.Equal((4, 3), (scanned.Count, SortKeyOf(scanned.LastEvaluatedKey)));
    }

    [Fact]
    public async Task A_table_without_a_sort_key_has_nothing_after_its_item()
    {
        var table = await Cluster.CreateTable();
        await Put(table, [ItemOf("p", 1)]);
        var request = QueryOf(table, "", null);
        request.Limit = 1;

        Assert.Single(await ReadAll(request));
        request.ScanIndexForward = false;
        Assert.Single(await ReadAll(request));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(20)]
    public async Task Segments_return_each_item_once_across_nodes_and_after_its_start_key_is_deleted(int segments)
    {
        var table = await Cluster.CreateTable("N");
        await Put(table, Enumerable.Range(0, 30).Select(static n => ItemOf($"p/{n % 12}", n)));
        List<int> seen = [];

        for (var segment = 0; segment < segments; segment++)
        {
            var request = new Sdk.ScanRequest(table) { Segment = segment, TotalSegments = segments, Limit = 4 };
            for (var pages = 0; pages < 30; pages++)
            {
                var page = await Cluster.Clients[pages % Cluster.Clients.Count].ScanAsync(request);
                seen.AddRange(page.Items.Select(SortKeyOf));
                if (page.LastEvaluatedKey is null) break;
                await Db.DeleteItemAsync(table, page.LastEvaluatedKey);
                request.ExclusiveStartKey = page.LastEvaluatedKey;
            }
        }

        Assert.Equal(Enumerable.Range(0, 30), seen.Order());
    }

    [Fact]
    public async Task A_local_index_fetches_unprojected_attributes_and_a_global_one_does_not()
    {
        var table = await CreateIndexedTable();
        await Put(table, [ItemOf("p", 1, "x")]);
        var request = QueryOf(table, "", null);
        request.Limit = 1;

        foreach (var index in (string[])["local", "global"])
        {
            request.IndexName = index;
            var page = await Db.QueryAsync(request);
            Assert.Equal(["num", "pk", "sk"], Assert.Single(page.Items).Keys.Order());
            Assert.Equal(["num", "pk", "sk"], page.LastEvaluatedKey.Keys.Order());
        }

        request.FilterExpression = "attribute_exists(payload)";
        var error = await Assert.ThrowsAsync<AmazonDynamoDBException>(() => Db.QueryAsync(request));
        Assert.Contains("does not project one or more filter attributes: [payload]", error.Message);
        request.IndexName = "local";
        request.Select = Select.ALL_ATTRIBUTES;
        request.ReturnConsumedCapacity = ReturnConsumedCapacity.INDEXES;
        var fetched = await Db.QueryAsync(request);
        Assert.Equal("x", Assert.Single(fetched.Items)["payload"].S);
        Assert.Equal(0.5, fetched.ConsumedCapacity.Table.CapacityUnits);
        Assert.Equal(0.5, fetched.ConsumedCapacity.LocalSecondaryIndexes["local"].CapacityUnits);
    }

    [Fact]
    public async Task Invalid_requests_get_the_messages_of_DynamoDB()
    {
        var table = await CreateIndexedTable();
        const string query = """ "KeyConditionExpression":"pk = :p AND sk > :n", """
            + """ "ExpressionAttributeValues":{":p":{"S":"p"},":n":{"N":"5"}}, """;
        (string Operation, string Members, string Message)[] cases =
        [
            ("Query", query + """ "Limit":0 """, "Value at 'Limit' failed to satisfy constraint"),
            ("Query", query + Start("q", 6), "outside query boundaries"),
            ("Query", query + Start("p", 5), "does not match the range key predicate"),
            ("Query", query + """ "FilterExpression":"sk = :n" """, "only contain non-primary key attributes"),
            ("Scan", """ "Limit":0 """, "Value '0' at 'limit' failed to satisfy constraint"),
            ("Scan", """ "Segment":0 """, "The TotalSegments parameter is required"),
            ("Scan", """ "TotalSegments":2 """, "The Segment parameter is required"),
            ("Scan", """ "Segment":2,"TotalSegments":2 """, "Segment: 2 is not less than TotalSegments: 2"),
            ("Scan", """ "Segment":0,"TotalSegments":1000001 """, "less than or equal to 1000000"),
            ("Scan", """ "Segment":0,"TotalSegments":1000, """ + Start("p", 1), "with correct Segment"),
            ("Scan", """ "ExclusiveStartKey":{"pk":{"S":"p"}} """, "does not match the schema"),
            ("Scan", """ "ExclusiveStartKey":{"pk":{"S":"p"},"sk":{"S":"1"}} """, "does not match the schema"),
            ("Scan", Start("", 1), "The provided starting key is invalid"),
            ("Scan", """ "IndexName":"local", """ + Start("p", 1), "The provided starting key is invalid"),
            ("Scan", """ "Select":"SPECIFIC_ATTRIBUTES" """, "Must specify the AttributesToGet or ProjectionExpression"),
            ("Scan", """ "Select":"COUNT","ProjectionExpression":"pk" """, "when choosing to get only the Count"),
            ("Scan", """ "Select":"ALL_PROJECTED_ATTRIBUTES" """, "only when Scanning using an IndexName"),
            ("Scan", """ "IndexName":"global","ConsistentRead":true """, "Consistent reads are not supported"),
            ("Scan", """ "IndexName":"global","Select":"ALL_ATTRIBUTES" """, "its projection type is not ALL"),
            ("Scan", """ "IndexName":"global","ProjectionExpression":"pk, payload" """, "does not project [payload]"),
        ];

        foreach (var (operation, members, message) in cases)
        {
            var (status, body) = await Cluster.Post(operation, $$"""{"TableName":"{{table}}",{{members}}}""");
            Assert.Equal(400, status);
            Assert.EndsWith("#ValidationException", body.GetProperty("__type").GetString(), StringComparison.Ordinal);
            Assert.Contains(message, body.GetProperty("message").GetString(), StringComparison.Ordinal);
        }

        static string Start(string partitionKey, int sortKey) =>
            $$""" "ExclusiveStartKey":{"pk":{"S":"{{partitionKey}}"},"sk":{"N":"{{sortKey}}"} } """;
    }

    private static Sdk.AttributeValue NumberOf(int number) => new() { N = number.ToString(CultureInfo.InvariantCulture) };

    private static int SortKeyOf(SdkItem item) => int.Parse(item["sk"].N, CultureInfo.InvariantCulture);

    private static SdkItem ItemOf(string partitionKey, int number, string payload = "") => new()
    {
        ["pk"] = new(partitionKey),
        ["sk"] = NumberOf(number),
        ["num"] = NumberOf(number),
        ["payload"] = new(payload),
    };

    private static QueryRequest QueryOf(string table, string sortCondition, int? number)
    {
        var request = new QueryRequest(table)
        {
            KeyConditionExpression = $"pk = :p {sortCondition}",
            ExpressionAttributeValues = new() { [":p"] = new("p") },
        };
        if (number is { } value) request.ExpressionAttributeValues[":n"] = NumberOf(value);
        return request;
    }

    private Task<string> CreateIndexedTable() => Cluster.CreateTable("N", static request =>
    {
        var projection = new Sdk.Projection { ProjectionType = "KEYS_ONLY" };
        List<KeySchemaElement> keys = [new("pk", "HASH"), new("num", "RANGE")];
        request.AttributeDefinitions.Add(new("num", "N"));
        request.LocalSecondaryIndexes = [new() { IndexName = "local", KeySchema = keys, Projection = projection }];
        request.GlobalSecondaryIndexes = [new() { IndexName = "global", KeySchema = keys, Projection = projection }];
    });

    private Task Put(string table, IEnumerable<SdkItem> items) =>
        Task.WhenAll(items.Select(item => Db.PutItemAsync(table, item)));

    private async Task<List<SdkItem>> ReadAll(QueryRequest request)
    {
        List<SdkItem> items = [];
        for (var pages = 0; pages < 20; pages++)
        {
            var page = await Db.QueryAsync(request);
            items.AddRange(page.Items);
            request.ExclusiveStartKey = page.LastEvaluatedKey;
            if (page.LastEvaluatedKey is null) return items;
        }

        throw new InvalidOperationException("The query does not end.");
    }
}
