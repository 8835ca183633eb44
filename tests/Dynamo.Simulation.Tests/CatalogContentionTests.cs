using Dynamo.DynamoDb;
using Xunit.Abstractions;
using static Dynamo.Simulation.SimulatedTime;
using static Dynamo.Simulation.Tests.QuietTables;

namespace Dynamo.Simulation.Tests;

public class CatalogContentionTests(ITestOutputHelper output)
{
    private const int Count = 300;

    [Fact]
    public void Changing_300_tables_at_once_takes_a_few_messages_for_each() => Run(Of(3), async t =>
    {
        var tables = Enumerable.Range(0, Count).Select(static n => new Requests($"table-{n}")).ToList();
        foreach (var table in tables) await t.Cluster.Insist("CreateTable", table.Create(false, false, kind: null));

        var tags = await Measure("TagResource", static table => Tag(table, "team", "shop"));
        var updates = await Measure("UpdateTable", static table =>
            new { table.TableName, DeletionProtectionEnabled = true, TableClass = "STANDARD_INFREQUENT_ACCESS" });
        var stamped = await Measure("TagResource", static it => Tag(it, IndexKinds.TableTag, IndexKinds.Colocated));

        output.WriteLine($"Messages per call: {tags} for a tag, {updates} for settings, {stamped} with the stamp.");
        Assert.InRange(tags, 1, 16);
        Assert.InRange(updates, 1, 16);
        Assert.InRange(stamped, 17, 60);
        var changed = await t.Service.Catalog.List();
        Assert.Equal(Count, changed.Count(static table => table.IsDeletionProtected && table.Tags["team"] == "shop"));
        return true;

        async Task<int> Measure(string operation, Func<Requests, object> request) => await t.Count(async () =>
        {
            var responses = await Task.WhenAll(tables.Select(table => t.Cluster.Call(operation, request(table))));
            Assert.Equal(Count, responses.Count(static response => response.IsOk));
        }) / Count;
    }, sweeps: false);

    [Fact]
    public void A_cache_that_has_outlived_a_change_of_tags_notices_the_next_change() => Run(Of(3), async t =>
    {
        Requests[] tables = [Source, new("other")];
        foreach (var table in tables) await t.Cluster.Insist("CreateTable", table.Create(false, false, kind: null));
        await UseTables();
        foreach (var key in (string[])["team", IndexKinds.TableTag])
        {
            var tag = Tag(Source, key, IndexKinds.Colocated);
            Assert.True((await t.Cluster.Call("TagResource", tag, t.Simulator.Nodes[1])).IsOk);
            await UseTables();
        }

        Assert.Equal(2, (await t.Service.Catalog.Get(Source.TableName)).Tags.Count);
        return true;

        async Task UseTables()
        {
            for (var i = 0; i < 24; i++, await t.Cluster.Delay(Second / 20))
                await t.Service.Catalog.Get(tables[i % 2].TableName);
        }
    }, sweeps: false);

    private static object Tag(Requests table, string key, string value) => new
    {
        ResourceArn = $"arn:aws:dynamodb:us-east-1:{TableDefinition.Account}:table/{table.TableName}",
        Tags = new[] { new { Key = key, Value = value } },
    };
}
