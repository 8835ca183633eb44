using System.Text.Json;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;

/// <summary>Creating, listing and deleting tables through different nodes.</summary>
public sealed class TableLifecycleTests : SharedClusterTest
{
    private static Dictionary<string, AttributeValue> Ann => new() { ["pk"] = new("ann") };

    [Fact]
    public async Task A_new_table_is_active_and_usable_through_every_node()
    {
        var request = RequestFor(TestCluster.NewTableName());
        var other = Cluster.Clients[1];
        await Assert.ThrowsAsync<ResourceNotFoundException>(() => other.PutItemAsync(request.TableName, Ann));

        var created = (await Db.CreateTableAsync(request)).TableDescription;
        Assert.Equal(TableStatus.ACTIVE, created.TableStatus);
        await other.PutItemAsync(created.TableArn, Ann);
        var described = (await Cluster.Clients[2].DescribeTableAsync(created.TableArn)).Table;
        Assert.Equal((created.TableId, created.CreationDateTime), (described.TableId, described.CreationDateTime));
        Assert.Equal(TableStatus.ACTIVE, described.WarmThroughput.Status);
        await Assert.ThrowsAsync<ResourceInUseException>(() => other.CreateTableAsync(request));
    }

    [Fact]
    public async Task Tables_are_listed_in_pages_in_the_order_of_their_names()
    {
        // These names follow those of all other tests.
        string[] names = ["zzz-A", "zzz-a", "zzz-a.b", "zzz-b"];
        foreach (var name in Enumerable.Reverse(names)) await Db.CreateTableAsync(RequestFor(name));

        var first = await Cluster.Clients[1].ListTablesAsync("zzz", 2);
        var second = await Cluster.Clients[2].ListTablesAsync(first.LastEvaluatedTableName, 2);
        Assert.Equal(names, first.TableNames.Concat(second.TableNames));
        Assert.Null(second.LastEvaluatedTableName);
    }

    [Fact]
    public async Task A_recreated_table_is_empty_and_receives_the_writes_of_a_node_that_had_cached_the_old_one()
    {
        var name = await Cluster.CreateTable();
        await Cluster.Clients[1].PutItemAsync(name, new() { ["pk"] = new("old") });

        Assert.Equal(TableStatus.DELETING, (await Db.DeleteTableAsync(name)).TableDescription.TableStatus);
        await Assert.ThrowsAsync<ResourceNotFoundException>(() => Cluster.Clients[2].DescribeTableAsync(name));
        await Db.CreateTableAsync(RequestFor(name));
        await Cluster.Clients[1].PutItemAsync(name, Ann);

        Assert.Equal("ann", Assert.Single((await Db.ScanAsync(new ScanRequest(name))).Items)["pk"].S);
    }

    [Fact]
    public async Task A_deletion_whose_node_has_stopped_is_completed_by_another()
    {
        var name = await Cluster.CreateTable();
        var id = (await Db.DescribeTableAsync(name)).Table.TableId;
        var port = SweptNode.Intercept(Cluster.Embedded.Nodes[1].Port, static _ => Task.FromResult<Core.Outcome?>(null));

        // This port cannot invalidate caches and the clock never advances, so only the first step is taken.
        var stopped = new Catalog(port, new FakeTimeProvider());
        _ = stopped.Delete(name);
        await Eventually("the deletion has begun", async () => await stopped.Read(name) is not { IsDeleting: false });
        await Eventually("the table is gone", async () =>
            (await Cluster.Post("DescribeTable", $$"""{"TableName":"{{name}}"}""")).Status == 400);

        Assert.Contains(await stopped.ListDeleted(), table => table.Id == id);
    }

    [Fact]
    public async Task A_protected_table_cannot_be_deleted()
    {
        var name = await Cluster.CreateTable(configure: static request => request.DeletionProtectionEnabled = true);
        var error = await Assert.ThrowsAsync<AmazonDynamoDBException>(() => Db.DeleteTableAsync(name));
        Assert.Contains("protected against deletion", error.Message);
        await Db.PutItemAsync(name, Ann);

        await Db.UpdateTableAsync(new UpdateTableRequest { TableName = name, DeletionProtectionEnabled = false });
        await Cluster.Clients[1].DeleteTableAsync(name);
    }

    [Fact]
    public async Task Partition_keys_that_are_too_long_once_escaped_stay_distinct()
    {
        var name = await Cluster.CreateTable();
        string[] keys = [new('/', 2048), new string('/', 2047) + "%", new('a', 2048), new('a', 2047)];
        foreach (var key in keys) await Db.PutItemAsync(name, new() { ["pk"] = new(key) });

        foreach (var key in keys)
            Assert.Equal(key, (await Db.GetItemAsync(name, new() { ["pk"] = new(key) })).Item["pk"].S);
        var error = await Assert.ThrowsAsync<AmazonDynamoDBException>(
            () => Db.PutItemAsync(name, new() { ["pk"] = new(new string('a', 2049)) }));
        Assert.Contains("Size of hashkey", error.Message);
    }

    [Fact]
    public async Task Concurrent_first_tables_create_one_type_and_one_table_per_name()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Partitions = 8 });
        await cluster.Embedded.WhenConnected();
        Assert.Empty((await cluster.Clients[0].ListTablesAsync()).TableNames);

        var errors = await Task.WhenAll(cluster.Clients.SelectMany(
            static _ => (string[])["first", "second"],
            static (client, name) => Xunit.Record.ExceptionAsync(() => client.CreateTableAsync(RequestFor(name)))));

        Assert.Equal(2, errors.Count(static error => error is null));
        Assert.All(errors.OfType<Exception>(), static error => Assert.IsType<ResourceInUseException>(error));
        foreach (var client in cluster.Clients)
            Assert.Equal(["first", "second"], (await client.ListTablesAsync()).TableNames);
    }

    [Fact]
    public async Task A_node_without_the_port_reports_the_tables_of_a_cluster_that_has_grown_from_one_node()
    {
        await using var cluster = await TestCluster.StartAsync(
            static options => options with { Nodes = 1, Partitions = 8, HttpPort = 0 });
        var name = await cluster.CreateTable("N");
        await cluster.Embedded.Join("node2");
        await cluster.Embedded.WhenSettled();

        // This server has only the node's port, as on a node whose DynamoDB API is off.
        await using var http = await Http.DynamoHttp.StartAsync(cluster.Embedded["node2"].Port, new() { Port = 0 });
        var listed = JsonElement.Parse(await TestCluster.Http.GetStringAsync($"{http.Url}/admin/tables"));
        var table = Assert.Single(listed.GetProperty("tables").EnumerateArray());
        Assert.Equal(name, table.GetProperty("name").GetString());
        await Eventually("the gauges are reported", async () =>
            await TestCluster.Http.GetStringAsync($"{http.Url}/metrics") is var metrics
            && metrics.Contains("\ndynamo_dynamodb_tables 1\n")
            && metrics.Contains($"\ndynamo_dynamodb_table_items{{table=\"{name}\"}} 0\n"));
        Assert.Equal(3, cluster.Embedded["node2"].Port.BucketTypes[TableType.Name].Properties.NVal);
    }

    private static CreateTableRequest RequestFor(string name) =>
        new(name, [new("pk", "HASH")]) { AttributeDefinitions = [new("pk", "S")], BillingMode = "PAY_PER_REQUEST" };
}
