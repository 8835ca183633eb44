using Amazon.DynamoDBv2;
using static Dynamo.DynamoDb.Tests.IndexedTables;

namespace Dynamo.DynamoDb.Tests;

public sealed class BackfillUnderFaultsTests
{
    private static readonly string[] Colors = ["red", "green", "blue"];

    [Fact]
    public async Task An_index_added_during_writes_and_an_outage_agrees_with_its_table_on_every_node()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { Partitions = 8 });
        var (db, down) = (cluster.Clients[0], cluster.Embedded.Nodes[2].Name);
        var table = await cluster.CreateTable();
        var model = Enumerable.Range(10, 40).ToDictionary(static i => $"k{i}", static i => Colors[i % 3]);
        await Task.WhenAll(model.Select(row => db.PutItemAsync(table, MapOf(("pk", row.Key), ("color", row.Value)))));
        cluster.Embedded.Kill(down.Name);
        await Eventually(() => cluster.Embedded.Nodes.Take(2).All(node => !node.CanReach(down)));

        await db.AddIndex(table, "index", "color");
        var random = new Random(1);
        await Eventually("the index is active", async () =>
        {
            // The other half of the items is indexed only by the backfill.
            var (pk, color) = ($"k{10 + random.Next(20)}", Colors.ElementAtOrDefault(random.Next(4)));
            await Retried(() => cluster.Clients[1].PutItemAsync(table, MapOf(("pk", pk), ("color", color))));
            model[pk] = color ?? "";
            return await Retried(() => db.HasOnlyActiveIndexes(table));
        });

        await AssertAgrees(db);
        cluster.Embedded.Restart(down.Name);
        await cluster.Embedded.WhenConnected();
        foreach (var client in cluster.Clients) await AssertAgrees(client);

        async Task AssertAgrees(IAmazonDynamoDB client)
        {
            foreach (var color in Colors)
            {
                Assert.Equal(
                    model.Where(row => row.Value == color).Select(static row => row.Key),
                    await Retried(() => client.ReadAll(Where(table, "index", "color", color))));
            }
        }
    }

    private static async Task<T> Retried<T>(Func<Task<T>> call)
    {
        var result = default(T)!;
        await Eventually("the call succeeds", async () =>
        {
            try
            {
                result = await call();
                return true;
            }
            catch (AmazonDynamoDBException error) when (error.ErrorCode != "ValidationException")
            {
                return false;
            }
        });
        return result;
    }
}
