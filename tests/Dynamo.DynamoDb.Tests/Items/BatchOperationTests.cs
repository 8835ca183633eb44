using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;
using DeleteRequest = Amazon.DynamoDBv2.Model.DeleteRequest;
using PutRequest = Amazon.DynamoDBv2.Model.PutRequest;

namespace Dynamo.DynamoDb.Tests;

public sealed class BatchOperationTests : ItemTableTest
{
    private const string PutA = "{'PutRequest':{'Item':{'pk':{'S':'a'},'n':{'N':'1'}}}}";
    private const string PutB = "{'PutRequest':{'Item':{'pk':{'S':'b'},'n':{'N':'2'}}}}";

    [Fact]
    public async Task Batches_write_and_read_several_tables()
    {
        var other = await Cluster.CreateTable();
        await Db.PutItemAsync(Table, Row("old", ("n", 0)));

        var written = await Db.BatchWriteItemAsync(new BatchWriteItemRequest(new()
        {
            [Table] = [new(new PutRequest(Row("a", ("n", 1)))), new(new DeleteRequest(Row("old")))],
            [other] = [new(new PutRequest(Row("a", ("n", 2))))],
        }));
        var read = await Db.BatchGetItemAsync(new BatchGetItemRequest(new()
        {
            [Table] = new() { Keys = [Row("a"), Row("old")] },
            [other] = new() { Keys = [Row("a")], ProjectionExpression = "n" },
        }));

        Assert.Empty(written.UnprocessedItems);
        Assert.Empty(read.UnprocessedKeys);
        Assert.Equal("1", Assert.Single(read.Responses[Table])["n"].N);
        Assert.Equal("2", Assert.Single(Assert.Single(read.Responses[other])).Value.N);
    }

    [Fact]
    public async Task A_batch_with_an_invalid_item_writes_nothing()
    {
        var batch = new BatchWriteItemRequest(new()
        {
            [Table] = [new(new PutRequest(Row("a", ("n", 1)))), new(new PutRequest(new() { ["n"] = N(1) }))],
        });

        var error = await Assert.ThrowsAsync<AmazonDynamoDBException>(() => Db.BatchWriteItemAsync(batch));

        Assert.Equal("ValidationException", error.ErrorCode);
        Assert.Null(await ReadN("a"));
    }

    [Fact]
    public async Task A_rejected_write_is_returned_as_unprocessed()
    {
        var node = new InterceptedNode(Cluster);
        node.Once(IsWriteOfB, static _ => Task.FromResult<Outcome>(new Overloaded("Busy.")));

        var response = await node.Call(BatchOperations.BatchWriteItem, Batch($"[{PutA},{PutB}]"));

        var unprocessed = response.GetProperty("UnprocessedItems").GetProperty(Table);
        Assert.Equal($"[{PutB}]", unprocessed.GetRawText().Replace('"', '\''));
        Assert.Equal("1", await ReadN("a"));
        Assert.Null(await ReadN("b"));
    }

    [Fact]
    public async Task A_batch_fails_if_every_write_is_rejected_or_any_outcome_is_unknown()
    {
        var node = new InterceptedNode(Cluster);
        node.Once(IsWriteOfB, static _ => Task.FromResult<Outcome>(new Overloaded("Busy.")));
        node.Once(IsWriteOfB, static _ => Task.FromResult(InterceptedNode.Unknown));

        Assert.Equal("ThrottlingException", (await node.Fail(BatchOperations.BatchWriteItem, Batch($"[{PutB}]"))).Code);
        Assert.Equal(500, (await node.Fail(BatchOperations.BatchWriteItem, Batch($"[{PutA},{PutB}]"))).Status);
    }

    [Fact]
    public async Task A_batch_that_has_written_an_item_does_not_end_with_a_validation_error()
    {
        var node = new InterceptedNode(Cluster);
        node.Once(IsWriteOfB, static _ => Task.FromResult<Outcome>(new TooLarge("Above max-value-bytes.")));

        var response = await node.Call(BatchOperations.BatchWriteItem, Batch($"[{PutA},{PutB}]"));

        Assert.Equal(1, response.GetProperty("UnprocessedItems").GetProperty(Table).GetArrayLength());
        Assert.Equal("1", await ReadN("a"));
    }

    [Fact]
    public async Task A_batch_with_more_tables_than_items_is_rejected_before_they_are_read()
    {
        var tables = string.Join(',', Enumerable.Range(0, 101).Select(static i => $"'table{i}':{{}}"));

        var error = await new InterceptedNode(Cluster)
            .Fail(BatchOperations.BatchGetItem, $"{{'RequestItems':{{{tables}}}}}");

        Assert.Equal("Too many items requested for the BatchGetItem call", error.Message);
    }

    [Fact]
    public async Task Keys_beyond_16_MB_are_returned_as_a_request_for_the_rest()
    {
        await Db.PutItemAsync(Table, RowOfSize("large", 409_600));
        var node = new InterceptedNode(Cluster);
        Outcome large = null!;
        node.Once(InterceptedNode.IsItemRead, async execute => large = await execute());
        await node.Call(BatchOperations.BatchGetItem, Batch("{'Keys':[{'pk':{'S':'large'}}]}"));
        var keys = Enumerable.Range(0, 42).Select(static i => $"{{'pk':{{'S':'{i}'}}}}").ToList();
        foreach (var _ in keys) node.Once(InterceptedNode.IsItemRead, _ => Task.FromResult(large));

        var response = await node.Call(
            BatchOperations.BatchGetItem, Batch($"{{'ProjectionExpression':'pk','Keys':[{string.Join(',', keys)}]}}"));

        Assert.Equal(40, response.GetProperty("Responses").GetProperty(Table).GetArrayLength());
        Assert.Equal(
            $"{{'ProjectionExpression':'pk','Keys':[{keys[40]},{keys[41]}]}}",
            response.GetProperty("UnprocessedKeys").GetProperty(Table).GetRawText().Replace('"', '\''));
    }

    private static bool IsWriteOfB(ClientRequest request) =>
        request is ConsistentWriteRequest { Value: { } value } && StoredItem.Decode(value)!["pk"]?.AsString() == "b";

    private string Batch(string requests) => $"{{'RequestItems':{{'{Table}':{requests}}}}}";
}
