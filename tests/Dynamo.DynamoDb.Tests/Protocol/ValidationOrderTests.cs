namespace Dynamo.DynamoDb.Tests;

/// <summary>Validation that needs no schema precedes the table's lookup. In the requests, ' stands for ".</summary>
public sealed class ValidationOrderTests : SharedClusterTest
{
    private const string Arn = "arn:aws:dynamodb:us-east-1:000000000000:table/absent", Table = "'TableName':'absent'";
    private const string Key = "{'pk':{'N':'1'},'sk':{'S':'a'}}", SameKey = "{'sk':{'S':'a'},'pk':{'N':'1.0'}}";
    private const string Units = "{'ReadCapacityUnits':1,'WriteCapacityUnits':1}";
    private const string NewIndex = $"{Table},'GlobalSecondaryIndexUpdates':[{{'Create':{{'IndexName':'index',";
    private const string Restore = "'SourceTableName':'absent','TargetTableName':'new','UseLatestRestorableTime':true";

    [Theory]
    [InlineData("BatchGetItem", $"'RequestItems':{{'absent':{{'Keys':[{Key},{SameKey}]}}}}", "duplicates")]
    [InlineData("BatchGetItem", $"'RequestItems':{{'absent':{{'Keys':[{Key}]}},'{Arn}':{{'Keys':[{Key}]}}}}", "dup")]
    [InlineData(
        "BatchWriteItem",
        $"'RequestItems':{{'absent':[{{'PutRequest':{{'Item':{Key}}}}},{{'DeleteRequest':{{'Key':{SameKey}}}}}]}}",
        "duplicates")]
    [InlineData(
        "TransactGetItems",
        $"'TransactItems':[{{'Get':{{{Table},'Key':{Key}}}}},{{'Get':{{{Table},'Key':{SameKey}}}}}]",
        "multiple operations")]
    [InlineData(
        "TransactWriteItems",
        $"'TransactItems':[{{'Put':{{{Table},'Item':{Key}}}}},{{'Delete':{{{Table},'Key':{SameKey}}}}}]",
        "multiple operations")]
    [InlineData(
        "UpdateItem",
        $"{Table},'Key':{Key},'UpdateExpression':'SET a = :v, b = :v','ExpressionAttributeValues':{{':v':{{'S':'*'}}}}",
        "Item size")]
    [InlineData("TagResource", $"'ResourceArn':'{Arn}','Tags':[{{'Key':'aws:a','Value':''}}]", "prefixed with aws:")]
    [InlineData("UpdateTable", $"{Table},'BillingMode':'PAY_PER_REQUEST','ProvisionedThroughput':{Units}", "Neither")]
    [InlineData(
        "UpdateTable",
        NewIndex + "'KeySchema':[{'AttributeName':'a','KeyType':'RANGE'}],'Projection':{'ProjectionType':'ALL'}}}]",
        "not a HASH key")]
    [InlineData(
        "UpdateTable",
        NewIndex + "'KeySchema':[{'AttributeName':'a','KeyType':'HASH'}],'Projection':{'ProjectionType':'INCLUDE'}}}]",
        "NonKeyAttributes is not specified")]
    [InlineData(
        "UpdateTable",
        Table + ",'VectorIndexUpdates':[{'Create':{'IndexName':'index','VectorAttribute':{'AttributeName':'v'},"
        + "'Dimensions':5000,'DistanceFunction':'COSINE','Projection':{'ProjectionType':'ALL'}}}]",
        "Number of dimensions")]
    [InlineData(
        "RestoreTableToPointInTime",
        $"{Restore},'BillingModeOverride':'PAY_PER_REQUEST','ProvisionedThroughputOverride':{Units}",
        "Neither")]
    public async Task An_invalid_request_for_a_missing_table_is_a_validation_error(
        string operation, string members, string reason)
    {
        var json = $"{{{members}}}".Replace('\'', '"').Replace("*", new string('x', Item.MaxSize / 2));

        var (_, body) = await Cluster.Post(operation, json);

        Assert.EndsWith("#ValidationException", body.GetProperty("__type").GetString());
        Assert.Contains(reason, body.GetProperty("message").GetString());
    }

    [Fact]
    public async Task Equal_keys_in_different_tables_are_not_duplicates()
    {
        var json = $"{{'RequestItems':{{'absent':{{'Keys':[{Key}]}},'missing':{{'Keys':[{Key}]}}}}}}";

        var (_, body) = await Cluster.Post("BatchGetItem", json.Replace('\'', '"'));

        Assert.EndsWith("#ResourceNotFoundException", body.GetProperty("__type").GetString());
    }
}
