using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.DataModel;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class ItemOperationTests : ItemTableTest
{
    private string IncrementJson =>
        $"{{'TableName':'{Table}','Key':{{'pk':{{'S':'a'}}}},'UpdateExpression':'ADD n :one',"
        + "'ExpressionAttributeValues':{':one':{'N':'1'}}}";

    [Fact]
    public async Task Put_and_delete_return_the_item_that_they_replace()
    {
        Assert.Null((await Db.PutItemAsync(Table, Row("a", ("n", 1)), ReturnValue.ALL_OLD)).Attributes);

        var put = await Cluster.Clients[1].PutItemAsync(Table, Row("a", ("n", 2)), ReturnValue.ALL_OLD);
        var deleted = await Cluster.Clients[2].DeleteItemAsync(Table, Row("a"), ReturnValue.ALL_OLD);

        Assert.Equal("1", put.Attributes["n"].N);
        Assert.Equal("2", deleted.Attributes["n"].N);
        Assert.Null(await ReadN("a"));
    }

    [Theory]
    [InlineData("NONE", null)]
    [InlineData("ALL_OLD", "n=1 other=7 pk=")]
    [InlineData("ALL_NEW", "n=2 other=7 pk=")]
    [InlineData("UPDATED_OLD", "n=1")]
    [InlineData("UPDATED_NEW", "n=2")]
    public async Task An_update_returns_the_requested_attributes(string returned, string? expected)
    {
        await Db.PutItemAsync(Table, Row("a", ("n", 1), ("other", 7)));
        var update = Increment(Table, "a");
        update.ReturnValues = returned;

        var attributes = (await Db.UpdateItemAsync(update)).Attributes?.Select(static a => $"{a.Key}={a.Value.N}");

        Assert.Equal(expected, attributes is null ? null : string.Join(' ', attributes.Order(StringComparer.Ordinal)));
    }

    [Fact]
    public async Task A_failed_condition_writes_nothing_and_can_return_the_item()
    {
        await Db.PutItemAsync(Table, Row("a", ("n", 1)));

        var error = await Assert.ThrowsAsync<ConditionalCheckFailedException>(() => Db.PutItemAsync(
            new PutItemRequest(Table, Row("a", ("n", 2)))
            {
                ConditionExpression = "attribute_not_exists(pk)",
                ReturnValuesOnConditionCheckFailure = ReturnValuesOnConditionCheckFailure.ALL_OLD,
            }));

        Assert.Equal("1", error.Item["n"].N);
        Assert.Equal("1", await ReadN("a"));
    }

    [Fact]
    public async Task An_item_may_have_exactly_400_KB()
    {
        await Db.PutItemAsync(Table, RowOfSize("a", 409_600));

        var put = await Assert.ThrowsAsync<AmazonDynamoDBException>(() =>
            Db.PutItemAsync(Table, RowOfSize("a", 409_601)));
        var update = await Assert.ThrowsAsync<AmazonDynamoDBException>(() => Db.UpdateItemAsync(Increment(Table, "a")));

        Assert.Equal(["ValidationException", "ValidationException"], [put.ErrorCode, update.ErrorCode]);
    }

    [Fact]
    public async Task The_object_mapper_rejects_a_stale_version()
    {
        using var context = new DynamoDBContextBuilder().WithDynamoDBClient(() => Db).Build();
        var save = new SaveConfig { OverrideTableName = Table };
        var load = new LoadConfig { OverrideTableName = Table };
        await context.SaveAsync(new Cart { Id = "alice", Products = ["milk"] }, save);
        var first = await context.LoadAsync<Cart>("alice", load);
        var second = await context.LoadAsync<Cart>("alice", load);

        first.Products.Add("tea");
        await context.SaveAsync(first, save);
        second.Products.Add("rum");
        await Assert.ThrowsAsync<ConditionalCheckFailedException>(() => context.SaveAsync(second, save));

        var stored = await context.LoadAsync<Cart>("alice", load);
        Assert.Equal(["milk", "tea"], stored.Products);
        Assert.Equal(1, stored.Version);
    }

    [Fact]
    public async Task Concurrent_ADDs_through_several_nodes_each_apply_once()
    {
        var update = Increment(Table, "a");
        update.ReturnValues = ReturnValue.UPDATED_NEW;

        var responses = await Task.WhenAll(
            Enumerable.Range(0, 24).Select(i => Cluster.Clients[i % 3].UpdateItemAsync(update)));

        Assert.Equal(Enumerable.Range(1, 24), responses.Select(static r => int.Parse(r.Attributes["n"].N)).Order());
    }

    [Fact]
    public async Task Concurrent_updates_through_one_node_do_not_compete()
    {
        var node = NodeWithStoppedClock();

        await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => node.Call(ItemOperations.UpdateItem, IncrementJson)));

        // Two writes that compete expect the same version.
        var writes = node.Requests.OfType<ConsistentWriteRequest>();
        Assert.Distinct(writes.Select(static write => Convert.ToHexString(write.Context.Span)));
        Assert.Equal("12", await ReadN("a"));
    }

    [Fact]
    public async Task An_update_is_evaluated_again_if_the_item_changes_before_its_write()
    {
        var node = NodeWithStoppedClock();
        node.Before(static r => r is ConsistentWriteRequest, () => Db.PutItemAsync(Table, Row("a", ("n", 10))));

        await node.Call(ItemOperations.UpdateItem, IncrementJson);

        Assert.Equal("11", await ReadN("a"));
    }

    [Fact]
    public async Task An_update_is_not_evaluated_again_after_an_unknown_outcome()
    {
        var node = NodeWithStoppedClock();
        node.Once(static r => r is ConsistentWriteRequest, static async execute =>
        {
            await execute();
            return InterceptedNode.Unknown;
        });

        var error = await node.Fail(ItemOperations.UpdateItem, IncrementJson);

        Assert.Equal(500, error.Status);
        Assert.Equal("1", await ReadN("a"));
    }

    [Fact]
    public async Task An_unconditional_put_or_delete_does_not_read_the_item()
    {
        var node = NodeWithStoppedClock();

        await node.Call(
            ItemOperations.PutItem, $"{{'TableName':'{Table}','Item':{{'pk':{{'S':'a'}},'n':{{'N':'1'}}}}}}");
        Assert.Equal("1", await ReadN("a"));
        await node.Call(ItemOperations.DeleteItem, $"{{'TableName':'{Table}','Key':{{'pk':{{'S':'a'}}}}}}");
        Assert.Null(await ReadN("a"));

        Assert.DoesNotContain(node.Requests, InterceptedNode.IsItemRead);
    }

    [Fact]
    public async Task Capacity_is_charged_for_the_larger_of_the_old_and_new_item()
    {
        await Db.PutItemAsync(Table, RowOfSize("a", 4097));
        var get = new GetItemRequest(Table, Row("a")) { ReturnConsumedCapacity = ReturnConsumedCapacity.TOTAL };

        var eventual = await Db.GetItemAsync(get);
        get.ConsistentRead = true;
        var consistent = await Db.GetItemAsync(get);
        var put = await Db.PutItemAsync(
            new PutItemRequest(Table, Row("a")) { ReturnConsumedCapacity = ReturnConsumedCapacity.TOTAL });

        Assert.Equal(1, eventual.ConsumedCapacity.CapacityUnits);
        Assert.Equal(2, consistent.ConsumedCapacity.CapacityUnits);
        Assert.Equal(5, put.ConsumedCapacity.CapacityUnits);
    }

    [Fact]
    public async Task A_write_reports_the_index_entries_and_the_item_collection_that_it_changes()
    {
        var table = await Cluster.CreateTable("N", static request =>
        {
            request.AttributeDefinitions.Add(new("n", "N"));
            request.LocalSecondaryIndexes =
            [
                new()
                {
                    IndexName = "by-n",
                    KeySchema = [new("pk", "HASH"), new("n", "RANGE")],
                    Projection = new() { ProjectionType = "KEYS_ONLY" },
                },
            ];
        });
        async Task<double?> Put(params (string, int)[] numbers)
        {
            var response = await Db.PutItemAsync(new PutItemRequest(table, Row("a", [("sk", 1), .. numbers]))
            {
                ReturnConsumedCapacity = ReturnConsumedCapacity.INDEXES,
                ReturnItemCollectionMetrics = ReturnItemCollectionMetrics.SIZE,
            });
            Assert.Equal("a", Assert.Single(response.ItemCollectionMetrics.ItemCollectionKey).Value.S);
            Assert.Equal([0, 1], response.ItemCollectionMetrics.SizeEstimateRangeGB);
            return response.ConsumedCapacity.LocalSecondaryIndexes?["by-n"].CapacityUnits;
        }

        Assert.Equal(1, await Put(("n", 1)));
        Assert.Null(await Put(("n", 1), ("unprojected", 1)));
        Assert.Equal(2, await Put(("n", 2)));
        Assert.Equal(1, await Put());
    }

    [Fact]
    public void A_stored_extension_is_skipped_and_an_unknown_format_is_an_error()
    {
        byte[] attributes = [1, (byte)'a', 1, 1, (byte)'x'];

        var item = StoredItem.Decode(IndexedValue.Create([], [1, 2, 0xAA, 0xBB, .. attributes]))!;

        Assert.Equal("x", item["a"]?.AsString());
        Assert.Throws<InvalidDataException>(() => StoredItem.Decode(IndexedValue.Create([], [2, 0, .. attributes])));
    }

    // A write is rejected and repeated if its definition expires from the cache before the node has learned its era.
    private InterceptedNode NodeWithStoppedClock() => new(Cluster, new FakeTimeProvider(DateTimeOffset.UtcNow));

    public sealed class Cart
    {
        [DynamoDBHashKey("pk")]
        public string Id { get; set; } = "";

        public List<string> Products { get; set; } = [];

        [DynamoDBVersion]
        public int? Version { get; set; }
    }
}
