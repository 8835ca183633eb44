using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The checks of a write that precede its condition.</summary>
public sealed class WriteValidationTests : ItemTableTest
{
    [Fact]
    public async Task Values_without_an_expression_are_ignored_only_in_a_transactions_put()
    {
        var put = new Put { TableName = Table, Item = Row("a", ("n", 1)) };
        put.ExpressionAttributeValues = new() { [":v"] = N(2) };
        var transaction = new TransactWriteItemsRequest { TransactItems = [new() { Put = put }] };

        await Db.TransactWriteItemsAsync(transaction);

        Assert.Equal("1", await ReadN("a"));
        var single = new PutItemRequest(Table, put.Item) { ExpressionAttributeValues = put.ExpressionAttributeValues };
        Assert.Contains("only be specified when using expressions", await ErrorOf(Db.PutItemAsync(single)));
        put.ConditionExpression = "attribute_exists(pk)";
        Assert.Contains("unused in expressions", await ErrorOf(Db.TransactWriteItemsAsync(transaction)));
    }

    [Theory]
    [InlineData(Item.MaxSize, "The conditional request failed")]
    [InlineData(Item.MaxSize + 1, "Item size to update has exceeded the maximum allowed size")]
    public async Task An_oversized_update_is_rejected_before_its_condition(int size, string message) =>
        Assert.Equal(message, await ErrorOf(Db.UpdateItemAsync(new UpdateItemRequest
        {
            TableName = Table,
            Key = Row("a"),
            UpdateExpression = "SET v = :v",
            ConditionExpression = "attribute_exists(pk)",
            ExpressionAttributeValues = new() { [":v"] = RowOfSize("a", size)["v"] },
        })));

    private static async Task<string> ErrorOf(Task call) =>
        (await Assert.ThrowsAnyAsync<AmazonDynamoDBException>(() => call)).Message;
}
