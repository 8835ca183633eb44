using Dynamo.Embedded;

namespace Dynamo.Http.Tests;

/// <summary>POST /admin/dynamodb, the route through which the console calls the DynamoDB API.</summary>
public sealed class TableCallTests(TableCluster tables) : IClassFixture<TableCluster>
{
    private const string Key = "'id':{'S':'a'}", Stored = "{" + Key + ",'n':{'N':'1'}}";

    private string Url => $"{tables.Node.Url}/admin/dynamodb";

    [Theory]
    [InlineData("read-scan", Right.Read, "Scan", "")]
    [InlineData("read-select", Right.Read, "ExecuteStatement", @"'Statement':'SELECT * FROM \'read-select\'',")]
    [InlineData("write-put", Right.Write, "PutItem", "'Item':{" + Key + "},")]
    [InlineData("write-edit", Right.Write, "Console.PutItem", "'Item':{" + Key + "},'ExpectedItem':" + Stored + ",")]
    [InlineData("write-drop", Right.Write, "Console.DeleteItem", "'Key':{" + Key + "},'ExpectedItem':" + Stored + ",")]
    [InlineData(
        "write-statement", Right.Write, "ExecuteStatement",
        @"'Statement':'DELETE FROM \'write-statement\' WHERE id = ?','Parameters':[{'S':'a'}],")]
    [InlineData("administer", Right.Administer, "DeleteTable", "")]
    public async Task Each_operation_has_its_permission(string table, Right needed, string target, string members)
    {
        await tables.Create(table);
        await tables.Put(table, "a", "'n':{'N':'1'}");
        Right[] rights = [Right.Read, Right.Write, Right.Administer];
        AccessToken[] tokens = [.. rights.Select(static right => new AccessToken("t", right) { Token = $"{right}" })];
        await using var http = await DynamoHttp.StartAsync(tables.Node.Port, new HttpOptions { Tokens = tokens });
        Task<(int Status, string Body)> Send(Right right) => tables.Send(
            $"{http.Url}/admin/dynamodb", target, $"{{{members}'TableName':'{table}'}}",
            ("Authorization", $"Bearer {right}"));

        Assert.Equal(401, (await Send(Right.None)).Status);
        foreach (var right in rights.Where(right => right < needed))
            Assert.Contains("#AccessDeniedException", (await Send(right)).Body);
        Assert.Equal(Stored, await tables.Get(table, "a"));
        Assert.Equal(200, (await Send(needed)).Status);
    }

    [Theory]
    [InlineData("http://localhost:1")]
    [InlineData("null")]
    public async Task Another_site_cannot_call_an_operation(string origin)
    {
        var (status, _) = await tables.Send(Url, "ListTables", "{}", ("Origin", origin));
        Assert.Equal(403, status);
        Assert.Equal(200, (await tables.Send(Url, "ListTables", "{}", ("Origin", tables.Node.Url))).Status);
    }

    [Theory]
    [InlineData("added", "'n':{'N':'1'},'other':{'NULL':true}")]
    [InlineData("changed", "'n':{'N':'1.0000000000000000000000000000000000001'}")]
    [InlineData("removed", "'other':{'N':'1'}")]
    [InlineData("deleted", null)]
    public async Task A_write_fails_unless_the_whole_item_is_as_expected(string table, string? attributes)
    {
        await tables.Create(table);
        if (attributes is not null) await tables.Put(table, "a", attributes);
        var before = await tables.Get(table, "a");
        foreach (var (target, member) in new[] { ("Console.PutItem", "Item"), ("Console.DeleteItem", "Key") })
        {
            var request = $"{{'TableName':'{table}','{member}':{{{Key}}}";
            var (_, body) = await tables.Send(Url, target, $"{request},'ExpectedItem':{Stored}}}");
            Assert.Contains("#ConditionalCheckFailedException", body);
            Assert.Contains("#ValidationException", (await tables.Send(Url, target, $"{request}}}")).Body);
        }

        Assert.Equal(before, await tables.Get(table, "a"));
    }

    [Fact]
    public async Task A_node_without_a_DynamoDB_port_does_the_background_work_of_its_tables()
    {
        await tables.Create("swept");
        await tables.Put("swept", "a", "'n':{'N':'1'}");
        await tables.Call(
            "UpdateTable", "swept",
            """
            'AttributeDefinitions':[{'AttributeName':'n','AttributeType':'N'}],
            'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'by-n','Projection':{'ProjectionType':'ALL'},
                'KeySchema':[{'AttributeName':'n','KeyType':'HASH'}]}}]
            """);
        await Eventually("the index is backfilled", async () =>
            (await tables.Send(Url, "Scan", "{'TableName':'swept','IndexName':'by-n'}")).Body.Contains("\"Count\":1"));
    }

    [Fact]
    public async Task The_consoles_operations_are_not_on_the_DynamoDB_port()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0, DynamoDbPort = 0 });
        var (_, onPort) = await tables.Send(cluster.DynamoDbUrl, "Console.PutItem", "{}");
        var (_, onRoute) = await tables.Send($"{cluster["node1"].Url}/admin/dynamodb", "Console.PutItem", "{}");
        Assert.Contains("#UnknownOperationException", onPort);
        Assert.Contains("#ValidationException", onRoute);
    }
}
