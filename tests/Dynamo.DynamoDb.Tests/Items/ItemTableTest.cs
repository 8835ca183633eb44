using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Attributes = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;
using SdkValue = Amazon.DynamoDBv2.Model.AttributeValue;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The base class of tests that each have a table with the partition key <c>pk</c>.</summary>
public abstract class ItemTableTest : SharedClusterTest
{
    protected string Table { get; private set; } = "";

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        Table = await Cluster.CreateTable();
    }

    /// <summary>Returns an item or key with a partition key and numeric attributes.</summary>
    public static Attributes Row(string pk, params (string Name, int Value)[] numbers)
    {
        var row = numbers.ToDictionary(static number => number.Name, static number => N(number.Value));
        row["pk"] = new SdkValue(pk);
        return row;
    }

    /// <summary>Returns the request that adds 1 to an item's attribute <c>n</c>.</summary>
    public static UpdateItemRequest Increment(string table, string pk) => new()
    {
        TableName = table,
        Key = Row(pk),
        UpdateExpression = "ADD n :one",
        ExpressionAttributeValues = new() { [":one"] = N(1) },
    };

    /// <summary>Returns an item's attribute <c>n</c>, or null if there is no item.</summary>
    public static async Task<string?> ReadN(IAmazonDynamoDB client, string table, string pk) =>
        (await client.GetItemAsync(table, Row(pk))).Item?["n"].N;

    protected static SdkValue N(int number) => new() { N = FormattableString.Invariant($"{number}") };

    /// <summary>Returns an item whose size, as DynamoDB counts it, is the given number of bytes.</summary>
    protected static Attributes RowOfSize(string pk, int bytes) =>
        new(Row(pk)) { ["v"] = new SdkValue(new string('x', bytes - "pk".Length - pk.Length - "v".Length)) };

    protected Task<string?> ReadN(string pk) => ReadN(Db, Table, pk);
}
