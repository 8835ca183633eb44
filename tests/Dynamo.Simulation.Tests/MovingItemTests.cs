using Dynamo.DynamoDb;
using static Dynamo.Simulation.Tests.QuietTables;

namespace Dynamo.Simulation.Tests;

/// <summary>Index queries while a writer changes the index sort keys of their items.</summary>
public class MovingItemTests
{
    private static readonly Requests Ranked = Source with { HasRanks = true };

    // The candidates of 300 items take several reads.
    [Theory]
    [InlineData(IndexKinds.Colocated, 4, null)]
    [InlineData(IndexKinds.Colocated, 4, 4)]
    [InlineData(IndexKinds.Colocated, 300, null)]
    [InlineData(IndexKinds.Partitioned, 4, null)]
    [InlineData(IndexKinds.Partitioned, 4, 4)]
    [InlineData(IndexKinds.Partitioned, 300, null)]
    public void A_page_has_each_item_once_and_in_order(string kind, int count, int? limit) => Run(Of(3), async t =>
    {
        await t.Cluster.Insist("CreateTable", Ranked.Create(hasIndex: true, hasStream: false, kind));
        string[] names = [.. Enumerable.Range(0, count).Select(static i => $"{i:000}")];
        await TableStore.ForEach(names, Move, default);
        for (var writer = MoveInTurn(); !writer.IsCompletedSuccessfully;)
        {
            var page = await t.Cluster.Insist("Query", Ranked.QueryIndex("even") with { Limit = limit });
            var items = page.Body.List("Items");
            Assert.Equal(names, items.Select(Requests.NameOf).Order(StringComparer.Ordinal));
            var ranks = items.ConvertAll(static item => ItemNames.RankOf(Requests.ValueOf(item)));
            Assert.Equal(ranks.Order(StringComparer.Ordinal), ranks);
        }

        return true;

        Task Move(string name) => t.Cluster.Insist("PutItem", Ranked.Put(name, 2 * t.Cluster.Random.Below(3)));

        async Task MoveInTurn()
        {
            for (var i = 0; i < 80; i++) await Move(names[^(1 + (i % count))]);
        }
    }, sweeps: false);
}
