using System.Net;
using Amazon.DynamoDBv2;
using static Dynamo.DynamoDb.Tests.ItemTableTest;

namespace Dynamo.DynamoDb.Tests;

public sealed class PartitionedTableTests
{
    [Fact]
    public async Task Only_the_majority_serves_a_table_and_the_minority_catches_up()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Partitions = 8 });
        var table = await cluster.CreateTable();
        var (majority, minority) = (cluster.Clients[0], cluster.Clients[2]);
        await minority.PutItemAsync(table, Row("a", ("n", 1)));

        cluster.Embedded.Partition([cluster.Embedded.Nodes[2].Name.ToString()]);
        await Eventually("the majority accepts a write", () =>
            Succeeds(() => majority.PutItemAsync(table, Row("a", ("n", 2)))));
        var errors = await Task.WhenAll(
            Assert.ThrowsAsync<AmazonDynamoDBException>(() => ReadN(minority, table, "a")),
            Assert.ThrowsAsync<AmazonDynamoDBException>(() => minority.UpdateItemAsync(Increment(table, "a"))));
        Assert.All(errors, static error => Assert.Equal(HttpStatusCode.ServiceUnavailable, error.StatusCode));

        cluster.Embedded.Heal();
        await Eventually("the minority reads the write", () =>
            Succeeds(async () => Assert.Equal("2", await ReadN(minority, table, "a"))));
    }

    private static async Task<bool> Succeeds(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (AmazonDynamoDBException error) when (error.StatusCode >= HttpStatusCode.InternalServerError)
        {
            return false;
        }
    }
}
