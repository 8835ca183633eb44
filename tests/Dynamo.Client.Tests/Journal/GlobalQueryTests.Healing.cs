using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Journal;

public sealed partial class GlobalQueryTests
{
    [Fact]
    public async Task A_journal_and_its_queries_survive_two_dead_nodes_if_it_has_healed_in_between()
    {
        var settings = NodeSettings.Standard with { HealAfter = TimeSpan.FromSeconds(1) };
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 5, Partitions = 8, HttpPort = 0, Settings = settings });
        await cluster.WhenConnected();
        await using var client = cluster.Connect("node1");
        await using var app = Start(isOn: true, "healing", client);
        var entities = await Task.WhenAll(Numbers(12).Select(id => app.Start(id)));
        await PersistToAll("1");
        var (seen, _) = Follow(app);

        using var http = new HttpClient();
        cluster.Kill("node5");
        await PersistToAll("2");
        await Eventually("node5 is healed", async () =>
            (await http.GetStringAsync($"{cluster["node1"].Url}/admin/node")).Contains("\"healed\""));
        cluster.Kill("node4");
        await PersistToAll("3");

        foreach (var id in Numbers(12)) Assert.Equal(Numbers(3), (await app.Recover(id)).Events);
        await Eventually("the live query has every event", () => seen.Count >= 36);
        Assert.Equal(36, seen.Count);
        Assert.Equal(seen.Select(Place), (await All(app)).Select(Place));

        Task PersistToAll(string text) => Task.WhenAll(entities.Select(entity => entity.Persist(text)));
    }
}
