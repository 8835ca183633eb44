using System.Text;
using Dynamo.Core;
using static Dynamo.DynamoDb.Tests.IndexedTables;

namespace Dynamo.DynamoDb.Tests;

/// <summary>A page that would time out on every attempt ends early, and the next one continues from there.</summary>
public sealed class SlowPageTests : SharedClusterTest
{
    private const string OfPartition =
        "'KeyConditionExpression':'pk = :p','ExpressionAttributeValues':{':p':{'S':'a/b'}},";

    private readonly SweptNode.SkippingClock _time = new();

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(false, "'IndexName':'local',")]
    public async Task A_page_ends_within_a_long_run_of_tombstones(bool isQuery, string index)
    {
        var name = await Cluster.CreateTable("S", static request =>
        {
            request.AttributeDefinitions.Add(new("v", "S"));
            request.LocalSecondaryIndexes =
            [
                new()
                {
                    IndexName = "local",
                    KeySchema = [new("pk", "HASH"), new("v", "RANGE")],
                    Projection = new() { ProjectionType = "ALL" },
                },
            ];
        });
        await Db.PutItemAsync(name, MapOf(("pk", "a/b"), ("sk", "z"), ("v", "red")));
        var port = Cluster.Embedded.Nodes[0].Port;
        var table = await new Catalog(port, TimeProvider.System).Describe(name);
        var node = new InterceptedNode(Cluster, _time, node: 0);
        for (var i = 10; i < 30; i++)
        {
            var deleted = table.KeyOfPartition(AttributeValue.Of("a/b")).WithSortKey(Encoding.UTF8.GetBytes($"k{i}"));
            node.Once(static request => request is RangeReadRequest or ScanRequest, _ =>
            {
                _time.Skip(InterceptedNode.Timeout / 16);
                return Task.FromResult<Outcome>(isQuery
                    ? new RangePage([], deleted.SortKey.ToArray())
                    : new ScanPage([], new ScanCursor(port.Ring.PartitionOf(deleted), deleted.Name.ToArray())));
            });
        }

        Func<ApiCall, Task> operation = isQuery ? QueryOperations.Query : QueryOperations.Scan;
        var parameters = $"{(isQuery ? OfPartition : index)}'TableName':'{name}'";
        var first = await node.Call(operation, $"{{{parameters}}}");
        Assert.Equal(0, first.GetProperty("Count").GetInt32());
        var position = first.GetProperty("LastEvaluatedKey");
        Assert.Equal("k17", Item.Read(position)["sk"]?.AsString());

        var rest = await new InterceptedNode(Cluster)
            .Call(operation, $"{{{parameters},'ExclusiveStartKey':{position}}}");
        Assert.Equal(1, rest.GetProperty("Count").GetInt32());
        Assert.False(rest.TryGetProperty("LastEvaluatedKey", out _));
    }

    [Fact]
    public async Task A_page_of_an_index_ends_early_if_large_items_lie_behind_its_small_entries()
    {
        var name = await Cluster.CreateTable(configure: static request =>
        {
            request.AttributeDefinitions.Add(new("v", "S"));
            request.GlobalSecondaryIndexes = [Global("keys", ["v"])];
            request.GlobalSecondaryIndexes[0].Projection.ProjectionType = "KEYS_ONLY";
        });
        for (var i = 0; i < 4; i++)
            await Db.PutItemAsync(name, MapOf(("pk", $"{i}"), ("v", "red"), ("large", new string('x', 400_000))));
        var node = new InterceptedNode(Cluster, _time, node: 0);
        node.Once(static request => request is FindRequest, execute =>
        {
            _time.Skip(InterceptedNode.Timeout / 2);
            return execute();
        });

        var page = await node.Call(QueryOperations.Scan, $"{{'TableName':'{name}','IndexName':'keys'}}");

        Assert.Equal(3, page.GetProperty("Count").GetInt32());
        Assert.True(page.TryGetProperty("LastEvaluatedKey", out _));
    }
}
