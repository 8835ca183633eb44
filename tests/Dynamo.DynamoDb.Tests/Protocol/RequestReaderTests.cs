using System.Text.Json;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The request reader reports wrong types and violated constraints as DynamoDB does.</summary>
public sealed class RequestReaderTests
{
    private const string Failed = "failed to satisfy constraint: Member must";

    [Fact]
    public void Violations_of_nested_readers_are_reported_together_in_reading_order()
    {
        var request = Reader("""{"Limit":0,"KeySchema":[{"KeyType":"HASH"},{"KeyType":"BOTH"}],"Tags":[]}""");

        request.Integer("Limit", min: 1);
        foreach (var key in request.RequiredStructures("KeySchema")) key.RequiredEnum("KeyType", "HASH", "RANGE");
        request.Structures("Tags", minCount: 1);
        request.RequiredStructure("Projection").RequiredString("Type");

        Assert.Equal(
            $"4 validation errors detected: Value '0' at 'limit' {Failed} have value greater than or equal to 1; "
            + $"Value 'BOTH' at 'keySchema.2.member.keyType' {Failed} satisfy enum value set: [HASH, RANGE]; "
            + $"Value '[]' at 'tags' {Failed} have length greater than or equal to 1; "
            + $"Value null at 'projection' {Failed} not be null",
            Assert.Throws<ApiException>(request.ThrowIfInvalid).Message);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("arn:aws:dynamodb:eu-west-1:123456789012:table/orders")]
    public void A_table_is_named_directly_or_by_its_ARN(string name) =>
        Assert.Equal("orders", Reader($$"""{"TableName":"{{name}}"}""").TableName());

    [Theory]
    [InlineData("null", "not be null")]
    [InlineData("\"\"", "have length greater than or equal to 1")]
    [InlineData("\"ab\"", "have length greater than or equal to 3")]
    [InlineData("\"arn:aws:s3:::table/orders\"", "satisfy regular expression pattern: [a-zA-Z0-9_.-]+")]
    public void An_invalid_table_name_is_rejected_at_once(string json, string constraint) => Assert.EndsWith(
        $"at 'tableName' {Failed} {constraint}",
        Assert.Throws<ApiException>(() => Reader($$"""{"TableName":{{json}}}""").TableName()).Message);

    [Fact]
    public void An_error_message_stays_small_however_large_the_request_is()
    {
        var entries = Enumerable.Repeat($$"""{"Name":"{{new string('x', 5000)}}"}""", 200);
        var request = Reader($$"""{"List":[{{string.Join(',', entries)}}]}""");

        foreach (var entry in request.RequiredStructures("List", maxCount: 1)) entry.Name("Name");

        Assert.InRange(Assert.Throws<ApiException>(request.ThrowIfInvalid).Message.Length, 1000, 500_000);
    }

    [Fact]
    public void A_list_that_no_operation_accepts_is_rejected_before_its_elements_are_read()
    {
        var json = $$"""{"List":[{{string.Join(',', Enumerable.Repeat("1", 257))}}]}""";
        const string Error = $"at 'list' {Failed} have length less than or equal to 256";

        Assert.EndsWith(Error, Literals.Rejection(() => Reader(json).Structures("List")));
        Assert.EndsWith(Error, Literals.Rejection(() => Reader(json).Strings("List")));
    }

    private static RequestReader Reader(string json) => new(JsonElement.Parse(json));
}
